"""Installs the helpers outside the checkout, and orders in their example shops.

The Python helper comes from a built package and from a git address. npm cannot install a folder of a git repository.

python installed.py
"""

import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable
from functools import partial
from pathlib import Path

from kill_shop import Shop, settled
from service import ROOT, Service

PACKAGE = ROOT / "clients/python"
TYPESCRIPT = ROOT / "clients/typescript"
ORDER = f"{17:016x}"


def run(*command: str | Path, folder: Path | None = None) -> None:
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, cwd=folder)
    if done.returncode != 0:
        sys.exit(f"{' '.join(map(str, command))}\n{done.stdout}")


def install_python(source: str, folder: Path) -> list[str]:
    """Returns the command that runs the shop."""
    run(sys.executable, "-m", "venv", "--without-pip", folder / "venv")
    python = folder / "venv/bin/python"
    run(sys.executable, "-m", "pip", "--python", python, "install", "-q", "--no-compile", source, "fastapi", "python-multipart", "uvicorn")
    shutil.copy(PACKAGE / "examples/shop.py", folder)
    return [str(python), str(folder / "shop.py")]


def install_typescript(folder: Path) -> list[str]:
    """Returns the command that runs the shop."""
    run("npm", "pack", "--ignore-scripts", "--pack-destination", folder, folder=TYPESCRIPT)
    (folder / "package.json").write_text('{ "type": "module" }')
    run(
        "npm",
        "install",
        "--ignore-scripts",
        "--no-audit",
        "--no-fund",
        next(folder.glob("*.tgz")),
        TYPESCRIPT / "node_modules/better-sqlite3",
        folder=folder,
    )
    shutil.copy(TYPESCRIPT / "dist/examples/shop.js", folder)
    return ["node", str(folder / "shop.js")]


def order(command: list[str], folder: Path) -> None:
    with Service() as service:
        shop = Shop(command, service.url, str(folder))
        try:
            shop.order(ORDER, "ROOM-101")
            assert settled(shop, [ORDER]) == {ORDER: "booked"} and len(service.bookings(ORDER)) == 1
        finally:
            shop.stop()


def main() -> None:
    for name in ("PYTHONPATH", "RESERVATION_TOKEN"):
        os.environ.pop(name, None)
    with tempfile.TemporaryDirectory(prefix="installed.") as folder:
        built = Path(folder, "dist")
        run(sys.executable, "-m", "pip", "wheel", "-q", "--disable-pip-version-check", "--no-deps", "-w", built, PACKAGE)
        [wheel] = built.iterdir()
        kinds: dict[str, Callable[[Path], list[str]]] = {
            "Python from a built package": partial(install_python, wheel.as_uri()),
            "Python from a git address": partial(install_python, f"git+{ROOT.as_uri()}#subdirectory=clients/python"),
            "TypeScript from a built package": install_typescript,
        }
        for number, (kind, install) in enumerate(kinds.items()):
            place = Path(folder, str(number))
            place.mkdir()
            order(install(place), place)
            print(f"{kind}: the shop booked an order")
    print(f"{len(kinds)} passed, 0 failed")


if __name__ == "__main__":
    main()
