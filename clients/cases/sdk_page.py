"""Follows docs/api/sdks.md as printed, in an empty folder, and runs its programs through a faulty proxy.
Also generates an SDK as the READMEs do.

python sdk_page.py
"""

import re
import subprocess
import sys
import tempfile
from pathlib import Path

import proxy as p
from outage import until
from service import ROOT, Service

PRINTED_URL = "http://127.0.0.1:8000"
#: Longer than any delay of a loop that ignores Retry-After.
RETRY_AFTER = 2
#: How each program passes its key to its function, and what a careless caller passes instead.
CALLS = {"Python": ("(sys.argv[1], ", ["None", '""']), "TypeScript": ("(key, ", ["undefined as any", '""'])}


def shell(script: str, folder: Path) -> subprocess.CompletedProcess[str]:
    return subprocess.run(["bash", "-ec", script], cwd=folder, capture_output=True, text=True, timeout=900)


def read_section(title: str) -> tuple[str, list[str]]:
    """Returns the name of the section's program, and its code blocks."""
    section = (ROOT / "docs/api/sdks.md").read_text().split(f"\n## {title}\n")[1].split("\n## ")[0]
    (name,) = re.findall(r"Save this as `(.+)`", section)
    return name, re.findall(r"```\w+\n(.*?)```", section, re.DOTALL)


def follow(language: str, service: Service, folder: Path) -> None:
    name, (generate, program, run_twice) = read_section(language)
    done = shell(generate.replace(PRINTED_URL, service.url), folder)
    assert done.returncode == 0, done

    *compile_, _, _, start = run_twice.splitlines()

    def run(*faults: p.Fault, script: str = run_twice, source: str = program) -> tuple[subprocess.CompletedProcess[str], list[p.Seen]]:
        with p.Proxy(service.port, list(faults)) as proxy:
            (folder / name).write_text(source.replace(PRINTED_URL, proxy.url))
            return shell(script, folder), proxy.seen

    running = p.problem(409, "key-in-progress", "same_key", RETRY_AFTER)
    unknown = p.problem(409, "outcome-unknown", "ask")
    done, seen = run(running, p.cut_after, unknown, p.text_502, p.text_404, p.json_404, p.html_200, p.empty_201)
    booked = [event["booking"]["reference"] for event in service.events("booked")]
    assert len(booked) == 1 and done.stdout == f"confirmed {booked[0]}\n" * 2, (booked, done)
    assert seen[1].at - seen[0].at >= RETRY_AFTER, f"{language} ignores Retry-After"

    done, seen = run(p.with_fields(item_code="SOLD-OUT"))
    assert done.returncode != 0 and "booking-rejected" in done.stderr and "is sold out" in done.stderr and len(seen) == 1, done
    done, seen = run(p.with_fields(starts_at="2031-05-02T15:00:00"))
    assert done.returncode != 0 and re.search("/starts_at .*offset", done.stderr) and len(seen) == 1, done

    # Without its argument, every run would share one key, and so one booking.
    done, seen = run(script="\n".join([*compile_, start.removesuffix(' "$key"')]))
    assert done.returncode != 0 and "usage" in done.stderr and not seen, ([each.key for each in seen], done)

    # A caller that copies only the function has no such check of its arguments.
    call, missing_keys = CALLS[language]
    for key in missing_keys:
        done, seen = run(source=program.replace(call, f"({key}, "))
        assert done.returncode != 0 and "non-empty string" in done.stderr and not seen, ([each.key for each in seen], done)

    # The request books, but the program gives up. Its advice must name the limit, and lead to that booking.
    with_key = "\n".join([*compile_, "key=a-key-that-was-saved", start])
    done, _ = run(p.then(p.forward_only, p.problem(503, "outcome-pending", "same_key", 601)), script=with_key)
    assert done.returncode != 0 and "KEY_RETENTION" in done.stderr and "book twice" in done.stderr, done
    done, _ = run(script=with_key)
    booked = [event["booking"]["reference"] for event in service.events("booked")]
    assert len(booked) == 2 and done.stdout == f"confirmed {booked[1]}\n", (booked, done)
    print(f"{language}: the page's program needs a key, waits, books once, and stops at a refusal or its deadline", flush=True)


