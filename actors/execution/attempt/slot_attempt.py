"""Everything that a slot knows about its attempt. `Begin` creates it, and the release drops it.

Each part tracks its own requests, because they overlap: for example, the log is archived while the
finish is on its way. The attempt's `phase` names what it chiefly waits for.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator

import msgspec

from actors import addresses
from actors.core import job
from actors.core.consumer.input import BatchInput
from actors.core.job.attempt.launch import ending
from actors.core.job.kept_files.folder_fate import needs_directory
from actors.core.store.view import View
from actors.execution.attempt.attempt_archive import AttemptArchive
from actors.execution.attempt.attempt_end import AttemptEnd
from actors.execution.attempt.attempt_files import AttemptFiles
from actors.execution.attempt.attempt_secrets import AttemptSecrets
from actors.execution.attempt.attempt_supervisor import AttemptSupervisor
from actors.execution.attempt.finish_route import FinishRoute
from actors.execution.inputs.working_directories import WorkingDirectories
from actors.model import keys
from actors.model.job import Attempt
from actors.model.keys import Key
from actors.model.reports import SlotPhase, SlotReport
from actors.runtime import Ask, Clock, Effect


class BatchStep(msgspec.Struct, frozen=True):
    """The tag of a slot's request for the records of a batch."""

    attempt: str


class SlotAttempt:
    """One attempt in a slot. `directories` is None on a node without a disk."""

    def __init__(
        self,
        view: View,
        key: Key[Attempt],
        fence: int,
        *,
        began_s: float,
        open_secret: Callable[[str], str],
        is_worker: Callable[[], bool],
        route: FinishRoute,
        directories: WorkingDirectories | None,
    ) -> None:
        self._view = view
        self._directories = directories
        self.key = key
        self.fence = fence
        self.job_id, self.task, self.n = keys.attempt_parts(key)
        entry = view.get(keys.spec(self.job_id))
        assert entry is not None, "an attempt has its spec"
        self.spec = spec = entry.record
        self.began_s = began_s
        self.phase: SlotPhase = "connecting"
        self._phase_since_s = began_s
        self.secrets = AttemptSecrets(view, key, spec, open_secret)
        self.supervisor = AttemptSupervisor(key, fence, spec.executor)
        self.archive = AttemptArchive(key, spec, is_worker)
        self.end = AttemptEnd(view, key, spec, self.secrets, self.archive, route)
        self.batch: BatchInput | None = None  # only while a consumer's records are being read
        self.files: AttemptFiles | None = None  # most attempts have none
        has_job_folder = spec.checkpoint is not None and directories is not None
        if has_job_folder or needs_directory(spec):
            self.ensure_files()

    def ensure_files(self) -> AttemptFiles:
        """Return the attempt's files. Some attempts turn out to have files only after the start."""
        if self.files is None:
            assert self._directories is not None, "a node that runs jobs with files has a disk"
            self.files = AttemptFiles(self._directories, self._view, self.key, self.spec)
        return self.files

    @property
    def may_have_folder(self) -> bool:
        """Whether the job supervisor may have made a folder, even if the spec has no files."""
        exit_ = self.supervisor.exit
        if exit_ is not None and exit_.left_in:
            return True
        return self.spec.executor == "container" and self._directories is not None

    def must_read_batch(self) -> bool:
        """Return whether the start has to wait for `read_batch`."""
        if self.batch is None and self.spec.batch is not None:
            self.batch = BatchInput(self._view, self.job_id, self.n, self.spec.batch)
        return self.batch is not None and not self.batch.is_complete

    def read_batch(self) -> Iterator[Effect]:
        """Ask for the next records of the attempt's batch, unless a read is under way."""
        if self.batch is not None and (fetch := self.batch.request()):
            yield Ask(addresses.TOPIC_ROUTER, fetch, BatchStep(self.key))

    def as_held(self) -> job.HeldAttempt | None:
        """Return the attempt as the job supervisor holds it, with the ending of its exit."""
        held = self.supervisor.held
        if held is None:
            return None
        state = "left" if held.is_left else held.state
        if held.exit is None or self._view.get(self.key) is None:  # then its ending is recorded
            return job.HeldAttempt(state)
        return job.HeldAttempt(state, ending(held.exit, self.spec, self.archive.contents.output))

    def advance_phase(self, clock: Clock, *, is_cut_off: bool) -> None:
        """Enter the phase to which the latest step has led."""
        phase = self._next_phase(is_cut_off)
        if phase != self.phase:
            self.phase, self._phase_since_s = phase, clock.monotonic_s()

    def _next_phase(self, is_cut_off: bool) -> SlotPhase:
        supervisor = self.supervisor
        if self.end.is_submitted and self.end.result != "told":
            return "recording"
        if not supervisor.is_connected:
            return "connecting"
        if self.files is not None and (phase := self.files.phase):
            return phase
        if self.archive.step == "asked":
            return "archiving"
        if supervisor.exit is not None or self.end.is_submitted:
            return "releasing"
        if supervisor.last_sent == "kill":
            return "stopping"
        if supervisor.held is not None:
            return "running" if supervisor.held.state == "running" else "starting"
        if self.batch is not None:
            return "reading"
        return "cut_off" if is_cut_off else "preparing"

    def report(self, now_s: float) -> SlotReport:
        """Return the attempt's phase, and how long it has lasted."""
        return SlotReport(
            phase=self.phase,
            phase_s=round(now_s - self._phase_since_s, 3),
            job=self.job_id,
            task=self.task,
            attempt=self.n,
            problem=self.end.problem if self.phase == "recording" else "",
        )
