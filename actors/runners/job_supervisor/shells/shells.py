"""The shells of a job supervisor, and the end of the interactive attempts that exist for them.

The first process of an interactive attempt is a placeholder. The job's own command runs as a shell,
once, when a client asks for it.

Invariants
1. A shell waits until its attempt has started, and is refused if the attempt ends first.
2. An interactive attempt ends with its own command's exit code, once the client has the output. If
   the client disappears earlier or never comes, it ends after `SHELL_WAIT_S` without any shell.
"""

from __future__ import annotations

import socket
import time
from functools import partial
from typing import Final

from actors import limits
from actors.core.supervisor.supervisor_protocol import Exec, ExitReason
from actors.runners.job_supervisor.attempt import NEVER, Attempt
from actors.runners.job_supervisor.poller import Poller
from actors.runners.job_supervisor.runner import Runner
from actors.runners.job_supervisor.shells.port import ShellRunner
from actors.runners.job_supervisor.shells.shell import Shell

_ABANDONED: Final = "abandoned"  # the reason of the kill
_ENDED: Final = "the job has ended"


class Shells:
    """The connected shells."""

    def __init__(self, runner: Runner, poller: Poller) -> None:
        self._runner = runner
        self._poller = poller
        self._shells: list[Shell] = []
        self._waiting: list[Shell] = []
        self._running: dict[str, Attempt] = {}
        self._own: dict[str, Shell] = {}  # the shell with an interactive attempt's own command
        self._end_at: dict[str, float] = {}  # of interactive attempts without a shell

    def open(self, connection: socket.socket, request: Exec) -> None:
        """Take over a connection on which a node has asked for a shell."""
        shell = Shell(connection, request, self._poller, self._closed)
        is_full = len(self._shells) >= limits.SHELLS
        self._shells.append(shell)
        if is_full:
            shell.refused(
                f"the job's node already has {limits.SHELLS} shells in jobs of this type (SHELLS); "
                "close one and try again"
            )
        elif request.attempt in self._running:
            self._enter(self._running[request.attempt], shell)
        else:
            self._waiting.append(shell)

    def _enter(self, attempt: Attempt, shell: Shell) -> None:
        is_own = not shell.request.argv
        if not isinstance(self._runner, ShellRunner):
            shell.refused("jobs of this type can't run other commands")
        elif attempt.cause is not None or attempt.crash:
            shell.refused("the job is being stopped")
        elif is_own and not attempt.launch.interactive:
            shell.refused("the job is not interactive; name the command to run")
        elif is_own and attempt.key in self._own:
            shell.refused("the job's own command has already been started; name another command")
        else:
            if is_own:
                self._own[attempt.key] = shell
            self._end_at.pop(attempt.key, None)
            shell.why_ended = partial(self._why_ended, attempt)
            shell.guard(self._runner.enter, attempt, shell.request, shell)

    def _why_ended(self, attempt: Attempt) -> str:
        return _ENDED if attempt.is_ending or attempt.key not in self._running else ""

    def _closed(self, shell: Shell) -> None:
        self._shells.remove(shell)
        if shell in self._waiting:
            self._waiting.remove(shell)
        key = shell.request.attempt
        attempt = self._running.get(key)
        if attempt is None or not attempt.launch.interactive or attempt.is_ending:
            return
        if self._own.get(key) is shell and shell.refusal:
            attempt.explanation = shell.refusal
            self._end(attempt, "spawn")
        elif self._own.get(key) is shell and shell.code is not None:
            attempt.own_code = shell.code
            self._end(attempt, "exit")
        elif not any(each.request.attempt == key for each in self._shells):
            self._end_at.setdefault(key, time.monotonic() + limits.SHELL_WAIT_S)

    def _end(self, attempt: Attempt, cause: ExitReason, reason: str = "") -> None:
        attempt.guard(
            self._runner.terminate, attempt, cause, reason, attempt.launch.kill_grace_ms / 1000
        )

    # -- attempts

    def started(self, attempt: Attempt) -> None:
        """Start the shells that have waited for an attempt."""
        self._running[attempt.key] = attempt
        if attempt.launch.interactive:
            self._end_at[attempt.key] = time.monotonic() + limits.SHELL_WAIT_S
        for shell in self._take_waiting(attempt):
            self._enter(attempt, shell)

    def ended(self, attempt: Attempt) -> None:
        """Forget an attempt. Its shells still deliver the rest of their output."""
        for held in (self._running, self._own, self._end_at):
            held.pop(attempt.key, None)
        for shell in self._take_waiting(attempt):
            shell.refused(_ENDED)

    def _take_waiting(self, attempt: Attempt) -> list[Shell]:
        taken = [shell for shell in self._waiting if shell.request.attempt == attempt.key]
        self._waiting = [shell for shell in self._waiting if shell not in taken]
        return taken

    # -- time

    def due(self) -> float:
        """Return when `on_time` has something to do."""
        if not self._shells and not self._end_at:
            return NEVER
        return min((*self._end_at.values(), *(shell.due for shell in self._shells)))

    def on_time(self, now: float) -> None:
        """Finish the shells whose command has exited, and end the abandoned attempts."""
        for shell in [shell for shell in self._shells if now >= shell.due]:
            shell.guard(shell.on_time)
        for key in [key for key, at in self._end_at.items() if now >= at]:
            attempt = self._running.get(key)
            if self._end_at.pop(key, None) and attempt is not None and not attempt.is_ending:
                attempt.explanation = f"it had no shell for {limits.SHELL_WAIT_S} s (SHELL_WAIT_S)"
                self._end(attempt, "killed", _ABANDONED)
