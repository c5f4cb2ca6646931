"""The port for runners that can start a client's command in a running attempt."""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple, Protocol, runtime_checkable

from actors.core.supervisor.supervisor_protocol import Exec
from actors.runners.job_supervisor.attempt import Attempt


class ShellProcess(NamedTuple):
    """A started command. The descriptors are our ends of its streams, and the shell closes them."""

    stdin: int
    stdout: int
    stderr: int | None  # None with a terminal, which has a single output
    resize: Callable[[int, int], None]  # gets rows and columns
    hang_up: Callable[[], None]


class ShellListener(Protocol):
    """Gets the events of a command, on the loop: `refused`, or `started` and then `exited`."""

    def refused(self, why: str) -> None:
        """Report that nothing runs; `why` is one sentence with the cause and the remedy."""

    def started(self, process: ShellProcess) -> None:
        """Take over the command's streams."""

    def exited(self, code: int | None) -> None:
        """Report the exit code as a shell would show it, or None if it is unknown."""


@runtime_checkable
class ShellRunner(Protocol):
    """A runner whose attempts can be entered."""

    def enter(self, attempt: Attempt, request: Exec, listener: ShellListener) -> None:
        """Start a command in an attempt that has started. The command ends with the attempt."""
