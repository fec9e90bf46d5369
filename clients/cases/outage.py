"""A service whose booking system a test can take down."""

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import TypeVar

import proxy as p
from service import Service

T = TypeVar("T")
#: Certainly has no effect, so the service need not wait before it tries again.
DOWN = p.respond_with(429, b"")


@contextmanager
def behind_a_proxy(sandbox: Service) -> Iterator[tuple[Service, p.Server]]:
    """Yields a service that books in the sandbox of another, and the proxy between them. Set its ``otherwise`` to `DOWN`."""
    with p.Proxy(sandbox.sandbox_port) as system:
        with Service(BOOKING_URL=system.url, BOOKING_PARTIAL_PATCH="true", RELEASE_SCHEDULE="* * * * * *") as service:
            yield service, system.server


def until(attempt: Callable[[], T]) -> T:
    """Repeats the attempt until its result is true."""
    end = time.monotonic() + 180
    while not (result := attempt()):
        assert time.monotonic() < end, "it did not happen"
        time.sleep(0.5)
    return result
