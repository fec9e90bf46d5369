"""Tests of `ensure` in Python alone. ../../cases holds the tests that all helpers share."""

import asyncio
import json
from importlib import import_module
from pathlib import Path

import httpx
import pytest
from server import NO_SERVER, ROOM, URL, http, problem, reservation

from reservation_client import AsyncClient, Client, FileStore, KeyReused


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
