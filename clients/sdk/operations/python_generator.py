"""Every operation with `openapi-generator -g python`. ../operations.py runs it."""

import sys

import openapi_client as sdk

url, token, order_json, change_json, cursor = sys.argv[1:]
client = sdk.ApiClient(sdk.Configuration(url, access_token=token))
api, keys = sdk.ReservationsApi(client), sdk.IdempotencyApi(client)
order = sdk.CreateReservation.from_json(order_json)
change = sdk.ChangeReservation.from_json(change_json)
key, wait = order.client_reference, "wait=20"

keys.get_idempotency_policy()
made = api.create_reservation(key, order, prefer=wait)
api.ensure_reservation(sdk.EnsureReservation.from_json(order_json), prefer=wait)
api.change_reservation(made.id, key, change, if_match="*", prefer=wait)
keys.get_idempotency_key(key, operation=sdk.KeyedOperation("changeReservation"))
api.get_reservation(made.id, if_none_match='"old"')
api.get_booking(made.id)
api.refresh_reservation(made.id, follow=sdk.RefreshFollow.CHANGES)
api.list_reservations(
    status=sdk.ReservationStatusFilter.CONFIRMED,
    client_reference=key,
    item_code="ROOM",
    starts_from=order.starts_at,
    starts_before=order.ends_at,
    limit=5,
    cursor=cursor,
    if_none_match='"old"',
)
api.cancel_reservation(made.id, if_match="*")
api.cancel_order(sdk.CancelOrder(client_reference=key))
