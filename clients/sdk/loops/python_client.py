"""The loop for openapi-python-client. ../loops.py runs it."""

import json
import random
import sys
import time
from contextlib import suppress
from typing import Any

import httpx
from reservation_api_client import AuthenticatedClient
from reservation_api_client.api.reservations import ensure_reservation
from reservation_api_client.models import EnsureReservation, Reservation

url, token, number, seconds = sys.argv[1:]

options = {"event_hooks": {"response": [httpx.Response.read, httpx.Response.raise_for_status]}}
client = AuthenticatedClient(url, token, timeout=httpx.Timeout(40), httpx_args=options)


class Cancelled(Exception):
    """The order was booked and then cancelled. Its number never books again."""


class Refused(Exception):
    """The order was not booked. After any other error it stays open."""


def explain(problem: dict[str, Any]) -> str:
    """Adds the words of the booking system, and each invalid field."""
    errors = [f"{error['pointer']} {error['detail']}" for error in problem.get("errors", [])]
    return "\n".join(filter(None, [problem["detail"], problem.get("reason_text"), *errors]))


def stop_if_final(body: bytes) -> None:
    """An error without our problem body comes from a gateway, and says nothing about the order."""
    match problem := json.loads(body):
        case {"code": "booking-rejected", "detail": _}:
            raise Refused(f"the order was refused: {explain(problem)}")
        case {"code": code, "detail": _, "retry": "never" | "corrected" | "new_key"}:
            cause = f"{code}: {explain(problem)}"
            raise RuntimeError(f"the order may be booked, so keep it open: {cause}")


def ensure(order: EnsureReservation, deadline: float) -> Reservation:
    while time.monotonic() < deadline:
        wait = ""
        try:
            response = ensure_reservation.sync_detailed(client=client, body=order)
            if response.status_code in (200, 201) and isinstance(response.parsed, Reservation):
                if response.parsed.status.value == "cancelled":
                    raise Cancelled("the order is cancelled")
                return response.parsed
            wait = response.headers.get("Retry-After", "")
        except httpx.HTTPStatusError as error:
            with suppress(ValueError):  # not JSON
                stop_if_final(error.response.content)
            wait = error.response.headers.get("Retry-After", "")
        except (httpx.RequestError, KeyError, TypeError, ValueError):  # no readable response
            pass
        least = int(wait) if wait.isdigit() else 1
        pause = least + random.uniform(0, min(least / 2, 5))
        if time.monotonic() + pause >= deadline:
            break
        time.sleep(pause)
    raise TimeoutError("the order may be booked: send it again later, or cancel it")


order = EnsureReservation(item_code="ROOM", quantity=1, reserved_by=number, client_reference=number)
print(ensure(order, time.monotonic() + int(seconds)).id)
