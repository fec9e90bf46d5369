"""Runs the Python program `one` in forks of a process that has imported the helper.

The cases run it hundreds of times, and the imports would take most of their time. Each run is still a process of its own.
"""

import contextlib
import io
import json
import os
import runpy
import signal
import socket
import subprocess
import sys
import threading
import traceback
from importlib import import_module


class Forked:
    """One run, with the part of `subprocess.Popen` that the cases use."""

    def __init__(self, parent: socket.socket) -> None:
        self._socket, theirs = socket.socketpair()
        with theirs:
            socket.send_fds(parent, [b"."], [theirs.fileno()])
        _, [self._process], _, _ = socket.recv_fds(self._socket, 1, 1)
        self.returncode: int | None = None
        self._killed = False

    def kill(self) -> None:
        self._killed = True
        # Unlike a process id, this descriptor never names another process after the end of ours.
        with contextlib.suppress(ProcessLookupError):
            signal.pidfd_send_signal(self._process, signal.SIGKILL)

    def communicate(self, task: str, timeout: float) -> tuple[str, str]:
        result = ""
        self._socket.settimeout(timeout)
        with self._socket, self._socket.makefile() as lines, contextlib.suppress(ConnectionError):
            self._socket.sendall(f"{task}\n".encode())
            result = lines.readline()
        no_result = (-signal.SIGKILL, "", "") if self._killed else (1, "", "the process ended without a result")
        self.returncode, output, errors = json.loads(result) if result.endswith("\n") else no_result
        return output, errors

    def __del__(self) -> None:
        os.close(self._process)


def start_parent(program: str, environment: dict[str, str]) -> socket.socket:
    """The parent of the forks ends when the returned socket closes."""
    ours, theirs = socket.socketpair()
    with theirs:
        subprocess.Popen([sys.executable, __file__, program], stdin=theirs.fileno(), env=environment)
    return ours


def run(program: str, case: socket.socket) -> None:
    socket.send_fds(case, [b"."], [os.pidfd_open(os.getpid())])
    status, output, errors = 0, io.StringIO(), io.StringIO()
    sys.stdin, sys.stdout, sys.stderr = io.StringIO(case.makefile().readline()), output, errors
    try:
        runpy.run_path(program, run_name="__main__")
    except BaseException as error:
        if not isinstance(error, SystemExit) or error.code:
            status = 1
            traceback.print_exc()
    # Waits for threads as the end of Python does, so that a helper which leaves one behind fails here, too.
    threading._shutdown()  # type: ignore[attr-defined]
    case.sendall(json.dumps([status, output.getvalue(), errors.getvalue()]).encode() + b"\n")


def main() -> None:
    # httpx imports the last two only at its first request.
    for module in ("reservation_client", "httpcore", "anyio._backends._asyncio"):
        import_module(module)
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)  # leaves no zombies
    cases = socket.socket(fileno=0)
    while received := socket.recv_fds(cases, 1, 1)[1]:
        with socket.socket(fileno=received[0]) as case:
            if os.fork() == 0:
                run(sys.argv[1], case)
                os._exit(0)


if __name__ == "__main__":
    main()
