"""Run Python jobs, and keep the process of a call with `reuse` as a worker for later calls.

A worker is forked as the process of its first call. During each call it counts as that attempt's
process, so limits, kills, shells and crashes need no code here.

Invariants
1. A worker has one call at a time, and its pipes are emptied between two calls.
2. A worker that was sent a signal gets no further call.
3. A call goes to a second worker only if the first has died without reading it.
4. The node grants GPUs once for a call and for the idle worker that it takes over. If that worker
   can't run the call, a new worker starts only after it has exited.
"""

from __future__ import annotations

import os
import time
from collections.abc import Hashable
from contextlib import suppress
from functools import partial
from resource import struct_rusage
from typing import Final

from actors.core.python.worker_packets import CallEnd
from actors.core.supervisor.launch import Python, Reuse
from actors.core.supervisor.supervisor_protocol import (
    Dismiss,
    Exec,
    ExitReason,
    GpuWorkers,
    WorkerFiles,
    WorkerWaits,
)
from actors.runners.fork_server.failure import Failure
from actors.runners.job_supervisor.attempt import Attempt
from actors.runners.job_supervisor.children import Children
from actors.runners.job_supervisor.commands.process import Process
from actors.runners.job_supervisor.commands.sandbox import Sandbox, has_orphans
from actors.runners.job_supervisor.commands.spawn import Child, Plan, SpawnError
from actors.runners.job_supervisor.commands.waiting import Waiting
from actors.runners.job_supervisor.poller import Poller
from actors.runners.job_supervisor.process_tree import descendants_of, kill_all
from actors.runners.job_supervisor.python.idle_workers import IdleWorkers
from actors.runners.job_supervisor.python.runner import Pythons, packages_version
from actors.runners.job_supervisor.python.warm_up import WarmUps
from actors.runners.job_supervisor.python.worker import Worker
from actors.runners.job_supervisor.python.worker_history import (
    DIED,
    MISFIT,
    NODE_STOPPED,
    SLOW_FIRST_CALL,
    WorkerHistory,
    reason_of_last_call,
)
from actors.runners.job_supervisor.removal import spawn_removal
from actors.runners.job_supervisor.shells.port import ShellListener

_ADDRESSES: Final = ("JOBD_URL", "JOBD_ADDRESS")


