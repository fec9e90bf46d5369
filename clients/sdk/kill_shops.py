"""Runs shops that call `ensure` and `cancel` through bare generated SDKs, and kills them and the server at random.

    python kill_shops.py [ORDERS] [--seed NUMBER]

run.py builds the shops first. `.ci/with-postgres` provides the second database.

An open order is a file: its name is the order's number, and it holds the item code. A shop prints the outcome, then deletes the file.
Each shop has two workers. Keys expire and are deleted meanwhile, and the token is rotated. Finished orders are opened again, as if
the shop had lost its notes. At the end all orders are opened once more.
A third of the orders are cancelled, before, during or after their booking: a file NUMBER.cancel asks for that.
No cancelled order may have a booking. Each of the others must be booked once, or refused and not booked.
"""

import argparse
import hashlib
import math
import os
import random
import sqlite3
import subprocess
import sys
import tempfile
import time
import uuid
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path

import httpx
import psycopg

HERE = Path(__file__).resolve().parent
BUILD = HERE.parent / ".build/sdk"
sys.path.insert(0, str(HERE.parent / "cases"))

from service import ROOT, Service, target  # noqa: E402

SHOPS: dict[str, list[str | Path]] = {
    "go": [BUILD / "go/shop/shop"],
    "python": [sys.executable, HERE / "shop.py"],
    "typescript": ["node", HERE / "typescript/dist/shop.js"],
}
ITEMS = ["ROOM-101"] * 14 + ["SOLD-OUT"] * 2 + ["SLOW-1", "DROP", "ERROR", "GARBAGE"]
BATCH = 5
INTERRUPTED, REOPENED = "keys in progress at a kill", "orders opened again after their key was deleted"
IN_PROGRESS = "SELECT reservation_id FROM idempotency_key WHERE state = 'in_progress'"
WITHOUT_KEY = "SELECT client_reference FROM reservation r WHERE NOT EXISTS (SELECT 1 FROM idempotency_key k WHERE k.reservation_id = r.id)"
SOON = {
    "KEY_RETENTION": "5s",
    "LEASE": "2s",
    "BOOKING_TIMEOUT": "3s",
    "BOOKING_CONNECT_TIMEOUT": "1s",
    "ABSENT_AFTER": "2s",
    "CLEANUP_SCHEDULE": "* * * * * *",
    "RELEASE_SCHEDULE": "* * * * * *",
}


class Shop:
    def __init__(self, language: str, wanted: dict[str, str], folder: Path, url: str, token: str) -> None:
        #: The item of each order number.
        self.wanted = wanted
        #: The orders that were cancelled.
        self.cancelled: set[str] = set()
        self.token = token
        self._language, self._url = language, url
        self._orders, self._outcomes = folder / language, folder / f"{language}.outcomes"
        self._orders.mkdir()
        self._workers = [self._start(), self._start()]

    def _start(self) -> subprocess.Popen[bytes]:
        environment = os.environ | {"PYTHONPATH": str(BUILD / "python")}
        with self._outcomes.open("a") as outcomes:
            return subprocess.Popen([*SHOPS[self._language], self._url, self.token, self._orders], stdout=outcomes, env=environment)

    def kill(self, worker: int) -> None:
        assert self._workers[worker].poll() is None, f"a worker of {self._language} ended by itself"
        self._workers[worker].kill()
        self._workers[worker].wait()
        self._workers[worker] = self._start()

    def close(self) -> None:
        for worker in self._workers:
            worker.kill()
            worker.wait()

    def order(self, number: str, suffix: str = "") -> None:
        draft = self._orders.with_suffix(".draft")
        draft.write_text(self.wanted[number])
        draft.replace(self._orders / (number + suffix))

    def cancel(self, number: str) -> None:
        self.cancelled.add(number)
        self.order(number, ".cancel")

    def is_idle(self) -> bool:
        assert all(worker.poll() is None for worker in self._workers), f"a worker of {self._language} ended by itself"
        return not any(self._orders.iterdir())

    def outcomes(self) -> list[list[str]]:
        return [line.split() for line in self._outcomes.read_text().splitlines()]


