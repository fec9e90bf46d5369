"""Kills the server during the calls of everything that the manual offers to copy. Each call must end with its one booking.

    python kill_server.py [NAME...]

run.py and loops.py generate the SDKs first. The server keeps its default timings, so a recovery takes up to six minutes.
Each caller has a server of its own, so that the kill waits for its calls, however slowly the others start.
"""

import json
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from urllib import request as http

from callers import DEADLINE, Caller, Request, all_callers, retry_row
from run import CLIENTS

sys.path.insert(0, str(CLIENTS / "cases"))

import proxy as p  # noqa: E402
from helpers import ENVIRONMENT  # noqa: E402
from service import Service  # noqa: E402

#: These options must fail, or the crash is too mild to prove anything. Their POST fails only by chance.
CONTROL = "got as in 0.13.0"
CONTROL_OPTIONS = 'retry: { limit: 10, methods: ["POST"], statusCodes: statuses, maxRetryAfter: 60000 }'
#: If all programs started at once, they would spend their deadlines waiting for a processor.
STARTING = threading.Semaphore(3)
#: Long enough for a retry to find the port closed.
DOWN_FOR = 2


class Gateway:
    """Stands before the booking system. Until the server is dead, it answers only the lookup that precedes a write.

    The first booking gets through, so a lookup will find it. Every other call is lost, which takes longest to recover from.
    """

    def __init__(self) -> None:
        self.killed = threading.Event()
        #: The reference of each POST that reached the booking system.
        self.delivered: list[str] = []
        #: The reference of each write that gets no response.
        self._held: set[str] = set()
        self._arrival = threading.Condition()

    def __call__(self, x: p.Exchange) -> None:
        reference = json.loads(x.body)["reference"] if x.command == "POST" else x.path.rsplit("/", 1)[1]
        if self.killed.is_set() or (x.command == "GET" and reference not in self._held):
            x.respond(*self._deliver(x))
            return
        with self._arrival:
            if x.command == "POST" and not self.delivered:
                self._deliver(x)
            self._held.add(reference)
            self._arrival.notify()
        self.killed.wait()
        x.cut()

    def _deliver(self, x: p.Exchange) -> tuple[int, dict[str, str], bytes]:
        if x.command == "POST":
            self.delivered.append(json.loads(x.body)["reference"])
        return x.forward()

    def holds(self, calls: int) -> bool:
        """Waits for that many different calls."""
        with self._arrival:
            return self._arrival.wait_for(lambda: len(self._held) >= calls, timeout=120)


@dataclass(frozen=True)
class Call:
    request: Request
    process: subprocess.Popen[bytes]
    log: Path

    def output(self) -> str:
        return self.log.read_text()


@contextmanager
def start(caller: Caller, request: Request, folder: Path) -> Iterator[Call]:
    folder.mkdir()
    log = folder / "output"
    with log.open("w") as output:
        process = subprocess.Popen(caller.command(request), cwd=folder, stdout=output, stderr=output, env=ENVIRONMENT)
    try:
        yield Call(request, process, log)
    finally:
        process.kill()
        process.wait()


def on_a_new_reservation(service: Service, method: str) -> Request:
    _, url, headers, body = Request(service.url, f"the-booking-before-{method}").parts()
    with http.urlopen(http.Request(url, body.encode(), headers), timeout=60) as response:
        return Request(service.url, f"the-key-of-the-{method}", method, json.load(response)["id"], response.headers["ETag"])


def check_effects(calls: list[Call], gateway: Gateway, system: Service, deduplicates: bool) -> None:
    # The sandbox always deduplicates. A system that does not would have booked for each POST.
    booked = sorted(set(gateway.delivered) if deduplicates else gateway.delivered)
    heard = [[each for each in booked if each in call.output()] for call in calls if call.request.method == "POST"]
    assert sorted(heard) == [[each] for each in booked], f"booked {booked}, but the callers heard {heard}"
    assert set(booked) <= {event["booking"]["reference"] for event in system.events("booked")}, f"the sandbox lacks one of {booked}"
    for request in (call.request for call in calls if call.request.reservation):
        event = "changed" if request.method == "PATCH" else "cancelled"
        assert request.reservation in [each["reference"] for each in system.events(event)], f"the booking was not {event}"


def crash(name: str, caller: Caller, system: Service, deduplicates: bool) -> str:
    """Returns a summary, or raises an error."""
    gateway = Gateway()
    with p.Proxy(system.sandbox_port) as proxy, ExitStack() as stack:
        with STARTING:
            settings = {"BOOKING_URL": proxy.url, "BOOKING_IDEMPOTENT": json.dumps(deduplicates), "BOOKING_PARTIAL_PATCH": "true"}
            service = stack.enter_context(Service(**settings))
            requests = [Request(service.url, f"the-key-of-order-{number}") for number in (1, 2)]
            if caller.sends_any_method:
                requests += [on_a_new_reservation(service, method) for method in ("PATCH", "DELETE")]
            proxy.server.otherwise = gateway
            calls = [stack.enter_context(start(caller, request, service.folder / request.key)) for request in requests]
            assert gateway.holds(len(calls)), f"a call did not arrive: {[call.output() for call in calls]}"
        killed_at = time.monotonic()
        service.kill(DOWN_FOR, meanwhile=gateway.killed.set)
        failed = [call for call in calls if call.process.wait(2 * DEADLINE) != 0 or caller.success not in call.output()]
        if name == CONTROL:
            methods = [call.request.method for call in failed]
            assert {"PATCH", "DELETE"} <= set(methods), f"only {methods} failed"
            return f"fails as it should, in {', '.join(methods)}"
        assert not failed, "\n".join(f"{call.request.method} failed: {call.output()[:2000]}" for call in failed)
        check_effects(calls, gateway, system, deduplicates)
        return f"{len(calls)} calls succeeded within {time.monotonic() - killed_at:.0f} s of the kill"


def main() -> None:
    callers = {CONTROL: retry_row("got", CONTROL_OPTIONS)} | all_callers()
    # The slow recoveries begin first.
    runs = [(name, deduplicates) for deduplicates in (False, True) for name in sys.argv[1:] or callers]
    failed = 0
    # This server is never killed. Its sandbox is the booking system of all others.
    with Service() as system, ThreadPoolExecutor(len(runs)) as pool:
        results = [pool.submit(crash, name, callers[name], system, deduplicates) for name, deduplicates in runs]
        for (name, deduplicates), result in zip(runs, results, strict=True):
            error = result.exception()
            failed += error is not None
            summary = f"FAILED with {type(error).__name__}: {error}" if error else result.result()
            print(f"{name}, {'with' if deduplicates else 'without'} deduplication: {summary}", flush=True)
    print(f"{len(runs) - failed} passed, {failed} failed")
    sys.exit(bool(failed))


if __name__ == "__main__":
    main()
