"""`npm run drivers` must leave a driver that loads, with this machine's npm and with npm 12.

A local registry serves a stand-in for better-sqlite3, because the real one compiles for minutes. Like the real one, it
loads only after its install script has run.

python drivers.py
"""

import io
import json
import os
import shutil
import subprocess
import tarfile
import tempfile
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from service import ROOT

NPM_12 = ROOT / "clients/.build/npm-12"
MANIFEST = {"name": "better-sqlite3", "version": "12.0.0", "scripts": {"install": "echo 'module.exports = class {}' >index.js"}}


def tarball() -> bytes:
    manifest, packed = json.dumps(MANIFEST).encode(), io.BytesIO()
    entry = tarfile.TarInfo("package/package.json")
    entry.size = len(manifest)
    with tarfile.open(fileobj=packed, mode="w:gz") as archive:
        archive.addfile(entry, io.BytesIO(manifest))
    return packed.getvalue()


class Registry(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        version = MANIFEST | {"dist": {"tarball": f"http://{self.headers['Host']}/better-sqlite3/-/better-sqlite3-12.0.0.tgz"}}
        listing = {"name": MANIFEST["name"], "dist-tags": {"latest": "12.0.0"}, "versions": {"12.0.0": version}}
        self.send_response(200)
        self.end_headers()
        self.wfile.write(tarball() if self.path.endswith(".tgz") else json.dumps(listing).encode())

    def log_message(self, *_: object) -> None:
        pass


def check(path: str, registry: str, folder: Path) -> None:
    package = folder / "typescript"
    shutil.copytree(ROOT / "clients/typescript/tests", package / "tests")
    shutil.copy(ROOT / "clients/typescript/package.json", package)
    (package / "node_modules").mkdir()
    settings = {"registry": registry, "noproxy": "127.0.0.1", "cache": str(folder / "cache"), "audit": "false", "update_notifier": "false"}
    inherited = {name: value for name, value in os.environ.items() if not name.lower().startswith("npm_config_")}
    environment = inherited | {"PATH": path} | {f"npm_config_{name}": value for name, value in settings.items()}

    def install_and_load() -> None:
        script = "npm run --silent drivers && node -e 'require(\"better-sqlite3\")'"
        subprocess.run(["sh", "-c", script], cwd=package, env=environment, check=True, timeout=300)

    install_and_load()
    # An earlier run has left a driver that was never compiled.
    (package / "node_modules/better-sqlite3/index.js").unlink()
    install_and_load()


def main() -> None:
    # npm 12 needs Node.js 22, which the package `node` fetches in its install script.
    NPM_12.mkdir(parents=True, exist_ok=True)
    (NPM_12 / "package.json").write_text('{ "allowScripts": { "node": true } }')
    if not (NPM_12 / "node_modules/.bin/node").exists():
        subprocess.run(["npm", "install", "--silent", "--no-save", "--no-audit", "--prefix", NPM_12, "node@22", "npm@12"], check=True)
    with ThreadingHTTPServer(("127.0.0.1", 0), Registry) as registry:
        threading.Thread(target=registry.serve_forever, daemon=True).start()
        for name, first in [("this machine's npm", ""), ("npm 12", f"{NPM_12}/node_modules/.bin{os.pathsep}")]:
            with tempfile.TemporaryDirectory() as folder:
                check(first + os.environ["PATH"], f"http://127.0.0.1:{registry.server_port}/", Path(folder))
            print(f"drivers: the SQLite driver loads with {name}", flush=True)
        registry.shutdown()


if __name__ == "__main__":
    main()
