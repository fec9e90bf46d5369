"""Tests the helpers of all languages with the same cases, through a proxy that injects faults.

    python cases.py [--table] [LANGUAGE...] [--only NAME]

Each case checks the outcome for the caller, the number of HTTP requests and the number of bookings.
It also checks that all its create requests carry the same key.
The cases are in the files case_*.py.
"""

import argparse
import sys
import traceback
from concurrent.futures import ThreadPoolExecutor
from importlib import import_module
from pathlib import Path

from case import CASES, OTHER_ACCOUNT, Case, Entry, Services, token_of
from helpers import LANGUAGES
from service import Service

for file in sorted(Path(__file__).parent.glob("case_*.py")):
    import_module(file.stem)


def run_one(services: Services, language: str, entry: Entry) -> str | None:
    try:
        with Case(services, language, entry) as context:
            entry.run(context)
        return None
    except Exception:
        return traceback.format_exc(limit=-2)


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("languages", nargs="*", default=LANGUAGES)
    parser.add_argument("--only", default="")
    parser.add_argument("--table", action="store_true")
    arguments = parser.parse_args()
    chosen = [entry for entry in CASES if arguments.only in entry.name]
    accounts = [f"case-{number}:{token_of(number)}" for number in range(1, len(chosen) * len(arguments.languages) + 1)]
    tokens = ",".join([f"other:{OTHER_ACCOUNT}", *accounts])
    soon = {"KEY_RETENTION": "4s", "LEASE": "2s", "BOOKING_TIMEOUT": "2s", "BOOKING_CONNECT_TIMEOUT": "500ms"}
    with (
        Service(API_TOKENS=tokens) as usual,
        Service(API_TOKENS=tokens, CLEANUP_SCHEDULE="* * * * * *", **soon) as forgetful,
        Service(API_TOKENS=tokens) as restored,
        ThreadPoolExecutor(8) as pool,  # the cases mostly wait
    ):
        services = Services(usual, forgetful, restored)
        results = {
            (entry.name, language): pool.submit(run_one, services, language, entry) for entry in chosen for language in arguments.languages
        }
        failures = {where: error for where, future in results.items() if (error := future.result())}
    for (name, language), error in failures.items():
        print(f"--- {name} [{language}]\n{error}")
    if arguments.table:
        print(f"| case | {' | '.join(arguments.languages)} |\n|---|{'---|' * len(arguments.languages)}")
        for entry in chosen:
            marks = ["fails" if (entry.name, language) in failures else "ok" for language in arguments.languages]
            print(f"| {entry.name.replace('_', ' ')} | {' | '.join(marks)} |")
    print(f"{len(results) - len(failures)} passed, {len(failures)} failed")
    sys.exit(bool(failures))


if __name__ == "__main__":
    main()
