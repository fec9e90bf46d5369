"""The handlers of the server that openapi-generator writes. None of them awaits, so each is one transaction."""

from uuid import UUID

from fastapi.responses import JSONResponse
from openapi_server.apis.default_api_base import BaseDefaultApi
from openapi_server.models.booking import Booking
from openapi_server.models.change import Change
from openapi_server.models.new_booking import NewBooking

bookings: dict[UUID, Booking] = {}
applied_changes: set[str] = set()


def find(reference: UUID) -> Booking | JSONResponse:
    return bookings.get(reference) or JSONResponse({"reference": str(reference)}, 404)


class Bookings(BaseDefaultApi):
    async def create_booking(self, _key: str, new: NewBooking) -> Booking:
        fields = new.model_dump(exclude={"contact", "metadata"})
        booking = Booking(booking_id=str(len(bookings) + 1), status="confirmed", details={"tickets": [{"code": "T-1"}]}, **fields)
        return bookings.setdefault(new.reference, booking)

    async def look_up_booking(self, reference: UUID) -> Booking | JSONResponse:
        return find(reference)

    async def change_booking(self, reference: UUID, key: str, change: Change) -> Booking | JSONResponse:
        booking = bookings.get(reference)
        if booking and booking.status == "cancelled":
            return JSONResponse({"code": "cancelled"}, 410)
        if booking and key not in applied_changes:
            applied_changes.add(key)
            bookings[reference] = booking.model_copy(update=change.model_dump(exclude_unset=True))
        return find(reference)

    async def cancel_booking(self, reference: UUID, _key: str) -> Booking | JSONResponse:
        if reference in bookings:
            bookings[reference].status = "cancelled"
        return find(reference)
