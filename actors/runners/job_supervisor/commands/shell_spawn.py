"""Start a client's command like the first process of its attempt, with pipes or a terminal."""

from __future__ import annotations

import os
import termios
from contextlib import ExitStack, suppress
from typing import NamedTuple

from actors.core.supervisor.supervisor_protocol import Exec, Terminal
from actors.runners.job_supervisor.commands.spawn import Plan, SpawnError, spawn_with


class ShellChild(NamedTuple):
    """A spawned command and our ends of its streams."""

    pid: int
    stdin: int
    stdout: int
    stderr: int | None


def spawn_shell(attempt: Plan, request: Exec) -> ShellChild:
    """Spawn a command in a session of its own. Raises SpawnError, with nothing left behind."""
    plan = attempt.running(request.argv) if request.argv else attempt
    with ExitStack() as theirs, ExitStack() as ours:
        try:
            if request.terminal is None:
                child = _with_pipes(plan, ours, theirs)
            else:
                child = _with_terminal(plan, request.terminal, ours, theirs)
        except (OSError, termios.error) as error:
            raise SpawnError(f"the node is out of resources: {error.args[-1]}") from error
        ours.pop_all()
    return child


def _with_pipes(plan: Plan, ours: ExitStack, theirs: ExitStack) -> ShellChild:
    ends = []
    for stream in range(3):
        reading, writing = os.pipe2(os.O_CLOEXEC)
        our_end, their_end = (writing, reading) if stream == 0 else (reading, writing)
        ours.callback(os.close, our_end)
        theirs.callback(os.close, their_end)
        if plan.user is not None:  # or it couldn't open /dev/stdin
            os.fchown(their_end, plan.user.pw_uid, -1)
        ends.append((our_end, their_end))
    (stdin, first), (stdout, second), (stderr, third) = ends
    return ShellChild(spawn_with(plan, (first, second, third)), stdin, stdout, stderr)


def _with_terminal(plan: Plan, wanted: Terminal, ours: ExitStack, theirs: ExitStack) -> ShellChild:
    master, slave = os.openpty()
    ours.callback(os.close, master)
    theirs.callback(os.close, slave)
    writer = os.dup(master)
    ours.callback(os.close, writer)
    resize(master, wanted.rows, wanted.columns)
    modes = termios.tcgetattr(slave)
    modes[0] |= termios.IUTF8  # erasing removes a whole character
    termios.tcsetattr(slave, termios.TCSANOW, modes)
    if plan.user is not None:
        os.fchown(slave, plan.user.pw_uid, -1)
    plan = plan._replace(environment={**plan.environment, "TERM": wanted.name}, has_terminal=True)
    return ShellChild(spawn_with(plan, (slave, slave, slave)), writer, master, None)


def resize(terminal: int, rows: int, columns: int) -> None:
    """Set a terminal's size. The kernel tells the program in the foreground."""
    with suppress(termios.error):
        termios.tcsetwinsize(terminal, (rows, columns))
