"""The time that a caller gives an order or a change that it hands over."""

import math
import time

# Every server can read this number, and it is longer than any limit of a server.
_LONGEST = 2**31 - 1


class RetryFor:
    def __init__(self, seconds: float) -> None:
        """The time may be over already, because a program computes it from the age of its order."""
        wanted = f"retry_for must be a finite number of seconds, not {seconds!r}"
        if isinstance(seconds, bool) or not isinstance(seconds, int | float):
            raise TypeError(wanted)
        if not -math.inf < seconds < math.inf:
            raise ValueError(wanted)
        self.seconds = max(0, min(seconds, _LONGEST))
        self._began: tuple[float, float] | None = None

    def until_ms(self) -> int:
        """Its end by the wall clock, which another process can read. This counts as a use."""
        self._began = self._began or (time.time(), time.monotonic())
        return int((self._began[0] + self.seconds) * 1000)

    def seconds_left(self) -> int:
        """Counts from its first use, and rounds down. Only the wall clock may show a sleep of the machine, but it can be set back."""
        now = time.time(), time.monotonic()
        self._began = self._began or now
        return math.floor(self.seconds - max(now[0] - self._began[0], now[1] - self._began[1]))
