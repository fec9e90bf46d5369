"""The loop for `openapi-generator -g python`. ../loops.py runs it."""

import random
import sys
import time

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


def ensure(order: EnsureReservation, deadline: float) -> Reservation:
    while time.monotonic() < deadline:
        wait = ""
        try:
            if found := api.ensure_reservation(order, _request_timeout=40):
                return found
        except ApiException as error:
            if error.status in range(400, 500) and error.status not in (408, 409, 429):
                raise
            wait = (error.headers or {}).get("Retry-After", "")
        except (urllib3.exceptions.HTTPError, ValueError):  # no response, or an unreadable one
            pass
        time.sleep((int(wait) if wait.isdigit() else 1) * random.uniform(1, 1.5))
    raise TimeoutError("the order may be booked: send it again later, or cancel it")


order = EnsureReservation(item_code="ROOM", quantity=1, reserved_by=number, client_reference=number)
print(ensure(order, time.monotonic() + int(seconds)).id)
