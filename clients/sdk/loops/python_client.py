"""The loop for openapi-python-client. ../loops.py runs it."""

import random
import sys
import time

import httpx
from reservation_api_client import AuthenticatedClient
from reservation_api_client.api.reservations import ensure_reservation
from reservation_api_client.models import EnsureReservation, Reservation

url, token, number, seconds = sys.argv[1:]

options = {"event_hooks": {"response": [httpx.Response.read, httpx.Response.raise_for_status]}}
client = AuthenticatedClient(url, token, timeout=httpx.Timeout(40), httpx_args=options)


def ensure(order: EnsureReservation, deadline: float) -> Reservation:
    while time.monotonic() < deadline:
        wait = ""
        try:
            if isinstance(found := ensure_reservation.sync(client=client, body=order), Reservation):
                return found
        except httpx.HTTPStatusError as error:
            if error.response.is_client_error and error.response.status_code not in (408, 409, 429):
                raise
            wait = error.response.headers.get("Retry-After", "")
        except (httpx.RequestError, KeyError, ValueError):  # no response, or an unreadable one
            pass
        time.sleep((int(wait) if wait.isdigit() else 1) * random.uniform(1, 1.5))
    raise TimeoutError("the order may be booked: send it again later, or cancel it")


order = EnsureReservation(item_code="ROOM", quantity=1, reserved_by=number, client_reference=number)
print(ensure(order, time.monotonic() + int(seconds)).id)
