"""The job supervisor's main loop: one thread, one epoll and no blocking calls.

Each iteration handles ready frames and pipes, exited children and expired limits. The loop reports
events to the registry, and carries out the effects that the registry returns.

Invariants
1. The registry's effects are carried out before it receives the next event.
2. An exit is reported only after its record is on disk.
3. A slow, dead or hostile node is disconnected. It never delays or loses a job.
4. If the data directory is removed and no node is connected, nobody can collect the results.
   Running jobs get `ABANDONED_S` to finish. Then they are terminated and this process exits.
   A new node at that path ends the wait, even after a move, because it may run the same jobs.
   So does a node that starts on a copy of the directory (`moved_data.py`).
"""

from __future__ import annotations

import os
import signal
import socket
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

from msgspec.structs import replace

from actors.backends.machine.boot import boot_id
from actors.backends.machine.proc import name_of
from actors.backends.spool.spool import Spool, directory_name
from actors.core.security.secret_forms import masked
from actors.core.supervisor import attempt_registry as registry
from actors.core.supervisor.report_batch import ReportBatch
from actors.core.supervisor.supervisor_protocol import (
    SHUTDOWN,
    Configure,
    Dismiss,
    Exec,
    ExitRecord,
    Hello,
    LetGo,
    ListHeld,
    NodeFrame,
    PoolStatus,
    RunningContainer,
    SetTimeout,
    Start,
    WorkerFiles,
    WorkerWaits,
)
from actors.errors import InvalidInput
from actors.garbage import COLLECT_EVERY_S, collect
from actors.limits import ABANDONED_S, POOL_TEXT_CHARS
from actors.runners.job_supervisor.attempt import NEVER, not_started
from actors.runners.job_supervisor.attempts import Attempts
from actors.runners.job_supervisor.children import Children
from actors.runners.job_supervisor.complaints import complain, complain_of
from actors.runners.job_supervisor.peer import Peer
from actors.runners.job_supervisor.poller import Poller
from actors.runners.job_supervisor.predecessors import MAKE_WAY
from actors.runners.job_supervisor.removal import spawn_removal
from actors.runners.job_supervisor.runner import (
    InheritingRunner,
    MakeRunner,
    PoolRunner,
    WorkerRunner,
)
from actors.runners.job_supervisor.shells.shells import Shells
from actors.runners.job_supervisor.succession import take_over

LINGER_S: Final = 60.0  # without an attempt and without a node, it ends
_WRITE_AGAIN_S: Final = 1.0
_LOOK_S: Final = 5.0  # whether the data directory is there, while no node is
_SPAWNS: Final = 3  # then the node hears what has ended, and works while more are spawned
_SHUTDOWN_S: Final = 30.0  # how long a job may clean up after a SIGTERM to all processes
_LAST_INIT: Final = "systemd-shutdow"  # process 1 at the end of a shutdown, cut to 15 characters
_PEERS: Final = 16  # more connections are closed at once


