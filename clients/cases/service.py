"""Starts the service under test and reads what its booking system did."""

import json
import os
import random
import socket
import subprocess
import tempfile
import time
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import Any, Self

ROOT = Path(__file__).resolve().parents[2]


def target(workspace: Path) -> Path:
    """Cargo's output folder."""
    return Path(os.environ.get("CARGO_TARGET_DIR", workspace / "target"))


def hold_port() -> socket.socket:
    """Binds a port below the ephemeral range, so that no outgoing connection takes it before the server binds it.

    While the socket is open, no other test chooses the port, but a server can listen on it.
    """
    holder = socket.socket()
    while True:
        try:
            holder.bind(("127.0.0.1", random.randrange(20000, 32000)))
        except OSError:
            continue
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        return holder


class Service:
    """Runs `api` on SQLite in a temporary folder, with the sandbox as its booking system."""

    def __init__(self, **settings: str) -> None:
        self._folder = tempfile.TemporaryDirectory(prefix="clients.")
        self.folder = Path(self._folder.name)
        self._holders = hold_port(), hold_port()
        self.port: int = self._holders[0].getsockname()[1]
        self.sandbox_port: int = self._holders[1].getsockname()[1]
        self.url = f"http://127.0.0.1:{self.port}"
        self._environment = os.environ | {
            "DATABASE_URL": f"sqlite://{self.folder}/reservations.db?mode=rwc",
            "ALLOW_ANONYMOUS": "true",
            "REFRESH_SCHEDULE": "off",
            "LISTEN": f"127.0.0.1:{self.port}",
            "SANDBOX_LISTEN": f"127.0.0.1:{self.sandbox_port}",
        }
        self._environment |= settings
        self.log = self.folder / "server.log"
        self._binary = os.environ.get("API", str(target(ROOT) / "debug/api"))
        if "API_TOKENS" in settings and "BOOKING_URL" in settings:
            first_token = [self._binary, "token", "create", "--account", "installer"]
            subprocess.run(first_token, env=self._environment, check=True, capture_output=True)
        self._start()

    def _start(self) -> None:
        with self.log.open("a") as log:
            self._process = subprocess.Popen([self._binary], env=self._environment, stdout=log, stderr=subprocess.STDOUT)

    def kill(self, down_for: float, meanwhile: Callable[[], None] = lambda: None) -> None:
        """Kills the server, its booking system too, and starts both again after these seconds."""
        self._process.kill()
        self._process.wait()
        meanwhile()
        time.sleep(down_for)
        self._start()
        self.__enter__()

    def __enter__(self) -> Self:
        for _ in range(300):
            try:
                self.get("/health/ready")
                return self
            except OSError:
                if self._process.poll() is not None:
                    break
                time.sleep(0.1)
        raise SystemExit(f"the server did not become ready:\n{self.log.read_text()[-2000:]}")

    def __exit__(self, *_: object) -> None:
        self._process.terminate()
        try:
            self._process.wait(25)
        except subprocess.TimeoutExpired:
            self._process.kill()
        for holder in self._holders:
            holder.close()
        self._folder.cleanup()

    def get(self, path: str) -> Any:
        with urllib.request.urlopen(self.url + path, timeout=10) as response:
            return json.load(response)

    def events(self, event: str) -> list[dict[str, Any]]:
        """Reads `booked`, `changed` or `cancelled` events from the sandbox's own file, which has no paging."""
        path = self.folder / "reservations.sandbox.jsonl"
        # The sandbox may still be writing the last line, for another case.
        lines = path.read_bytes().split(b"\n")[:-1] if path.exists() else []
        return [entry for entry in map(json.loads, lines) if entry["event"] == event]

    def bookings(self, reserved_by: str) -> list[dict[str, Any]]:
        return [entry["booking"] for entry in self.events("booked") if entry["booking"]["reserved_by"] == reserved_by]

    def standing(self, reserved_by: str) -> list[dict[str, Any]]:
        """The bookings that are not cancelled."""
        cancelled = {entry["reference"] for entry in self.events("cancelled")}
        return [booking for booking in self.bookings(reserved_by) if booking["reference"] not in cancelled]
