"""The part of the container runner that runs in the job supervisor's loop.

The engine may hang, so only `recover` calls it here. Each container has a thread that does, and the
results come back through a queue and a pipe that the loop watches.
"""

from __future__ import annotations

import signal
import threading
import time
from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Final

from actors.backends.spool.spool import Spawned
from actors.core.files.work_port import WORK_ROOT
from actors.core.supervisor.supervisor_protocol import (
    CTRL_C,
    CgroupMode,
    Exec,
    ExitReason,
    RunningContainer,
)
from actors.core.text.sizes import size_text
from actors.model.notice import Notice
from actors.runners.job_supervisor.attempt import NEVER, Attempt
from actors.runners.job_supervisor.complaints import complain_of
from actors.runners.job_supervisor.containers.container import Container, Exit
from actors.runners.job_supervisor.containers.engine import (
    Engine,
    EngineAwayError,
    ExecEngine,
    Execution,
)
from actors.runners.job_supervisor.containers.images import Images
from actors.runners.job_supervisor.containers.meter import Meter
from actors.runners.job_supervisor.containers.shell import stop_signal
from actors.runners.job_supervisor.containers.shell_threads import run_shell
from actors.runners.job_supervisor.containers.strays import Strays
from actors.runners.job_supervisor.containers.upkeep import (
    hand_over_folder,
    insist,
    remove,
    remove_leftovers,
    tidy,
)
from actors.runners.job_supervisor.loop_calls import LoopCalls
from actors.runners.job_supervisor.poller import Poller
from actors.runners.job_supervisor.runner import Left
from actors.runners.job_supervisor.shells.port import ShellListener

_SPAWNED: Final = Spawned(0, 0, None)
_KILL_AGAIN_S: Final = 5.0  # the engine may not have answered
_SIGNALLED: Final = 128  # with the signal's number: how the engine shows an end by a signal
_SIGNALS: Final = frozenset(signal.Signals) - {signal.SIGRTMIN, signal.SIGRTMAX}
_NO_EXEC: Final = (
    "this node runs containers with containerd, where JobD can't start a command in a running "
    "container; use a node with Docker or Podman"
)