class ReusingPythons(Pythons):
    """Implements `WorkerRunner`."""

    def __init__(self, poller: Poller, children: Children) -> None:
        super().__init__(poller, children)
        self._idle = IdleWorkers(poller)
        self._busy: dict[str, Worker] = {}  # by attempt
        self._without_files: set[str] = set()  # the node is unpacking their workers' files
        self._on_gpus: dict[str, Worker] = {}  # by name, the most recently used last
        self._replacing: dict[str, Worker] = {}  # by the attempts that wait for their exits
        self._with_own_idle: set[Worker] = set()
        self._history = WorkerHistory()
        self._warm_ups = WarmUps()
        self._has_freed_worker = False  # since the held calls last looked for a worker

    # -- finding a worker

    def start(self, attempt: Attempt) -> None:
        """Give an attempt to a worker, or fork a process for it."""
        launch = attempt.launch
        reuse = launch.python.reuse if launch.python is not None else None
        if reuse is None or reuse.obstacle:
            if reuse is not None:
                attempt.log_note(f"the call gets a new process, because it uses {reuse.obstacle}")
            if launch.memory_bytes:
                self._idle.make_room(launch.memory_bytes)
            super().start(attempt)
            return
        try:
            plan = self._plan(attempt, None)
        except SpawnError as error:
            attempt.failed(str(error))
        else:
            self._place(attempt, plan)

    def _place(self, attempt: Attempt, plan: Plan) -> None:
        waiting, (python, reuse) = Waiting(attempt, plan, None), _parts(attempt)
        self._connect(waiting)
        while worker := self._idle.take(self._key(reuse, plan), python):
            self._busy[attempt.key] = worker
            try:
                worker.send(attempt, plan)
            except OSError:
                del self._busy[attempt.key]
                worker.spoil(DIED)
                self._idle.add(worker)
            else:
                self._warm_ups.forget(attempt.key)
                self._note_call(worker)
                placed = worker.placed(plan)
                self._adopt(attempt, placed, worker.child, worker.group, worker.start_ticks)
                return
        self._waiting[attempt.key] = waiting
        if (old := self._to_replace(reuse)) is not None:
            self._warm_ups.forget(attempt.key)
            self._replacing[attempt.key] = old
            self._idle.dismiss(old, MISFIT)
        elif not self._warm_ups.hold(attempt.key, reuse.key, time.monotonic()):
            self._prepare_worker(waiting, reuse)

    def _place_again(self, key: str) -> None:
        if (waiting := self._waiting.pop(key, None)) is not None:  # or else it has crashed
            waiting.attempt.guard(self._place, waiting.attempt, waiting.plan)

    def _prepare_worker(self, waiting: Waiting, reuse: Reuse) -> None:
        attempt = waiting.attempt
        self._idle.make_room(attempt.launch.memory_bytes)
        if reuse.gpu_kind:
            self._warm_ups.begin(attempt.key, reuse.key, time.monotonic())
        if reuse.has_files:
            self._without_files.add(attempt.key)
            attempt.explain_wait("the files of a new worker")
        else:
            self._start_worker(waiting, "")

    def _key(self, reuse: Reuse, plan: Plan) -> Hashable:
        """A worker doesn't outlive a change of the node's packages, addresses or variables."""
        addresses = map(plan.environment.get, _ADDRESSES)
        return reuse.key, packages_version(), *addresses, *self._environment.items()

    def take_files(self, frame: WorkerFiles) -> None:
        """Start the worker for which the node has unpacked files."""
        if frame.attempt in self._without_files:
            self._without_files.remove(frame.attempt)
            waiting = self._waiting[frame.attempt]
            waiting.attempt.explain_wait("")
            if frame.problem:
                self.refused(waiting, frame.problem, "files")
            else:
                self._start_worker(waiting, frame.directory)

    def _start_worker(self, waiting: Waiting, files: str) -> None:
        attempt, plan, _ = waiting
        _, reuse = _parts(attempt)
        try:
            worker = Worker(self._key(reuse, plan), attempt, reuse)
            self._busy[attempt.key] = worker
            if (isolation := attempt.launch.isolation) is not None:
                volumes = self._volumes(attempt, isolation)
                worker.sandbox = Sandbox(isolation, str(worker.folder), volumes)
            worker.make_folder(plan, files)
            worker.group = self._make_group(attempt.key, attempt.launch)
            worker.send(attempt, plan)
        except (OSError, SpawnError) as error:
            self.refused(waiting, f"the job's worker can't be started: {error}")
        else:
            self._spawn(attempt, worker.first_plan(plan), worker.group)

    def forked(self, waiting: Waiting, child: Child) -> None:
        """Treat a new child as a command, and listen to it if it is a worker."""
        if worker := self._busy.get(waiting.attempt.key):
            worker.child = child
            worker.their_end.close()
            self._explain_start(worker, waiting.attempt)
            self._note_call(worker)
            self._poller.watch(worker.channel.fileno(), partial(worker.guard, self._listen, worker))
            waiting = waiting._replace(plan=worker.placed(worker.call[1]))
        super().forked(waiting, child)

    def _explain_start(self, worker: Worker, attempt: Attempt) -> None:
        _, reuse = _parts(attempt)
        if not reuse.function:
            return
        attempt.new_worker = self._history.explain_start(worker, reuse)
        if attempt.new_worker:
            attempt.log_note(f"this call starts a new worker: {attempt.new_worker}")

    def refused(self, waiting: Waiting, why: str, reason: str = "") -> None:
        """End an attempt that never had a process."""
        self._stop_waiting(waiting.attempt.key)
        if worker := self._busy.pop(waiting.attempt.key, None):
            self._clear_away(worker)
        super().refused(waiting, why, reason)

    def _withdraw(self, waiting: Waiting) -> bool:
        key = waiting.attempt.key
        if key in self._without_files or key in self._replacing or key in self._warm_ups:
            return True
        return super()._withdraw(waiting)

    def _stop_waiting(self, key: str) -> None:
        self._without_files.discard(key)
        self._replacing.pop(key, None)
        self._warm_ups.forget(key)

    def _note_call(self, worker: Worker) -> None:
        _, reuse = _parts(worker.call[0])
        self._history.note_call(worker, reuse)
        if reuse.idle_ms:
            self._with_own_idle.add(worker)
        if reuse.gpu_kind:
            self._on_gpus.pop(worker.name, None)
            self._on_gpus[worker.name] = worker

    # -- GPUs

    def _to_replace(self, reuse: Reuse) -> Worker | None:
        """Return the idle worker whose GPUs a call has taken over."""
        for each in reversed(self._on_gpus.values()):
            is_free = each in self._idle and each not in self._replacing.values()
            if is_free and each.with_gpus().is_for(reuse.gpu_kind, reuse.gpus):
                return each
        return None

    def gpu_workers(self) -> GpuWorkers:
        """Return the workers that hold GPUs."""
        workers = tuple([worker.with_gpus() for worker in self._on_gpus.values()])
        return GpuWorkers(workers, must_stay=bool(self._with_own_idle))

    def dismiss(self, frame: Dismiss) -> None:
        """Let a GPU worker exit, as soon as it has no call."""
        if (worker := self._on_gpus.get(frame.worker)) is not None:
            worker.spoil(frame.reason or "its node needed its GPU")
            if worker in self._idle:
                self._idle.dismiss(worker, worker.end_reason)

    def note_wait(self, frame: WorkerWaits) -> None:
        """Hold no calls back for a worker's first call, because it may be waiting for them."""
        if (worker := self._on_gpus.get(frame.worker)) is not None:
            self._warm_ups.forget(worker.call[0].key)
        if (worker := self._busy.get(frame.attempt)) is not None:
            worker.has_waited = True

    def kill_idle_gpu_workers(self) -> None:
        """Free the GPUs of all idle workers at once."""
        for worker in filter(self._idle.__contains__, self._on_gpus.values()):
            self._idle.dismiss(worker, NODE_STOPPED)
            kill_all([*descendants_of(worker.child.pid), worker.child.pid])

    # -- the end of a call

    def terminate(self, attempt: Attempt, cause: ExitReason, reason: str, grace_s: float) -> None:
        """End an attempt. A call that has just returned keeps its result."""
        if attempt.key in self._running and (worker := self._busy.get(attempt.key)):
            self._listen(worker)
        super().terminate(attempt, cause, reason, grace_s)

    def discard(self, attempt: Attempt) -> bool:
        """Kill an attempt and its worker."""
        self._stop_waiting(attempt.key)
        is_gone = super().discard(attempt)
        if (worker := self._busy.get(attempt.key)) is not None:
            self._poller.forget(worker.channel.fileno())
            if hasattr(worker, "child") and worker.child.pid in self._children:
                kill_all([worker.child.pid])  # it may still have the mark of its previous call
                return False
            if is_gone:
                self._clear_away(self._busy.pop(attempt.key))
        return is_gone

    def enter(self, attempt: Attempt, request: Exec, listener: ShellListener) -> None:
        """Start a client's command beside an attempt."""
        if attempt.key in self._running:
            super().enter(attempt, request, listener)
        else:
            listener.refused("the job is moving to another worker; try again")

    def _listen(self, worker: Worker) -> None:
        try:
            end = worker.receive()
        except BlockingIOError:
            return
        key = worker.call[0].key
        process = self._running.get(key) if self._busy.get(key) is worker else None
        if end is not None and process is not None:
            process.attempt.sent_output = end.output
            if self._can_outlive(process):
                self._returned(worker, process, end)
                return
        self._poller.forget(worker.channel.fileno())
        if worker in self._idle:
            self._idle.dismiss(worker, DIED)
        else:  # its exit will end its call
            worker.hang_up()

    def _can_outlive(self, process: Process) -> bool:
        attempt, group = process.attempt, process.group
        if process.plan.sandbox is not None and has_orphans(self._busy[attempt.key].child.pid):
            return False
        if attempt.is_ending or self._orphans.of(attempt.key) or len(process.pipes) < 2:
            return False
        return group is None or not group.out_of_memory()

    def _returned(self, worker: Worker, process: Process, end: CallEnd) -> None:
        attempt = process.attempt
        process.group = None  # the worker keeps it
        worker.has_own_writers = end.has_own_writers
        process.leader_exited(end.code << 8, worker.usage_of_call(end.cpu_s, end.max_rss_kib))
        self._take_results(process)
        process.complete(self._failure_of(attempt) if end.code else Failure())
        del self._busy[attempt.key], self._running[attempt.key]
        self._children.watch(worker.child.pid, lambda *_: worker.guard(self._idle_ended, worker))
        self._idle.add(worker)
        self._warm_ups.forget(attempt.key)
        self._has_freed_worker = True

    def _take_results(self, process: Process) -> None:
        super()._take_results(process)
        if (
            process.plan.sandbox is not None
            and process.plan.sandbox.folder != process.attempt.directory
        ):
            process.plan.sandbox.release_left_files(process.attempt)

    # -- the end of a worker

    def _leader_ended(self, process: Process, status: int, usage: struct_rusage) -> None:
        if not process.attempt.crash and (worker := self._busy.get(process.attempt.key)):
            self._listen(worker)
            if process.ended:  # the call had returned before
                self._children.ended(worker.child.pid, status, usage)
                return
            if worker.has_unread_call and worker.calls > 1 and not process.attempt.is_ending:
                self._pass_on(worker, process)
                return
            usage = worker.usage_of_call(usage.ru_utime + usage.ru_stime, usage.ru_maxrss)
        super()._leader_ended(process, status, usage)

    def _pass_on(self, worker: Worker, process: Process) -> None:
        del self._busy[process.attempt.key], self._running[process.attempt.key]
        for fd in process.pipes:
            self._poller.forget(fd)
            os.close(fd)
        worker.take_back(process.attempt)
        self._clear_away(worker)
        self._place(*worker.call)

    def _complete(self, process: Process) -> None:
        attempt = process.attempt
        if attempt.cause == "timeout" and self._may_be_loading(attempt):
            attempt.note(SLOW_FIRST_CALL)
        if not process.has_exited_cleanly and (worker := self._busy.get(attempt.key)):
            worker.rescue_files()
        super()._complete(process)
        self._warm_ups.forget(attempt.key)
        if worker := self._busy.pop(attempt.key, None):
            worker.spoil(reason_of_last_call(attempt, worker))
            self._clear_away(worker)

    def _may_be_loading(self, attempt: Attempt) -> bool:
        if (worker := self._busy.get(attempt.key)) is not None and worker.has_waited:
            return False
        if attempt.new_worker is not None:
            return True
        # The functions that share a GPU worker usually have a model each.
        return worker is not None and worker.name in self._on_gpus and worker.is_new_function

    def _idle_ended(self, worker: Worker) -> None:
        self._idle.forget(worker)
        for fd in worker.child[1:]:
            os.close(fd)
        self._clear_away(worker)
        for key in [key for key, old in self._replacing.items() if old is worker]:
            del self._replacing[key]
            self._place_again(key)

    def _clear_away(self, worker: Worker) -> None:
        self._history.note_end(worker)
        self._with_own_idle.discard(worker)
        self._on_gpus.pop(worker.name, None)
        self._poller.forget(worker.channel.fileno())
        worker.channel.close()
        worker.their_end.close()
        self._sweep_at = 0.0  # for the processes that its setup has started
        if (group := worker.group) is not None:
            group.kill()
        with suppress(OSError):  # then the next job supervisor removes the folder
            pid = spawn_removal(worker.folder)
            self._children.watch(pid, lambda *_: group.remove() if group is not None else None)

    # -- time

    def due(self) -> float:
        """Return when `on_time` has something to do."""
        return min(super().due(), self._idle.due_at, self._warm_ups.due())

    def on_time(self, now: float) -> None:
        """Do what is due."""
        self._idle.on_time(now)
        super().on_time(now)
        if self._has_freed_worker or now >= self._warm_ups.due():
            self._has_freed_worker = False
            for key in self._warm_ups.held():
                self._place_again(key)


def _parts(attempt: Attempt) -> tuple[Python, Reuse]:
    python = attempt.launch.python
    assert python is not None, "only Python jobs come here"
    assert python.reuse is not None, "only calls with reuse have workers"
    return python, python.reuse
