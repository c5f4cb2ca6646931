"""A slot's progress with the files of one attempt. `WorkingDirectories` does the work.

    claim -> move -> enter -> prepare -> start
    exit -> collect -> keep -> finish -> acknowledge, discard

Like the slot, this class keeps nothing that must survive a restart. Each step can be repeated, and
the directory is discarded only when the store shows that the attempt is gone.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterator
from functools import partial
from typing import Any, Final, Literal

import msgspec
from msgspec.structs import replace

from actors import addresses
from actors.core.job.attempt.launch import with_checkpoint
from actors.core.job.caching.reuse import without_worker_files
from actors.core.job.files.moves import awaited_by, keeps_copies
from actors.core.job.files.value_files import may_have_result_files
from actors.core.job.files.workspace import why_unreturned
from actors.core.job.finish import LOST, Ending, unmoved
from actors.core.job.kept_files.artifacts import (
    Collected,
    has_artifacts,
    how_to_fetch,
    is_uncollected,
    may_return_its_input,
    with_artifacts,
    works_in_node_folder,
)
from actors.core.job.kept_files.folder_fate import (
    folder_fate,
    needs_directory,
    was_given_up,
)
from actors.core.job.origin.run_date import date_of
from actors.core.job.work import load
from actors.core.python.durable import WARNING
from actors.core.python.worker_settings import worker_files
from actors.core.spec.upload_folders import with_upload_folders
from actors.core.store.view import View
from actors.core.supervisor.launch import Launch
from actors.core.supervisor.supervisor_protocol import ExitRecord, WorkerFiles
from actors.execution.folder_service.kept import InSlot
from actors.execution.inputs.working_directories import WorkingDirectories
from actors.files.keeper import RunFileTask
from actors.files.node_files import NodeFiles
from actors.model import keys
from actors.model.leftovers import Leftovers
from actors.model.reports import SlotPhase
from actors.model.spec import JobSpec
from actors.runtime import Ask, Effect, Tell

_Step = Literal["move", "enter", "prepare", "worker", "look", "check", "collect", "keep", "discard"]
_PHASES: Final[dict[_Step | None, SlotPhase]] = {
    "move": "preparing",
    "enter": "preparing",
    "prepare": "preparing",
    "worker": "preparing",
    "look": "preparing",
    "check": "collecting",
    "collect": "collecting",
    "keep": "collecting",
}

INTERRUPTED: Final = Ending(
    "preempted", "interrupted", detail="its node restarted while it was fetching the job's files"
)


class FilesStep(msgspec.Struct, frozen=True):
    """The tag of a slot's request for a step."""

    attempt: str
    step: _Step


