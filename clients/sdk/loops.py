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
from dataclasses import dataclass
from importlib.resources import files
from pathlib import Path

import httpx
from run import BUILD, CLIENTS, DOCUMENT, HERE, TOKEN, openapi_generator, run

sys.path.insert(0, str(CLIENTS / "cases"))

import proxy as p  # noqa: E402
from service import Service, target  # noqa: E402

Command = list[str | Path]
#: Longer than any pause of a loop that has no Retry-After.
RETRY_AFTER = 3
#: What a loop says if it does not report a booking.
CANCELLED, REFUSED, OPEN = "the order is cancelled", "the order was refused", "the order may be booked"
ORVAL = "orval@8.53.0"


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
    options = ["--strict", "--skipLibCheck", "--target", "ES2025", "--module", "NodeNext"]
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


def java(source: Path) -> Command:
    """Needs no Maven: the generator's own jar has Jackson, but not the module that `openApiNullable` needs."""
    only = "apis,models,supportingFiles,apiTests=false,modelTests=false,apiDocs=false,modelDocs=false"
    properties = "openApiNullable=false,enumUnknownDefaultCase=true"
    folder = openapi_generator("java", properties, "--library", "native", "--global-property", only)
    classes, generator = folder / "classes", files("openapi_generator_cli") / "openapi-generator.jar"
    debian = [f"/usr/share/java/{name}.jar" for name in ["jsr305", "geronimo-annotation-1.3-spec", "httpmime", "httpcore"]]
    path = os.pathsep.join([str(classes), str(generator), *debian])
    javac: Command = ["javac", "-encoding", "UTF-8", "-proc:none", "-cp", path, "-d", classes]
    run(*javac, *folder.glob("generated/src/main/**/*.java"))
    run(*javac, "-Xlint:all,-path", "-Werror", source)
    return ["java", "-XX:TieredStopAtLevel=1", "-cp", path, source.stem]


#: The program that has the loop, and how it is made ready to run.
LOOPS: dict[str, tuple[Path, Callable[[Path], Command]]] = {
    "openapi-python-client": (HERE / "loops/python_client.py", python_client),
    "openapi-generator for Python": (HERE / "loops/python_generator.py", python_generator),
    "openapi-typescript": (HERE / "typescript/loop-fetch.ts", node),
    "orval": (HERE / "loops/orval-loop.ts", orval),
    "openapi-generator for Ruby": (HERE / "loops/loop.rb", ruby),
    "progenitor": (CLIENTS / "rust/sdk/examples/ensure.rs", rust),
    "openapi-generator for Go": (HERE / "loops/go/loop.go", go),
    "openapi-generator for Java": (HERE / "loops/Loop.java", java),
}


def command_file(name: str) -> Path:
    """Holds the command of a prepared loop, so that kill_server.py need not generate its SDK again."""
    return BUILD / f"{name}.json"


@dataclass(frozen=True)
class Loop:
    """A loop with an order of its own."""

    command: Command
    service: Service
    number: str

    def book(self, *faults: p.Fault, seconds: int = 100) -> tuple[subprocess.CompletedProcess[str], int]:
        """Also returns the number of requests."""
        with p.Proxy(self.service.port, list(faults)) as proxy:
            arguments = [*self.command, proxy.url, TOKEN, self.number, str(seconds)]
            done = subprocess.run(arguments, capture_output=True, text=True, timeout=120)
            return done, len(proxy.seen)

    def send(self, action: str, **fields: str | int) -> None:
        """Books or cancels the order without the loop."""
        url, headers = f"{self.service.url}/reservations/{action}", {"Authorization": f"Bearer {TOKEN}"}
        httpx.post(url, json={"client_reference": self.number, **fields}, headers=headers, trust_env=False, timeout=60).raise_for_status()

    def expect_booked(self, *faults: p.Fault) -> None:
        """The loop must outlast every fault, and print the only booking."""
        done, requests = self.book(*faults)
        booked = [booking["reference"] for booking in self.service.bookings(self.number)]
        assert (done.returncode, booked, requests) == (0, [done.stdout.strip()], len(faults) + 1), (booked, requests, done)

    def expect_stop(self, outcome: str, *faults: p.Fault, requests: int = 1, bookings: int, seconds: int = 100) -> str:
        """The loop must fail, and report this outcome alone. Returns its message."""
        done, sent = self.book(*faults, seconds=seconds)
        said = {each for each in [CANCELLED, REFUSED, OPEN] if each in done.stderr}
        assert done.returncode != 0 and not done.stdout and said == {outcome}, (said, done)
        assert (sent, len(self.service.bookings(self.number))) == (requests, bookings), (sent, done)
        return done.stderr


