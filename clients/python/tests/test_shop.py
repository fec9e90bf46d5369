"""Tests of the example shop alone. ../../cases kills it while customers order."""

import base64
import json
import sys
from datetime import UTC, datetime
from importlib import import_module
from pathlib import Path

import pytest
from fastapi.testclient import TestClient
from server import NO_SERVER
from standardwebhooks import Webhook

NUMBER = f"{17:016x}"


def test_a_webhook_ends_the_pause_of_its_order(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    secret = "whsec_" + base64.b64encode(bytes(32)).decode()
    for name, value in {
        "SHOP_DATABASE": str(tmp_path / "shop.db"),
        "RESERVATION_URL": NO_SERVER,
        "WEBHOOK_SECRET": secret,
    }.items():
        monkeypatch.setenv(name, value)
    monkeypatch.syspath_prepend(Path(__file__).parents[1] / "examples")
    monkeypatch.delitem(sys.modules, "shop", raising=False)
    shop = import_module("shop")
    body = json.dumps({"type": "reservation.confirmed", "data": {"client_reference": NUMBER}})
    now = datetime.now(UTC)
    headers = {"webhook-id": "1", "webhook-timestamp": str(int(now.timestamp())), "webhook-signature": Webhook(secret).sign("1", now, body)}
    with TestClient(shop.app) as customer:
        order = {"number": NUMBER, "item_code": "ROOM-101", "quantity": 1, "name": "taro"}
        assert 'data-state="open"' in customer.post("/orders", data=order).text
        waiting = shop.app.state.desk._tasks[NUMBER]
        assert customer.post("/webhooks", content=body + " ", headers=headers).status_code == 400 and not waiting.cancelling()
        assert customer.post("/webhooks", content=body, headers=headers).status_code == 204 and waiting.cancelling()


def test_the_shop_syncs_each_commit(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.syspath_prepend(Path(__file__).parents[1] / "examples")
    shop = import_module("shop")
    monkeypatch.setattr(shop, "DATABASE", tmp_path / "shop.db")
    assert shop.sql("PRAGMA synchronous")[0][0] == 3  # EXTRA
