"""Adds what the OpenAPI document cannot express: valid keys, tags and cursors, and periods that end after they begin.

Only cases that should be valid are corrected. Cases that should be refused stay as they are.
"""

import random
import re
import uuid
from collections import deque

import schemathesis
from schemathesis.generation import GenerationMode

SENT_KEYS = deque(maxlen=100)
LAST = "9999-12-31T23:59:59Z"
CONTROL_CHARACTERS = re.compile(r"[\x00-\x1f\x7f-\x9f]")


def correct_extras(body: dict) -> None:
    contact = body.get("contact") or {}
    if contact.get("email"):
        contact["email"] = "hanako@example.com"
    if contact.get("phone"):
        contact["phone"] = CONTROL_CHARACTERS.sub("0", contact["phone"])
    if metadata := body.get("metadata"):
        body["metadata"] = {CONTROL_CHARACTERS.sub("0", name[:40]) or "0": value.replace("\0", "0") for name, value in metadata.items()}


def correct_clear(body: dict) -> None:
    """A listed field has no value, and a null that erases one may need its entry in the list."""
    listed = body.get("clear") or ([] if body.keys() - {"clear"} else ["note"])
    body["clear"] = [name for name in ("starts_at", "ends_at", "note") if body.get(name) is None and (name in body or name in listed)]


def correct_filters(query: dict) -> None:
    if "starts_from" in query and "starts_before" in query:
        query["starts_from"], query["starts_before"] = "2000-01-01T00:00:00Z", LAST
    if "starts_from" in query or "starts_before" in query:
        # A list by start has cursors of its own, which only the service can make.
        query.pop("cursor", None)
    if "cursor" in query:
        query["cursor"] = str(uuid.uuid4())
    if isinstance(query.get("item_code"), str):
        query["item_code"] = query["item_code"].replace("\0", "0")


@schemathesis.hook
def before_call(context, case, kwargs):
    if case.meta is None or case.meta.generation.mode is not GenerationMode.POSITIVE:
        return
    if "Idempotency-Key" in (case.headers or {}):
        key = str(uuid.uuid4())
        SENT_KEYS.append(key)
        case.headers["Idempotency-Key"] = f'"{key}"'
    if case.operation.label.startswith("PATCH") or "If-Match" in (case.headers or {}):
        case.headers["If-Match"] = "*"
    if case.operation.label == "GET /idempotency-keys/{key}" and SENT_KEYS:
        case.path_parameters["key"] = random.choice(SENT_KEYS)
        case.query["operation"] = "createReservation"
    for values in (case.query, case.body):
        if isinstance(values, dict) and isinstance(values.get("client_reference"), str):
            values["client_reference"] = CONTROL_CHARACTERS.sub("0", values["client_reference"])
    correct_filters(case.query or {})
    if isinstance(case.body, dict):
        # The service refuses the time that Go writes for an unset one.
        for name in ("starts_at", "ends_at"):
            if str(case.body.get(name)).startswith(("0001-01-01", "0000-12-31")):
                case.body[name] = "2030-01-02T10:00:00+09:00"
        # The service checks a changed start or end against the stored one.
        if case.body.get("starts_at") and (case.body.get("ends_at") or case.operation.label.startswith("PATCH")):
            case.body["ends_at"] = LAST
            if str(case.body["starts_at"]).startswith(LAST[:10]):
                case.body["starts_at"] = "2030-01-02T10:00:00+09:00"
        elif case.body.get("ends_at") and case.operation.label.startswith("PATCH"):
            case.body["starts_at"] = None
        if case.operation.label.startswith("PATCH"):
            correct_clear(case.body)
        correct_extras(case.body)
        for name, value in case.body.items():
            if isinstance(value, str):
                case.body[name] = value.replace("\0", "0")
        # The sandbox delays items such as `SLOW-5`, which would only waste time.
        if str(case.body.get("item_code", "")).startswith("SLOW-"):
            case.body["item_code"] = "SLOW"
