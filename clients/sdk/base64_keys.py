"""Books 300 orders under bare base64 keys with a generated SDK, replays each, and cancels each by its id in capitals.

    python base64_keys.py

run.py generates the SDK first. The server has its default settings.
"""

import random
import sys
from base64 import b64encode
from concurrent.futures import ThreadPoolExecutor

from run import BUILD, CLIENTS

sys.path[:0] = [str(CLIENTS / "cases"), str(BUILD / "python")]

from reservation_api_client import AuthenticatedClient  # noqa: E402
from reservation_api_client.api.reservations import cancel_reservation, create_reservation  # noqa: E402
from reservation_api_client.models import CreateReservation, Reservation  # noqa: E402

import proxy as p  # noqa: E402
from service import Service  # noqa: E402

ORDERS = 300
CALLER = "base64"


def book(client: AuthenticatedClient, key: str, *, is_replay: bool) -> str:
    body = CreateReservation(item_code="ROOM", quantity=1, reserved_by=CALLER)
    response = create_reservation.sync_detailed(client=client, body=body, idempotency_key=key)
    assert response.status_code == 201 and isinstance(response.parsed, Reservation), (key, response)
    assert ("Idempotent-Replayed" in response.headers) == is_replay, (key, response)
    return response.parsed.id


def cancel(client: AuthenticatedClient, reservation_id: str) -> None:
    response = cancel_reservation.sync_detailed(reservation_id, client=client)
    assert response.status_code == 204, response


def main() -> None:
    seeded = random.Random(1)
    keys = [b64encode(seeded.randbytes(16)).decode() for _ in range(ORDERS)]
    assert {"+", "/"} <= {key[0] for key in keys}, "the keys must include those that begin with punctuation"
    with (
        Service() as service,
        p.Proxy(service.port) as proxy,
        AuthenticatedClient(proxy.url, token="TOKEN") as client,
        ThreadPoolExecutor(10) as pool,  # the requests mostly wait
    ):
        ids = list(pool.map(lambda key: book(client, key, is_replay=False), keys))
        assert list(pool.map(lambda key: book(client, key, is_replay=True), keys)) == ids
        assert sorted(booking["reference"] for booking in service.standing(CALLER)) == sorted(ids)
        list(pool.map(lambda each: cancel(client, each.upper()), ids))
        assert (len(service.bookings(CALLER)), service.standing(CALLER)) == (ORDERS, [])
        # An SDK could quote the key, or turn the id into lower case again.
        assert {seen.key for seen in proxy.seen if seen.method == "POST"} == set(keys)
        assert {seen.path for seen in proxy.seen if seen.method == "DELETE"} == {f"/reservations/{each.upper()}" for each in ids}
    print(f"{ORDERS} orders under bare base64 keys: each booked once, replayed, and cancelled by its id in capitals")


if __name__ == "__main__":
    main()
