"""The Python part of clients/cases/bench.py, which describes the arguments and the output. `--async` after them times `AsyncClient`."""

import asyncio
import json
import sys
from time import perf_counter

import httpx

from reservation_client import Answer, AsyncClient, Client, NewReservation, Reservation

HEADERS = {"Accept-Encoding": "identity"}


class Timing:
    def __init__(self, url: str, prefix: str, calls: str, order: str) -> None:
        self.url = url
        self.references = [(f"{prefix}-a{call}", f"{prefix}-b{call}") for call in range(int(calls))]
        self.order: NewReservation = json.loads(order)
        self.library: list[float] = []
        self.bare: list[float] = []

    def blocking(self) -> None:
        with Client(self.url) as client, httpx.Client(headers=HEADERS, timeout=None) as http:
            for one, other in self.references:
                start = perf_counter()
                self.end_library(start, one, client.ensure(one, self.order))
                start = perf_counter()
                self.end_bare(start, other, http.post(f"{self.url}/reservations/ensure", json={**self.order, "client_reference": other}))

    async def asynchronous(self) -> None:
        async with AsyncClient(self.url) as client, httpx.AsyncClient(headers=HEADERS, timeout=None) as http:
            for one, other in self.references:
                start = perf_counter()
                self.end_library(start, one, await client.ensure(one, self.order))
                start = perf_counter()
                response = await http.post(f"{self.url}/reservations/ensure", json={**self.order, "client_reference": other})
                self.end_bare(start, other, response)

    def end_library(self, start: float, reference: str, answer: Answer) -> None:
        self.library.append(perf_counter() - start)
        assert not answer.replayed and answer.attempts == 1
        self.check(answer.reservation, reference)

    def end_bare(self, start: float, reference: str, response: httpx.Response) -> None:
        booked = response.json()
        self.bare.append(perf_counter() - start)
        assert response.status_code == 201, booked
        self.check(booked, reference)

    def check(self, booked: Reservation, reference: str) -> None:
        assert (booked["status"], booked["client_reference"], booked.get("metadata")) == (
            "confirmed",
            reference,
            self.order.get("metadata"),
        )


if __name__ == "__main__":
    timing = Timing(*sys.argv[1:5])
    if "--async" in sys.argv[5:]:
        asyncio.run(timing.asynchronous())
    else:
        timing.blocking()
    print(json.dumps({"library": timing.library, "bare": timing.bare}))
