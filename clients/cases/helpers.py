"""Runs the example programs of each helper. `.ci/clients` builds them first."""

import json
import os
import select
import subprocess
import sys
import threading
from functools import cache
from socket import socket
from typing import Any

from forked import Forked, start_parent
from service import ROOT, target

CLIENTS = ROOT / "clients"
#: The cases use plain HTTP, so no start needs to read CA certificates.
ENVIRONMENT = os.environ | {"NODE_EXTRA_CA_CERTS": "", "SSL_CERT_FILE": "", "SSL_CERT_DIR": "/none"}


def command(language: str, program: str) -> list[str]:
    """`program` is the name with underscores, such as `book_csv`."""
    match language:
        case "python":
            return [sys.executable, str(CLIENTS / f"python/examples/{program}.py")]
        case "typescript":
            return ["node", str(CLIENTS / f"typescript/dist/examples/{program.replace('_', '-')}.js")]
        case _:
            return [str(target(CLIENTS / "rust") / "debug/examples" / program)]


# `.ci/clients` installs or builds the package of these languages, which has an example shop.
SHOPS = ["python", "typescript"]
LANGUAGES = ["python", "typescript", "rust"]


@cache
def python_parent() -> socket:
    return start_parent(command("python", "one")[-1], ENVIRONMENT)


def first_line(language: str, task: dict[str, Any]) -> str:
    """Runs the task of a `Run` only until the program prints a warning or its outcome."""
    pipe = subprocess.PIPE
    with subprocess.Popen(command(language, "one"), stdin=pipe, stdout=pipe, stderr=subprocess.STDOUT, text=True, env=ENVIRONMENT) as run:
        assert run.stdin and run.stdout
        try:
            with run.stdin:
                json.dump(task, run.stdin)
            assert select.select([run.stdout], [], [], 90)[0], "the program printed nothing"
            return str(run.stdout.readline())
        finally:
            run.kill()


class Run:
    """Runs a helper's `one` program with this task.

    The program reads the task as JSON and prints ``{"result": ...}``. ``operation`` is one of these:

    - ``ensure``, ``hand-over``, ``get``, ``get-booking``, ``create``, ``change``, ``hand-over-change``, ``cancel``, ``look-up``.
    - ``unfinished`` also prints ``intents``.
    - ``resume`` continues the intents that ``wanted`` lists, and prints ``outcomes``: the result of each intent.

    With ``earlier``, the same client first creates the same reservation under that intent.
    For an error the program also prints the members of the error.
    """

    def __init__(self, language: str, task: dict[str, Any]) -> None:
        self._input = json.dumps(task)
        pipe = subprocess.PIPE
        self._process: Forked | subprocess.Popen[str]
        if language == "python":
            self._process = Forked(python_parent())
        else:
            self._process = subprocess.Popen(command(language, "one"), stdin=pipe, stdout=pipe, stderr=pipe, text=True, env=ENVIRONMENT)
        #: What the program wrote to standard error.
        self.errors = ""
        self._lock = threading.Lock()

    def kill(self) -> None:
        with self._lock:
            self._process.kill()

    def outcome(self) -> dict[str, Any]:
        output, self.errors = self._process.communicate(self._input, timeout=90)
        if self._process.returncode == -9:
            return {"result": "killed"}
        if self._process.returncode != 0:
            print(self.errors, file=sys.stderr)
            return {"result": "crashed"}
        outcome: dict[str, Any] = json.loads(output)
        return outcome