@contextmanager
def new_database(kind: str, folder: Path) -> Iterator[str]:
    if kind == "sqlite":
        yield f"sqlite://{folder}/api.db?mode=rwc"
        return
    server, name = os.environ["TEST_DATABASE_URL"], f"shops_{uuid.uuid4().hex}"
    with psycopg.connect(server, autocommit=True) as connection:
        connection.execute(f"CREATE DATABASE {name}")
        yield f"{server.rpartition('/')[0]}/{name}"
        connection.execute(f"DROP DATABASE {name} WITH (FORCE)")


def query(url: str, statement: str) -> list[str]:
    """Returns the first column. The server's database is only read, to see that the troubles were real."""
    file = url.removeprefix("sqlite://").partition("?")[0]
    with closing(sqlite3.connect(file, timeout=30) if url.startswith("sqlite") else psycopg.connect(url)) as connection:
        return [row[0] for row in connection.execute(statement).fetchall()]


def is_refused(url: str, token: str) -> bool:
    return httpx.get(f"{url}/reservations", headers={"Authorization": f"Bearer {token}"}, timeout=30).status_code == 401


def token_command(url: str, *arguments: str) -> str:
    api = os.environ.get("API", str(target(ROOT) / "debug/api"))
    done = subprocess.run([api, "token", *arguments], env=os.environ | {"DATABASE_URL": url}, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    return done.stdout.strip()


def wait_until(is_done: Callable[[], bool], what: str) -> None:
    end = time.monotonic() + 600
    while not is_done():
        assert time.monotonic() < end, what
        time.sleep(0.2)


class Storm:
    """Places the orders while it makes trouble."""

    def __init__(self, service: Service, database: str, shops: list[Shop], chance: random.Random) -> None:
        self._service, self._database, self._shops, self._chance = service, database, shops, chance
        self.seen: Counter[str] = Counter()

    def run(self, orders: int) -> None:
        """Goes on after the last order until each kind of trouble has happened."""
        steps = math.ceil(orders / BATCH)
        # Each cancellation comes in the step before its order, in the same step, or later.
        cancellations = [
            (min(max(place // BATCH + self._chance.choice([-1, 0, 0, 0, 1, 3]), 0), steps - 1), shop, number)
            for shop in self._shops
            for place, number in self._chance.sample(list(enumerate(shop.wanted)), orders // 3)
        ]
        for step in range(steps + 100):
            self._place(min(step * BATCH, orders))
            time.sleep(self._chance.uniform(0, 0.5))
            for _, shop, number in (each for each in cancellations if each[0] == step):
                shop.cancel(number)
            if step == 1:
                self._wait_for_a_slow_booking()
            if step % 3 == 1:
                self._service.kill(self._chance.uniform(0, 1), meanwhile=self._count_keys_in_progress)
                self.seen["servers killed"] += 1
            self._chance.choice(self._shops).kill(self._chance.randrange(2))
            self.seen["workers killed"] += 1
            if step == steps // 2:
                self._rotate_token()
            time.sleep(self._chance.uniform(0.5, 2))
            if step >= steps - 1 and self.seen[INTERRUPTED] and self.seen[REOPENED]:
                return
        raise AssertionError(f"a kind of trouble never happened: {self.seen}")

    def _place(self, placed: int) -> None:
        without_key = set(query(self._database, WITHOUT_KEY))
        for shop in self._shops:
            numbers = list(shop.wanted)
            again = self._chance.sample(numbers[:placed], min(placed, 3))
            self.seen[REOPENED] += len(without_key.intersection(again))
            for number in numbers[placed : placed + BATCH] + again:
                shop.order(number)

    def _wait_for_a_slow_booking(self) -> None:
        """In a short run, kills at random moments could miss every booking."""
        before: set[str] = set()
        for _ in range(100):
            now = set(query(self._database, IN_PROGRESS))
            if now & before:
                return
            before = now
            time.sleep(0.1)

    def _count_keys_in_progress(self) -> None:
        self.seen[INTERRUPTED] += len(query(self._database, IN_PROGRESS))

    def _rotate_token(self) -> None:
        """The workers learn the new token only after the old one has stopped working."""
        old, new = self._shops[0].token, token_command(self._database, "create", "--account", "acme")
        token_command(self._database, "revoke", hashlib.sha256(old.encode()).hexdigest()[:8])
        wait_until(lambda: is_refused(self._service.url, old), "the old token still works")
        for shop in self._shops:
            shop.token = new
            shop.kill(0)
            shop.kill(1)
        self.seen["token rotated"] += 1


def run(kind: str, orders: int, seed: int) -> str:
    chance = random.Random(seed)
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="shops.")))
        database = stack.enter_context(new_database(kind, folder))
        booking = stack.enter_context(Service())  # only for its sandbox, which outlives the server that is killed
        token = token_command(database, "create", "--account", "acme")
        service = stack.enter_context(Service(DATABASE_URL=database, BOOKING_URL=f"http://127.0.0.1:{booking.sandbox_port}", **SOON))
        shops = []
        for language in SHOPS:
            wanted = {f"{language}-{number}": "SLOW-2" if number == BATCH else chance.choice(ITEMS) for number in range(orders)}
            shops.append(stack.enter_context(closing(Shop(language, wanted, folder, service.url, token))))
        storm = Storm(service, database, shops, chance)
        storm.run(orders)
        wait_until(lambda: all(shop.is_idle() for shop in shops), "orders stay open")

        wait_until(lambda: not query(database, "SELECT 1 FROM idempotency_key WHERE state = 'completed'"), "the server keeps its keys")
        for shop in shops:
            for number in shop.wanted:
                shop.order(number)
        wait_until(lambda: all(shop.is_idle() for shop in shops), "orders stay open after their keys were deleted")
        counts = compare(shops, booking) + storm.seen
    return f"{kind}: {orders} orders in each of {len(SHOPS)} shops: {', '.join(f'{n} {what}' for what, n in counts.items())} (seed {seed})"


def compare(shops: list[Shop], system: Service) -> Counter[str]:
    """Compares everything that the shops were told with the bookings of the booking system."""
    counts: Counter[str] = Counter()
    bookings = [event["booking"] for event in system.events("booked")]
    for shop in shops:
        outcomes = shop.outcomes()
        for number, item in shop.wanted.items():
            booked = [booking["reference"] for booking in bookings if booking["reserved_by"] == number]
            told = {(status, outcome) for order, status, outcome in outcomes if order == number}
            story = f"{number} of {item} was told {told}, and has the bookings {booked}"
            if number in shop.cancelled:
                assert ("204", "cancelled") in told and len(booked) <= 1 and not system.standing(number), story
                # The shop opened it once more at the end.
                last = [outcome for order, _, outcome in outcomes if order == number][-1]
                assert last == ("cancelled" if booked else "refused"), story
                counts["cancelled after their booking" if booked else "cancelled without a booking"] += 1
                continue
            if item == "SOLD-OUT":
                assert not booked and told == {("422", "refused")}, story
            else:
                assert len(booked) == 1 and told - {("201", booked[0])} == {("200", booked[0])}, story
            counts["booked once" if booked else "refused"] += 1
        counts.update(f"responses {status}" for _, status, _ in outcomes)
    assert len(bookings) == counts["booked once"] + counts["cancelled after their booking"], f"{len(bookings)} bookings for {counts}"
    return counts


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("orders", nargs="?", type=int, default=20)
    parser.add_argument("--seed", type=int, default=1)
    arguments = parser.parse_args()
    with ThreadPoolExecutor(2) as pool:
        for line in pool.map(lambda kind: run(kind, arguments.orders, arguments.seed), ["sqlite", "postgres"]):
            print(line, flush=True)
    print("2 passed, 0 failed")


if __name__ == "__main__":
    main()
