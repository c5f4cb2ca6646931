"""A client's command in a running container, through the exec API of Docker or Podman.

Neither engine can signal such a command. The supervisor sends SIGHUP itself if it is allowed to,
and otherwise from `sh` inside the container. Docker drops a command's unread output two seconds
after its exit, so the supervisor reads the rest at once when the process is gone. That needs the
engine's process ids, which Docker Desktop hides.
"""

from __future__ import annotations

import http.client
import io
import json
import os
import signal
import socket
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import Any, Final

from docker.api.client import APIClient
from docker.errors import APIError

from actors.backends.machine.proc import name_of, read_proc
from actors.core.supervisor.log_record import STDOUT
from actors.core.supervisor.supervisor_protocol import Exec
from actors.runners.job_supervisor.containers.docker.daemon import ANSWER_S, Daemon
from actors.runners.job_supervisor.containers.docker.kept_output import pieces
from actors.runners.job_supervisor.containers.placeholder import COMMAND_LABEL
from actors.runners.job_supervisor.containers.problems import CannotStartError

_READ_BYTES: Final = 64 * 1024
_LOOK_S: Final = 0.02
_SETTLE_S: Final = 10.0  # for the engine to notice that a command has started or exited
_VARIABLE: Final = "JOBD_SHELL_ID"
# A command of the exec API has no parent inside the container, and leads a process group.
_SIGNAL: Final = """
mark=$1 sig=$2
for process in /proc/[0-9]*; do
    read -r stat <"$process/stat" || continue
    set -- ${stat##*) }
    [ "$2" = 0 ] || continue
    while read -r line || [ "$line" ]; do
        case $line in *"$mark"*) pid=${process#/proc/}; kill -$sig -$pid || kill -$sig $pid;; esac
        line=
    done <"$process/environ"
done
exit 0
"""


