"""Creates and changes reservations with safe retries: each intent keeps one key until its outcome is final."""

from ._client import AsyncClient, Client
from ._errors import DamagedRecord, IntentMismatch, KeyReused, NeedsCorrection, OutcomeUnknown, Rejected, ReservationError
from ._intents import Answer
from ._models import Booking, ChangeReservation, Contact, Differences, FieldError, NewReservation, Problem, Reservation
from ._record import Record, SavedAnswer, SavedRequest
from ._store import FileStore, MemoryStore, Store
from ._tables import PostgresStore, SqliteStore

__all__ = [
    "Answer",
    "AsyncClient",
    "Booking",
    "ChangeReservation",
    "Client",
    "Contact",
    "Differences",
    "DamagedRecord",
    "FieldError",
    "FileStore",
    "IntentMismatch",
    "KeyReused",
    "MemoryStore",
    "NeedsCorrection",
    "NewReservation",
    "OutcomeUnknown",
    "PostgresStore",
    "Problem",
    "Record",
    "Rejected",
    "Reservation",
    "ReservationError",
    "SavedAnswer",
    "SavedRequest",
    "SqliteStore",
    "Store",
]
