"""The thread that manages one container, from pulling its image to removing it.

The thread inspects the container's state and takes the next step. It can therefore resume at any
point, after a crash of the engine or of the job supervisor that started the container.

    state in the engine      next step
    missing, never started   create it, ask the loop, start it, read its output
    running                  read the unread output from the engine's log
    exited                   read the rest, fetch its output file, report to the loop, remove it
    missing after a start    someone else removed it, so it is lost
    unstarted after a start  a killed engine may have forgotten the start, so it is lost

Invariants
1. The output that waits for the loop is bounded.
2. Only the loop touches the attempt. The thread reports events to the loop.
3. The journal records that a container may run before it starts, and its result before it is
   removed. A missing container has therefore never run, or was removed by someone else.
4. A container is always removed. If it may still be running, its end is reported only after that.
5. A working directory that the node may want to keep is handed over before the end is reported. If
   that fails, the exited container stays until a sweep for leftovers succeeds.

If the engine dies, the thread waits for it to return. The attempt is lost unless the engine knows
how the container ended, because Docker often reports exit code 0 for containers that it stopped.
"""

from __future__ import annotations

import tarfile
import threading
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any, Final, Literal, NamedTuple, Protocol

from msgspec.structs import replace

from actors import limits
from actors.backends.machine.memory_controller import (
    CGROUP_ROOT,
    MEMORY_NOT_LIMITED,
    lacks_memory_controller,
)
from actors.backends.spool.spool import directory_name
from actors.core.supervisor.launch import Launch
from actors.core.supervisor.log_record import MISSING, PROGRESS, STDERR
from actors.core.supervisor.supervisor_protocol import ENGINE_AWAY, ExitReason
from actors.model.notice import Notice
from actors.model.used_image import UsedImage
from actors.runners.job_supervisor.attempt import NEVER, Attempt
from actors.runners.job_supervisor.containers.advice import (
    Advice,
    advice_on,
    complaints_in,
    exit_code,
)
from actors.runners.job_supervisor.containers.artifacts import ContainerFiles
from actors.runners.job_supervisor.containers.engine import Engine, EngineAwayError, Found, Image
from actors.runners.job_supervisor.containers.images import Images
from actors.runners.job_supervisor.containers.keeping import (
    SECRETS_STAY,
    keep_files,
    tell_of_unread_files,
)
from actors.runners.job_supervisor.containers.meter import Meter, Usage
from actors.runners.job_supervisor.containers.output_queue import OutputQueue
from actors.runners.job_supervisor.containers.placing import place
from actors.runners.job_supervisor.containers.problems import NO_ANSWER, REMOVED, CannotStartError
from actors.runners.job_supervisor.containers.strays import Strays
from actors.runners.job_supervisor.containers.upkeep import hand_over_folder, remove
from actors.runners.job_supervisor.containers.volumes import with_volumes_ready
from actors.runners.job_supervisor.containers.writes import Outcome
from actors.runners.job_supervisor.runner import Left

_ENGINE_AWAY_S: Final = 60.0  # a start waits so long for an engine that doesn't answer
_AGAIN_S: Final = 0.5


class Exit(NamedTuple):
    """How a container ended."""

    code: int
    out_of_memory: bool
    ran_ms: int
    used: Usage
    advice: Advice
    image: str
    artifacts_error: str = ""


class _LostError(Exception):
    """Nobody can say how it ended; the text says why."""


