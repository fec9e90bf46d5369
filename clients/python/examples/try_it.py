"""Every scenario of docs/start/try-it.md. Arguments: the address of the server, and a folder for the intents."""

import sys
from pathlib import Path

from reservation_client import (
    ChangeReservation,
    Client,
    FileStore,
    IntentMismatch,
    NeedsCorrection,
    NewReservation,
    OutcomeUnknown,
    Rejected,
)


def client(deadline: float = 30) -> Client:
    return Client(sys.argv[1], FileStore(sys.argv[2]), attempt_timeout=2, deadline=deadline)


def order(number: int) -> str:
    """An intent is unique in its account, so each run has its own."""
    return f"{Path(sys.argv[2]).name}-order-{number}"


room = NewReservation(item_code="ROOM-101", quantity=1, reserved_by="taro")

# Two calls with the same intent make one booking.
first, again = client().create(order(1), room), client().create(order(1), room)
print("same reservation:", str(first.reservation["id"] == again.reservation["id"]).lower())

# The booking takes longer than one attempt, so the client retries.
slow = client().create(order(2), room | {"item_code": "SLOW-3"})
print("slow booking:", slow.reservation["status"])

# The server responds before the booking is finished, and the client polls.
later = client().create(order(3), room | {"item_code": "SLOW-3"}, respond_async=True)
print("asynchronous booking:", later.reservation["status"])

# The booking system books, but its response gets lost.
lost = client().create(order(4), room | {"item_code": "DROP"})
print("lost response:", lost.reservation["status"])

try:
    client().create(order(5), room | {"item_code": "SOLD-OUT"})
except Rejected as error:
    print("refused booking:", error.code)

# After an invalid request, the same intent accepts a corrected one.
try:
    client().create(order(6), room | {"quantity": 0})
except NeedsCorrection as error:
    print("invalid value:", "/" + "".join(error.fields))
print("corrected request:", client().create(order(6), room).reservation["status"])

# The booking system stays busy until the deadline.
# Then look_up finds that nothing was booked, and the intent accepts another request.
try:
    client(deadline=3).create(order(7), room | {"item_code": "BUSY"})
except OutcomeUnknown as error:
    print("unknown outcome:", error.code)
print("nothing booked:", str(client().look_up(order(7)) is None).lower())
print("another request:", client().create(order(7), room).reservation["status"])

# An intent with a final response accepts no other request.
try:
    client().create(order(1), room | {"item_code": "ROOM-102"})
except IntentMismatch:
    print("another request for order-1: not sent")

# A change needs the ETag of the current version.
reservation, etag = first.reservation["id"], first.etag or ""
changed = client().change("change-1", reservation, ChangeReservation(quantity=2), if_match=etag)
print("changed quantity:", changed.reservation["quantity"])
try:
    client().change("change-2", reservation, ChangeReservation(quantity=3), if_match=etag)
except NeedsCorrection as error:
    print("change with an old ETag:", error.code)

client().cancel(reservation)
print("after cancelling:", client().get(reservation).reservation["status"])
