"""Run JavaScript jobs in reusable worker processes.

Invariants
1. A worker runs one job at a time. It is reused only if its last job finished by itself and within
   its memory limit.
2. A job that must stop does so within its grace period. If necessary, its worker is killed.
"""

from __future__ import annotations

import os
import signal
import time
from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from functools import partial
from resource import struct_rusage
from typing import Any, Final

import msgspec

from actors.backends.spool.spool import Spawned
from actors.core.supervisor.launch import Launch, Script
from actors.core.supervisor.log_record import STDERR, STDOUT
from actors.core.supervisor.supervisor_protocol import ANSWER_BYTES, CgroupMode, ExitReason
from actors.core.text.sizes import size_text
from actors.errors import Busy, InvalidInput, TooLarge
from actors.runners.javascript.messages import (
    Abort,
    Alive,
    Answer,
    Call,
    Ended,
    FromWorker,
    Listens,
    Log,
    Output,
    Ready,
    Run,
    ToWorker,
)
from actors.runners.job_supervisor.attempt import NEVER, Attempt
from actors.runners.job_supervisor.children import Children
from actors.runners.job_supervisor.complaints import complain_of
from actors.runners.job_supervisor.loop_calls import LoopCalls
from actors.runners.job_supervisor.poller import Poller
from actors.runners.job_supervisor.runner import Left
from actors.runners.job_supervisor.scripts.module_files import sources_of
from actors.runners.job_supervisor.scripts.requests import OPERATIONS, Requests
from actors.runners.job_supervisor.scripts.worker import Worker

_ANSWER_S: Final = 0.25  # for a script that doesn't listen to end, and to say where it was
_JOBS: Final = 10_000  # of a worker; starting its successor costs as much as 200 small jobs
_IDLE_S: Final = 300.0  # then a worker without a job ends


