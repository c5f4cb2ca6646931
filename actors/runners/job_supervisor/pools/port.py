"""The port between the runner of pools and an engine, such as Ray or Kubernetes.

The runner decides what is handed over, resumes logs and removes strays. An engine's `Pool` only
carries out its requests, and reports what the pool knows. It has a thread of its own (`thread.py`).

Rules
1. A pool keeps an attempt's whole log, result, output and artifacts until `forget`.
2. Every request may be repeated. After each `connected`, the runner repeats `attach` and `kill` for
   all unfinished attempts, so a `Pool` may drop requests while it has a problem.
3. Every event may be repeated, and a log may be repeated from any earlier position.
4. A pool that has seen a newer epoch does nothing for this holder, which reports `fenced`.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from contextlib import contextmanager
from typing import Final, NamedTuple, Protocol

from actors.core.supervisor.launch import Launch
from actors.core.supervisor.supervisor_protocol import CTRL_C, ExitReason, PoolProblem
from actors.model.notice import Notice

CTRL_C_KILL: Final = f"killed:{CTRL_C}"  # the `reason` of `Pool.kill` after Ctrl-C

PROGRESS_STREAM: Final = 3  # the `stream` of `Events.wrote` for the output of an installation
FILES_LEFT: Final = "files_left_in_pool"
HAS_LAST_STATE: Final = "has-last-state"  # a file in the directory of an attempt that has ended


class Handover(NamedTuple):
    """An attempt to follow, and to start first if the pool doesn't know it yet.

    Without `may_start`, the attempt may have run before. If the pool doesn't know such an attempt,
    and can't prove that it never ran, the attempt ends as `lost`. Its launch may then be empty.
    """

    key: str
    launch: Launch
    directory: str  # in the spool; its file `output` receives $JOBD_OUTPUT
    position: int  # the runner has the log up to here
    may_start: bool
    instance: str  # from the `connected` on which `may_start` is based
    events: Events


class End(NamedTuple):
    """How an attempt ended; the fields are those of an `ExitRecord`.

    `reason` is `killed` only if a `kill` reached the attempt before it ended by itself. A pool that
    keeps the reason of that kill returns it, because another supervisor may have sent it.

    A `lost` attempt has the obstacle `not_started` only if its job has never run and never will.
    Even a job that isn't idempotent then gets another attempt.

    With `has_folder_terms`, the pool has returned all the other files that it should
    (`job_folders/other_files.py`), or `left_behind` has named the missing ones.
    """

    reason: ExitReason
    detail: str = ""
    code: int | None = None
    signal: int | None = None
    kill_reason: str = ""
    cpu_ms: int = 0
    max_rss_bytes: int = 0
    obstacle: str = ""
    image: str = ""
    artifacts_error: str = ""
    warning: str = ""
    has_folder_terms: bool = False
    output_error: str = ""
    skipped_caches: tuple[tuple[str, int], ...] = ()
    unfinished: str = ""

    def without_state(self, launch: Launch, cause: object) -> End:
        """Add that the last save is missing. That fails a success, and any resumable job."""
        why = f"its latest checkpoint can't be copied out of the pool: {cause}"
        if launch.folder or (self.reason, self.code) == ("exit", 0):
            return self._replace(artifacts_error=why)
        return self._replace(detail="; ".join(filter(None, (self.detail, why))))


def left_behind(text: str) -> Notice:
    """Return the warning that some of an attempt's files can't be copied out of the pool."""
    remedy = "if you need these files, remove the cause and run the job again"
    return Notice(FILES_LEFT, text, remedy)


class PoolEvents(Protocol):
    """Receives a pool's reports, in order with those about its attempts."""

    def connected(self, version: str, instance: str = "") -> None:
        """The pool can be used, for the first time or after a problem; older holders are fenced.

        `instance` names the pool's memory, if attempts can only leave it through `forget`. An
        attempt that was handed to the same instance, and is unknown there, has then never run.
        """

    def problem(self, problem: PoolProblem, detail: str) -> None:
        """The pool can't be used until the next `connected`. `detail` has cause and remedy."""

    def listed(self, keys: Collection[str]) -> None:
        """The pool has something of these attempts, and the runner will `forget` the strays.

        Report them before `connected`, so that a stray ends before its retry starts, and regularly.
        """

    def crashed(self, key: str, error: BaseException) -> None:
        """The work for an attempt has raised an unexpected exception."""


class Events(Protocol):
    """Receives what becomes of one attempt."""

    def waiting(self, text: str) -> None:
        """It has not started yet, and `text` says what it waits for."""

    def missing(self, text: str) -> None:
        """The pool has lost it, although it may have run, and `text` says why its end is late."""

    def started(self, ran_ms: int, *, is_timed: bool = False) -> None:
        """It started this long ago. `is_timed` says that the pool enforces both timeouts."""

    def wrote(self, position: int, stream: int, data: bytes) -> None:
        """Its log has this piece after `position` bytes of all streams together.

        A jump in the positions is marked as a gap. This call blocks while the supervisor is behind.
        """

    def skipped(self, position: int, text: str) -> None:
        """Its log continues at `position`, after a gap that `text` explains."""

    def noted(self, text: str) -> None:
        """Add a sentence of JobD's own to its log."""

    def warned(self, notice: Notice) -> None:
        """Give it a warning."""

    def ended(self, end: End) -> None:
        """It has ended. Its log has been reported, and all of its files written."""


@contextmanager
def working_for(key: str, events: PoolEvents) -> Iterator[None]:
    """Report an exception in the block as the crash of one attempt."""
    try:
        yield
    except Exception as error:
        events.crashed(key, error)


class Pool(Protocol):
    """One holder's connection to a pool. No method may block its event loop."""

    async def run(self) -> None:
        """Stay connected until this is cancelled or fenced. Its end changes nothing at the pool."""

    def attach(self, handover: Handover) -> None:
        """Start an attempt if that is allowed and necessary, and report all that becomes of it."""

    def kill(self, key: str, reason: str, grace_s: float) -> None:
        """End an attached attempt: its kill signal, the grace period, then SIGKILL."""

    def forget(self, key: str) -> None:
        """Remove all that the pool has of an attempt. It may be unknown, or still running."""
