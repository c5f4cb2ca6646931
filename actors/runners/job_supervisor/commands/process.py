"""One running command: its first process (the leader), any processes left behind, and its pipes.

    running --limit passed, kill--> terminating --grace over--> killed
       |                                |                         |
       +--leader exits--> leaving --time over--> terminating      |
                  any of them --no process left--> done <---------+

Invariants
1. An exit that is seen before a signal was sent takes precedence over the cause of that signal.
2. The leader's exit is the attempt's result. The attempt finishes when all its processes are gone.
   Processes that outlive the leader get `LEFT_RUNNING_S` to finish if they hold the output pipes or
   are in the leader's session. Then, as for any other cause, they get the kill signal and the full
   grace period before SIGKILL. The leader's group gets the kill signal immediately. Any other
   process gets it when no ancestor is left to forward it, or when the leader is still running
   halfway through the grace period.
3. An unrelated process that holds a pipe open causes no delay: the pipe is read until it is empty.
4. As an exception to 2, processes follow their `stop_plan` after Ctrl-C or with a checkpoint.

A process gets the kill signal only once, because many programs treat a second signal as a demand to
exit immediately.
"""

from __future__ import annotations

import os
import resource
import signal
import time
from collections.abc import Iterable, Sequence
from contextlib import suppress
from resource import struct_rusage
from typing import Final

from actors.backends.machine.proc import parent_of
from actors.backends.spool.spool import left_directory
from actors.core.supervisor.attempt_mark import mark_of
from actors.core.supervisor.log_record import STDERR, STDOUT
from actors.core.supervisor.stop_plan import StopRequest
from actors.core.supervisor.supervisor_protocol import CTRL_C, ExitReason
from actors.core.text.sizes import size_text
from actors.limits import LEFT_RUNNING_S
from actors.runners.fork_server.failure import Failure
from actors.runners.job_supervisor.attempt import NEVER, Attempt
from actors.runners.job_supervisor.commands import sandbox
from actors.runners.job_supervisor.commands.at_work import is_at_work, names_of, without_helpers
from actors.runners.job_supervisor.commands.cgroup import Group
from actors.runners.job_supervisor.commands.saving import Saving, plan_for
from actors.runners.job_supervisor.commands.spawn import Child, Plan
from actors.runners.job_supervisor.process_tree import (
    descendants_of,
    group_of,
    kill_all,
)

_READ_BYTES: Final = 64 * 1024
_DRAIN_READS: Final = 64  # of a pipe after the end; a stranger may write forever
_LOOK_S: Final = 0.01  # what was killed, or is ending by itself, is looked at again
_WATCH_S: Final = 0.1


def signal_number(name: str) -> int:
    """Return the number of `TERM` or `SIGTERM`. Raises ValueError."""
    try:
        return signal.Signals["SIG" + name.upper().removeprefix("SIG")]
    except KeyError:
        raise ValueError(f"there is no signal {name!r}") from None


def _own_rss_bytes(usage: struct_rusage) -> int:
    """Return the most memory that a job had; 0 when it is unknown.

    The kernel counts from the spawn on, when the job still was this process: up to this one's own
    size, it is not known what of it was the job's.
    """
    if usage.ru_maxrss <= resource.getrusage(resource.RUSAGE_SELF).ru_maxrss:
        return 0
    return usage.ru_maxrss * 1024


