"""Runs the loops that docs/api/sdks.md offers to copy, each with its generator's SDK.

    python loops.py [NAME...]

run.py builds most of the SDKs first.
"""

import json
import os
import shutil
import subprocess
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from run import BUILD, CLIENTS, DOCUMENT, HERE, TOKEN, openapi_generator, run

sys.path.insert(0, str(CLIENTS / "cases"))

import proxy as p  # noqa: E402
from service import Service, target  # noqa: E402

Command = list[str | Path]
#: Longer than any pause of a loop that has no Retry-After.
RETRY_AFTER = 3
ORVAL = "orval@7.13.2"


def python_client(source: Path) -> Command:
    return ["env", f"PYTHONPATH={BUILD / 'python'}", sys.executable, source]


def python_generator(source: Path) -> Command:
    # It warns "Failed to get the schema name: null" while it makes up examples.
    options = "generateSourceCodeOnly=true"
    folder = openapi_generator("python", options, name="python-generator", may_warn=True)
    return ["env", f"PYTHONPATH={folder / 'generated'}", sys.executable, source]


def node(source: Path) -> Command:
    return ["node", source.parent / "dist" / source.with_suffix(".js").name]


def orval(source: Path) -> Command:
    folder, modules = BUILD / "orval", HERE / "typescript/node_modules"
    folder.mkdir(exist_ok=True)
    output = {"target": "orval.ts", "client": "fetch", "headers": True}
    settings = json.dumps({"api": {"input": str(DOCUMENT), "output": output}})
    (folder / "orval.config.mjs").write_text(f"export default {settings};")
    (folder / "package.json").write_text('{"type": "module"}')
    run("npx", "--yes", "--loglevel=error", ORVAL, cwd=folder)
    options = ["--strict", "--skipLibCheck", "--target", "ES2022", "--module", "NodeNext"]
    types = ["--typeRoots", str(modules / "@types"), "--types", "node"]
    run(modules / ".bin/tsc", *options, *types, shutil.copy(source, folder))
    return ["node", folder / source.with_suffix(".js").name]


def ruby(source: Path) -> Command:
    folder = openapi_generator("ruby", "enumUnknownDefaultCase=true")
    return ["ruby", "-I", folder / "generated/lib", source]


def rust(source: Path) -> Command:
    return [target(CLIENTS / "rust") / "debug/examples" / source.stem]


def go(source: Path) -> Command:
    folder = shutil.copytree(source.parent, BUILD / "go/loop", dirs_exist_ok=True)
    run("go", "build", "-o", "loop", ".", cwd=folder)
    return [folder / "loop"]


#: The program that has the loop, and how it is made ready to run.
LOOPS: dict[str, tuple[Path, Callable[[Path], Command]]] = {
    "openapi-python-client": (HERE / "loops/python_client.py", python_client),
    "openapi-generator for Python": (HERE / "loops/python_generator.py", python_generator),
    "openapi-typescript": (HERE / "typescript/loop-fetch.ts", node),
    "orval": (HERE / "loops/orval-loop.ts", orval),
    "openapi-generator for Ruby": (HERE / "loops/loop.rb", ruby),
    "progenitor": (CLIENTS / "rust/sdk/examples/ensure.rs", rust),
    "openapi-generator for Go": (HERE / "loops/go/loop.go", go),
}


def check(name: str, service: Service) -> None:
    source, prepare = LOOPS[name]
    command = prepare(source)

    def book(number: str, *faults: p.Fault, seconds: int = 100) -> tuple[subprocess.CompletedProcess[str], int]:
        with p.Proxy(service.port, list(faults)) as proxy:
            arguments = [*command, proxy.url, TOKEN, number, str(seconds)]
            done = subprocess.run(arguments, capture_output=True, text=True, timeout=120)
            return done, len(proxy.seen)

    times: list[float] = []

    def timed(fault: p.Fault) -> p.Fault:
        return p.then(lambda _: times.append(time.monotonic()), fault)

    busy = timed(p.problem(503, "booking-system-busy", "same_key", RETRY_AFTER))
    running = timed(p.problem(409, "key-in-progress", "same_key", RETRY_AFTER))
    done, _ = book(name, busy, running, timed(p.text_502), p.html_200, p.empty_201, p.cut_after)
    booked = [booking["reference"] for booking in service.bookings(name)]
    assert done.returncode == 0 and booked == [done.stdout.strip()], (name, booked, done)
    assert min(times[1] - times[0], times[2] - times[1]) >= RETRY_AFTER, f"{name} did not wait"

    for status, code in [(400, "request-invalid"), (422, "booking-rejected")]:
        done, requests = book("refused", p.problem(status, code, "never"))
        assert done.returncode != 0 and requests == 1, f"{name} did not stop at {status}: {done}"

    done, _ = book("late", *[busy] * 10, seconds=1)
    assert done.returncode != 0 and "may be booked" in done.stderr, f"{name} has no deadline: {done}"
    print(f"{name}: waits, books once, and stops at a refusal or its deadline", flush=True)


def main() -> None:
    os.environ["JAVA_TOOL_OPTIONS"] = "-XX:TieredStopAtLevel=1"
    chosen = sys.argv[1:] or list(LOOPS)
    with Service(API_TOKENS=f"acme:{TOKEN}") as service, ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda name: check(name, service), chosen))
    print(f"{len(chosen)} passed, 0 failed")


if __name__ == "__main__":
    main()
