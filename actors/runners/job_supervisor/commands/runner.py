"""Run commands: spawn them, read their pipes, reap them and clean up their remaining processes.

Invariants
1. An attempt's end is reported once, when its processes are gone and its pipes have been read.
2. Each iteration of the loop takes a bounded time, whatever a job does.

Children are reaped with `wait4` instead of pidfds, because orphans must be reaped anyway and
`wait4` returns the resource usage. A process id is used only until its process is reaped, so it
can't have been reused.
"""

from __future__ import annotations

import os
import signal
import time
from collections.abc import Collection, Sequence
from contextlib import suppress
from functools import partial
from resource import struct_rusage
from typing import Final

from actors.backends.machine.memory_controller import MEMORY_NOT_LIMITED
from actors.backends.machine.proc import mark_of_process
from actors.backends.spool.spool import PASSABLE, Spawned, directory_name, write_whole
from actors.core.supervisor.attempt_mark import mark_of
from actors.core.supervisor.isolation import isolated_variables
from actors.core.supervisor.launch import Isolation, Launch, Volume
from actors.core.supervisor.supervisor_protocol import CgroupMode, Exec, ExitReason
from actors.runners.fork_server.failure import Failure
from actors.runners.job_supervisor.attempt import NEVER, Attempt
from actors.runners.job_supervisor.checkpoint import make_checkpoint
from actors.runners.job_supervisor.children import Children
from actors.runners.job_supervisor.commands.cgroup import Cgroups, Group
from actors.runners.job_supervisor.commands.leftovers import end_trees
from actors.runners.job_supervisor.commands.orphans import Orphans
from actors.runners.job_supervisor.commands.process import Process, signal_number
from actors.runners.job_supervisor.commands.sandbox import Sandbox
from actors.runners.job_supervisor.commands.shell_spawn import resize, spawn_shell
from actors.runners.job_supervisor.commands.spawn import (
    Child,
    Plan,
    SpawnError,
    find_program,
    find_user,
    spawn,
)
from actors.runners.job_supervisor.environment import base_environment
from actors.runners.job_supervisor.poller import Poller
from actors.runners.job_supervisor.process_tree import (
    ATTEMPT_VARIABLE,
    descendants_of,
    kill_all,
    read_stat,
    start_ticks_of,
)
from actors.runners.job_supervisor.runner import Left
from actors.runners.job_supervisor.shells.port import ShellListener, ShellProcess

_WATCH_S: Final = 1.0  # daemons of running and of ended attempts are looked for
_FOREVER_S: Final = "2147483647"  # not every `sleep` knows `infinity`


