"""Compares the hand-written types with openapi.yaml."""

from collections.abc import Callable
from pathlib import Path
from typing import Any, get_args, get_type_hints

import pytest
import yaml

from reservation_client import Booking, ChangeReservation, Differences, FieldError, NewReservation, Problem, Reservation
from reservation_client._models import is_problem, is_reservation

COMPONENTS = yaml.safe_load((Path(__file__).parents[3] / "openapi.yaml").read_text())["components"]
SCHEMAS = COMPONENTS["schemas"]


@pytest.mark.parametrize(
    ("ours", "name"),
    [
        (NewReservation, "CreateReservation"),
        (ChangeReservation, "ChangeReservation"),
        (Reservation, "Reservation"),
        (Differences, "Differences"),
        (Booking, "CurrentBooking"),
        (Problem, "Problem"),
        (FieldError, "FieldError"),
    ],
)
def test_members_match(ours: Any, name: str) -> None:
    schema = SCHEMAS[name]
    assert set(ours.__annotations__) == set(schema["properties"])
    # Our types may treat a required member as optional, but not an optional one as required.
    assert ours.__required_keys__ <= set(schema.get("required", []))


def test_enumerations_match() -> None:
    assert set(get_args(get_type_hints(Reservation)["status"])) == set(SCHEMAS["ReservationStatus"]["enum"])
    assert set(get_args(get_type_hints(Booking)["status"])) == set(SCHEMAS["BookingStatus"]["enum"])
    assert set(get_args(get_type_hints(Problem)["retry"])) == set(SCHEMAS["RetryAdvice"]["enum"])


@pytest.mark.parametrize(
    ("check", "name", "example"),
    [(is_reservation, "Reservation", "createReservation-201"), (is_problem, "Problem", "request-invalid")],
)
def test_a_response_needs_every_required_member(check: Callable[[Any], bool], name: str, example: str) -> None:
    value, schema = COMPONENTS["examples"][example]["value"], SCHEMAS[name]
    assert check(value)
    for member in schema["required"]:
        assert not check({other: value[other] for other in value if other != member}), member
        assert check(value | {member: None}) == schema["properties"][member].get("nullable", False), member
    for member in value:
        assert not check(value | {member: [[]]}), member
