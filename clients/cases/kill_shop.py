"""Orders from the example shop while everything fails at random: the shop, the server, the network and the clocks.

    python kill_shop.py [ORDERS] [--seed NUMBER] [LANGUAGE...]

At the end no order may be open. Each is booked once, or refused and not booked.
"""

import argparse
import http.client
import os
import random
import re
import signal
import subprocess
import tempfile
import threading
import time
import urllib.error
import urllib.parse
import urllib.request
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import proxy as p
from case import DAY
from helpers import SHOPS, command
from service import Service, hold_port

ITEMS = ["ROOM-101"] * 12 + ["SOLD-OUT"] * 3 + ["SLOW-1", "SLOW-2", "DROP", "ERROR", "GARBAGE"]
FAULTS = [p.cut_before, p.cut_after, p.reset_after, p.half_after, p.text_502, p.text_502_after, p.html_200]
TROUBLES = ["shop killed"] * 3 + ["server killed"] * 2 + ["clock jumped", "machine slept"]


class Clock:
    """The wall clock of a program that runs with this environment."""

    def __init__(self, file: Path) -> None:
        self._file = file
        self.ahead = 0.0
        self.environment = {
            "LD_PRELOAD": next(map(str, Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"))),
            "FAKETIME_TIMESTAMP_FILE": str(file),
            "FAKETIME_NO_CACHE": "1",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1",
            "NO_FAKE_STAT": "1",
        }
        self.move(0)

    def move(self, seconds: float) -> None:
        self.ahead += seconds
        new = self._file.with_suffix(".new")
        new.write_text(f"{self.ahead:+.0f}\n")
        new.replace(self._file)


class Shop:
    """A running example shop, with its customers."""

    def __init__(self, program: list[str], server: str, folder: str, **environment: str) -> None:
        self._holder = hold_port()  # no other test takes the port between a kill and the next start
        self.port: int = self._holder.getsockname()[1]
        self._arguments = [*program, str(self.port)]
        self._environment = os.environ | {"RESERVATION_URL": server, "SHOP_DATABASE": f"{folder}/shop.db"} | environment
        self._log = Path(folder, "shop.log")
        self.start()

    def start(self) -> None:
        with self._log.open("a") as log:
            self._process = subprocess.Popen(self._arguments, env=self._environment, stdout=log, stderr=log)

    def signal(self, number: signal.Signals) -> None:
        assert self._process.poll() is None, f"the shop ended by itself:\n{self.errors()}"
        self._process.send_signal(number)

    def wait(self) -> None:
        """Returns when the shop serves its customers."""
        end = time.monotonic() + 180
        while True:
            try:
                self._open("")
                return
            except OSError:
                assert time.monotonic() < end, f"the shop does not start:\n{self.errors()}"
                time.sleep(0.1)

    def errors(self) -> str:
        return self._log.read_text()[-2000:]

    def kill(self) -> None:
        self._process.kill()
        self._process.wait()

    def stop(self) -> None:
        self.kill()
        self._holder.close()

    def order(self, number: str, item: str, after: float = 0) -> None:
        """A customer clicks until the shop accepts the order."""
        time.sleep(after)
        form = urllib.parse.urlencode({"number": number, "item_code": item, "quantity": 1, "name": number}).encode()
        while True:
            try:
                self._open("orders", form)
                return
            except OSError as error:
                assert not isinstance(error, urllib.error.HTTPError), f"{error} {item}\n{self.errors()}"
                time.sleep(0.2)

    def cancel(self, number: str) -> None:
        self._open(f"orders/{number}/cancel", b"")

    def state(self, number: str) -> str:
        found = re.search('data-state="([a-z]+)"', self._open(f"orders/{number}"))
        return found[1] if found else "missing"

    def _open(self, path: str, form: bytes | None = None) -> str:
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.port}/{path}", form, timeout=10) as response:
                return str(response.read().decode())
        except http.client.IncompleteRead as error:
            raise ConnectionResetError("the shop was killed between the head and the body of its page") from error


class Trouble:
    """Makes trouble until it is stopped, in an order that depends on the seed alone."""

    def __init__(self, shop: Shop, service: Service, proxy: p.Proxy, clocks: tuple[Clock, Clock], chance: random.Random) -> None:
        self._shop, self._service, self._proxy, self._chance = shop, service, proxy, chance
        self._shop_clock, self._server_clock = clocks
        self._network_chance = random.Random(chance.random())  # requests come in any order
        self._stopped = threading.Event()
        self.seen: Counter[str] = Counter()
        self._proxy.server.otherwise = self._network
        self._running = ThreadPoolExecutor(1).submit(self._run)

    def stop(self) -> None:
        """Ends after each kind of trouble has happened."""
        self._stopped.set()
        self._running.result()
        self._proxy.server.otherwise = p.pass_through

    def _network(self, x: p.Exchange) -> None:
        fault = self._network_chance.choice(FAULTS) if self._network_chance.random() < 0.3 else p.pass_through
        self.seen["network faults"] += fault is not p.pass_through
        fault(x)

    def _run(self) -> None:
        while not self._stopped.is_set():
            for kind in self._chance.sample(TROUBLES, len(TROUBLES)):
                time.sleep(self._chance.uniform(0.5, 5))
                self._make(kind)
                self.seen[kind] += 1
                self._shop.wait()

    def _make(self, kind: str) -> None:
        match kind:
            case "shop killed":
                self._shop.signal(signal.SIGKILL)
                self._shop.kill()
                self._shop.start()
            case "server killed":
                self._service.kill(self._chance.uniform(0, 2))
            case "clock jumped":
                self._shop_clock.move(self._chance.choice([-3, 3]) * DAY)
            case _:
                self._shop.signal(signal.SIGSTOP)
                # A server that works on a request would take the jump for the end of its lease.
                self._service.kill(0, meanwhile=self._let_a_day_pass)
                self._shop.signal(signal.SIGCONT)

    def _let_a_day_pass(self) -> None:
        for clock in (self._shop_clock, self._server_clock):
            clock.move(DAY)
        self._proxy.server.ahead = self._server_clock.ahead


def run(language: str, orders: int, seed: int) -> str:
    chance = random.Random(seed)
    wanted = {f"{chance.getrandbits(64):016x}": chance.choice(ITEMS) for _ in range(orders)}
    with tempfile.TemporaryDirectory(prefix="shop.") as folder:
        clocks = Clock(Path(folder, "shop.clock")), Clock(Path(folder, "server.clock"))
        # Customers need not wait long for a server that was killed.
        settings = {"LEASE": "5s", "BOOKING_TIMEOUT": "5s"} | clocks[1].environment
        with Service(**settings) as service, p.Proxy(service.port) as proxy:
            return order_all(language, wanted, service, proxy, folder, clocks, chance) + f" (seed {seed})"


def order_all(
    language: str, wanted: dict[str, str], service: Service, proxy: p.Proxy, folder: str, clocks: tuple[Clock, Clock], chance: random.Random
) -> str:
    shop = Shop(command(language, "shop"), proxy.url, folder, **clocks[0].environment)
    try:
        trouble = Trouble(shop, service, proxy, clocks, chance)
        try:
            with ThreadPoolExecutor(8) as customers:
                list(customers.map(shop.order, wanted, wanted.values(), [chance.uniform(0, 8) for _ in wanted]))
        finally:
            trouble.stop()
        states = settled(shop, list(wanted))
    finally:
        shop.stop()
    for number, state in states.items():
        bookings = len(service.bookings(number))
        assert bookings == (state == "booked"), f"order {number} of {wanted[number]} is {state} and has {bookings} bookings"
    counts = [f"{count} {what}" for what, count in (Counter(states.values()) + trouble.seen).items()]
    return f"{language}: {len(wanted)} orders: {', '.join(counts)}"


def settled(shop: Shop, numbers: list[str]) -> dict[str, str]:
    end = time.monotonic() + 180
    while True:
        try:
            states = {number: shop.state(number) for number in numbers}
            if not {"open", "missing"} & {*states.values()}:
                return states
        except OSError:
            states = {}  # the shop is starting
        assert time.monotonic() < end, (
            f"orders stay open: {[number for number, state in states.items() if state == 'open']}\n{shop.errors()}"
        )
        time.sleep(1)


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("orders", nargs="?", type=int, default=20)
    parser.add_argument("languages", nargs="*", default=SHOPS)
    parser.add_argument("--seed", type=int, default=1)
    arguments = parser.parse_args()
    os.environ.pop("RESERVATION_TOKEN", None)
    for language in arguments.languages:
        print(run(language, arguments.orders, arguments.seed), flush=True)
    print(f"{len(arguments.languages)} passed, 0 failed")


if __name__ == "__main__":
    main()
