"""Tests of `ensure` and `hand_over` in Python alone. ../../cases holds the tests that all helpers share."""

import asyncio
import json
from contextlib import suppress
from importlib import import_module
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import AsyncMock

import httpx
import pytest
from server import NO_SERVER, RESERVATION, ROOM, URL, http, problem, reservation

from reservation_client import AsyncClient, Client, FileStore, KeyReused, OutcomeUnknown


@pytest.mark.parametrize(("retry_after", "attempts"), [(590, 2), (601, 1)])
def test_the_default_deadline_is_ten_minutes(retry_after: int, attempts: int, monkeypatch: pytest.MonkeyPatch) -> None:
    sent: list[httpx.Request] = []

    async def unknown_at_first(request: httpx.Request) -> httpx.Response:
        sent.append(request)
        response = problem(409, "outcome-unknown", "ask") if len(sent) == 1 else reservation(request)
        response.headers["Retry-After"] = str(retry_after)
        return response

    monkeypatch.setattr("reservation_client._io.AsyncIo.sleep", AsyncMock())
    with suppress(OutcomeUnknown):
        asyncio.run(AsyncClient(URL, http=http(unknown_at_first)).ensure("17", ROOM))
    assert len(sent) == attempts


def test_the_async_client_repeats_the_same_order() -> None:
    sent: list[httpx.Request] = []

    async def lose_the_first(request: httpx.Request) -> httpx.Response:
        sent.append(request)
        return reservation(request) if len(sent) > 1 else httpx.Response(502)

    async def ensure() -> int:
        async with AsyncClient(URL, pause=0, http=http(lose_the_first)) as client:
            return (await client.ensure("17", ROOM | {"note": None})).attempts

    assert asyncio.run(ensure()) == 2
    assert [json.loads(request.content) for request in sent] == [ROOM | {"client_reference": "17"}] * 2


def test_the_async_client_hands_an_order_over() -> None:
    async def accept(request: httpx.Request) -> httpx.Response:
        assert request.headers["Prefer"] == "respond-async, retry-for=600"
        return httpx.Response(202, json=RESERVATION | {"status": "pending"})

    async def hand_over() -> str:
        async with AsyncClient(URL, http=http(accept)) as client:
            return (await client.hand_over("17", ROOM, retry_for=600)).reservation["status"]

    assert asyncio.run(hand_over()) == "pending"


@pytest.mark.parametrize(("wall", "steady"), [(299.75, 0), (-3600, 299.75)], ids=["the machine sleeps", "the clock is set back"])
def test_nothing_is_sent_after_retry_for(wall: float, steady: float, monkeypatch: pytest.MonkeyPatch) -> None:
    sent: list[str] = []
    clocks = SimpleNamespace(time=lambda: wall * len(sent), monotonic=lambda: steady * len(sent))
    monkeypatch.setattr("reservation_client._retry_for.time", clocks)

    async def busy(request: httpx.Request) -> httpx.Response:
        sent.append(request.headers["Prefer"])
        return problem(503, "outcome-pending", "same_key") if len(sent) < 3 else reservation(request)

    with Client(URL, pause=0, http=http(busy)) as client, pytest.raises(OutcomeUnknown, match="retry_for has run out") as raised:
        client.hand_over("17", ROOM, retry_for=600)
    assert sent == ["respond-async, retry-for=600", "respond-async, retry-for=300"]
    assert (raised.value.code, raised.value.attempts) == ("outcome-pending", 2)


@pytest.mark.parametrize(
    ("retry_for", "error"),
    [("600", TypeError), (True, TypeError), (float("nan"), ValueError), (float("inf"), ValueError), (-5, OutcomeUnknown)],
)
def test_retry_for_is_checked(retry_for: Any, error: type[Exception]) -> None:
    with Client(NO_SERVER, deadline=60) as client, pytest.raises(error, match="retry_for"):
        client.hand_over("17", ROOM, retry_for=retry_for)


def test_a_reused_reference_is_no_refusal() -> None:
    async def reused(_: httpx.Request) -> httpx.Response:
        return problem(422, "reference-reused", "never")

    with Client(URL, http=http(reused)) as client, pytest.raises(KeyReused):
        client.ensure("17", ROOM)


def test_an_order_has_one_reference() -> None:
    with Client(NO_SERVER, deadline=1) as client:
        with pytest.raises(ValueError, match="client_reference"):
            client.ensure("17", ROOM | {"client_reference": "18"})
        with pytest.raises(TypeError, match="reference must be a string"):
            client.ensure(17, ROOM)  # type: ignore[arg-type]


def test_no_key_is_sent_without_a_store() -> None:
    with Client(NO_SERVER, deadline=1) as client, pytest.raises(TypeError, match="store"):
        client.create("17", ROOM)


def test_the_csv_example_keeps_the_key_of_an_earlier_version(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    async def book(request: httpx.Request) -> httpx.Response:
        return reservation(request)

    with Client(URL, FileStore(tmp_path / "intents"), http=http(book)) as client:
        client.create("order-17", ROOM)
    (tmp_path / "orders.csv").write_text("order,item_code,quantity,reserved_by\n17,ROOM,1,taro\n")
    monkeypatch.syspath_prepend(Path(__file__).parents[1] / "examples")
    monkeypatch.delattr(Client, "ensure")
    assert import_module("book_csv").main(NO_SERVER, str(tmp_path / "orders.csv"), str(tmp_path / "intents"))