class Supervisor:
    """Holds a data directory's attempts, and exits after `linger_s` without attempts or a node.

    `engine` is the address of the container engine, if the runner uses one.
    """

    def __init__(
        self,
        data: Path,
        listener: socket.socket,
        make_runner: MakeRunner,
        linger_s: float = LINGER_S,
        engine: str = "",
        seat: int = 0,
    ) -> None:
        self._linger_s = linger_s
        self._spool = Spool(data, seat)
        self._boot_id = boot_id()
        self._poller = Poller()
        self._children = Children()
        runner = make_runner(self._poller, self._children)
        self._pool = runner if isinstance(runner, PoolRunner) else None
        self._heir = runner if isinstance(runner, InheritingRunner) else None
        self._reuser = runner if isinstance(runner, WorkerRunner) else None
        self._registry = registry.AttemptRegistry(
            instance=os.urandom(8).hex(),
            boot_id=self._boot_id,
            cgroup=runner.cgroup,
            pid=os.getpid(),
            engine=engine,
        )
        for attempt, fence, exit_record in take_over(self._spool, runner, self._boot_id):
            self._registry.adopt(attempt, fence, exit_record)
        self._shells = Shells(runner, self._poller)
        self._attempts = Attempts(
            self._spool,
            runner,
            self._shells,
            on_started=self._started,
            on_waiting=lambda *waits: self._do(self._registry.waits(*waits)),
            on_called=lambda call: self._do(self._registry.called(call)),
            on_wrote=lambda *wrote: self._do(self._registry.wrote(*wrote)),
            on_ended=self._ended,
        )
        self._removal = 0  # the process that removes trash, 0 while there is none
        self._more_trash = False
        self._listener = listener
        self._peers: dict[int, Peer] = {}
        self._last_peer = 0
        self._unregistered: dict[str, OSError] = {}
        self._write_again_at = NEVER  # the journal, which has no room
        self._alone_since = time.monotonic()
        self._look_at = self._alone_since + _LOOK_S
        self._collect_at = self._alone_since + COLLECT_EVERY_S
        self._end_at = NEVER  # of what runs without its data directory
        self._has_successor = False
        self._machine_stops = False
        self._may_shut_down_until = 0.0
        self._has_own_processes = not engine and self._pool is None
        self._batch = ReportBatch()
        self._carry_out = self._effect_handlers()

    def _effect_handlers(self) -> dict[type, Callable[[Any], None]]:
        return {
            registry.Register: self._register,
            registry.Spawn: self._spawn,
            registry.Continue: lambda e: self._attempts.resume(e.attempt, e.launch),
            registry.Record: lambda e: self._spool.record(e.attempt, e.exit),
            registry.Terminate: lambda e: self._attempts.terminate(e.attempt, e.reason, e.grace_ms),
            registry.Settle: lambda e: self._attempts.answered(e.answer),
            registry.Forget: self._acknowledged,
            registry.Abandon: self._abandon,
            SetTimeout: lambda e: self._attempts.set_timeout(e.attempt, e.timeout_ms),
            WorkerFiles: self._attempts.take_files,
            Dismiss: lambda e: self._reuser.dismiss(e) if self._reuser else None,
            WorkerWaits: lambda e: self._reuser.note_wait(e) if self._reuser else None,
            Configure: self._configure,
            registry.Send: self._send,
            registry.Close: self._close,
        }

    def run(self) -> None:
        """Serve until nothing is held and no node is connected."""
        wakeup, wakeup_write = os.pipe2(os.O_CLOEXEC | os.O_NONBLOCK)
        signal.set_wakeup_fd(wakeup_write, warn_on_full_buffer=False)
        signal.signal(signal.SIGCHLD, lambda *_: None)
        signal.signal(MAKE_WAY, self._make_way)
        signal.signal(signal.SIGTERM, self._note_shutdown)
        self._poller.watch(self._listener.fileno(), self._accept)
        self._poller.watch(wakeup, lambda: self._child_ended(wakeup))
        self._remove_trash()
        while not self._is_over():
            self._poller.poll(self._wait_s())
            self._end_turn()

    def _end_turn(self) -> None:
        now = time.monotonic()
        self._attempts.on_time(now)
        if now >= self._look_at:
            self._look(now)
        self._report_workers()
        self._tell()
        if now >= self._collect_at:
            self._collect_at = now + COLLECT_EVERY_S
            collect()

    def _started(
        self, attempt: str, pid: int, ticks: int, now_ms: int, container: RunningContainer | None
    ) -> None:
        self._report_workers()
        self._do(self._registry.spawned(attempt, pid, ticks, now_ms, container))

    def _ended(self, attempt: str, exit_record: ExitRecord) -> None:
        # If this process got SIGTERM too, the signal wasn't meant for this job, which may repeat.
        was_terminated = exit_record.reason == "signal" and exit_record.signal == signal.SIGTERM
        if was_terminated and time.monotonic() < self._may_shut_down_until:
            exit_record = replace(exit_record, reason="killed", kill_reason=SHUTDOWN)
        # A job that saves at a shutdown may exit with 0. Without a record, it counts as lost.
        if not self._machine_stops:
            self._do(self._registry.ended(attempt, exit_record))

    def _report_workers(self) -> None:
        if self._reuser is not None:
            if self._registry.owner is None:
                self._reuser.kill_idle_gpu_workers()
            self._do(self._registry.keeps(self._reuser.gpu_workers()))

    def _child_ended(self, wakeup: int) -> None:
        os.read(wakeup, 4096)
        if self._registry.owner is None:  # the data directory may have been renamed
            self._attempts.follow()
        self._children.reap()

    def _make_way(self, *_: object) -> None:
        if not self._has_successor:
            self._has_successor, self._look_at = True, 0.0

    def _note_shutdown(self, *_: object) -> None:
        """Ignore SIGTERM, unless systemd sends it to all processes that have outlived a service."""
        self._machine_stops = name_of(1) == _LAST_INIT
        self._may_shut_down_until = time.monotonic() + _SHUTDOWN_S

    def _look(self, now: float) -> None:
        """Terminate the attempts if the data directory has been gone for too long."""
        self._look_at = now + _LOOK_S
        if self._registry.owner is not None or not (self._has_successor or self._spool.is_removed):
            self._end_at, self._has_successor = NEVER, False
            return
        self._end_at = min(self._end_at, now if self._has_successor else now + ABANDONED_S)
        if now >= self._end_at:
            self._attempts.follow()
            self._attempts.terminate_all("its data directory was removed or replaced")

    def _is_over(self) -> bool:
        if self._machine_stops:  # a job that is saving still needs a reader for its output
            return not (self._has_own_processes and len(self._attempts))
        if self._end_at != NEVER and not len(self._attempts):
            return True
        return self._is_alone() and time.monotonic() - self._alone_since >= self._linger_s

    def _is_alone(self) -> bool:
        return self._registry.owner is None and not len(self._registry)

    def _wait_s(self) -> float:
        at = min(self._attempts.due(), self._write_again_at, self._batch.deadline)
        if self._is_alone():
            at = min(at, self._alone_since + self._linger_s)
        elif self._registry.owner is None:
            at = min(at, self._look_at)
        return -1 if at == NEVER else max(0.0, at - time.monotonic())

    # -- connections

    def _accept(self) -> None:
        try:
            connection, _ = self._listener.accept()
        except OSError:
            return
        peer = Peer(connection)
        if len(self._peers) >= _PEERS or not peer.may_speak():
            peer.close()
            return
        self._attempts.follow()
        self._last_peer += 1
        number = self._last_peer
        self._peers[number] = peer
        self._poller.watch(peer.fileno(), lambda: self._talk(number))

    def _talk(self, number: int) -> None:
        """Handle a connection's frames, and close the connection if one is invalid."""
        peer = self._peers[number]
        try:
            frames = peer.read()
            spawned = 0
            for frame in frames or ():
                if isinstance(frame, Exec):
                    self._open_shell(number, frame)
                    return
                if isinstance(frame, Start):
                    if spawned and spawned % _SPAWNS == 0:
                        self._children.reap()
                        self._end_turn()
                    spawned += 1
                self._receive(number, frame)
        except (InvalidInput, OSError):
            frames = None
        if frames is None:
            self._drop(number)

    def _open_shell(self, number: int, request: Exec) -> None:
        if number == self._registry.owner or number not in self._peers:
            raise InvalidInput("a shell needs a connection of its own")
        peer = self._peers.pop(number)
        self._poller.forget(peer.fileno())
        self._shells.open(peer.connection, request)

    def _receive(self, number: int, frame: NodeFrame) -> None:
        if isinstance(frame, (Configure, LetGo)):
            if self._pool is None:
                raise InvalidInput("this job supervisor holds no pool")
        elif not isinstance(frame, (Hello, ListHeld, Dismiss, WorkerWaits)):
            directory_name(frame.attempt)  # what is not an attempt's key never becomes a path
        self._do(self._registry.receive(number, frame, time.time_ns() // 1_000_000))
        if isinstance(frame, Hello) and number == self._registry.owner:
            self._inherit(frame.environment)

    def _inherit(self, environment: dict[str, bytes] | None) -> None:
        if self._heir is not None and environment:
            self._heir.inherit({name: os.fsdecode(value) for name, value in environment.items()})

    def _tell(self) -> None:
        """Write what changed to the journal, then send each node its frames, all at once."""
        try:
            self._spool.write()
            self._attempts.written()
            self._write_again_at = NEVER
        except OSError as error:  # the nodes are told all the same; a successor would not know it
            if self._write_again_at == NEVER:
                complain(f"the journal can't be written: {error}")
            self._write_again_at = time.monotonic() + _WRITE_AGAIN_S
        if self._batch.waits(time.monotonic()):
            return
        for number, peer in list(self._peers.items()):
            if peer.has_backlog:
                try:
                    peer.write()
                except OSError:
                    self._drop(number)
                else:
                    self._poller.watch_writes(peer.fileno(), wanted=peer.has_backlog)
        self._batch.written(has_backlog=any(peer.has_backlog for peer in self._peers.values()))

    def _close(self, effect: registry.Close) -> None:
        self._tell()
        self._drop(effect.peer)

    def _drop(self, number: int) -> None:
        peer = self._peers.pop(number, None)
        if peer is None:
            return
        self._poller.unwatch(peer.fileno())
        peer.close()
        self._registry.disconnected(number)
        self._alone_since = time.monotonic()

    # -- effects

    def _do(self, effects: list[registry.Effect]) -> None:
        for effect in effects:
            self._carry_out[type(effect)](effect)

    def _send(self, effect: registry.Send) -> None:
        peer = self._peers.get(effect.peer)
        if peer is None:
            return
        self._batch.add(effect.frame, time.monotonic())
        if not peer.send(effect.frame):
            self._drop(effect.peer)

    def _register(self, effect: registry.Register) -> None:
        try:
            self._spool.register(effect.attempt, effect.fence, self._boot_id)
        except OSError as error:  # then it must not be spawned
            self._unregistered[effect.attempt] = error

    def _spawn(self, effect: registry.Spawn) -> None:
        attempt, refusal = effect.attempt, effect.launch.refusal
        if (error := self._unregistered.get(attempt)) is not None:
            refusal = f"the spool can't be written ({error.strerror}); free some disk space"
        if refusal:
            self._do(self._registry.ended(attempt, not_started(refusal)))
        else:
            self._attempts.start(attempt, effect.launch)

    def _configure(self, frame: Configure) -> None:
        def report(status: PoolStatus) -> None:
            detail = masked(status.detail, frame.credentials.by_variable.values())
            self._do(self._registry.pool_is(replace(status, detail=detail[:POOL_TEXT_CHARS])))

        assert self._pool is not None, "only the supervisor of a pool accepts the frame"
        self._pool.configure(frame, report)

    def _abandon(self, effect: registry.Abandon) -> None:
        assert self._pool is not None, "only the supervisor of a pool accepts the frame"
        self._pool.let_go()
        self._attempts.abandon()
        for attempt in effect.attempts:
            self._forget(attempt)

    def _acknowledged(self, effect: registry.Forget) -> None:
        self._batch.acknowledged(effect.attempt)
        self._forget(effect.attempt)
        if self._pool is not None:
            self._pool.acknowledged(effect.attempt)

    def _forget(self, attempt: str) -> None:
        self._unregistered.pop(attempt, None)
        self._alone_since = time.monotonic()
        try:
            if self._spool.forget(attempt):
                self._remove_trash()
        except OSError as error:  # it stays; a successor reports it once more, to be forgotten
            complain(f"can't remove the files of {attempt}: {error}")
        except Exception as error:
            complain_of(attempt, error)

    def _remove_trash(self) -> None:
        """Delete large directories in a separate process, so that the loop doesn't block."""
        if self._removal:
            self._more_trash = True
            return
        with suppress(OSError):
            trash = self._spool.take_trash()
            if trash is not None:
                self._removal = spawn_removal(trash)
                self._children.watch(self._removal, self._trash_removed)

    def _trash_removed(self, *_: object) -> None:
        self._removal = 0
        if self._more_trash:
            self._more_trash = False
            self._remove_trash()
