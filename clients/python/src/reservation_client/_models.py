"""Requests and responses of the API, with checks for response bodies. A test compares the types with openapi.yaml."""

from typing import Any, Literal, NotRequired, TypedDict


class Contact(TypedDict, total=False):
    """How to reach the person who reserves."""

    email: str
    phone: str


class NewReservation(TypedDict):
    """The body of a create request. Times are RFC 3339 with an offset."""

    item_code: str
    quantity: int
    reserved_by: str
    starts_at: NotRequired[str | None]
    ends_at: NotRequired[str | None]
    note: NotRequired[str | None]
    #: Your own reference, such as an order number. The client fills in the intent if you set none.
    client_reference: NotRequired[str | None]
    contact: NotRequired[Contact | None]
    #: Up to 50 pairs of your own.
    metadata: NotRequired[dict[str, str] | None]


class ChangeReservation(TypedDict, total=False):
    """The body of a change request. An absent member stays as it is. ``clear`` lists those to erase.

    ``None`` erases a member too, but the server refuses that if the body has ``starts_at``, ``ends_at`` and ``note`` together.
    """

    quantity: int
    starts_at: str | None
    ends_at: str | None
    note: str | None
    clear: list[Literal["starts_at", "ends_at", "note"]] | None


class Differences(TypedDict, total=False):
    """What the booking system has booked in place of the reservation's values."""

    quantity: int
    starts_at: str | None
    ends_at: str | None
    #: The booking has kept its old note.
    note: bool


class Reservation(TypedDict):
    id: str
    status: Literal["pending", "confirmed", "rejected", "released", "cancelled"]
    item_code: str
    quantity: int
    reserved_by: str
    created_at: str
    updated_at: str
    starts_at: str | None
    ends_at: str | None
    note: str | None
    booking_id: str | None
    client_reference: NotRequired[str]
    contact: NotRequired[Contact]
    metadata: NotRequired[dict[str, str]]
    differences: NotRequired[Differences]
    reason: NotRequired[str]
    reason_text: NotRequired[str]


class Booking(TypedDict):
    """A booking as the booking system shows it now. A member that it does not show is absent."""

    booking_id: str
    status: Literal["confirmed", "pending", "cancelled", "expired", "rejected", "unknown"]
    quantity: NotRequired[int]
    starts_at: NotRequired[str]
    ends_at: NotRequired[str]
    #: Tickets, vouchers or links. The members depend on the booking system.
    details: NotRequired[dict[str, Any]]


class FieldError(TypedDict):
    #: JSON Pointer into the request body.
    pointer: str
    detail: str


class Problem(TypedDict):
    """The body of an error response (RFC 9457). Programs decide by ``retry`` and ``code``, never by the texts."""

    type: str
    title: str
    status: int
    detail: str
    code: str
    retry: Literal["same_key", "corrected", "new_key", "never", "ask"]
    instance: NotRequired[str]
    errors: NotRequired[list[FieldError]]
    mismatch: NotRequired[list[str]]
    #: With ``reference-reused``: the reservation that the order has.
    reservation: NotRequired[Reservation]
    #: Why the booking system refused: ``sold_out``, ``not_available``, ``too_many`` or ``other``.
    reason: NotRequired[str]
    #: The booking system's own words for its refusal.
    reason_text: NotRequired[str]


def is_reservation(value: Any) -> bool:
    """Whether the value matches the `Reservation` schema. Unknown statuses pass, since a later server may add some."""
    return (
        isinstance(value, dict)
        and all(isinstance(value.get(name), str) for name in ("id", "status", "item_code", "reserved_by", "created_at", "updated_at"))
        and type(value.get("quantity")) is int
        and -(2**31) <= value["quantity"] < 2**31
        and all(isinstance(value.get(name, 0), str | None) for name in ("starts_at", "ends_at", "note", "booking_id"))
        and isinstance(value.get("client_reference"), str | None)
    )


def is_booking(value: Any) -> bool:
    """Whether the value matches the `CurrentBooking` schema. Unknown statuses pass."""
    return (
        isinstance(value, dict)
        and all(isinstance(value.get(name), str) for name in ("booking_id", "status"))
        and isinstance(value.get("details", {}), dict)
    )


def is_list(value: Any) -> bool:
    """Whether the value has the `ReservationList` members that the client needs."""
    return isinstance(value, dict) and isinstance(value.get("items"), list) and all(map(is_reservation, value["items"]))


def is_policy(value: Any) -> bool:
    """Whether the value has the `IdempotencyPolicy` members that the client needs."""
    return isinstance(value, dict) and type(value.get("retention_ms")) is int and value["retention_ms"] > 0


def is_key_status(value: Any) -> bool:
    """Whether the value has the `IdempotencyKeyStatus` members that `Client.look_up` needs. Unknown states pass."""
    return (
        isinstance(value, dict)
        and all(isinstance(value.get(name), str) for name in ("operation", "state"))
        and isinstance(value.get("reservation_id", 0), str | None)
    )


def is_problem(value: Any) -> bool:
    """Whether the value matches the `Problem` schema. Unknown values of ``code`` and ``retry`` pass."""
    return (
        isinstance(value, dict)
        and all(isinstance(value.get(name), str) for name in ("type", "title", "detail", "code", "retry"))
        and type(value.get("status")) is int
        and 400 <= value["status"] <= 599
        and all(isinstance(value.get(name, ""), str) for name in ("instance", "reason", "reason_text"))
        and isinstance(value.get("errors", []), list)
        and all(_is_field_error(error) for error in value.get("errors", []))
        and isinstance(value.get("mismatch", []), list)
        and all(isinstance(pointer, str) for pointer in value.get("mismatch", []))
    )


def _is_field_error(value: Any) -> bool:
    return isinstance(value, dict) and isinstance(value.get("pointer"), str) and isinstance(value.get("detail"), str)
