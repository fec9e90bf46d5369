"""Lets every generated SDK call every operation, with every parameter and every field of its body.

    python operations.py [NAME...]

run.py and loops.py generate the SDKs first. A proxy compares the requests with the document, so a new
parameter fails here until each program sends it. A program gets: URL TOKEN ORDER CHANGE CURSOR.
"""

import json
import re
import shutil
import sys
from collections.abc import Callable, Iterator
from functools import cache
from pathlib import Path
from typing import Any
from urllib.parse import parse_qs

import httpx
import yaml
from run import BUILD, CLIENTS, DOCUMENT, HERE, TOKEN, run

sys.path.insert(0, str(CLIENTS / "cases"))

import proxy as p  # noqa: E402
from service import Service, target  # noqa: E402

Command = list[str | Path]
SOURCES = HERE / "operations"
CHANGE = {"quantity": 2, "note": "窓側 & +1", "starts_at": "2031-05-02T10:00:00+09:00", "ends_at": "2031-05-02T11:00:00+09:00"}
ORDER = CHANGE | {"item_code": "ROOM", "quantity": 1, "reserved_by": "Jörg"}
EXTRAS = {"contact": {"email": "a+b@example.com", "phone": "+81 3 0000 0000"}, "metadata": {"席": "12A"}}


def python(sdk: str, source: str) -> Command:
    return ["env", f"PYTHONPATH={BUILD / sdk}", sys.executable, SOURCES / source]


def typescript(sdk: str) -> Command:
    modules, source = HERE / "typescript/node_modules", BUILD / sdk / "operations.ts"
    shutil.copy(SOURCES / f"{sdk}.ts", source)
    options = ["--strict", "--skipLibCheck", "--target", "ES2025", "--module", "NodeNext"]
    run(modules / ".bin/tsc", *options, "--typeRoots", modules / "@types", "--types", "node", source)
    return ["node", source.with_suffix(".js")]


def go() -> Command:
    folder = shutil.copytree(SOURCES / "go", BUILD / "go/operations", dirs_exist_ok=True)
    run("go", "build", "-o", "operations", "main.go", cwd=folder)
    return [folder / "operations"]


PROGRAMS: dict[str, Callable[[], Command]] = {
    "python": lambda: python("python", "python_client.py"),
    "python-generator": lambda: python("python-generator/generated", "python_generator.py"),
    "typescript": lambda: ["node", HERE / "typescript/dist/operations.js"],
    "typescript-fetch": lambda: typescript("typescript-fetch"),
    "orval": lambda: typescript("orval"),
    "ruby": lambda: ["ruby", "-I", BUILD / "ruby/generated/lib", SOURCES / "operations.rb"],
    "rust": lambda: [target(CLIENTS / "rust") / "debug/examples/operations"],
    "go": go,
}


@cache
def read(document: Path) -> Any:
    return yaml.safe_load(document.read_text())


def operations(document: Any) -> Iterator[tuple[str, set[str]]]:
    """Yields a pattern for each request line, and the names of its parameters and fields."""
    for path, methods in document["paths"].items():
        for method, operation in methods.items():
            names = {one["name"].lower() for one in operation.get("parameters", []) if one["in"] != "path"}
            for body in operation.get("requestBody", {}).get("content", {}).values():
                names.update(document["components"]["schemas"][body["schema"]["$ref"].split("/")[-1]]["properties"])
            yield f"{method.upper()} {re.sub('{[a-z]+}', '[^/]+', path)}", names


def check(name: str, service: Service, api: httpx.Client) -> None:
    sent: dict[str, set[str]] = {}
    faults: list[str] = []

    def record(x: p.Exchange) -> None:
        path, _, query = x.path.partition("?")
        sent[f"{x.command} {path}"] = {*parse_qs(query), *map(str.lower, x.headers), *json.loads(x.body or "{}")}
        status, headers, body = x.forward()
        # The period is the hour of the reservation, so a misread offset would miss it.
        if status >= 300 or ("starts_from" in query and len(json.loads(body)["items"]) != 1):
            faults.append(f"{x.command} {x.path} got {status} {body.decode()}")
        x.respond(status, headers, body)

    order = ORDER | {"client_reference": name} | EXTRAS
    # Every field has a value, so `clear` can list none.
    change = CHANGE | {"clear": []}
    cursor = api.get("/reservations?limit=1&starts_from=2030-01-01T00:00:00Z").json()["next_cursor"]
    with p.Proxy(service.port) as proxy:
        proxy.server.otherwise, proxy.server.question_faults = record, [record]
        run(*PROGRAMS[name](), proxy.url, TOKEN, json.dumps(order), json.dumps(change), cursor)
    for pattern, names in operations(read(DOCUMENT)):
        if not any(re.fullmatch(pattern, line) and names <= has for line, has in sent.items()):
            faults.append(f"no request {pattern} has all of {sorted(names)}")
    assert not faults, (name, faults)
    print(f"{name}: every operation, with every parameter", flush=True)


def main() -> None:
    chosen, headers = sys.argv[1:] or list(PROGRAMS), {"Authorization": f"Bearer {TOKEN}"}
    with (
        Service(API_TOKENS=f"acme:{TOKEN}") as service,
        httpx.Client(base_url=service.url, headers=headers, trust_env=False, timeout=60) as api,
    ):
        for number in ["1", "2"]:  # so that there is a cursor
            early = ORDER | {"client_reference": number, "starts_at": "2030-01-01T00:00:00Z"}
            api.post("/reservations/ensure", json=early).raise_for_status()
        for name in chosen:
            check(name, service, api)
    print(f"{len(chosen)} passed, 0 failed")


if __name__ == "__main__":
    main()
