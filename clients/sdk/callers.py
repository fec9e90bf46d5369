"""Turns everything that the manual offers to copy into a command. kill_server.py runs them.

The recipes and the programs come from their pages, as printed.
"""

import json
import re
import shlex
import shutil
import sys
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from loops import LOOPS, command_file
from run import BUILD, CLIENTS, HERE, run

sys.path.insert(0, str(CLIENTS / "cases"))

import helpers  # noqa: E402
from sdk_page import PRINTED_URL, read_section  # noqa: E402
from service import ROOT  # noqa: E402

KEYS_PAGE = (ROOT / "docs/api/keys.md").read_text()
LIBRARIES_PAGE = (ROOT / "docs/api/libraries.md").read_text()
(DEADLINE,) = map(int, re.findall(r"Retry for (\d+) s", KEYS_PAGE))
(STATUSES,) = re.findall(r"`statuses` is `(.+?)`", LIBRARIES_PAGE)
ORDER = {"item_code": "ROOM", "quantity": 1, "reserved_by": "taro"}

#: A program for each row of the table in libraries.md. OPTIONS stands for the row's code.
URLLIB3 = """
import json, sys
from urllib3 import Retry, request
statuses, (method, url, headers, body) = map(json.loads, sys.argv[1:])
response = request(method, url, headers=headers, body=body, OPTIONS)
print(response.data.decode())
sys.exit(response.status >= 300)
"""
NODE_ARGUMENTS = "const [statuses, [method, url, headers, body]] = process.argv.slice(1).map((text) => JSON.parse(text));"
NODE = {
    "got": 'import got from "got"; console.log(await got(url, { method, headers, body: body || undefined, OPTIONS }).text());',
    "ky": 'import ky from "ky"; console.log(await ky(url, { method, headers, body: body || undefined, OPTIONS }).text());',
    "axios-retry": """
        import axios from "axios";
        import axiosRetry from "axios-retry";
        axiosRetry(axios);
        console.log((await axios(url, { method, headers, data: body || undefined, responseType: "text", OPTIONS })).data);
    """,
}


@dataclass(frozen=True)
class Request:
    server: str
    #: Also serves as the order number and the intent.
    key: str
    method: str = "POST"
    #: The reservation to change or cancel.
    reservation: str = ""
    etag: str = ""

    def parts(self) -> tuple[str, str, dict[str, str], str]:
        """Returns the method, the URL, the headers and the body."""
        url, headers = f"{self.server}/reservations", {"Idempotency-Key": f'"{self.key}"', "Content-Type": "application/json"}
        if self.method == "POST":
            return self.method, url, headers, json.dumps(ORDER)
        if self.method == "PATCH":
            return self.method, f"{url}/{self.reservation}", headers | {"If-Match": self.etag}, '{"quantity": 2}'
        return self.method, f"{url}/{self.reservation}", {}, ""


@dataclass(frozen=True)
class Caller:
    #: Runs in an empty folder. After a POST it prints the reservation's id.
    command: Callable[[Request], list[str]]
    #: Whether it also changes and cancels.
    sends_any_method: bool = False
    #: What the output of a success contains, if the exit status does not tell.
    success: str = ""


def node(folder: Path, source: str) -> list[str]:
    """Runs the source with the packages of this folder."""
    return ["env", "-C", str(folder), "node", "--input-type=module", "-e", source]


def retry_row(library: str, options: str) -> Caller:
    if library == "urllib3":
        program = [sys.executable, "-c", URLLIB3.replace("OPTIONS", options)]
    else:
        program = node(HERE / "retries", NODE_ARGUMENTS + NODE[library].replace("OPTIONS", options))
    return Caller(lambda request: [*program, STATUSES, json.dumps(request.parts())], sends_any_method=True)


def retry_rows() -> dict[str, Caller]:
    rows = dict(re.findall(r"^\| (\S+) [0-9.]+ \| `(.+?)`", LIBRARIES_PAGE, re.MULTILINE))
    assert rows.keys() == {"urllib3", *NODE}, f"the page has rows for {list(rows)}"
    return {library: retry_row(library, options.replace(r"\|", "|")) for library, options in rows.items()}


def curl(request: Request) -> list[str]:
    (line,) = re.findall(r"^curl --fail-with-body .+", KEYS_PAGE, re.MULTILINE)
    method, url, headers, body = request.parts()
    arguments = ["-sS", "-X", method, url, "-d", body, *(f"-H{name}: {value}" for name, value in headers.items())]
    return ["sh", "-ec", f"{line} {shlex.join(arguments)}; cat response.json"]


def python_program(request: Request) -> list[str]:
    _, (_, source, _) = read_section("Python")
    return ["env", f"PYTHONPATH={BUILD / 'python'}", sys.executable, "-c", source.replace(PRINTED_URL, request.server), request.key]


def typescript_program() -> Caller:
    name, (_, source, _) = read_section("TypeScript")
    folder, sdk = BUILD / "page", HERE / "typescript"
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir()
    (folder / name).write_text(source)
    run(sdk / "node_modules/.bin/tsc", "--noCheck", "--module", "nodenext", folder / name)  # sdk_page.py checks the types
    compiled = (folder / name).with_suffix(".mjs").read_text()
    return Caller(lambda request: [*node(sdk, compiled.replace(PRINTED_URL, request.server)), name, request.key])


def loop(name: str) -> Caller:
    return Caller(lambda request: [*json.loads(command_file(name).read_text()), request.server, "TOKEN", request.key, str(DEADLINE)])


def library(language: str) -> Caller:
    def command(request: Request) -> list[str]:
        task = {"operation": "create", "base_url": request.server, "store": "intents", "intent": request.key, "body": ORDER}
        settings = {"deadline": DEADLINE, "attempt_timeout": 40, "pause": 1}
        return ["bash", "-c", 'exec "$@" <<<"$0"', json.dumps(task | settings), *helpers.command(language, "one")]

    return Caller(command, success='"done"')


def all_callers() -> dict[str, Caller]:
    return {
        **retry_rows(),
        "curl": Caller(curl, sends_any_method=True),
        "book.py": Caller(python_program),
        "book.mts": typescript_program(),
        **{name: loop(name) for name in LOOPS},
        **{f"library for {language}": library(language) for language in helpers.LANGUAGES},
    }