class Listener(Protocol):
    """Gets the events of containers, on the loop. Those with `answer` are waited for."""

    def noted(self, container: Container, text: str, flags: int = 0) -> None:
        """Log a sentence about it."""

    def warned(self, container: Container, notice: Notice) -> None:
        """Report a notice about it."""

    def absent(self, container: Container) -> None:
        """Note that what an earlier instance left has never run; `answer`."""

    def starting(self, container: Container) -> None:
        """Note that it may run from now on; `answer` once the journal says so."""

    def started(self, container: Container, started_ms: int, ports: tuple[str, ...]) -> None:
        """Note that it runs, or has run, and which ports it publishes."""

    def wrote(self, container: Container) -> None:
        """Log what is in its `output`."""

    def settle(self, container: Container) -> None:
        """Write what it wrote to its spool, lines without their end, too; `answer`."""

    def repeating(self, container: Container, seq: int) -> None:
        """Note that the output in its spool from this record on will be written again."""

    def failed(self, container: Container, why: str, reason: str) -> None:
        """Report that nothing of it runs."""

    def ended(self, container: Container, exit_: Exit) -> None:
        """Report how it ended; `answer` once the journal says so."""

    def lost(self, container: Container, why: str) -> None:
        """Report that it is gone, and nobody saw how it ended."""

    def removed(self, container: Container) -> None:
        """Note that the engine has nothing of it any more."""


