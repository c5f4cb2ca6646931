"""The `sleep` inhibitor lock of systemd-logind, held through `systemd-inhibit`.

`systemd-inhibit` holds the lock while a command runs. That command is `cat`, which reads a pipe
from the node. The lock therefore ends with the node, even if the node is killed. It is a `sleep`
lock because desktop environments ignore logind's `idle` lock.
"""

from __future__ import annotations

import shutil
import subprocess
from typing import Final

_PROGRAM: Final = "systemd-inhibit"
_ARGUMENTS: Final = ("--what=sleep", "--mode=block", "--who=JobD", "--why=Jobs are running", "cat")
_MESSAGE_BYTES: Final = 500


class LogindLock:
    """Implements `SleepLock`. A refusal takes a moment, so a later `hold` reports it."""

    def __init__(self) -> None:
        self._holder: subprocess.Popen[bytes] | None = None
        self._released: list[subprocess.Popen[bytes]] = []  # until they have been reaped

    def hold(self) -> str:
        """Take the lock or keep it. Return "", or why it was refused or has been lost."""
        if self._holder is None:
            return self._start()
        status = self._holder.poll()
        if status is None:
            return ""
        errors = self._holder.stderr
        assert errors is not None and self._holder.stdin is not None, "both are pipes"
        self._holder.stdin.close()  # or a `cat` that outlived its parent would block the read
        said = " ".join(errors.read(_MESSAGE_BYTES).decode(errors="replace").split())
        self.release()
        return said or f"{_PROGRAM} exited with status {status}"

    def release(self) -> None:
        """Give the lock up, if it is held."""
        holder, self._holder = self._holder, None
        if holder is not None:
            for pipe in filter(None, (holder.stdin, holder.stderr)):
                pipe.close()
            self._released.append(holder)
        self._released = [each for each in self._released if each.poll() is None]

    def _start(self) -> str:
        program = shutil.which(_PROGRAM)
        if program is None:
            return f"{_PROGRAM} is not installed"
        try:
            self._holder = subprocess.Popen(  # noqa: S603 - fixed arguments
                (program, *_ARGUMENTS),
                bufsize=0,
                stdin=subprocess.PIPE,
                stdout=subprocess.DEVNULL,
                stderr=subprocess.PIPE,
                start_new_session=True,  # it gets no Ctrl-C, and can't ask for a password
            )
        except OSError as error:
            return f"{_PROGRAM} could not be started: {error.strerror}"
        return ""
