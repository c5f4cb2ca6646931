"""Run the command of a build, so that it ends with its job or with the job supervisor."""

from __future__ import annotations

import os
import select
import signal
import subprocess
import time
from collections import deque
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Final

from actors import limits
from actors.backends.machine.proc import mark_of_process
from actors.core.files.work_port import Check
from actors.core.supervisor.attempt_mark import mark_of
from actors.runners.job_supervisor.containers.problems import CannotStartError

_LOOK_MS: Final = 200  # between two looks at whether the job was cancelled
_READ_BYTES: Final = 8192
_LAST_LINES: Final = 40  # that may hold the cause of a failure
_RECORD_BYTES: Final = 32  # roughly, that the log adds to a line
# Kills its own process group when its input closes, which also happens if the supervisor dies.
_WATCHDOG: Final = """
exec 3<&0
(read -r _ <&3; kill -KILL 0) >/dev/null 2>&1 &
exec "$@" </dev/null 3<&-
"""


def output_of(command: Sequence[str], variables: Mapping[str, str], check: Check) -> Generator[str]:
    """Run a command, and yield its lines as they arrive. Closing the generator kills it.

    Raises CannotStartError, OSError, and as `check` does.
    """
    with subprocess.Popen(  # noqa: S603 - the script is fixed, and passes its arguments on
        ["/bin/sh", "-c", _WATCHDOG, "sh", *command],
        env=variables,
        cwd="/",
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        start_new_session=True,
    ) as process:
        assert process.stdout is not None, "it is a pipe"
        rest = b""
        for data in _pieces(process.stdout.fileno(), check):
            whole, _, rest = (rest + data).rpartition(b"\n")
            if len(rest) > _READ_BYTES:  # such as a progress bar that never ends its line
                whole, rest = rest, b""
            yield from _lines(whole)
        yield from _lines(rest)


def _lines(data: bytes) -> list[str]:
    return [line for line in data.decode(errors="replace").splitlines() if line.strip()]


def _pieces(pipe: int, check: Check) -> Iterator[bytes]:
    poller = select.poll()
    poller.register(pipe, select.POLLIN)
    deadline = time.monotonic() + limits.IMAGE_BUILD_S
    while time.monotonic() < deadline:
        check()
        if poller.poll(_LOOK_MS):
            if not (data := os.read(pipe, _READ_BYTES)):
                return
            yield data
    raise CannotStartError(
        f"the build took more than {limits.IMAGE_BUILD_S} s (IMAGE_BUILD_S); run the job again to "
        "continue after the last finished step, or move the slow steps into a base image"
    )


@contextmanager
def marked_steps(build: str) -> Iterator[int]:
    """Provide a mark for the processes of a build's steps, and kill those that are left.

    Podman's service lets a step run to its end after the command has gone.
    """
    mark = mark_of(build)
    _kill_marked(mark)  # an earlier job supervisor may have died during this build
    try:
        yield mark
    finally:
        _kill_marked(mark)


def _kill_marked(mark: int) -> None:
    for folder in Path("/proc").glob("[0-9]*"):
        pid = int(folder.name)
        if mark_of_process(pid) == mark:
            with suppress(ProcessLookupError, PermissionError):
                os.kill(pid, signal.SIGKILL)


def log_lines(lines: Iterable[str], note: Callable[[str], None]) -> list[str]:
    """Log a build's output, without its middle if it is too long, and return its last lines."""
    last_lines: deque[str] = deque(maxlen=_LAST_LINES)
    unlogged: deque[str] = deque(maxlen=_LAST_LINES)
    room_bytes = limits.BUILD_LOG_BYTES
    for line in lines:
        last_lines.append(line)
        room_bytes -= len(line.encode()) + _RECORD_BYTES
        if room_bytes >= 0:
            note(line)
            continue
        if not unlogged:
            note("the build continues, but only its last lines will be logged (BUILD_LOG_BYTES)")
        unlogged.append(line)
    for line in unlogged:
        note(line)
    return list(last_lines)