class Commands:
    """The `InheritingRunner` and `ShellRunner` of command jobs."""

    def __init__(self, poller: Poller, children: Children) -> None:
        self._poller = poller
        self._children = children
        self._cgroups = Cgroups()
        self._environment = base_environment(os.environ)
        self._running: dict[str, Process] = {}
        self._discarded_groups: dict[str, Group] = {}  # by attempt, until they are empty
        self._orphans = Orphans()
        self._sweep_at = NEVER
        self._due_at = NEVER  # no later than any process's due()
        children.on_orphan = self._orphan_ended

    @property
    def cgroup(self) -> CgroupMode:
        """How memory and CPU are limited."""
        return self._cgroups.mode

    def inherit(self, environment: dict[str, str]) -> None:
        """Replace the variables that new attempts get from their node."""
        self._environment = environment

    def recover(self, left: Sequence[Left]) -> Collection[str]:
        """Kill the processes that an earlier instance left, because nobody reads their output."""
        if left:
            end_trees(left, self._cgroups)
        return ()

    def start(self, attempt: Attempt) -> None:
        """Spawn an attempt's process."""
        launch, group = attempt.launch, None
        try:
            group = self._make_group(attempt.key, launch)
            self._spawn(attempt, self._plan(attempt, group), group)
        except SpawnError as error:
            if group is not None:
                group.remove()
            attempt.failed(str(error))
        except Exception:
            self._discard_group(attempt, group)
            raise

    def _spawn(self, attempt: Attempt, plan: Plan, group: Group | None) -> None:
        """Create an attempt's first process and `_adopt` it. Raises SpawnError."""
        self._adopt(attempt, plan, self._first_process(attempt, plan), group)

    def _first_process(self, attempt: Attempt, plan: Plan) -> Child:
        """Spawn the command, or the placeholder of an interactive attempt. Raises SpawnError."""
        if attempt.launch.interactive:
            sleep = find_program("sleep", f"{os.defpath}:{self._environment['PATH']}")
            plan = plan.running((sleep, _FOREVER_S))
        if plan.sandbox is None or isinstance(plan.stdin, int):  # a worker has its call's files
            return spawn(plan)
        try:
            with open(plan.stdin, "rb") as stdin:  # noqa: PTH123 - before the input moves
                plan.sandbox.create()
                plan.sandbox.receive(attempt)
                return spawn(plan._replace(stdin=stdin.fileno()))
        except OSError as error:
            raise SpawnError(f"the spool can't be written: {error.strerror}") from error

    def _adopt(
        self, attempt: Attempt, plan: Plan, child: Child, group: Group | None, start_ticks: int = 0
    ) -> None:
        if attempt.launch.memory_bytes and not self._cgroups.has_memory_controller:
            attempt.warn(MEMORY_NOT_LIMITED)
        start_ticks = start_ticks or start_ticks_of(child.pid)
        process = self._running[attempt.key] = Process(attempt, plan, child, group)
        self._children.watch(
            child.pid,
            lambda status, usage: attempt.guard(self._leader_ended, process, status, usage),
        )
        for fd in process.pipes:
            self._poller.watch(fd, partial(attempt.guard, self._read, process, fd))
        self._sweep_at = min(self._sweep_at, time.monotonic() + _WATCH_S)
        group_name = None if group is None else group.name
        attempt.started(Spawned(child.pid, start_ticks, group_name, os.getpid()))

    def terminate(self, attempt: Attempt, cause: ExitReason, reason: str, grace_s: float) -> None:
        """Terminate an attempt. If its first process has just exited, that result is kept."""
        self._children.reap()
        self._terminate(attempt, cause, reason, grace_s)

    def _terminate(self, attempt: Attempt, cause: ExitReason, reason: str, grace_s: float) -> None:
        process = self._running[attempt.key]
        now = time.monotonic()
        process.terminate(cause, reason, grace_s, now)
        self._due_at = min(self._due_at, process.due())
        if process.ended:
            self._sweep_at = now

    def written(self) -> None:
        """Do nothing: no command waits for the journal."""

    # -- crashes

    def discard(self, attempt: Attempt) -> bool:
        """Kill an attempt's processes, without the `Process` whose code may have failed."""
        pids = {*self._marked(attempt), *self._orphans.of(attempt.key)}
        if (process := self._running.pop(attempt.key, None)) is not None:
            self._discard_group(attempt, process.group)
            if process.pid in self._children and not process.ended:
                self._children.watch(process.pid, lambda *_: None)
                pids.update((process.pid, *descendants_of(process.pid)))
        living = [pid for pid in pids if (stat := read_stat(pid)) and stat.state not in "ZX"]
        kill_all(living)
        self._sweep_at = 0.0
        if (group := self._discarded_groups.get(attempt.key)) is not None:
            group.kill()
            if group.populated():
                return False
            self._discarded_groups.pop(attempt.key).remove()
        return not living

    def _discard_group(self, attempt: Attempt, group: Group | None) -> None:
        if group is not None:
            self._discarded_groups[attempt.key] = group

    def _marked(self, attempt: Attempt) -> list[int]:
        """Find even the processes that weren't adopted, but no worker that has its next call."""
        pids, mark = set(descendants_of(os.getpid())), mark_of(attempt.key)
        for other in self._running.values():
            if other.attempt is not attempt:
                pids -= {other.pid, *descendants_of(other.pid)}
        return [pid for pid in pids if mark_of_process(pid) == mark]

    # -- shells

    def enter(self, attempt: Attempt, request: Exec, listener: ShellListener) -> None:
        """Start a client's command with the user, variables, directory and limits of an attempt."""
        process = self._running[attempt.key]
        try:
            pid, stdin, stdout, stderr = spawn_shell(process.shell_plan, request)
        except SpawnError as error:
            listener.refused(str(error))
            return

        def exited(status: int, usage: struct_rusage) -> None:
            del process.shells[pid]
            self._orphan_ended(pid, usage, None)
            code = os.waitstatus_to_exitcode(status)
            listener.exited(code if code >= 0 else 128 - code)

        process.shells[pid] = request.terminal is not None
        self._orphans.add(pid, attempt.key)
        self._children.watch(pid, lambda status, usage: attempt.guard(exited, status, usage))
        hang_up = partial(process.signal_shell, pid, signal.SIGHUP)
        listener.started(ShellProcess(stdin, stdout, stderr, partial(resize, stdin), hang_up))

    # -- time

    def due(self) -> float:
        """Return when `on_time` must next be called."""
        return min(self._sweep_at, self._due_at)

    def on_time(self, now: float) -> None:
        """Continue the terminations that are due, and look for leftover processes."""
        if now >= self._due_at:
            for process in self._running.values():
                process.attempt.guard(process.tick, now)
            self._due_at = min((each.due() for each in self._running.values()), default=NEVER)
        if now >= self._sweep_at:
            self._sweep()

    def _read(self, process: Process, fd: int) -> None:
        if not process.attempt.crash and process.read(fd):
            return
        self._poller.unwatch(fd)
        del process.pipes[fd]
        os.close(fd)
        if process.ended:  # what is left of it may be a daemon only
            self._sweep_at = 0.0

    # -- the end

    def _leader_ended(self, process: Process, status: int, usage: struct_rusage) -> None:
        process.leader_exited(status, usage)
        self._sweep_at = 0.0

    def _orphan_ended(self, pid: int, usage: struct_rusage, mark: int | None) -> None:
        for process in self._running.values():
            if process.mark == mark:  # a shell that is stopped doesn't wait for its program
                process.attempt.guard(process.add_usage, usage)
        self._orphans.reaped(pid)
        self._sweep_at = 0.0

    def _sweep(self) -> None:
        """End the leftover processes of exited attempts, and complete those that have none."""
        now = time.monotonic()
        attempts = {process.mark: key for key, process in self._running.items()}
        living = [key for key, process in self._running.items() if not process.is_doomed]
        self._orphans.sweep(self._children, attempts, living)
        self._sweep_at = NEVER
        for process in self._running.values():
            process.attempt.guard(process.check_memory, now)
            self._due_at = min(self._due_at, process.due())
        for process in [process for process in self._running.values() if process.ended]:
            process.attempt.guard(self._end_rest, process, now)
        if self._running or len(self._orphans):
            self._sweep_at = min(self._sweep_at, now + _WATCH_S)

    def _end_rest(self, process: Process, now: float) -> None:
        group, rest = process.group, self._orphans.of(process.attempt.key)
        if group is not None and group.populated():
            rest += set(group.pids()).difference(rest)
        elif not rest:
            self._complete(process)
            return
        self._sweep_at = min(self._sweep_at, process.end_rest(rest, now))

    def _complete(self, process: Process) -> None:
        self._take_results(process)
        process.complete(self._failure_of(process.attempt) if process.has_failed else Failure())
        del self._running[process.attempt.key]
        for fd in process.pipes:
            self._poller.unwatch(fd)
            os.close(fd)

    def _take_results(self, process: Process) -> None:
        """Put the files that an attempt has written where they are read."""
        if process.plan.sandbox is not None:
            process.plan.sandbox.release(process.attempt)

    def _failure_of(self, attempt: Attempt) -> Failure:
        """Return what a process that failed has said about the cause. A command says nothing."""
        return Failure()

    # -- preparing a spawn

    def _make_group(self, key: str, launch: Launch) -> Group | None:
        if not (launch.memory_bytes or launch.cpu_milli) or self._cgroups.mode == "none":
            return None
        try:
            group = self._cgroups.create(directory_name(key))
            group.limit(memory_bytes=launch.memory_bytes, cpu_milli=launch.cpu_milli)
        except OSError as error:
            raise SpawnError(
                f"the job's cgroup can't be set up ({error.strerror}); change or remove `resources`"
            ) from error
        return group

    def _plan(self, attempt: Attempt, group: Group | None) -> Plan:
        """Create the files that the job expects, and return how to spawn it. Raises SpawnError."""
        launch, command, directory = attempt.launch, attempt.launch.command, attempt.directory
        try:
            signal_number(launch.kill_signal)
        except ValueError as error:
            raise SpawnError(f"{error}; use a name from `kill -l`") from error
        user = find_user(command.user) if command.user is not None else None
        isolation = launch.isolation
        environment = {
            **(
                isolated_variables(self._environment, isolation) if isolation else self._environment
            ),
            **launch.secrets.by_variable,
            **launch.environment,
            "JOBD_OUTPUT": f"{directory}/output",
            ATTEMPT_VARIABLE: attempt.key,
        }
        if user is not None and "HOME" not in launch.environment:
            environment["HOME"] = user.pw_dir
        made = []
        try:
            if command.cwd is None:
                with suppress(FileExistsError):  # of a directory in use again
                    os.mkdir(f"{directory}/work", 0o700)  # noqa: PTH102 - hot path
                made.append(f"{directory}/work")
            if launch.input_json is not None:
                environment["JOBD_INPUT"] = f"{directory}/input.json"
                made.append(environment["JOBD_INPUT"])
                _write(environment["JOBD_INPUT"], launch.input_json)
            if launch.checkpoint:
                make_checkpoint(launch.checkpoint, 0o700)
                made.append(launch.checkpoint)
            if user is not None:
                for path in (environment["JOBD_OUTPUT"], f"{directory}/script"):
                    made.append(path)
                    _write(path, b"")
                os.chmod(directory, PASSABLE)  # noqa: PTH101 - to pass, not to look
                for path in made:
                    os.chown(path, user.pw_uid, user.pw_gid)
        except OSError as error:
            raise SpawnError(f"the spool can't be written: {error.strerror}") from error
        has_stdin = command.stdin_input and launch.input_json is not None
        stdin = environment["JOBD_INPUT"] if has_stdin else None
        return Plan(
            command=command,
            environment=environment,
            cwd=command.cwd if command.cwd is not None else f"{directory}/work",
            stdin=stdin or os.devnull,
            user=user,
            groups=os.getgrouplist(user.pw_name, user.pw_gid) if user is not None else (),
            join_files=group.join_files if group is not None else (),
            sandbox=self._sandbox(attempt, isolation) if isolation else None,
        )

    def _sandbox(self, attempt: Attempt, isolation: Isolation) -> Sandbox:
        """Return the sandbox of an attempt. Raises SpawnError for a `cwd` that it can't have."""
        cwd, volumes = attempt.launch.cwd, isolation.volumes
        if cwd is None:
            volumes += (Volume(work := f"{attempt.directory}/work", work),)
        sandbox = Sandbox(
            isolation, attempt.directory, (*volumes, *self._volumes(attempt, isolation))
        )
        if (
            cwd is not None
            and all(cwd != e.source for e in volumes)
            and not sandbox.may_work_in(cwd)
        ):
            raise SpawnError(
                f"the `cwd` {cwd!r} is not in a shared folder, or contains files of the node; "
                "leave it out, and send the job's files instead"
            )
        return sandbox

    def _volumes(self, attempt: Attempt, isolation: Isolation) -> tuple[Volume, ...]:
        """Return the further parts of the data directory that an isolated job of this type gets."""
        return ()


def _write(path: str, data: bytes) -> None:
    fd = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC, 0o600)
    try:
        write_whole(fd, data)
    finally:
        os.close(fd)
