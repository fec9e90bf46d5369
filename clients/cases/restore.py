"""Follows "After a restore" (docs/operate/restore.md) with the Python library, and counts each order's bookings.

    python restore.py

Every request books, and loses its response. Some callers disobey the page, which shows the harm that it names.
"""

import itertools
import os
import sqlite3
import subprocess
import tempfile
import urllib.request
from contextlib import closing, suppress
from dataclasses import dataclass
from pathlib import Path

import proxy as p
from reservation_client import Client, FileStore, NewReservation, OutcomeUnknown
from service import ROOT, Service, target


@dataclass(frozen=True)
class Order:
    #: The caller has set no `client_reference`, so the library sends the intent.
    sends_intent: bool
    #: The backup has the reservation, but its key expires during the outage.
    is_in_backup: bool
    #: The library expects that the server has forgotten the key.
    is_old: bool
    obeys: bool

    @property
    def intent(self) -> str:
        return f"order-{self.sends_intent:d}{self.is_in_backup:d}{self.is_old:d}{self.obeys:d}"

    @property
    def number(self) -> str:
        return self.intent if self.sends_intent else f"own-{self.intent}"

    @property
    def request(self) -> NewReservation:
        request = NewReservation(item_code="ROOM-101", quantity=1, reserved_by=self.intent)
        return request if self.sends_intent else request | {"client_reference": self.number}

    @property
    def takes_id(self) -> bool:
        """The reply to the message of step 3."""
        return self.sends_intent == self.obeys


class Drill:
    def __init__(self, service: Service, system: Service, folder: Path) -> None:
        self.service, self.system, self.folder = service, system, folder
        self.booking_url = f"http://127.0.0.1:{system.sandbox_port}"
        self.database = service.folder / "reservations.db"

    def ctl(self, *words: str) -> None:
        settings = {"DATABASE_URL": f"sqlite://{self.database}", "BOOKING_URL": self.booking_url}
        program = target(ROOT) / "debug/reservation-ctl"
        done = subprocess.run([program, *words], env=os.environ | settings, capture_output=True, text=True)
        assert done.returncode == 0, done

    def book_and_lose_response(self, order: Order) -> None:
        with p.Proxy(self.service.port) as proxy:
            proxy.server.otherwise = p.cut_after
            while not self.system.bookings(order.intent):
                with Client(proxy.url, FileStore(self.folder / order.intent), deadline=0.5) as client, suppress(OutcomeUnknown):
                    client.create(order.intent, order.request)

    def restore(self) -> None:
        self.ctl("database", "restore", str(self.folder / "backup.db"))
        self.ctl("keys", "park")
        with closing(sqlite3.connect(self.database)) as database, database:
            database.execute("UPDATE idempotency_key SET expires_at_ms = 1 WHERE state = 'completed'")

    def handle_booking(self, order: Order) -> None:
        """Step 6 for a booking that the backup lacks, and steps 8 and 9 for one that it has."""
        [booking] = self.system.bookings(order.intent)
        reference = booking["reference"]
        match order.is_in_backup, order.takes_id:
            case False, True:
                names = ["--booking-id", booking["booking_id"], "--account", "local", "--client-reference", order.number]
                self.ctl("keys", "adopt", reference, *names, "--reason", "restore")
            case False, False:
                urllib.request.urlopen(urllib.request.Request(f"{self.booking_url}/bookings/{reference}", method="DELETE")).close()
            case True, False:
                self.ctl("reservations", "cancel", reference, "--reason", "restore")

    def resume(self, order: Order) -> None:
        with Client(self.service.url, FileStore(self.folder / order.intent), keep_for=0.001 if order.is_old else 3600) as client:
            try:
                client.look_up(order.intent)
            except OutcomeUnknown as error:
                assert "no longer knows the key" in str(error), error
                if not order.takes_id:
                    client.create(f"{order.intent}-again", order.request)
            list(client.resume(lambda _: True))


def main() -> None:
    orders = [Order(*choice) for choice in itertools.product([True, False], repeat=4)]
    # The first service is there only for its sandbox.
    with (
        Service() as system,
        Service(BOOKING_URL=f"http://127.0.0.1:{system.sandbox_port}") as service,
        tempfile.TemporaryDirectory(prefix="restore.") as folder,
    ):
        drill = Drill(service, system, Path(folder))
        for order in (order for order in orders if order.is_in_backup):
            drill.book_and_lose_response(order)
        drill.ctl("database", "backup", f"{folder}/backup.db")
        for order in (order for order in orders if not order.is_in_backup):
            drill.book_and_lose_response(order)
        service.kill(0, drill.restore)
        for order in orders:
            drill.handle_booking(order)
            drill.resume(order)
        active = {order: len(system.standing(order.intent)) for order in orders}
    assert all(count == 1 for order, count in active.items() if order.obeys), active
    assert active[Order(sends_intent=True, is_in_backup=True, is_old=False, obeys=False)] == 0, active
    assert active[Order(sends_intent=False, is_in_backup=True, is_old=False, obeys=False)] == 2, active
    print(f"active bookings of the callers that disobey: {[count for order, count in active.items() if not order.obeys]}")
    print(f"{len(orders)} passed, 0 failed")


if __name__ == "__main__":
    main()