def waits_and_books_once(loop: Loop) -> None:
    times: list[float] = []

    def timed(fault: p.Fault) -> p.Fault:
        return p.then(lambda _: times.append(time.monotonic()), fault)

    busy = timed(p.problem(503, "booking-system-busy", "same_key", RETRY_AFTER))
    running = timed(p.problem(409, "key-in-progress", "same_key", RETRY_AFTER))
    loop.expect_booked(busy, running, timed(p.text_502), p.html_200, p.empty_201, p.cut_after)
    assert min(times[1] - times[0], times[2] - times[1]) >= RETRY_AFTER, "it did not wait"


def retries_after_a_gateways_404(loop: Loop) -> None:
    loop.expect_booked(p.cut_after, p.text_404, p.json_404, p.respond_with(400, None))


def retries_after_a_202(loop: Loop) -> None:
    times: list[float] = []

    def accepted(x: p.Exchange) -> None:
        times.append(time.monotonic())
        _, headers, content = x.forward()
        headers["retry-after"] = str(RETRY_AFTER)  # the server writes the names of headers in lower case
        x.respond(202, headers, json.dumps(json.loads(content) | {"status": "pending"}).encode())

    loop.expect_booked(accepted, accepted)
    assert times[1] - times[0] >= RETRY_AFTER, "it did not wait"


def reports_a_cancelled_order(loop: Loop) -> None:
    def cancel(_: p.Exchange) -> None:
        loop.send("cancel")

    loop.expect_stop(CANCELLED, p.then(p.forward_only, p.then(cancel, p.cut_before)), requests=2, bookings=1)
    assert not loop.service.standing(loop.number)


def reports_a_refusal(loop: Loop) -> None:
    loop.send("cancel")
    loop.expect_stop(REFUSED, bookings=0)


def prints_the_cause_of_an_error(loop: Loop) -> None:
    message = loop.expect_stop(OPEN, p.with_fields(starts_at="2031-05-02T15:00:00"), bookings=0)
    assert "/starts_at" in message and "offset" in message, message
    message = loop.expect_stop(REFUSED, p.with_fields(item_code="SOLD-OUT"), bookings=0)
    assert "The item is sold out." in message, message


def keeps_the_order_open_if_its_token_is_refused(loop: Loop) -> None:
    loop.expect_stop(OPEN, p.cut_after, p.problem(401, "unauthenticated", "corrected"), requests=2, bookings=1)
    loop.expect_booked()


def keeps_the_order_open_if_it_has_other_values(loop: Loop) -> None:
    loop.send("ensure", item_code="ROOM", quantity=2, reserved_by=loop.number)
    loop.expect_stop(OPEN, bookings=1)


def keeps_the_order_open_at_the_deadline(loop: Loop) -> None:
    """A loop that sleeps, for the hour or until its deadline, does not end."""
    pending = p.then(p.forward_only, p.problem(503, "outcome-pending", "same_key", 3600))
    loop.expect_stop(OPEN, pending, bookings=1, seconds=3000)
    loop.expect_booked()


HISTORIES = [
    waits_and_books_once,
    retries_after_a_gateways_404,
    retries_after_a_202,
    reports_a_cancelled_order,
    reports_a_refusal,
    prints_the_cause_of_an_error,
    keeps_the_order_open_if_its_token_is_refused,
    keeps_the_order_open_if_it_has_other_values,
    keeps_the_order_open_at_the_deadline,
]


def check(name: str, service: Service) -> int:
    """Returns the number of histories that failed."""
    source, prepare = LOOPS[name]
    command = prepare(source)
    command_file(name).write_text(json.dumps(command, default=str))
    with ThreadPoolExecutor(3) as pool:  # the loops mostly wait
        results = {each.__name__: pool.submit(each, Loop(command, service, f"{name} {each.__name__}")) for each in HISTORIES}
    failures = {history: error for history, result in results.items() if (error := result.exception())}
    for history, error in failures.items():
        print(f"--- {history} [{name}]\n{error!r}", flush=True)
    print(f"{name}: {len(HISTORIES) - len(failures)} of {len(HISTORIES)} histories", flush=True)
    return len(failures)


def main() -> None:
    os.environ["JAVA_TOOL_OPTIONS"] = "-XX:TieredStopAtLevel=1"
    chosen = sys.argv[1:] or list(LOOPS)
    with Service(API_TOKENS=f"acme:{TOKEN}") as service, ThreadPoolExecutor(4) as pool:
        failed = sum(pool.map(lambda name: check(name, service), chosen))
    print(f"{len(chosen) * len(HISTORIES) - failed} passed, {failed} failed")
    sys.exit(bool(failed))


if __name__ == "__main__":
    main()
