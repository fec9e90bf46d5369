"""Lets each shop cancel an order whose booking system refuses that. The shop must stop, and report that the order stays booked.

    python refused_cancellation.py [go|python|typescript ...]

run.py builds the shops first.
"""

import sys
import tempfile
from contextlib import closing
from pathlib import Path

from kill_shops import SHOPS, Shop, wait_until
from run import CLIENTS, TOKEN

sys.path.insert(0, str(CLIENTS / "cases"))

import proxy as p  # noqa: E402
from service import Service  # noqa: E402


def refuse_cancellations(x: p.Exchange) -> None:
    (p.respond_with(422, {"message": "It is too late."}) if x.command == "DELETE" else p.pass_through)(x)


def check(language: str, service: Service, system: Service, folder: Path) -> None:
    statuses: list[int] = []

    def record(x: p.Exchange) -> None:
        status, headers, body = x.forward()
        statuses.append(status)
        x.respond(status, headers, body)

    with (
        p.Proxy(service.port, [p.cut_after, p.json_404]) as gateway,
        closing(Shop(language, {language: "ROOM-101"}, folder, gateway.url, TOKEN)) as shop,
    ):
        shop.order(language)
        wait_until(shop.is_idle, "the order stays open")
        # A gateway's 422 is no refusal.
        gateway.server.faults = [p.respond_with(422, {"message": "unprocessable"}), p.text_404] * 2
        gateway.server.otherwise = record
        shop.cancel(language)
        # Each of the two workers may get the refusal once.
        wait_until(lambda: shop.is_idle() or statuses.count(422) > 2, "the cancellation stays open")
        assert statuses.count(422) <= 2, f"{language} repeats a refused cancellation"
        assert 422 in statuses, f"{language} took a gateway's error for a refusal"
        told = [outcome for _, _, outcome in shop.outcomes()]
    [booking] = system.standing(language)
    assert set(told) == {booking["reference"], "stays-booked"} and len(system.bookings(language)) == 1, (language, told)
    print(f"{language}: stops at a refused cancellation, and the order stays booked", flush=True)


def main() -> None:
    chosen = sys.argv[1:] or list(SHOPS)
    # The first service is there only for its sandbox.
    with Service() as system, p.Proxy(system.sandbox_port) as strict, tempfile.TemporaryDirectory(prefix="shops.") as folder:
        strict.server.otherwise = refuse_cancellations
        with Service(API_TOKENS=f"acme:{TOKEN}", BOOKING_URL=strict.url) as service:
            for language in chosen:
                check(language, service, system, Path(folder))
    print(f"{len(chosen)} passed, 0 failed")


if __name__ == "__main__":
    main()
