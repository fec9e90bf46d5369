"""Books every row of a CSV file exactly once, even if you kill it at any moment and run it again.

python book_csv.py http://127.0.0.1:8000 reservations.csv [FOLDER]

The file has the columns order, item_code, quantity and reserved_by. It is checked as a whole before anything is booked.
An order number is text: 0017 and 17 are different orders, and a spreadsheet may turn one into the other.
The server remembers each order number, so it must be unique in your account, also across files.
It does not remember a refusal for long, so a later run may book a row that was refused. Remove such a row if you gave it up.
Earlier versions of this program kept keys in FOLDER ("intents" by default). Their orders go on under these keys.
"""

import codecs
import csv
import io
import os
import re
import sys
from pathlib import Path

from reservation_client import Client, FileStore, NewReservation, Rejected, ReservationError

COLUMNS = ["order", "item_code", "quantity", "reserved_by"]


def main(base_url: str, file: str, intents: str = "intents") -> bool:
    """Returns whether every order was booked."""
    all_booked = True
    orders = read(Path(file).read_bytes())
    keys = earlier_keys(intents)
    with Client(base_url, keys, token=os.environ.get("RESERVATION_TOKEN")) as client:
        for number, wanted in orders.items():
            reference = f"order-{number}"  # not the row's position, which changes when somebody adds a row
            book = client.create if keys and keys.find(reference) else client.ensure
            try:
                answer = book(reference, wanted)
            except ReservationError as error:
                # A row that is sold out or invalid must not stop the orders after it.
                if not (isinstance(error, Rejected) or error.fields):
                    raise
                print(f"book_csv: {error}", file=sys.stderr)
                all_booked = False
                continue
            if answer.reservation["status"] == "cancelled":
                print(f"book_csv: {reference} was booked, but its reservation {answer.reservation['id']} is cancelled", file=sys.stderr)
                all_booked = False
            else:
                print(number, answer.reservation["id"], flush=True)
    return all_booked


def earlier_keys(folder: str) -> FileStore | None:
    """`ensure` may not see an order that was begun under a key. So a folder that cannot be read is an error, not an absent one."""
    try:
        os.lstat(folder)
    except FileNotFoundError:
        return None
    return FileStore(folder)


def read(content: bytes) -> dict[str, NewReservation]:
    """Raises `ValueError` if an order could be missed, or taken for another one."""
    text = decode(content)
    separator = max(",;\t", key=text.partition("\n")[0].count)
    rows = csv.reader(io.StringIO(text, newline=""), delimiter=separator, skipinitialspace=True, strict=True)
    header = [name.strip().lower() for name in next(rows, [])]
    if missing := [name for name in COLUMNS if header.count(name) != 1]:
        raise ValueError(f"line 1 must name each of the columns {', '.join(COLUMNS)} once; check {', '.join(missing)}")
    orders: dict[str, NewReservation] = {}
    for row in rows:
        cells = [cell.strip() for cell in row]
        if not any(cells):
            continue  # spreadsheets leave empty rows at the end
        if len(cells) != len(header):
            raise ValueError(
                f"line {rows.line_num} has {len(cells)} cells, not {len(header)}; put a text that contains {separator!r} in quotes"
            )
        number, item_code, quantity, reserved_by = (cells[header.index(name)] for name in COLUMNS)
        if empty := [name for name in COLUMNS if not cells[header.index(name)]]:
            raise ValueError(f"line {rows.line_num}: {empty[0]} is missing")
        if re.fullmatch(r"[0-9]([.,][0-9]+)?E\+?[0-9]+", number, re.IGNORECASE):
            raise ValueError(
                f"line {rows.line_num}: a spreadsheet has rounded the order number to {number}; "
                "format the column as text and restore the original number, because another one books again"
            )
        if number in orders:
            raise ValueError(f"line {rows.line_num}: order {number} is there twice")
        if not re.fullmatch("[0-9]{1,9}", quantity):
            raise ValueError(f"line {rows.line_num}: the quantity must be a whole number, not {quantity!r}")
        orders[number] = NewReservation(item_code=item_code, quantity=int(quantity), reserved_by=reserved_by)
    return orders


def decode(content: bytes) -> str:
    """Spreadsheets mark UTF-8 and UTF-16 with a byte-order mark. Any other encoding could only be guessed."""
    marked = content.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
    try:
        return content.decode("utf-16" if marked else "utf-8-sig")
    except UnicodeDecodeError as error:
        line = content[: error.start].count(b"\n") + 1
        raise ValueError(f"line {line} is not UTF-8; save the file as CSV UTF-8") from error


if __name__ == "__main__":
    if len(sys.argv) not in (3, 4):
        sys.exit("usage: book_csv URL ROWS.csv [FOLDER]")
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(encoding="utf-8")  # otherwise some order numbers could not be printed, and would stop each run
    try:
        sys.exit(0 if main(*sys.argv[1:]) else 1)
    except (ValueError, csv.Error, OSError, ReservationError) as error:
        sys.exit(f"book_csv: {error}")