class Containers:
    """The containers that run. Implements `Runner` and `ShellRunner`."""

    def __init__(self, engine: Engine, images: Images, poller: Poller, data: Path) -> None:
        self._work = data.parent / WORK_ROOT  # the node's directories of attempts
        self._engine = engine
        self._images = images
        self._meter = Meter()
        self._running: dict[str, Container] = {}  # until they are removed
        self._left: dict[str, Left] = {}  # by an earlier instance, and not started again yet
        self._unwritten: list[Container] = []  # wait for the journal
        self._on_loop = LoopCalls(poller)
        self._strays = Strays(engine, data)
        _in_thread(partial(insist, self._strays.stop))

    @property
    def cgroup(self) -> CgroupMode:
        """The engine limits memory and CPU, not this process."""
        return "none"

    def recover(self, left: Sequence[Left]) -> Collection[str]:
        """Keep what `start` can continue, and have all else removed once the engine answers."""
        self._left = {each.attempt: each for each in left if not each.was_restarted}
        for attempt, _, was_restarted in left:
            if was_restarted:  # the node looks for its files as soon as it hears of the loss
                insist(partial(hand_over_folder, self._engine, attempt, self._work))
        _in_thread(partial(remove_leftovers, self._engine, self._is_known, self._work))
        _in_thread(partial(self._engine.watch, self._noticed))
        _in_thread(partial(tidy, self._images))
        return tuple(self._left)

    def _is_known(self, attempt: str) -> bool:
        return attempt in self._left or attempt in self._running

    def start(self, attempt: Attempt) -> None:
        """Start it, or continue what an earlier instance has left of it."""
        left = self._left.get(attempt.key)
        if attempt.launch.interactive and left is None and not isinstance(self._engine, ExecEngine):
            attempt.failed(_NO_EXEC)
            return
        container = Container(
            attempt,
            self._engine,
            self._images,
            self._meter,
            self._strays,
            self,
            self._on_loop,
            left,
            self._work,
        )
        self._running[attempt.key] = container
        try:
            _in_thread(container.run)
        except Exception:  # no thread will report its removal
            del self._running[attempt.key]
            raise
        self._left.pop(attempt.key, None)

    def terminate(self, attempt: Attempt, cause: ExitReason, reason: str, grace_s: float) -> None:
        """End it; one that has exited keeps its own end."""
        container = self._running[attempt.key]
        if container.has_exited:
            container.asked = cause, reason
            attempt.lift_limits()
            return
        if container.stage == "unknown":  # it may have ended by itself
            container.end = partial(self.terminate, attempt, cause, reason, grace_s)
            return
        is_first = attempt.cause is None
        if is_first:
            attempt.blame(cause, reason)
        if container.stage == "preparing":
            container.is_given_up = True
            self._on_loop(partial(attempt.guard, self.failed, container, "", ""))
            return
        container.kill_at = min(container.kill_at, time.monotonic() + grace_s)
        if is_first and grace_s > 0 and container.stage == "running":
            self._ask_to_end(container)

    def _ask_to_end(self, container: Container) -> None:
        name, grace_s = container.attempt.launch.kill_signal, container.kill_at - time.monotonic()
        ask = partial(self._engine.ask_to_stop, container.id, name, max(grace_s, 0))
        is_ctrl_c = container.attempt.kill_reason == CTRL_C
        _in_thread(container.stop_command or partial(ask, is_ctrl_c=is_ctrl_c))

    def discard(self, attempt: Attempt) -> bool:
        """Kill its container, and keep the container's thread going until that has removed it."""
        if self._left.pop(attempt.key, None) is not None:
            _in_thread(partial(remove, self._engine, attempt.key))
        if (container := self._running.get(attempt.key)) is None:
            return True
        if not container.is_given_up:
            container.is_given_up, container.kill_at = True, 0.0
        container.stage = "over"
        container.output.take()
        container.answer()
        if container.id and (now := time.monotonic()) >= container.kill_at:
            container.kill_at = now + _KILL_AGAIN_S
            self._send(container, signal.SIGKILL)
        return False

    def _send(self, container: Container, number: int) -> None:
        def send() -> None:
            try:
                with suppress(EngineAwayError, OSError):
                    self._engine.signal(container.id, number)
            except Exception as error:
                self._on_loop(partial(container.attempt.crashed, error))
                remove(self._engine, container.attempt.key)  # SIGKILL may fail too

        _in_thread(send)

    def enter(self, attempt: Attempt, request: Exec, listener: ShellListener) -> None:
        """Have the engine start a client's command in an attempt's container."""
        if isinstance(self._engine, ExecEngine):
            container = self._running[attempt.key]
            _in_thread(partial(self._run_shell, self._engine, container, request, listener))
        else:
            listener.refused(_NO_EXEC)

    def _run_shell(
        self, engine: ExecEngine, container: Container, request: Exec, listener: ShellListener
    ) -> None:
        """Run a command. An interactive job's own command gets the job's stop signal and grace."""
        is_own = not request.argv

        def execute() -> Execution:
            execution = engine.execute(container.id, request)
            if is_own:  # a shell on a terminal ignores TERM
                name = "HUP" if request.terminal else container.attempt.launch.kill_signal
                container.stop_command = partial(execution.signal, stop_signal(name))
            return execution

        def on_loop(event: Callable[[], None]) -> None:
            self._on_loop(partial(container.attempt.guard, event))

        try:
            run_shell(execute, listener, on_loop)
        except Exception as error:  # or the client would wait forever
            complain_of(f"a shell of {container.attempt.key}", error)
            on_loop(partial(listener.exited, None))
        if is_own:
            on_loop(partial(self._command_ended, container))

    def _command_ended(self, container: Container) -> None:
        container.stop_command = None
        if container.stage == "running" and container.kill_at != NEVER:
            self._ask_to_end(container)

    def written(self) -> None:
        """Let the threads go on that wait for the journal."""
        unwritten, self._unwritten = self._unwritten, []
        for container in unwritten:
            container.answer()

    # -- time

    def due(self) -> float:
        """Return when `on_time` has something to do."""
        return min(
            (each.kill_at for each in self._running.values() if each.stage == "running"),
            default=NEVER,
        )

    def on_time(self, now: float) -> None:
        """Kill what has outlived its grace."""
        for container in self._running.values():
            if container.stage == "running" and now >= container.kill_at:
                container.kill_at = now + _KILL_AGAIN_S
                container.attempt.guard(self._send, container, signal.SIGKILL)

    # -- events from the threads

    def _noticed(self, attempt: str, *, is_paused: bool) -> None:
        self._on_loop(partial(self._paused, attempt, is_paused))

    def _paused(self, attempt: str, is_paused: bool) -> None:
        """Note in the log that somebody has paused a container, or lets it go on."""
        container = self._running.get(attempt)
        if container is not None and container.is_paused != is_paused:
            container.is_paused = is_paused
            container.attempt.guard(
                self.noted,
                container,
                (
                    "the container was paused outside JobD; resume it with `docker unpause "
                    f"{container.id[:12]}`"
                )
                if is_paused
                else "the container has resumed",
            )

    def noted(self, container: Container, text: str, flags: int = 0) -> None:
        """Log a sentence about it, unless it was given up."""
        if container.stage != "over":
            container.attempt.log_note(text, flags)

    def warned(self, container: Container, notice: Notice) -> None:
        """Report a notice about it, unless it was given up."""
        if container.stage != "over":
            container.attempt.warn(notice)

    def absent(self, container: Container) -> None:
        """Note that what an earlier instance left has never run."""
        container.stage = "preparing"
        container.end()
        container.answer()

    def starting(self, container: Container) -> None:
        """Write down that it may run from now on, before it does."""
        if container.is_given_up:
            container.answer()
            return
        container.stage = "starting"
        container.attempt.starting(_SPAWNED)
        self._unwritten.append(container)

    def started(self, container: Container, started_ms: int, ports: tuple[str, ...]) -> None:
        """Note that it runs, and ask it to end if that was wanted meanwhile."""
        container.stage = "running"
        container.attempt.container = RunningContainer(container.id, ports, container.image)
        container.attempt.started(_SPAWNED, started_ms)
        if container.kill_at != NEVER:
            self._ask_to_end(container)
        container.end()

    def wrote(self, container: Container) -> None:
        """Log what it wrote."""
        for stream, data in container.output.take():
            container.attempt.wrote(stream, data)

    def settle(self, container: Container) -> None:
        """Write what it wrote to its spool, lines without their end, too."""
        container.attempt.flush()
        log = container.attempt.log
        container.settled_at = log.chunks.next_seq if log.is_settled else None
        container.answer()

    def repeating(self, container: Container, seq: int) -> None:
        """Note that the output in its spool from this record on will be written again."""
        container.attempt.log.expect_repetition(seq)

    def failed(self, container: Container, why: str, reason: str) -> None:
        """Report that nothing of it ever ran."""
        if container.stage != "over":
            container.stage = "over"
            container.attempt.ended("spawn", why, obstacle=reason)

    def lost(self, container: Container, why: str) -> None:
        """Report that it is gone, and nobody saw how it ended."""
        container.stage = "over"
        container.attempt.ended("lost", why)

    def removed(self, container: Container) -> None:
        """Forget it."""
        del self._running[container.attempt.key]

    def ended(self, container: Container, exit_: Exit) -> None:
        """Report how it ended."""
        container.stage = "over"
        self._unwritten.append(container)
        attempt, code = container.attempt, exit_.code
        if attempt.cause is None and 0 < attempt.launch.timeout_ms <= exit_.ran_ms:
            attempt.blame("timeout", "")  # while nobody watched
        number = code - _SIGNALLED if code - _SIGNALLED in _SIGNALS else 0
        by_us = number and container.is_continued and not exit_.out_of_memory
        if attempt.cause is None and by_us and container.asked is not None:
            attempt.blame(*container.asked)  # an earlier instance has sent the signal
        reason: ExitReason = "signal" if number else "exit"
        detail = f"ended by {signal.Signals(number).name}" if number else ""
        if exit_.out_of_memory:
            memory = attempt.launch.memory_bytes
            has = f"its {size_text(memory)} of memory" if memory else "the memory that was free"
            needed = f"it needed more than {has}"
            if attempt.lost_process(needed, code):
                reason, detail = "oom", needed
        if exit_.advice.text:
            attempt.note(exit_.advice.text)
        attempt.ended(
            reason,
            detail,
            code=code,
            signal=number or None,
            cpu_ms=exit_.used.cpu_ms,
            max_rss_bytes=exit_.used.memory_bytes,
            obstacle=exit_.advice.reason,
            image=exit_.image,
            artifacts_error=exit_.artifacts_error,
        )


def _in_thread(call: Callable[[], None]) -> None:
    """Call the engine without waiting for it. A signal that it doesn't take is dropped."""

    def run() -> None:
        with suppress(EngineAwayError):
            call()

    threading.Thread(target=run, daemon=True).start()