class DockerExecution:
    """Implements `Execution`. Raises CannotStartError and EngineAwayError."""

    def __init__(self, daemon: Daemon, container: str, request: Exec) -> None:
        self._daemon = daemon
        self._container = container
        self._terminal = request.terminal
        self._mark = f"{_VARIABLE}={os.urandom(8).hex()}"
        self._is_hung_up = False
        self._socket = socket.socket(socket.AF_UNIX)
        # The package would lose the output that arrives together with the response's head.
        self._stream = io.BufferedReader(self._socket.makefile("rb", 0), _READ_BYTES)
        try:
            with daemon.client() as client:
                self._start(client, request)
        except BaseException:
            self.close()
            raise

    def _start(self, client: APIClient, request: Exec) -> None:
        terminal = request.terminal
        size: dict[str, Any] = {}
        if terminal is not None:  # as Docker and Podman name it
            size = {
                "ConsoleSize": (terminal.rows, terminal.columns),
                "h": terminal.rows,
                "w": terminal.columns,
            }
        try:
            argv = request.argv or _own_command(client, self._container)
            body = {
                **dict.fromkeys(("AttachStdin", "AttachStdout", "AttachStderr"), True),
                **size,
                "Tty": terminal is not None,
                "Cmd": argv,
                "Env": [self._mark, *([f"TERM={terminal.name}"] if terminal else [])],
            }
            url = client._url("/containers/{0}/exec", self._container)
            self._id = client._result(client._post_json(url, data=body), True)["Id"]
        except APIError as error:
            raise _cannot(str(error.explanation or error)) from None
        self._attach(client.api_version, {"Tty": terminal is not None, **size})
        state = self._wait(client, lambda state: state["Pid"] or not _may_run(state))
        if not state["Pid"] and state["ExitCode"] and not self._daemon.traits(client).podman:
            raise _cannot(b"".join(data for _, data in self.output()).decode(errors="replace"))
        self._pid: int = state["Pid"]
        self._is_visible = bool(name_of(self._pid))
        self._socket.settimeout(None)
        if terminal is not None:  # Docker before version 23 starts without a size
            self.resize(terminal.rows, terminal.columns)

    def _attach(self, version: str, body: dict[str, Any]) -> None:
        """Start the command, which turns the connection into its streams. Raises OSError."""
        data = json.dumps(body)
        self._socket.settimeout(ANSWER_S)
        self._socket.connect(self._daemon.socket)
        self._socket.sendall(
            f"POST /v{version}/exec/{self._id}/start HTTP/1.1\r\nHost: localhost\r\n"
            "Connection: Upgrade\r\nUpgrade: tcp\r\nContent-Type: application/json\r\n"
            f"Content-Length: {len(data)}\r\n\r\n{data}".encode()
        )
        status = self._stream.readline().decode(errors="replace").strip()
        headers = http.client.parse_headers(self._stream)
        if status.split()[1:2] not in (["101"], ["200"]):
            said = self._stream.read(int(headers.get("Content-Length", 0)))
            with suppress(ValueError, KeyError):
                status = json.loads(said)["message"]
            raise _cannot(status or "the container engine closed the connection")

    def _wait(self, client: APIClient, is_reached: Callable[[Any], object]) -> dict[str, Any]:
        until = time.monotonic() + _SETTLE_S
        while not is_reached(state := client.exec_inspect(self._id)) and time.monotonic() < until:
            time.sleep(_LOOK_S)
        return dict(state)

    def output(self) -> Iterator[tuple[int, bytes]]:
        """Yield the command's output with its stream, until it ends. Raises OSError."""
        if self._terminal is None:
            return pieces(self._stream)
        return ((STDOUT, data) for data in iter(lambda: self._stream.read1(_READ_BYTES), b""))

    def has_exited(self) -> bool:
        """Look for the process, because Docker may not respond while the output is stuck."""
        return self._is_visible and not name_of(self._pid)

    def write(self, data: bytes) -> None:
        """Send input. Raises OSError."""
        self._socket.sendall(data)

    def end_input(self) -> None:
        """Close the command's standard input. Raises OSError."""
        self._socket.shutdown(socket.SHUT_WR)

    def resize(self, rows: int, columns: int) -> None:
        """Set the size of the command's terminal, unless the command has ended."""
        with self._daemon.client() as client, suppress(APIError):
            client.exec_resize(self._id, height=rows, width=columns)

    def hang_up(self) -> None:
        """Send SIGHUP to the command, and only then end its input and output."""
        self._is_hung_up = True
        try:
            self.signal(signal.SIGHUP)
        finally:
            self._disconnect()

    def signal(self, number: int) -> None:
        """Signal the command's process group. The engines have no call for that.

        From outside, this needs the engine's process ids and the rights of the container's user.
        From inside, it needs a shell.
        """
        with suppress(OSError):
            if self._mark.encode() in read_proc(f"/proc/{self._pid}/environ").split(b"\0"):
                return os.killpg(self._pid, number)
        with self._daemon.client() as client, suppress(APIError):
            argv = ["sh", "-c", _SIGNAL, "sh", self._mark, f"{number:d}"]
            client.exec_start(client.exec_create(self._container, argv))
        return None

    def finish(self) -> int | None:
        """Release the connection, and return the exit code if the engine knows it."""
        self.close()
        if self._is_hung_up:
            return None
        with self._daemon.client() as client:
            state = self._wait(client, lambda state: not _may_run(state))
        return None if _may_run(state) else int(state["ExitCode"])

    def _disconnect(self) -> None:
        with suppress(OSError):  # this also wakes the threads that read and write
            self._socket.shutdown(socket.SHUT_RDWR)

    def close(self) -> None:
        """Release the connection, which ends the command's input."""
        self._disconnect()
        self._stream.close()
        self._socket.close()


def _may_run(state: dict[str, Any]) -> bool:
    return bool(state["Running"]) or state["ExitCode"] is None


def _own_command(client: APIClient, container: str) -> list[str]:
    argv = json.loads(client.inspect_container(container)["Config"]["Labels"][COMMAND_LABEL])
    if not argv:
        raise CannotStartError("the image has no default command; name the command to run")
    return list(argv)


def _cannot(why: str) -> CannotStartError:
    return CannotStartError(f"the command can't be started in the container: {why.strip()}")