class Scripts:
    """The scripts that run. Implements `Runner`."""

    def __init__(self, poller: Poller, children: Children) -> None:
        self._poller = poller
        self._children = children
        self._running: dict[str, Worker] = {}
        self._idle: list[Worker] = []  # the last one ended its job last
        self._requests = Requests(LoopCalls(poller))

    @property
    def cgroup(self) -> CgroupMode:
        """The engine limits memory, not this process."""
        return "none"

    def recover(self, left: Sequence[Left]) -> Collection[str]:
        """Continue none: workers end with the job supervisor that started them."""
        return ()

    def start(self, attempt: Attempt) -> None:
        """Give it to a worker that has nothing to do, or to a new one."""
        memory_bytes = attempt.launch.memory_bytes
        fitting = [each for each in self._idle if each.memory_bytes == memory_bytes]
        try:
            sources = sources_of(attempt.launch)
            worker = fitting[-1] if fitting else self._spawn(memory_bytes)
        except InvalidInput as error:
            attempt.failed(error.message)
            return
        except OSError as error:
            attempt.failed(f"can't start a JavaScript process: {error.strerror}")
            return
        if fitting:
            self._idle.remove(worker)
        worker.attempt, worker.listens, worker.kill_at = attempt, False, NEVER
        self._running[attempt.key] = worker
        for source in sources:
            self._send(worker, source)
        if worker.is_ready:
            self._run(worker, attempt)

    def _run(self, worker: Worker, attempt: Attempt) -> None:
        """Run it; its time counts from now on."""
        script = attempt.launch.script
        assert script is not None, "what this runner starts is a script"
        attempt.started(Spawned(0, 0, None))
        if worker.lacks:
            attempt.log_note(f"this job's sandbox is incomplete: {worker.lacks}")
        worker.ran += 1
        given = _given(attempt.launch, script)
        self._send(worker, Run(script.code, script.modules, given, script.avoids_node_branch))

    def terminate(self, attempt: Attempt, cause: ExitReason, reason: str, grace_s: float) -> None:
        """End it. Only a script that is cancelled, and listens, has the whole grace."""
        worker = self._running[attempt.key]
        if attempt.cause is None:
            attempt.blame(cause, reason)
        may_finish = worker.listens and cause == "killed"
        wait_s = grace_s if may_finish else min(grace_s, _ANSWER_S)
        worker.kill_at = min(worker.kill_at, time.monotonic() + wait_s)
        self._send(worker, Abort())
        worker.signal(signal.SIGTERM)

    def discard(self, attempt: Attempt) -> bool:
        """Kill its worker."""
        if (worker := self._running.get(attempt.key)) is not None:
            worker.attempt, worker.kill_at = None, NEVER
            self._give_up(worker)
            if worker.pid in self._children:
                return False
            del self._running[attempt.key]
        return True

    def written(self) -> None:
        """Do nothing: no script waits for the journal."""

    # -- time

    def due(self) -> float:
        """Return when `on_time` has something to do."""
        kills = min((each.kill_at for each in self._running.values()), default=NEVER)
        return min(kills, self._idle[0].idle_since + _IDLE_S) if self._idle else kills

    def on_time(self, now: float) -> None:
        """Kill what has outlived its grace, and end workers that nobody needs."""
        for worker in self._running.values():
            if now >= worker.kill_at:
                worker.kill_at = NEVER
                self._guard(Worker.signal, worker, signal.SIGKILL)
        while self._idle and now >= self._idle[0].idle_since + _IDLE_S:
            worker = self._idle.pop(0)
            worker.is_needed = False
            worker.signal(signal.SIGKILL)

    # -- workers

    def _spawn(self, memory_bytes: int) -> Worker:
        worker = Worker(memory_bytes)
        self._poller.watch(worker.fileno(), partial(self._guard, self._talk, worker))
        self._children.watch(worker.pid, partial(self._guard, self._exited, worker))
        return worker

    def _guard(self, work: Callable[..., None], worker: Worker, *arguments: object) -> None:
        """Do work for a worker's current job, if it has one."""
        if worker.attempt is not None:
            worker.attempt.guard(work, worker, *arguments)
            return
        try:
            work(worker, *arguments)
        except Exception as error:
            complain_of("a JavaScript worker without a job", error)
            self._give_up(worker)

    def _give_up(self, worker: Worker) -> None:
        self._poller.forget(worker.fileno())
        worker.close()
        worker.is_needed = False
        if worker in self._idle:
            self._idle.remove(worker)
        if worker.pid in self._children:
            self._children.watch(worker.pid, lambda *_: None)
            os.kill(worker.pid, signal.SIGKILL)
        worker.abort_requests()

    def _keep(self, worker: Worker) -> None:
        worker.idle_since = time.monotonic()
        self._idle.append(worker)

    def _send(self, worker: Worker, message: ToWorker) -> None:
        worker.send(message)
        self._write(worker)

    def _write(self, worker: Worker) -> None:
        with suppress(OSError):  # it has ended, which is told in a moment
            worker.write()
            self._poller.watch_writes(worker.fileno(), wanted=worker.has_backlog)

    def _talk(self, worker: Worker) -> None:
        """Write what waits, and take what a worker says."""
        if worker.has_backlog:
            self._write(worker)
        if not self._read(worker):
            self._poller.unwatch(worker.fileno())
            worker.signal(signal.SIGKILL)

    def _read(self, worker: Worker) -> bool:
        """Take what a worker has said; False when there is nothing more to come."""
        try:
            messages = worker.read()
        except (InvalidInput, TooLarge, OSError):
            messages = None
        for message in messages or ():
            self._take(worker, message)
        return messages is not None

    def _exited(self, worker: Worker, status: int, usage: struct_rusage) -> None:
        """Report the job of a worker that has died, after all that it had said."""
        while self._read(worker):
            pass
        self._poller.unwatch(worker.fileno())
        worker.close()
        worker.abort_requests()
        if worker in self._idle:
            self._idle.remove(worker)
        if (attempt := worker.attempt) is not None:
            del self._running[attempt.key]
            code = os.waitstatus_to_exitcode(status)
            why = signal.Signals(-code).name if code < 0 else f"exit code {code}"
            if worker.is_ready:
                attempt.ended(
                    "signal", f"the JavaScript engine crashed with {why}", signal=-code or None
                )
            else:
                attempt.ended("spawn", f"the JavaScript process died at startup with {why}")
        if worker.is_ready and worker.is_needed and not self._idle:
            with suppress(OSError):  # the next job tries again, and says why it can't run
                self._keep(self._spawn(worker.memory_bytes))

    # -- what a worker says

    def _take(self, worker: Worker, message: FromWorker) -> None:
        if isinstance(message, Ready):
            worker.is_ready, worker.lacks = True, message.lacks
        if (attempt := worker.attempt) is None:
            return
        match message:
            case Ready():
                self._run(worker, attempt)
            case Log():
                attempt.wrote(message.stream, message.text)
            case Alive():
                attempt.wrote(STDOUT, b"")
            case Listens():
                worker.listens = True
            case Call():
                self._call(worker, attempt, message)
            case Output():
                with open(f"{attempt.directory}/output", "ab") as file:  # noqa: PTH123 - hot path
                    file.write(message.piece)
            case Ended():
                self._end(worker, attempt, message)

    def _call(self, worker: Worker, attempt: Attempt, call: Call) -> None:
        """Do what a script asks for. Its answer is for this job only."""
        script = attempt.launch.script
        assert script is not None, "what this runner starts is a script"

        def answer(is_good: bool, value: bytes) -> None:
            if worker.attempt is not attempt:
                return
            if len(value) > ANSWER_BYTES:
                is_good, value = _failure(f"the response is larger than {ANSWER_BYTES} bytes")
            self._send(worker, Answer(call.call, is_good, value))

        if call.operation in OPERATIONS:
            self._requests.take(
                call,
                worker.requests,
                script.egress,
                lambda is_good, value: attempt.guard(answer, is_good, value),
            )
            return
        try:
            attempt.call(call.operation, call.arguments, answer)
        except (Busy, TooLarge) as error:
            answer(*_failure(error.message))

    def _end(self, worker: Worker, attempt: Attempt, end: Ended) -> None:
        """Report how a job has ended, and keep its worker for the next one if that is sound."""
        del self._running[attempt.key]
        worker.attempt = None
        worker.abort_requests()
        if end.how in ("done", "failed") and attempt.cause is None and worker.ran < _JOBS:
            self._keep(worker)
        else:
            worker.signal(signal.SIGKILL)
        if end.how == "stopped":
            if end.error:
                attempt.note(f"it was {end.error.splitlines()[0].strip()}")
            attempt.ended("exit", cpu_ms=end.cpu_ms)
            return
        if end.error:
            attempt.wrote(STDERR, end.error.encode() + b"\n")
        match end.how:
            case "done":
                attempt.ended("exit", code=0, cpu_ms=end.cpu_ms)
            case "memory":
                needed = f"it needed more than its {size_text(worker.memory_bytes)} of memory"
                attempt.ended("oom", needed, cpu_ms=end.cpu_ms)
            case "failed":
                attempt.ended("exit", _sentence(end.error), code=end.code, cpu_ms=end.cpu_ms)


def _given(launch: Launch, script: Script) -> bytes:
    """Return what `ctx` has of a job, and the function to call."""
    given: dict[str, Any] = {
        "function": script.function,
        "env": {**launch.secrets.by_variable, **launch.environment},
        "labels": script.labels,
        "job": script.job,
        "isFire": script.is_fire,
        "callsUnclearEntry": script.calls_unclear_entry,
        "ignore": launch.ignore,
        "context": {} if script.context is None else script.context,
    }
    if launch.input_json is not None:
        given["input"] = msgspec.Raw(launch.input_json)
    return msgspec.json.encode(given)


def _failure(message: str) -> tuple[bool, bytes]:
    return False, msgspec.json.encode({"name": "Error", "message": message})


def _sentence(error: str) -> str:
    """Return an error and where it was thrown, in one line."""
    first, *rest = [line.strip() for line in error.splitlines()]
    return " ".join([first, *[line for line in rest if line.startswith("at ")][:1]])
