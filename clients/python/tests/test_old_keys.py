"""Tests that nothing is sent under a key that the server may have forgotten, unless that is safe."""

from typing import Any

import httpx
import pytest
from server import RESERVATION, ROOM, URL, http, problem

from reservation_client import Client, MemoryStore, OutcomeUnknown, Record

OLD = Record(
    intent="order",
    key="k",
    created_at_ms=1_000_000_000_000,
    method="POST",
    path="/reservations",
    request={"if_match": None, "body": ROOM | {"client_reference": "order"}},
    replaced=[],
    state="open",
    answer=None,
    token="3c469e9d",
    witness=None,
)


def requests_for(record: Record, found: list[Any], token: str | None = "token") -> list[str]:
    """The server has forgotten the key, and finds these reservations. Returns the requests up to the one that books."""
    store, seen = MemoryStore(), list[str]()
    store.begin("order", record)

    async def answer(request: httpx.Request) -> httpx.Response:
        seen.append(f"{request.method} {request.url.path}")
        known = {f"/reservations/{reservation['id']}": reservation for reservation in found}
        if request.method == "POST":
            return httpx.Response(201, json=RESERVATION)
        if request.url.path == "/reservations":
            return httpx.Response(200, json={"items": found})
        if request.url.path in known:
            return httpx.Response(200, json=known[request.url.path])
        return problem(404, "not-found", "corrected")

    with Client(URL, store, token=token, deadline=5, http=http(answer)) as client:
        try:
            client.create("order", ROOM)
        except OutcomeUnknown as error:
            assert error.where is not None and error.where.startswith(f"{URL}/reservations")
            seen.append("unknown")
    return seen


@pytest.mark.parametrize(
    ("change", "token", "last"),
    [
        ({}, "token", "POST /reservations"),
        ({}, "another token", "unknown"),
        ({"witness": "r-0"}, "token", "unknown"),
        ({"request": {"if_match": None, "body": ROOM}}, "token", "unknown"),
        ({"state": "correctable", "request": {"if_match": None, "body": ROOM}}, "another token", "POST /reservations"),
        ({"created_at_ms": 9_000_000_000_000}, "another token", "unknown"),
        ({"created_at_ms": 0}, "another token", "unknown"),
    ],
    ids=["same account", "another account", "restored server", "no reference", "refused", "from the future", "sent without a time"],
)
def test_an_unknown_key_is_sent_only_if_that_is_safe(change: Any, token: str, last: str) -> None:
    assert requests_for(OLD | change, [], token)[-1] == last


def test_a_reservation_with_the_reference_is_the_outcome() -> None:
    earlier = RESERVATION | {"id": "r-0", "created_at": "2000-01-01T00:00:00Z"}  # another order of that number
    assert requests_for(OLD, [RESERVATION, earlier])[-1] == "GET /reservations/r-1"
    assert requests_for(OLD, [RESERVATION, RESERVATION | {"id": "r-2"}])[-1] == "unknown"