def change(service: Service, folder: Path) -> None:
    """Needs the SDK that the section for Python has installed. It sends the change twice."""
    book_name, (_, book, _) = read_section("Python")
    name, (program, commands) = read_section("Change a reservation")
    ((hint, model),) = re.findall(r"Build `metadata` with `((\w+).+?)`", (ROOT / "docs/api/sdks.md").read_text())
    book = f"from reservation_api_client.models import {model}\n" + book.replace('"taro"', f'"taro", metadata={hint}')
    for file, text in [(book_name, book), (name, program)]:
        (folder / file).write_text(text.replace(PRINTED_URL, service.url))
    done = shell(commands + commands.splitlines()[-1], folder)
    assert done.stdout == "quantity 2\n" * 2 and len(service.events("changed")) == 1, done
    assert service.events("booked")[-1]["booking"]["metadata"] == {"channel": "web"}
    print("Python: the page's hint sends metadata, and its programs change a reservation once", flush=True)


def hand_over(service: Service, folder: Path) -> None:
    """Needs the SDK that the section for Python has installed."""
    name, (program, commands) = read_section("Hand an order over")

    def run(*faults: p.Fault, script: str = commands) -> tuple[subprocess.CompletedProcess[str], list[p.Seen]]:
        with p.Proxy(service.port, list(faults)) as proxy:
            (folder / name).write_text(program.replace(PRINTED_URL, proxy.url))
            return shell(script, folder), proxy.seen

    running = p.problem(503, "outcome-pending", "same_key", RETRY_AFTER)
    done, seen = run(running, p.respond_with(202, {"message": "queued by a gateway"}), p.text_502, p.json_404, p.cut_before)
    status, reservation_id = done.stdout.split()
    limits = [int((each.prefer or "").removeprefix("respond-async, retry-for=")) for each in seen]
    assert status == "pending" and len(limits) == 6 and limits[-1] <= limits[1] <= limits[0] - RETRY_AFTER < 3600, (limits, done)
    until(lambda: service.get(f"/reservations/{reservation_id}")["status"] == "confirmed")
    assert run()[0].stdout == f"confirmed {reservation_id}\n" and len(service.bookings("jiro")) == 1

    done, seen = run(p.problem(422, "booking-rejected", "never"))
    assert done.returncode != 0 and "booking-rejected" in done.stderr and len(seen) == 1, done
    done, seen = run(script=commands.replace("+ 3600", "+ 0"))
    assert done.returncode != 0 and "cancel it" in done.stderr and not seen, done
    print("Python: the page's hand-over ends at the server's 202, and sends the time that is left", flush=True)


def generate_with_pipx(folder: Path) -> None:
    """Runs the command of both READMEs with a PATH that has pipx, but none of our other Python tools."""
    lines = {line for page in ROOT.glob("README*.md") for line in page.read_text().splitlines()}
    (command,) = (line for line in lines if line.startswith("pipx run openapi-python-client"))
    for source in [ROOT / "openapi.yaml", ROOT / "clients", Path(sys.executable).with_name("pipx")]:
        (folder / source.name).symlink_to(source)
    pin_versions = "grep -E '^(openapi-python-client|ruff)==' clients/requirements.txt >versions"
    settings = 'export PATH="$PWD:/usr/bin:/bin" PIPX_HOME="$PWD/home" PIP_CONSTRAINT="$PWD/versions"'
    done = shell(f"{pin_versions}; {settings}; {command}", folder)
    assert done.returncode == 0 and "Warning" not in done.stdout + done.stderr, done
    (project,) = folder.glob("*/pyproject.toml")
    assert shell(f"git check-ignore {project.parent.name}", ROOT).returncode == 0, "the SDK would be an untracked folder"
    print("pipx: the README's command generates an SDK without a warning", flush=True)


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        generate_with_pipx(Path(folder))
    for language in ["Python", "TypeScript"]:
        with Service() as service, tempfile.TemporaryDirectory() as folder:
            follow(language, service, Path(folder))
            if language == "Python":
                change(service, Path(folder))
                hand_over(service, Path(folder))


if __name__ == "__main__":
    main()