class AttemptFiles:
    """The files of one attempt. A step's method yields its request, unless that is under way."""

    def __init__(
        self, directories: WorkingDirectories, view: View, attempt: str, spec: JobSpec
    ) -> None:
        self._directories = directories
        self._view = view
        self._attempt = attempt
        self._spec = without_worker_files(spec)
        self._of_worker = replace(spec, files=worker_files(spec))
        self._asked: _Step | None = None
        self._done: set[_Step] = set()  # a step's result counts only once the step is done
        self._move_problem = ""
        self._checkpoint = ""  # its directory; empty after `enter` if that of a resume is gone
        self._prepare_problem = ""
        self._notes: tuple[str, ...] = ()
        self._for_worker: WorkerFiles | None = None  # only for a call that needs a new worker
        self._dataset_problem = ""
        self._collected = Collected()
        self._left: Leftovers | None = None  # what `keep` has left on the node, if anything
        self._is_copying: bool | None = None  # unknown, since an earlier slot may have started it
        self.has_run: Literal["unknown", "no", "maybe"] = "unknown"  # `look` finds out
        self._in_slot: InSlot | None = None
        if spec.checkpoint is not None:
            self._in_slot = InSlot(directories.folders.job_folder_of(attempt))
            directories.folders.kept.in_slots[attempt] = self._in_slot
        if spec.checkpoint is not None and not needs_directory(spec):
            self._done.add("prepare")
            self.has_run = "maybe"

    @property
    def phase(self) -> SlotPhase | None:
        """The slot's phase, if it waits for a step."""
        return _PHASES.get(self._asked)

    def _ask(self, step: _Step, work: Callable[[NodeFiles], Awaitable[Any]]) -> Iterator[Effect]:
        """Ask for a step. It cancels an earlier step, because both tasks have the same name."""
        if self._asked != step:
            self._asked = step
            task = RunFileTask(self._attempt, work)
            yield Ask(addresses.FILES, task, FilesStep(self._attempt, step), timeout_s=None)

    def answered(self, tag: FilesStep, value: Any) -> None:
        """Note the result of a step."""
        if tag.step != self._asked:
            return
        self._asked = None
        self._done.add(tag.step)
        if tag.step == "move":
            self._move_problem = value
        elif tag.step == "enter":
            self._checkpoint = value
        elif tag.step == "prepare":
            self._prepare_problem, self._notes = value
        elif tag.step == "worker":
            self._for_worker = value
        elif tag.step == "look":
            self.has_run = "maybe" if value else "no"
        elif tag.step == "check":
            self._dataset_problem = value
        elif tag.step == "collect":
            self._collected = value
        elif tag.step == "keep":
            self._left = value

    def failed(self, tag: FilesStep) -> None:
        """Let a step be asked for again."""
        if tag.step == self._asked:
            self._asked = None

    # -- before the start

    @property
    def is_prepared(self) -> bool:
        """Whether the attempt can be started, or has a reason to fail."""
        return bool(self._move_problem) or ("prepare" in self._done and not self._must_enter)

    @property
    def _must_enter(self) -> bool:
        return self._spec.checkpoint is not None and "enter" not in self._done

    @property
    def lacks_checkpoint(self) -> bool:
        """Whether the attempt is that of a resume, and would start from scratch."""
        return "enter" in self._done and not self._checkpoint

    def prepare(self, *, adopts: bool, is_held: bool) -> Iterator[Effect]:
        """Enter the job folder, then fetch the files and lay them out."""
        attempt, spec, folders = self._attempt, self._spec, self._directories.folders
        if "move" not in self._done and not adopts and awaited_by(self._view, attempt):
            return self._ask("move", lambda _: folders.moves.bring(attempt))
        if self._asked == "move":  # it has arrived, and the replaced state is being deleted
            return iter(())
        if self._must_enter:
            return self._ask("enter", lambda _: folders.enter(attempt, is_held or adopts))
        work = self._directories.adopt if adopts else self._directories.prepare

        async def prepare(files: NodeFiles) -> tuple[str, tuple[str, ...]]:
            problem = await work(attempt, spec, files)
            is_first = spec.is_resumable and keys.attempt_parts(attempt)[2] == 1
            notices = await folders.resume_warnings(attempt) if is_first else ()
            notices += await folders.path_warnings(attempt, spec)
            shown = (notice for notice in notices if notice.code not in spec.ignore)
            return problem, tuple(f"{WARNING}{notice.line}" for notice in shown)

        return self._ask("prepare", prepare)

    def supply_worker(self, supervisor: str) -> Iterator[Effect]:
        """Lay out the files of the attempt's new worker, and then hand them over."""
        if self._for_worker is None:
            work = partial(self._directories.prepare_worker, self._attempt, self._of_worker)
            yield from self._ask("worker", work)
        else:
            self.has_run = "maybe"
            yield Tell(supervisor, self._for_worker)

    def look(self) -> Iterator[Effect]:
        """Find out whether an earlier node process may have started the attempt."""
        return self._ask("look", partial(self._directories.may_have_run, self._attempt))

    def given_to(self, launch: Launch) -> Launch:
        """Return the launch with the attempt's files, or a refusal if they are missing."""
        if refusal := self._move_problem or self._prepare_problem:
            return Launch(argv=("",), refusal=refusal)
        if needs_directory(self._spec):
            launch = self._directories.given_to(launch, self._attempt, self._spec)
        if self._spec.checkpoint is None or not self._checkpoint:
            return launch
        launch = replace(launch, notes=self._notes)
        return with_checkpoint(launch, self._spec.checkpoint, self._checkpoint)

    def copy_while(self, is_running: bool) -> Iterator[Effect]:
        """Start or stop the copies of `copy_every`. A dead job may have left half of a save."""

        async def work(files: NodeFiles) -> None:
            if is_running:
                await self._directories.folders.copies.run(self._attempt, self._spec, files)

        if is_running != self._is_copying and keeps_copies(self._spec):
            self._is_copying = is_running
            yield Tell(addresses.FILES, RunFileTask(f"{self._attempt}/copies", work))

    # -- after the exit

    def must_collect(self, exit_: ExitRecord) -> bool:
        """Return whether the finish has to wait for `collect`."""
        if "check" not in self._done:
            if self._spec.datasets and exit_.started_ms and exit_.reason != "spawn":
                return True
            self._done.add("check")
        record = self._collected.artifacts
        if record is not None and self._view.get(keys.file_set(record.set)) is None:
            # The set has expired while the finish could not be committed.
            self._done.remove("collect")
            self._collected = Collected()
        may_have_files = has_artifacts(self._spec, exit_) or may_have_result_files(
            self._spec, exit_
        )
        return "collect" not in self._done and may_have_files

    def collect(self, ending: Ending) -> Iterator[Effect]:
        """Check the datasets, then store the artifacts, and upload them after a success."""
        if "check" not in self._done:
            check = partial(self._directories.check_datasets, self._attempt, self._spec)
            return self._ask("check", check)
        has_succeeded = ending.outcome == "succeeded" and not self._dataset_problem
        asked = (self._attempt, self._with_upload_folders(), has_succeeded)
        work = partial(self._directories.artifacts.collect, *asked, is_stopping=self._is_stopping)
        return self._ask("collect", work)

    def _with_upload_folders(self) -> JobSpec:
        job_id = keys.attempt_parts(self._attempt)[0]
        entry = self._view.get(keys.job(job_id))
        if entry is None:
            return self._spec
        return with_upload_folders(self._spec, job_id, date_of(self._view, entry.record))

    def _is_stopping(self) -> bool:
        job_id, index, _ = keys.attempt_parts(self._attempt)
        work = load(self._view, job_id, index)
        return work is not None and work.stopping

    def ending(self, exit_: ExitRecord, ending: Ending) -> Ending:
        """Return the ending with the attempt's artifacts, or with the failure of its files."""
        if exit_.reason == "spawn" and (move := awaited_by(self._view, self._attempt)):
            return unmoved(self._spec, move, ending.detail)
        if self._left is not None:
            ending = replace(ending, left=self._left)
        if self._prepare_problem and exit_.reason == "spawn":
            return replace(ending, reason="files")
        if self._dataset_problem and ending.outcome in ("succeeded", "failed"):
            detail = "; ".join(filter(None, (self._dataset_problem, ending.detail)))
            ending = replace(ending, outcome="failed", reason="files", detail=detail, output=None)
        if exit_.artifacts_error:
            is_here = works_in_node_folder(self._spec)
            remedy = f"; {how_to_fetch(self._attempt)}" if is_here else ""
            return with_artifacts(ending, Collected(problem=exit_.artifacts_error + remedy))
        if problem := why_unreturned(self._view, self._spec, self._directories.folders.kept.node):
            return with_artifacts(ending, Collected(self._collected.artifacts, problem))
        return with_artifacts(ending, self._collected) if "collect" in self._done else ending

    def must_keep(self, exit_: ExitRecord, ending: Ending) -> bool:
        """Return whether the finish has to wait for `keep`."""
        if "keep" in self._done:
            return False
        if self._spec.checkpoint is not None:
            return True
        if may_return_its_input(self._spec, ending):
            return True
        return bool(exit_.warning) or folder_fate(self._spec, exit_, ending) is not None

    def keep(self, exit_: ExitRecord, ending: Ending) -> Iterator[Effect]:
        """Mark the folders, so that a client that sees the finish also finds them."""
        leave = partial(self._directories.folders.leave, self._attempt, self._spec, exit_, ending)
        self.has_run = "maybe"
        return self._ask("keep", lambda _: leave())

    def unkept_loss(self, exit_: ExitRecord | None) -> ExitRecord | None:
        """Return the exit of an attempt that was given up as lost, if it still needs `keep`."""
        exit_ = exit_ or ExitRecord(reason="lost")
        if was_given_up(self._view, self._attempt) and self.must_keep(exit_, LOST):
            return exit_
        return None

    def discard(self, exit_: ExitRecord | None) -> Iterator[Effect]:
        """Delete the directory, unless it is marked or has artifacts that no record has."""
        may_have_run = self.has_run != "no" and not self._spec.is_resumable
        stays = may_have_run and is_uncollected(self._view, self._attempt, self._spec, exit_)

        async def discard(files: NodeFiles) -> None:
            if exit_ is not None and exit_.reason == "spawn":
                await self._directories.leave_datasets(self._attempt, self._spec)
            await self._directories.discard(self._attempt, stays, files)
            if self._spec.checkpoint is not None:
                await self._directories.folders.kept.trim_if_due()
            if self._spec.workspace is not None:
                await self._directories.folders.workspaces.measure(self._spec.workspace.id)

        self.leave_slot()
        return self._ask("discard", discard)

    def leave_slot(self) -> None:
        """Let others have the job folder, which is guarded only as long as this reference lasts."""
        self._in_slot = None
