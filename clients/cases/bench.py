"""Compares the time of one `ensure` through each library with that of the bare HTTP client on which the library is built.

`make bench-clients` builds everything and runs this. Each language has a program `time_ensure URL PREFIX CALLS ORDER` in its examples.
It books ORDER under new references, in turns through the library and the bare client, so that a busy machine slows both alike.
Both keep their connection, and turn the order into JSON and the response into values. The program checks each response after it has
stopped the clock, and prints the seconds of all calls as `{"library": [...], "bare": [...]}`.
"""

import argparse
import json
import os
import subprocess
from statistics import median

from helpers import CLIENTS, ENVIRONMENT, command
from service import ROOT, Service, target

SMALL = {"item_code": "ROOM-101", "quantity": 1, "reserved_by": "taro"}
# The fields reach the server's limit of 64 KiB only with characters of several bytes.
TEXT = "窓際の席を希望 A "
ORDERS = [SMALL, SMALL | {"note": TEXT * 100, "metadata": {f"name-{number}": TEXT * 50 for number in range(50)}}]
#: What comes before and after the arguments.
PROGRAMS = {
    "python": (command("python", "time_ensure"), []),
    "python-async": (command("python", "time_ensure"), ["--async"]),
    "typescript": (command("typescript", "time_ensure"), []),
    "rust": ([str(target(CLIENTS / "rust") / "release/examples/time_ensure")], []),
}


def measure(service: Service, program: tuple[list[str], list[str]], order: str, calls: int) -> tuple[float, float]:
    """The medians of the library and of the bare client, in milliseconds."""
    before, after = program
    warm_up = calls // 4
    total = warm_up + calls
    earlier = len(service.events("booked"))
    arguments = [service.url, f"order-{earlier}", str(total), order]
    run = subprocess.run([*before, *arguments, *after], stdout=subprocess.PIPE, timeout=60 + total, env=ENVIRONMENT)
    if run.returncode != 0:
        raise SystemExit(f"{before[-1]} failed")
    booked = len(service.events("booked")) - earlier
    assert booked == 2 * total, f"{2 * total} orders made {booked} bookings"
    seconds = json.loads(run.stdout)
    return 1000 * median(seconds["library"][warm_up:]), 1000 * median(seconds["bare"][warm_up:])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--api", default=str(target(ROOT) / "release/api"), help="the server's program; by default the release build")
    parser.add_argument("--calls", type=int, default=200, help="timed calls of each client; a quarter as many warm it up first")
    parser.add_argument("--only", nargs="+", choices=list(PROGRAMS), default=list(PROGRAMS), help="the libraries to measure")
    options = parser.parse_args()
    if options.calls < 1:
        parser.error("--calls must be at least 1")
    os.environ["API"] = options.api

    print(f"{'library':<13}{'bytes':>7}{'ensure ms':>11}{'bare ms':>9}{'ratio':>7}")
    with Service() as service:
        for name in options.only:
            for order in ORDERS:
                text = json.dumps(order, ensure_ascii=False, separators=(",", ":"))
                library, bare = measure(service, PROGRAMS[name], text, options.calls)
                print(f"{name:<13}{len(text.encode()):>7}{library:>11.2f}{bare:>9.2f}{library / bare:>7.2f}", flush=True)


if __name__ == "__main__":
    main()