class Container:
    """The container of an attempt. Its thread calls `run`, and gives it to the engine as a `Log`.

    `left` says what an earlier instance knew of it. `stage` is where it is, as the loop knows it.
    """

    def __init__(
        self,
        attempt: Attempt,
        engine: Engine,
        images: Images,
        meter: Meter,
        strays: Strays,
        listener: Listener,
        on_loop: Callable[[Callable[[], None]], None],
        left: Left | None,
        work_root: Path,
    ) -> None:
        self.attempt = attempt
        self.id = ""
        self.image: UsedImage | None = None  # unknown if an earlier instance has started it
        self.stage: Literal["unknown", "preparing", "starting", "running", "over"]
        self.stage = "preparing" if left is None else "unknown"
        self.is_given_up = False  # it must never start
        self.is_continued = left is not None  # from an earlier instance
        self.has_exited = False
        self.is_paused = False
        self.kill_at = NEVER
        self.stop_command: Callable[[], None] | None = None  # while an interactive command runs
        self.asked: tuple[ExitReason, str] | None = None  # to end, when it had ended already
        self.output = OutputQueue()
        self.end: Callable[[], None] = lambda: None  # what is wanted once it is known
        self.settled_at: int | None = None  # the answer to `settle`
        self._engine = engine
        self._images = images
        self._meter = meter
        self._strays = strays
        self._work_root = work_root
        self._handle = engine.handle(attempt.key, attempt.launch, self)
        self._listener = listener
        self._on_loop = on_loop
        self._is_new = not self.is_continued
        self._may_have_run = left is not None and left.spawned is not None
        self._is_removable = True
        self._is_told = False  # that it runs
        self._is_engine_away = False
        self._was_engine_away = False
        self._complaints: set[str] = set()
        self._answers = threading.Semaphore(0)

    def answer(self) -> None:
        """Let its thread go on."""
        self._answers.release()

    # -- its thread

    def run(self) -> None:
        """Run it to its end, then remove it."""
        try:
            self._run_and_remove()
        except Exception as error:
            self._on_loop(partial(self.attempt.crashed, error))
            self._remove()
        finally:
            self._tell(self._listener.removed)

    def _run_and_remove(self) -> None:
        listener = self._listener
        try:
            exit_ = self._run()
        except CannotStartError as error:
            self._remove()
            self._tell(listener.failed, str(error), error.reason)
        except _LostError as error:
            self._remove()
            self._tell(listener.lost, str(error))
        else:
            if exit_ is not None:
                self._ask(listener.ended, exit_)
            self._remove()

    def _tell(self, event: Callable[..., None], *what: Any) -> None:
        self._on_loop(partial(self.attempt.guard, event, self, *what))

    def _ask(self, event: Callable[..., None], *what: Any) -> None:
        """Tell the loop, and wait for its answer."""
        self._tell(event, *what)
        self._answers.acquire()

    def _remove(self) -> None:
        if not self._is_new and self._is_removable:
            remove(self._engine, self.attempt.key)

    def _run(self) -> Exit | None:
        """Do what comes next until it has ended; None if it was given up.

        Raises CannotStartError, _LostError.
        """
        until = time.monotonic() + _ENGINE_AWAY_S
        while True:
            try:
                found = None if self._is_new else self._handle.find()
                if self._is_engine_away:
                    self._is_engine_away = False
                    self.note("the container engine is responding again; it may have lost output")
                if found is None and self._may_have_run:
                    raise _LostError(REMOVED)
                if found is None or not found.started_ms:
                    if not self._start():
                        return None
                elif found.is_running:
                    self._follow(found.id, found.started_ms)
                else:
                    return self._collect(found)
            except (EngineAwayError, OSError):
                if self._may_have_run:
                    self._note_absence()
                elif self.is_given_up or time.monotonic() >= until:
                    raise CannotStartError(NO_ANSWER, ENGINE_AWAY) from None
                time.sleep(_AGAIN_S)

    def _note_absence(self) -> None:
        if not self._is_engine_away:
            self._is_engine_away = self._was_engine_away = True
            self.note(
                "the container engine is not responding, so the job's state is unknown for now"
            )

    def _start(self) -> bool:
        """Run it from its start to its end; False if it was given up.

        Raises CannotStartError, _LostError, EngineAwayError.
        """
        launch = self.attempt.launch
        if self.stage == "unknown":
            self._ask(self._listener.absent)
        if self.is_given_up:
            return False
        if self._may_have_run:  # an engine that was killed meanwhile doesn't know that it did
            raise _LostError(
                "the job supervisor or the container engine died while the container was starting"
            )
        self._strays.stop(lambda: self.is_given_up)
        if not self._is_new:  # an earlier try may have left parts of it
            self._engine.clear(self.attempt.key)
        self._is_new = False  # there may be one from now on
        image = self._get_image()
        if self.is_given_up:
            return False
        launch = with_volumes_ready(launch, self.note)
        launch, work_at = place(
            launch, self._directory, image, self._handle, self, lambda: self.is_given_up
        )
        if launch.memory_bytes and lacks_memory_controller(CGROUP_ROOT):
            self.warn(MEMORY_NOT_LIMITED)
            launch = replace(launch, memory_bytes=0)  # Docker drops the limit, other engines fail
        self.id = self._handle.create(launch, image, work_at, lambda: self.is_given_up)
        self._ask(self._listener.starting)
        if self.is_given_up:
            return False
        self._may_have_run = True
        self._handle.start()
        self._follow(self.id, time.time_ns() // 1_000_000)
        return True

    def _get_image(self) -> Image:
        wanted = self.attempt.launch.container
        assert wanted is not None, "what this runner starts is a container"
        get = self._images.get if wanted.build is None else self._images.build
        image, warning = get(wanted, self, lambda: self.is_given_up)
        if warning:
            self.warn(warning)
        self.image = UsedImage(image.digest, image.created_ms, warning.message if warning else "")
        return image

    def _follow(self, container: str, started_ms: int) -> None:
        """Measure a container that runs and read its output, until it ends."""
        self.id = container
        self._meter.follow(container, self._handle.pid)
        self._tell_start(started_ms, self._handle.ports)
        self._handle.follow()

    def _tell_start(self, started_ms: int, ports: Callable[[], tuple[str, ...]]) -> None:
        if not self._is_told:
            wanted = self.attempt.launch.container
            self._tell(
                self._listener.started, started_ms, ports() if wanted and wanted.ports else ()
            )
            self._is_told = True

    def _collect(self, found: Found) -> Exit:
        """Return how it ended, with all of its output read. Raises _LostError, EngineAwayError."""
        handle, launch = self._handle, self.attempt.launch
        self.has_exited = True
        self._tell_start(found.started_ms, ports=lambda: ())
        handle.read_rest()
        files = ContainerFiles(handle, launch.work, launch.folder) if launch.work else None
        uncopied = files.copy_out() if files is not None else ""
        why = handle.loss(was_away=self._was_engine_away)
        ran_ms = found.ran_ms
        is_costly = launch.keeps_all_after_ms is not None and ran_ms >= launch.keeps_all_after_ms
        if files is not None or (is_costly and self._directory.exists()):
            has_succeeded = not (found.code or why)
            is_quick_success = has_succeeded and not (is_costly or _may_keep_folder(launch, ran_ms))
            outcome = Outcome(has_succeeded, is_costly, is_quick_success)
            if files is not None:
                outcome = outcome._replace(changed=files.changed, collected=files.collected)
            self._keep(outcome)
        elif self.is_continued and launch.container is None:  # it was killed without its launch
            self._is_removable = hand_over_folder(self._engine, self.attempt.key, self._work_root)
        if why:
            raise _LostError(why)
        try:
            handle.fetch_output(self.spool / "output", launch.output_bytes or limits.OUTPUT_BYTES)
        except (OSError, tarfile.TarError) as error:
            raise _LostError(f"its output can't be kept: {error}") from None
        advice, code = Advice(), exit_code(found.code, self._complaints)
        if code and launch.container is not None:
            advice = advice_on(self._engine, launch.container, code, self._complaints)
        used = self._meter.take(found.id)
        out_of_memory = found.out_of_memory or used.out_of_memory
        return Exit(code, out_of_memory, ran_ms, used, advice, found.image, uncopied)

    def _keep(self, outcome: Outcome) -> None:
        """Hand its files over to the node, which decides whether they stay."""
        key, launch = self.attempt.key, self.attempt.launch
        self._is_removable = keep_files(self._engine, key, self._directory, outcome, self.warn)
        if not self._is_removable and launch.secrets.by_variable:
            self.warn(SECRETS_STAY)
        if outcome.may_be_costly and not self._handle.reads_any_path:
            tell_of_unread_files(self, self._directory)

    @property
    def _directory(self) -> Path:
        """The attempt's directory on the node."""
        work = self.attempt.launch.work
        return Path(work.directory) if work else self._work_root / directory_name(self.attempt.key)

    # -- its log, on its thread

    @property
    def spool(self) -> Path:
        """The directory that holds the log."""
        return Path(self.attempt.directory)

    def write(self, stream: int, data: bytes) -> None:
        """Add output. This blocks while too much output waits for the loop."""
        if stream == STDERR:
            self._complaints |= complaints_in(data)
        if self.output.put(stream, data):
            self._tell(self._listener.wrote)

    def note(self, text: str) -> None:
        """Add a sentence of JobD's own."""
        self._tell(self._listener.noted, text)

    def mark_loss(self, cause: str) -> None:
        """Say that output is missing here."""
        self._tell(self._listener.noted, f"output is missing here: {cause}", MISSING)

    def warn(self, notice: Notice) -> None:
        """Report something on which the user should act."""
        self._tell(self._listener.warned, notice)

    def progress(self, text: str) -> None:
        """Add a line about a build or a pull that is under way."""
        self._tell(self._listener.noted, text, PROGRESS)

    def settle(self) -> int | None:
        """Wait until the spool has all output, and return the number of its next record."""
        self._ask(self._listener.settle)
        return self.settled_at

    def expect_repetition(self, seq: int) -> None:
        """Skip the output that the spool has from this record on, when it is written again."""
        self._tell(self._listener.repeating, seq)


def _may_keep_folder(launch: Launch, ran_ms: int) -> bool:
    """Return whether the node may want the folder of a success: it is costly, or has artifacts."""
    has_artifacts = launch.work is not None and bool(launch.work.artifacts)
    is_long = ran_ms >= limits.COSTLY_WORK_S * 1000
    return has_artifacts or is_long or bool(launch.checkpoint or launch.gpus)