class Process:
    """A spawned attempt. Times are monotonic seconds."""

    def __init__(self, attempt: Attempt, plan: Plan, child: Child, group: Group | None) -> None:
        self.attempt = attempt
        self.plan = plan
        self.shells: dict[int, bool] = {}  # the pid of each, and whether it has a terminal
        self.mark = mark_of(attempt.key)
        self.group = group
        self.pipes = {child.stdout: STDOUT, child.stderr: STDERR}
        self.ended = False  # the leader was waited for
        self.is_doomed = False  # what is left of it is killed wherever it is seen
        self.pid = child.pid
        self._group = child.pid  # of the leader; under bubblewrap, as it was last seen
        self._kill_signal = signal_number(attempt.launch.kill_signal)
        self._grace_s = attempt.launch.kill_grace_ms / 1000
        self._kill_at = NEVER
        self._leave_until = 0.0  # what the leader left may finish until then
        self._pass_on_at = NEVER  # half of the grace is over
        self._told: set[int] = set()  # who got the kill signal by itself
        self._is_group_told = False
        self._saving: Saving | None = None
        self._status = 0
        self._cpu_s = 0.0
        self._max_rss_bytes = 0

    @property
    def shell_plan(self) -> Plan:
        """The plan for a command beside the attempt's processes."""
        return self.plan._replace(beside=self.pid)

    def _group_under(self, pid: int) -> int:
        """Return the process group of the program that a child of this process stands for."""
        return pid if self.plan.sandbox is None else sandbox.inner_group(pid)

    def _of_job(self, pids: Iterable[int]) -> list[int]:
        """Leave out the processes that only serve the isolation."""
        return [e for e in pids if self.plan.sandbox is None or not sandbox.is_bubblewrap(e)]

    # -- output

    def read(self, fd: int) -> bool:
        """Take what a pipe holds; False at its end."""
        try:
            data = os.read(fd, _READ_BYTES)
        except BlockingIOError:
            return True
        if data:
            self.attempt.wrote(self.pipes[fd], data)
        return bool(data)

    def _drain(self) -> None:
        """Take what the pipes still hold, without waiting for their writers."""
        for fd in self.pipes:
            for _ in range(_DRAIN_READS):
                try:
                    data = os.read(fd, _READ_BYTES)
                except BlockingIOError:
                    break
                if not data:
                    break
                self.attempt.wrote(self.pipes[fd], data)

    # -- being ended

    def due(self) -> float:
        """Return when `tick` has something to do."""
        turn_at = self._saving.due if self._saving else NEVER
        return min(turn_at, self._pass_on_at, NEVER if self.ended else self._kill_at)

    def tick(self, now: float) -> None:
        """Take the next step of `terminate`."""
        if self._saving and now >= self._saving.due:
            self._tell(self._saving.take_due(now))
        if not self.ended and now >= self._kill_at:
            self._tell_killed([self.pid, *descendants_of(self.pid)])
            self.kill_tree()
        elif now >= self._pass_on_at:
            self._pass_on_at = NEVER
            if not self.ended:  # a shell waits for what it started in another group
                self._tell(
                    [pid for pid in descendants_of(self.pid) if group_of(pid) == pid != self._group]
                )

    def terminate(self, cause: ExitReason, reason: str, grace_s: float, now: float) -> None:
        """Begin the end: the kill signal now, SIGKILL to the tree when the grace is over.

        Once the leader has exited this only hurries what it left.
        """
        if self.ended:
            self._leave_until = now
        elif self.attempt.cause is None:
            self.attempt.blame(cause, reason)
            if grace_s > 0:
                self._ask_to_stop(grace_s, now, is_ctrl_c=reason == CTRL_C)
        if grace_s <= 0:
            self.kill_tree()
        else:
            self._kill_at = min(self._kill_at, now + grace_s)

    def _ask_to_stop(self, grace_s: float, now: float, *, is_ctrl_c: bool) -> None:
        """Start the plan of a job that can save, or send the kill signal to the leader's group."""
        self._group = self._group_under(self.pid)
        request = StopRequest(self._kill_signal, grace_s, self._group, is_ctrl_c=is_ctrl_c)
        if (is_ctrl_c or self.attempt.launch.checkpoint) and (plan := plan_for(request)):
            self._saving = Saving(request, plan, time.monotonic())
            return
        self._pass_on_at = now + grace_s / 2
        self._is_group_told = True
        self.deliver(self._kill_signal)
        self.deliver(signal.SIGCONT)  # a stopped job could not take it

    def check_memory(self, now: float) -> None:
        """Stop a job that has lost a process at its memory limit, and may wait for it forever."""
        attempt = self.attempt
        if attempt.is_ending or self.group is None or not attempt.needs_all_processes:
            return
        if self.group.out_of_memory():
            attempt.explanation = self._shortage()
            self.terminate("oom", "", self._grace_s, now)

    def _shortage(self) -> str:
        return f"it needed more than its {size_text(self.attempt.launch.memory_bytes)} of memory"

    def deliver(self, number: int) -> None:
        """Send a signal to the process group."""
        if not self.ended:
            with suppress(OSError):
                os.killpg(self._group_under(self.pid), number)

    def kill_tree(self) -> None:
        """SIGKILL everything that can be seen of it; from now on the rest, too, once it is seen."""
        self.is_doomed, self._kill_at = True, NEVER
        if self.group is not None:
            self.group.kill()
        if not self.ended:
            below = descendants_of(self.pid)  # before the leader's death moves them
            self.deliver(signal.SIGKILL)
            kill_all(below)

    # -- the end

    def add_usage(self, usage: struct_rusage) -> None:
        """Count the CPU time and the memory of the leader or of an orphan, which has exited."""
        self._cpu_s += usage.ru_utime + usage.ru_stime
        self._max_rss_bytes = max(self._max_rss_bytes, _own_rss_bytes(usage))

    def leader_exited(self, status: int, usage: struct_rusage) -> None:
        """Note that the leader was waited for: from here on its pid may be reused."""
        self.ended, self._status = True, status
        self.add_usage(usage)
        if self.attempt.cause is None:
            self._leave_until = min(time.monotonic() + LEFT_RUNNING_S, self.attempt.timeout_at)
            self.attempt.lift_limits()
        for pid, has_terminal in self.shells.items():  # an interactive shell ignores TERM
            self.signal_shell(pid, signal.SIGHUP if has_terminal else self._kill_signal)
        if self.attempt.cause is not None:  # else one that stays is named as left running
            self._told.update(self.shells)

    def signal_shell(self, pid: int, number: int) -> None:
        """Send a signal to the process group of a shell, unless the shell has exited."""
        if pid in self.shells:
            with suppress(OSError):
                os.killpg(group := self._group_under(pid), number)
                os.killpg(group, signal.SIGCONT)

    def end_rest(self, rest: Sequence[int], now: float) -> float:
        """Take the next step to end what the leader left; return when to look at it again."""
        if not self.is_doomed and now >= self._kill_at:
            self._tell_killed(rest)
            self.is_doomed = True
        if self.is_doomed:
            self.kill_tree()
            return now + _LOOK_S
        if not (rest := self._of_job(rest)):
            return now + _LOOK_S
        is_output_open = bool(self.pipes) and self.plan.sandbox is None  # bubblewrap holds it too
        if now < self._leave_until and (is_output_open or self.shells or self._at_work(rest)):
            return self._leave_until
        had_it = self._is_group_told
        if self.attempt.cause is None and not self._told:
            names = names_of(rest)
            if not names:
                return now + _LOOK_S
            self.attempt.note(f"the job left processes running, which were stopped: {names}")
            self.attempt.unfinished = names_of(without_helpers(self._at_work(rest)))
        self._kill_at = min(self._kill_at, now + self._grace_s)
        orphans = {pid for pid in rest if parent_of(pid) not in rest} or rest
        self._tell([pid for pid in orphans if not (had_it and group_of(pid) == self._group)])
        # This process isn't told of the exits in an isolated job, where its process 1 reaps.
        return self._kill_at if self.plan.sandbox is None else min(self._kill_at, now + _WATCH_S)

    def _at_work(self, rest: Sequence[int]) -> list[int]:
        if self.plan.sandbox is not None:
            return [pid for pid in rest if sandbox.is_at_work(pid, self.pipes)]
        return [pid for pid in rest if is_at_work(pid, self.pid, self.pipes)]

    def _tell(self, pids: Iterable[int]) -> None:
        """Send the kill signal to each that hasn't had it and isn't waiting for its turn."""
        for pid in pids:
            if pid in self._told or (self._saving and pid in self._saving.waiting):
                continue
            self._told.add(pid)
            with suppress(OSError):
                os.kill(pid, self._saving.signal_for(pid) if self._saving else self._kill_signal)
                os.kill(pid, signal.SIGCONT)

    def _tell_killed(self, pids: Sequence[int]) -> None:
        if names := names_of(self._of_job(pids)):
            self.attempt.note(
                f"processes were still running after the grace period and were killed: {names}"
            )

    @property
    def has_failed(self) -> bool:
        """Whether the leader has exited with a code other than 0."""
        return os.WIFEXITED(self._status) and self._status != 0

    @property
    def has_exited_cleanly(self) -> bool:
        """Whether the leader has exited with the code 0."""
        return self._status == 0

    @property
    def has_aborted(self) -> bool:
        """Whether SIGABRT has ended the leader."""
        return os.waitstatus_to_exitcode(self._status) == -signal.SIGABRT

    def complete(self, failure: Failure) -> None:
        """Nothing of it is left: report how it ended."""
        assert self.ended, "still running"
        self._drain()
        code = os.waitstatus_to_exitcode(self._status)
        reason, detail = self._why(code)
        said = failure if reason == "exit" else Failure(detail)
        if self.group is not None:
            self.group.remove()
        self.attempt.ended(
            reason,
            said.detail,
            obstacle=said.reason,
            code=code if code >= 0 else None,
            signal=-code if code < 0 else None,
            cpu_ms=round(self._cpu_s * 1000),
            max_rss_bytes=self._max_rss_bytes,
            left_in=self._left_directory(),
        )

    def _left_directory(self) -> str:
        """Return the temporary working directory if it has files. The node decides their fate."""
        launch = self.attempt.launch
        if launch.cwd is not None:
            return ""
        if launch.python is None:
            return left_directory(self.attempt.directory)
        if launch.python.code is None:  # its module is among its worker's files
            return left_directory(self.attempt.directory)
        return left_directory(self.attempt.directory, launch.python.module)

    def _why(self, code: int) -> tuple[ExitReason, str]:
        """Return the reason of the end, and a sentence where the reason alone says too little."""
        is_short = self.group is not None and self.group.out_of_memory()
        if is_short and self.attempt.lost_process(self._shortage(), code):
            return "oom", self._shortage()
        return ("exit", "") if code >= 0 else ("signal", f"ended by {_signal_name(-code)}")


def _signal_name(number: int) -> str:
    try:
        return signal.Signals(number).name
    except ValueError:  # a real-time signal but the first and the last
        return f"signal {number}"
