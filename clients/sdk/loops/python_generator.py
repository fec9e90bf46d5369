"""The loop for `openapi-generator -g python`. ../loops.py runs it."""

import json
import random
import sys
import time
from contextlib import suppress
from typing import Any

import urllib3
from openapi_client import (
    ApiClient,
    ApiException,
    Configuration,
    EnsureReservation,
    Reservation,
    ReservationsApi,
)

url, token, number, seconds = sys.argv[1:]

api = ReservationsApi(ApiClient(Configuration(url, access_token=token, retries=0)))


class Cancelled(Exception):
    """The order was booked and then cancelled. Its number never books again."""


class Refused(Exception):
    """The order was not booked. After any other error it stays open."""


def explain(problem: dict[str, Any]) -> str:
    """Adds the words of the booking system, and each invalid field."""
    errors = [f"{error['pointer']} {error['detail']}" for error in problem.get("errors", [])]
    return "\n".join(filter(None, [problem["detail"], problem.get("reason_text"), *errors]))


def stop_if_final(body: str) -> None:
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
            response = api.ensure_reservation_with_http_info(order, _request_timeout=40)
            if response.status_code in (200, 201) and response.data:
                if response.data.status == "cancelled":
                    raise Cancelled("the order is cancelled")
                return response.data
            headers = urllib3.HTTPHeaderDict(
                response.headers
            )  # the SDK's plain dict has "retry-after"
            wait = headers.get("Retry-After", "")
        except ApiException as error:
            with suppress(ValueError):  # not JSON
                stop_if_final(error.body or "")
            wait = (error.headers or {}).get("Retry-After", "")
        except (urllib3.exceptions.HTTPError, ValueError):  # no response, or an unreadable one
            pass
        least = int(wait) if wait.isdigit() else 1
        pause = least + random.uniform(0, min(least / 2, 5))
        if time.monotonic() + pause >= deadline:
            break
        time.sleep(pause)
    raise TimeoutError("the order may be booked: send it again later, or cancel it")


order = EnsureReservation(item_code="ROOM", quantity=1, reserved_by=number, client_reference=number)
print(ensure(order, time.monotonic() + int(seconds)).id)
