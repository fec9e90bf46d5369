"""Runs the shop of docs/api/orders.md as printed, through an outage of the booking system and through crashes.

python orders_page.py
"""

import json
import re
import subprocess
import sys
import tempfile
import urllib.request
from pathlib import Path

import proxy as p
from outage import DOWN, behind_a_proxy, until
from service import ROOT, Service

SECTION = (ROOT / "docs/api/orders.md").read_text().split("\n## A shop that orders, changes and cancels\n")[1].split("\n## ")[0]
PROGRAM, COMMANDS = re.findall(r"```\w+\n(.*?)```", SECTION, re.DOTALL)


class Shop:
    def __init__(self, folder: Path, service: Service, proxy: p.Proxy) -> None:
        (folder / "shop.py").write_text(PROGRAM.replace("http://127.0.0.1:8000", proxy.url))
        self.folder, self.service, self.proxy = folder, service, proxy.server
        self.printed = ""

    def run(self, *arguments: str) -> None:
        with subprocess.Popen([sys.executable, "shop.py", *arguments], cwd=self.folder, stdout=subprocess.PIPE, text=True) as process:
            self.proxy.kill_client = process.kill
            self.printed += process.communicate(timeout=300)[0]
        assert process.returncode in (0, -9), self.printed

    def order(self, number: str, item: str = "ROOM") -> None:
        self.run("order", number, json.dumps({"item_code": item, "quantity": 1, "reserved_by": number}))

    def work_until(self, *lines: str) -> None:
        def has_printed() -> bool:
            self.run("work")
            return all(line in self.printed for line in lines)

        try:
            until(has_printed)
        except AssertionError as error:
            error.add_note(f"expected {lines} in:\n{self.printed}")
            raise

    def path(self, number: str) -> str:
        (reservation,) = self.service.get(f"/reservations?client_reference={number}")["items"]
        return f"/reservations/{reservation['id']}"

    def send_as_the_desk(self, method: str, number: str, body: bytes | None = None) -> int:
        headers = {"Content-Type": "application/json", "Idempotency-Key": "desk", "If-Match": "*", "Prefer": "respond-async"}
        with urllib.request.urlopen(urllib.request.Request(self.service.url + self.path(number), body, headers, method=method)) as response:
            return int(response.status)


def on(method: str, fault: p.Fault) -> p.Fault:
    return lambda x: (fault if x.command == method else p.pass_through)(x)


def released(x: p.Exchange) -> None:
    status, headers, body = x.forward()
    x.respond(status, headers, json.dumps(json.loads(body) | {"status": "released"}).encode())


def printed_commands(shop: Shop) -> None:
    script = COMMANDS.replace("python ", f"{sys.executable} ")
    shop.printed += subprocess.run(["bash", "-ec", script], cwd=shop.folder, stdout=subprocess.PIPE, text=True, check=True).stdout
    shop.work_until("order-71/change-1 done")
    assert shop.service.get(shop.path("order-71"))["quantity"] == 2


def refused_cancellation(shop: Shop) -> None:
    shop.proxy.otherwise, shop.printed = on("POST", p.problem(422, "booking-rejected", "never")), ""
    shop.run("cancel", "order-71")
    shop.work_until("order-71 cannot be cancelled\norder-71 confirmed")


def busy_and_then_stale(shop: Shop, system: p.Server) -> None:
    """The desk's change waits in an outage, which ends when the shop has met it. The shop dies before it reads the 412."""
    statuses: list[int] = []

    def watch(x: p.Exchange) -> None:
        status, headers, body = x.forward()
        if x.command == "PATCH":
            statuses.append(status)
            if status == 409:
                system.otherwise = p.pass_through
            if status in (202, 412) and statuses.count(status) == 1:
                return x.kill()
        x.respond(status, headers, body)

    system.otherwise, shop.proxy.otherwise = DOWN, watch
    assert shop.send_as_the_desk("PATCH", "order-71", b'{"note": "from the desk"}') == 202
    for change in [{"quantity": 3, "starts_at": "2031-05-02T06:00:00Z"}, {"quantity": 0}, {"quantity": 4}]:
        shop.run("change", "order-71", json.dumps(change))
    shop.work_until("order-71/change-2 done", "order-71/change-3 refused", "order-71/change-4 done")
    assert list(dict.fromkeys(statuses))[:3] == [409, 412, 202], statuses
    now = shop.service.get(shop.path("order-71"))
    assert (now["quantity"], now["starts_at"], now["note"]) == (4, "2031-05-02T06:00:00Z", "from the desk"), now


def outage(shop: Shop, system: p.Server) -> None:
    system.otherwise, shop.proxy.faults = DOWN, [p.pass_through, p.kill_after]
    for number, item in [("wanted", "ROOM"), ("dropped", "ROOM"), ("sold-out", "SOLD-OUT")]:
        shop.order(number, item)
    shop.run("change", "wanted", '{"quantity": 2}')
    shop.work_until("wanted pending", "dropped pending", "sold-out pending")
    shop.run("cancel", "dropped")
    shop.work_until("dropped cancelled")
    system.otherwise = p.pass_through
    shop.work_until("wanted/change-5 done", "sold-out rejected")
    shop.run("cancel", "wanted")
    assert shop.send_as_the_desk("DELETE", "order-71") in (202, 204)
    shop.work_until("wanted cancelled", "order-71 cancelled")


def given_up(shop: Shop) -> None:
    for number, read in [("expired", p.problem(404, "not-found", "corrected")), ("late", released)]:
        shop.order(number)
        shop.proxy.otherwise = on("GET", read)
        shop.work_until(f"{number} cancelled")


def main() -> None:
    with (
        Service() as sandbox,
        behind_a_proxy(sandbox) as (service, system),
        p.Proxy(service.port) as proxy,
        tempfile.TemporaryDirectory() as folder,
    ):
        shop = Shop(Path(folder), service, proxy)
        printed_commands(shop)
        refused_cancellation(shop)
        busy_and_then_stale(shop, system)
        outage(shop, system)
        given_up(shop)
        assert [len(sandbox.bookings(name)) for name in ("taro", "wanted", "dropped")] == [1, 1, 0]
        assert len(sandbox.events("changed")) == 5 and not any(map(sandbox.standing, ["taro", "wanted", "expired", "late"]))
    print("the page's shop books once, keeps the order of its changes through 409 and 412, and cancels")


if __name__ == "__main__":
    main()
