"""A shop that keeps nothing but its orders: `shop.py URL TOKEN FOLDER`. kill_shops.py describes the folder."""

import os
import random
import sys
import time
from contextlib import suppress
from pathlib import Path

import httpx
from reservation_api_client import AuthenticatedClient
from reservation_api_client.api.reservations import cancel_order, ensure_reservation
from reservation_api_client.models import CancelOrder, EnsureReservation, Problem, Reservation

client = AuthenticatedClient(base_url=sys.argv[1], token=sys.argv[2], timeout=httpx.Timeout(40))
NO_READABLE_RESPONSE = (httpx.HTTPError, KeyError, TypeError, ValueError)


def is_refusal(parsed: object) -> bool:
    return isinstance(parsed, Problem) and parsed.code.value == "booking-rejected"


def book(number: str, item: str) -> str | None:
    """Returns the response's status and the outcome: the id of the reservation, "cancelled" or "refused".

    Returns nothing if the order stays open.
    """
    order = EnsureReservation(item_code=item, quantity=1, reserved_by=number, client_reference=number)
    try:
        response = ensure_reservation.sync_detailed(client=client, body=order)
    except NO_READABLE_RESPONSE:
        return None
    if response.status_code in (200, 201) and isinstance(response.parsed, Reservation):
        return "200 cancelled" if response.parsed.status.value == "cancelled" else f"{response.status_code} {response.parsed.id}"
    return "422 refused" if is_refusal(response.parsed) else None


def cancel(number: str) -> str | None:
    """Returns the response's status and the outcome: "cancelled", or "stays-booked" if the booking system refuses.

    Returns nothing if the shop has to ask again.
    """
    try:
        response = cancel_order.sync_detailed(client=client, body=CancelOrder(client_reference=number))
    except NO_READABLE_RESPONSE:
        return None
    if response.status_code == 204:
        return "204 cancelled"
    return "422 stays-booked" if is_refusal(response.parsed) else None


while True:
    orders = list(Path(sys.argv[3]).iterdir())
    for file in random.sample(orders, len(orders)):
        with suppress(FileNotFoundError):  # the other worker has finished it
            item = file.read_text()
            if outcome := cancel(file.stem) if file.suffix == ".cancel" else book(file.name, item):
                os.write(sys.stdout.fileno(), f"{file.stem} {outcome}\n".encode())
                file.unlink()
    time.sleep(1)
