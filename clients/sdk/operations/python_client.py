"""Every operation with openapi-python-client. ../operations.py runs it."""

import json
import sys
from datetime import datetime

from reservation_api_client import AuthenticatedClient, models
from reservation_api_client.api.idempotency import get_idempotency_key, get_idempotency_policy
from reservation_api_client.api.reservations import (
    cancel_order,
    cancel_reservation,
    change_reservation,
    create_reservation,
    ensure_reservation,
    get_booking,
    get_reservation,
    list_reservations,
    refresh_reservation,
)

url, token, order_json, change_json, cursor = sys.argv[1:]
order, change = json.loads(order_json), models.ChangeReservation.from_dict(json.loads(change_json))
client, key, wait = AuthenticatedClient(url, token), order["client_reference"], "wait=20"

get_idempotency_policy.sync(client=client)
new = models.CreateReservation.from_dict(order)
made = create_reservation.sync(client=client, body=new, idempotency_key=key, prefer=wait)
assert isinstance(made, models.Reservation), made
ensure_reservation.sync(client=client, body=models.EnsureReservation.from_dict(order), prefer=wait)
change_reservation.sync(
    made.id, client=client, body=change, idempotency_key=key, if_match="*", prefer=wait
)
get_idempotency_key.sync(key, client=client, operation=models.KeyedOperation("changeReservation"))
get_reservation.sync(made.id, client=client, if_none_match='"old"')
get_booking.sync(made.id, client=client)
refresh_reservation.sync(made.id, client=client, follow=models.RefreshFollow.CHANGES)
list_reservations.sync(
    client=client,
    status=models.ReservationStatusFilter.CONFIRMED,
    client_reference=key,
    item_code="ROOM",
    starts_from=datetime.fromisoformat(order["starts_at"]),
    starts_before=datetime.fromisoformat(order["ends_at"]),
    limit=5,
    cursor=cursor,
    if_none_match='"old"',
)
cancel_reservation.sync(made.id, client=client, if_match="*")
cancel_order.sync(client=client, body=models.CancelOrder(key))
