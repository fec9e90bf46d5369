"""Reads each status and each reason of a reservation with an SDK that was generated from the document of 0.19.0.

python released_sdk.py
"""

import importlib
import os
import sys
from pathlib import Path

from run import BUILD, CLIENTS, HERE, run

FOLDER = BUILD / "python-0.19.0"
sys.path[:0] = [str(CLIENTS / "cases"), str(FOLDER)]

import proxy as p  # noqa: E402
from outage import DOWN, behind_a_proxy, until  # noqa: E402
from service import Service  # noqa: E402


def check(service, system):
    sdk = importlib.import_module("reservation_api_client")
    models = importlib.import_module("reservation_api_client.models")
    ensure, cancel, read, list_all = (
        importlib.import_module(f"reservation_api_client.api.reservations.{name}")
        for name in ["ensure_reservation", "cancel_reservation", "get_reservation", "list_reservations"]
    )
    client = sdk.AuthenticatedClient(service.url, token="TOKEN", raise_on_unexpected_status=True)

    def order(number, item="ROOM", prefer="wait=20"):
        body = models.EnsureReservation(client_reference=number, item_code=item, quantity=1, reserved_by="released")
        return ensure.sync(client=client, body=body, prefer=prefer)

    booked, cancelled = order("booked"), order("cancelled")
    assert cancel.sync_detailed(cancelled.id, client=client).status_code == 204
    assert {each.id for each in list_all.sync(client=client).items} == {booked.id, cancelled.id}
    assert order("refused-at-once", "SOLD-OUT").reason == "sold_out"

    system.otherwise = DOWN
    refused = order("refused", "SOLD-OUT", prefer="respond-async")
    system.otherwise = p.pass_through
    until(lambda: read.sync(refused.id, client=client).status == "rejected")

    system.otherwise = DOWN
    given_up = order("given-up", prefer="respond-async, retry-for=1")
    until(lambda: read.sync(given_up.id, client=client).status == "released")
    withdrawn = order("withdrawn", prefer="respond-async")
    until(lambda: cancel.sync_detailed(withdrawn.id, client=client).status_code == 204)
    waiting = order("waiting", prefer="respond-async")

    shown = [read.sync(each.id, client=client) for each in [booked, cancelled, refused, given_up, withdrawn, waiting]]
    # The SDK keeps the fields that it does not know apart.
    found = {each.client_reference: (each.status, each.additional_properties.get("reason")) for each in shown}
    assert found == {
        "booked": ("confirmed", None),
        "cancelled": ("cancelled", None),
        "refused": ("rejected", "sold_out"),
        "given-up": ("released", "deadline"),
        "withdrawn": ("rejected", "cancelled"),
        "waiting": ("pending", None),
    }, found


def main():
    BUILD.mkdir(parents=True, exist_ok=True)
    os.environ["PATH"] = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    run("openapi-python-client", "generate", "--path", HERE / "openapi-0.19.0.yaml", "--output-path", FOLDER, "--overwrite")
    importlib.invalidate_caches()
    with Service() as sandbox, behind_a_proxy(sandbox) as (service, system):
        check(service, system)
    print("an SDK from 0.19.0 reads every status and reason")


if __name__ == "__main__":
    main()
