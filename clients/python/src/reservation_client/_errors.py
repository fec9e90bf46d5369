"""The errors of this package."""

import re

from ._models import Problem

_RESERVATION = re.compile(r"/reservations/([^/?#]+)$")


class ReservationError(Exception):
    """Base class of all errors of this package.

    ``intent`` is the name that you passed, or ``None`` for operations without an intent. The message begins with it.
    ``problem`` is the last problem document that the server sent, if any.
    ``attempts`` is the number of HTTP requests that the call sent.
    """

    #: With `OutcomeUnknown`: the URL that shows what is booked so far, if it is known. A list omits unsettled requests.
    where: str | None = None

    def __init__(self, message: str, *, problem: Problem | None = None, attempts: int = 0) -> None:
        super().__init__(message)
        self.problem = problem
        self.attempts = attempts
        self.intent: str | None = None

    def __str__(self) -> str:
        message = super().__str__()
        if self.where is not None:
            message += f"; see {self.where}"
        return message if self.intent is None else f"intent {self.intent!r}: {message}"

    @property
    def code(self) -> str | None:
        """The problem's code, such as ``booking-rejected``."""
        return self.problem["code"] if self.problem else None

    @property
    def fields(self) -> dict[str, str]:
        """The members of the request that the server refused, each with the reason."""
        errors = self.problem.get("errors", []) if self.problem else []
        return {error["pointer"].removeprefix("/").replace("~1", "/").replace("~0", "~"): error["detail"] for error in errors}

    @property
    def reason(self) -> str | None:
        """Why the booking system refused: ``sold_out``, ``not_available``, ``too_many`` or ``other``."""
        return self.problem.get("reason") if self.problem else None

    @property
    def reason_text(self) -> str | None:
        """The booking system's own words for its refusal."""
        return self.problem.get("reason_text") if self.problem else None

    @property
    def reservation_id(self) -> str | None:
        """The reservation that the error is about, if the server named it."""
        found = _RESERVATION.search(self.problem.get("instance", "")) if self.problem else None
        return found[1] if found else None


class Rejected(ReservationError):
    """The booking system rejected the request. This is final. Later calls under the same intent raise it again.

    After a rejected change or cancellation the booking may still be active, so a new order would book twice.
    """


class NeedsCorrection(ReservationError):
    """The server refused the request or the token. Correct it and call again under the same intent; the key is kept.

    If an earlier attempt got no final response, it may have booked. The intent then accepts only the same request.
    Call `Client.look_up`, or use another token of the same account. A token of another account would book twice.
    """


class KeyReused(ReservationError):
    """The key or the reference belongs to a different request, which may have taken effect.

    If that is this same order, repeat that request, and change its reservation once confirmed. For another item or name, cancel it
    by its id, and then use a new intent or reference. Before the cancellation succeeds, a new one could book twice. If it is
    another order, leave it alone: each order needs its own intent or reference.
    """


class OutcomeUnknown(ReservationError):
    """The request may have taken effect. Make the same call again later, because a new intent or reference could book twice."""


class IntentMismatch(ReservationError):
    """This intent belongs to another request, which may have taken effect. Repeat that one, because a new intent could book twice."""


class DamagedRecord(ReservationError):
    """The store holds something else than a valid record of this intent. Its request may have taken effect.

    Repair the record. Do not delete it: without its key, the next call could book twice.
    """

    def __str__(self) -> str:
        # The message already names the intent.
        return f"{Exception.__str__(self)}; repair it, because a call without it could book twice"


def refused(problem: Problem, attempts: int) -> ReservationError:
    """The error for a final response that is no success."""
    kinds: dict[str, type[ReservationError]] = {"never": Rejected, "corrected": NeedsCorrection, "new_key": KeyReused}
    # As `Rejected`, a shop would call an order refused although its reference has a reservation.
    kind = KeyReused if problem["code"] == "reference-reused" else kinds[problem["retry"]]
    error = kind(f"{problem['title']}: {problem['detail']}", problem=problem, attempts=attempts)
    more = [f"{name}: {detail}" for name, detail in error.fields.items()] + [error.reason_text or error.reason or ""]
    if any(more):
        error.args = (f"{error.args[0]} ({'; '.join(filter(None, more))})",)
    return error
