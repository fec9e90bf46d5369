"""Cases: the example `book_csv` with files as people and spreadsheets save them."""

import os
import subprocess

import proxy as p
from case import Case, faults
from helpers import command

HEADER = "order,item_code,quantity,reserved_by\n"


def book(c: Case, content: bytes) -> tuple[list[str], str]:
    """Returns the names that were booked, and the error. The program runs where the default encoding is not UTF-8."""
    (c.store / "orders.csv").write_bytes(content)
    known = len(c.service.events("booked"))
    environment = os.environ | {"RESERVATION_TOKEN": c.token, "LC_ALL": "C", "PYTHONUTF8": "0", "PYTHONCOERCECLOCALE": "0"}
    arguments = [*command(c.language, "book_csv"), c.proxy.url, str(c.store / "orders.csv"), str(c.store / "intents")]
    done = subprocess.run(arguments, env=environment, capture_output=True, encoding="utf-8", timeout=90)
    assert (done.returncode == 0) == (done.stderr == ""), done
    events = c.service.events("booked")[known:]
    return [name for event in events if (name := event["booking"]["reserved_by"]).split()[0] == c.caller], done.stderr


@faults()
def csv_files_of_spreadsheets_are_read(c: Case) -> None:
    names = [f"{c.caller} Zoë Müller", f"{c.caller} 山田, 太郎"]
    rows = f'1,ROOM-101,1,{names[0]}\n注文2,ROOM-101,1,"{names[1]}"\n'
    text = HEADER + rows
    files = {
        "utf-8": text.encode(),
        "a byte-order mark": ("\ufeff" + text).encode(),
        "Windows lines and empty rows": (text + ",,,\n\n").replace("\n", "\r\n").encode(),
        "mixed lines": text.replace("\n", "\r\n", 1).encode(),
        "utf-16": text.encode("utf-16"),
        "semicolons": f'order;item_code;quantity;reserved_by\n1;ROOM-101;1;{names[0]}\n注文2;ROOM-101;1;"{names[1]}"\n'.encode(),
    }
    for number, (kind, content) in enumerate(files.items()):
        assert book(c, content) == ((names, "") if number == 0 else ([], "")), kind  # the orders are the same in each file


@faults()
def a_refused_row_stops_no_other_order(c: Case) -> None:
    names = [f"{c.caller} {number}" for number in range(3)]
    rows = "".join(f"{number},{item},1,{names[number]}\n" for number, item in enumerate(["ROOM-101", "SOLD-OUT", "ROOM-102"]))
    booked, error = book(c, (HEADER + rows).encode())
    assert booked == [names[0], names[2]] and "order-1" in error and error.count("\n") == 1, f"{booked} {error}"


@faults()
def an_invalid_row_stops_no_other_order(c: Case) -> None:
    rows = f"1,ROOM-101,0,{c.caller} 1\n2,{'X' * 65},1,{c.caller} 2\n17,ROOM-101,1,{c.caller} 17\n0017,ROOM-101,1,{c.caller} 0017\n"
    booked, error = book(c, (HEADER + rows).encode())
    assert booked == [f"{c.caller} 17", f"{c.caller} 0017"], f"{booked} {error}"
    first, second = error.splitlines()
    assert "order-1" in first and "quantity" in first and "order-2" in second and "item_code" in second, error


@faults()
def csv_files_that_hide_an_order_are_refused(c: Case) -> None:
    files = {
        "a rounded order number": f"1,ROOM-101,1,{c.caller}\n2.02612E+11,ROOM-101,1,{c.caller}\n",
        "no order number": f"1,ROOM-101,1,{c.caller}\n,ROOM-101,1,{c.caller}\n",
        "an order twice": f"1,ROOM-101,1,{c.caller}\n1,ROOM-102,1,{c.caller}\n",
        "a comma in a name": f"1,ROOM-101,1,{c.caller}\n2,ROOM-101,1,{c.caller}, Taro\n",
        "a total below the orders": f"1,ROOM-101,1,{c.caller}\nTotal,,1,\n",
        "no quantity": f"1,ROOM-101,1,{c.caller}\n2,ROOM-101,,{c.caller}\n",
        "another encoding": f"1,ROOM-101,1,{c.caller}\n2,ROOM-101,1,{c.caller} Müller\n",
    }
    for kind, rows in files.items():
        booked, error = book(c, (HEADER + rows).encode("latin-1"))
        assert booked == [] and "line 3" in error and error.count("\n") == 1, f"{kind}: {booked} {error}"
    booked, error = book(c, f'{HEADER}1,ROOM-101,1,"{c.caller}\n2,ROOM-101,1,{c.caller}\n'.encode())
    assert booked == [] and error.count("\n") == 1, f"a quote that is never closed: {booked} {error}"
    booked, error = book(c, b"order,item_code,quantity\n1,ROOM-101,1\n")
    assert booked == [] and "reserved_by" in error, error


@faults(p.kill_after)
def csv_order_that_an_earlier_version_left_open_is_not_booked_again(c: Case) -> None:
    """Its request has no reference, as in release 0.2.0, so `ensure` would not find it."""
    c.proxy.server.policy = {"client_reference": None}
    assert c.call(intent="order-1", store=str(c.store / "intents"))["result"] == "killed"
    c.proxy.server.policy = {}
    booked, error = book(c, f"{HEADER}1,ROOM,1,{c.caller}\n2,ROOM,1,{c.caller} 2\n".encode())
    assert (booked, error, c.bookings()) == ([f"{c.caller} 2"], "", 1), f"{booked} {error}"
    assert [seen.path for seen in c.proxy.seen] == ["/reservations", "/reservations", "/reservations/ensure"]


@faults()
def csv_order_that_an_earlier_version_booked_is_not_booked_again(c: Case) -> None:
    c.proxy.server.policy = {"client_reference": None}
    assert c.call(intent="order-1", store=str(c.store / "moved"))["result"] == "done"
    content = f"{HEADER}1,ROOM,1,{c.caller}\n".encode()
    (c.store / "intents").symlink_to(c.store / "not-mounted")
    booked, error = book(c, content)
    assert booked == [] and error.count("\n") == 1, f"a folder that cannot be read: {booked} {error}"
    (c.store / "moved").rename(c.store / "not-mounted")
    assert (book(c, content), c.bookings()) == (([], ""), 1)


@faults()
def csv_order_whose_reservation_is_cancelled_is_reported(c: Case) -> None:
    made = c.call(operation="ensure", intent="order-1")
    assert c.send("DELETE", f"/reservations/{made['id']}") == 204
    booked, error = book(c, f"{HEADER}1,ROOM,1,{c.caller}\n2,ROOM,1,{c.caller} 2\n".encode())
    assert booked == [f"{c.caller} 2"] and "order-1" in error and "cancelled" in error, f"{booked} {error}"


@faults()
def csv_file_whose_orders_were_renumbered_stops(c: Case) -> None:
    """Its last row has a new number, and would be booked again."""
    assert book(c, f"{HEADER}1,ROOM,1,{c.caller}\n".encode()) == ([c.caller], "")
    booked, error = book(c, f"{HEADER}1,ROOM,1,{c.caller} new\n2,ROOM,1,{c.caller}\n".encode())
    assert booked == [] and "order-1" in error and error.count("\n") == 1, f"{booked} {error}"
