"""Let an attempt enter its job folder, and account for the files that it wrote when it leaves.

Each method can be repeated after a crash. `actors/core/job/kept_files/artifacts.py` has the rules.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from itertools import islice
from pathlib import Path
from typing import Final, Protocol

from msgspec.structs import replace

from actors import limits
from actors.core.files.container_files import is_from_container
from actors.core.files.kept import Selection, WrittenFile
from actors.core.files.listing import Read
from actors.core.files.patterns import Patterns
from actors.core.files.sending import Sending
from actors.core.files.work_port import Check
from actors.core.job.files.checkpoint import CHECKPOINT_GONE, lineage_of, resumed_on
from actors.core.job.files.leftovers import (
    UNWRITTEN,
    Tally,
    own_folder,
    stranded_notice,
)
from actors.core.job.files.missing_results import most_similar
from actors.core.job.files.moves import awaited_by
from actors.core.job.files.saves import may_have_earlier_saves, unsaved_after
from actors.core.job.finish import LOST, Ending
from actors.core.job.kept_files.artifacts import (
    carries_artifacts,
    has_ended_cleanly,
    has_own_folder,
    inherited,
    may_return_its_input,
    own_files,
    secret_places,
    work_of,
    works_in_node_folder,
)
from actors.core.job.kept_files.folder_dates import job_folder_of, user_of
from actors.core.job.kept_files.folder_fate import (
    are_artifacts_saved,
    folder_fate,
    summary_of,
    was_given_up,
    with_recorded_times,
)
from actors.core.job.kept_files.skipped_caches import (
    FolderCaches,
    as_recorded,
    path_in_folder,
    volume_advice,
)
from actors.core.job.work import load
from actors.core.scheduling.waiting import spec_of
from actors.core.store.view import View
from actors.core.supervisor.supervisor_protocol import ExitRecord
from actors.core.text.artifact_paths import all_as_collected
from actors.errors import AskTimeout, JobdError, ReadOnly
from actors.execution.folder_service.kept import KeptFolders
from actors.execution.folder_service.old_paths import OldPaths
from actors.execution.folder_service.workspaces import WorkspaceFolders
from actors.execution.moving.moves import Moves
from actors.execution.moving.state_copies import StateCopies
from actors.files.threads import FileThreads, Worker
from actors.folders.packing import Packed, Store
from actors.model import keys
from actors.model.leftovers import (
    LeftFiles,
    Leftovers,
    Place,
    SkippedCache,
    Unsaved,
)
from actors.model.notice import Notice
from actors.model.spec import JobSpec
from actors.runtime import Clock

_log: Final = logging.getLogger(__name__)
_ALL: Final = (".",)
_COMPARED_FILES: Final = 1000  # with the patterns that have no result
_WARNINGS: Final = 3  # about the artifacts of earlier attempts
_SAMPLED_FILES: Final = 100

# The first written files that the search for leftovers has met. They usually save a second search.
_Sample = list[WrittenFile]


class ContentStore(Protocol):
    """The files in folders. Methods block, and raise JobdError."""

    def pack(
        self, selection: Selection, only: Collection[str] | None, store: Store, check: Check
    ) -> Packed:
        """Store the selected files, or `only` those with some paths."""

    def pack_changes(
        self,
        selection: Selection,
        has_chunks: Callable[[Sequence[str]], bool],
        store: Store,
        check: Check,
    ) -> Packed:
        """Like `pack`, but read no unchanged file of a workspace whose chunks are still stored."""

    def written(self, selection: Selection, check: Check) -> Iterator[WrittenFile]:
        """Yield the selected files that the job has created or changed."""

    def given_paths(self, folder: str) -> Collection[str]:
        """Return the paths in a folder on or above which the tag of a cache doesn't count."""

    def skipped_caches(self, attempt: str) -> Sequence[SkippedCache]:
        """Return the caches that weren't copied out of an attempt's container."""

    def drop_caches(self, attempt: str, paths: Collection[str], check: Check) -> bool:
        """Delete some folders among an attempt's files. Return False if these are in an archive."""

    def copy_written(self, selection: Selection, top: Path, check: Check) -> None:
        """Put the written artifacts of an attempt into a directory."""

    def path_warnings(self, folder: str) -> tuple[Notice, ...]:
        """Return warnings about the files in a job folder that need its former path."""


class JobFolderStore(Protocol):
    """The job folders of this node. Methods block, and raise JobdError."""

    def checkpoint(self, folder: str) -> Path:
        """Return the checkpoint directory of a job folder."""

    def has_state(self, folder: str, may_be_empty: bool) -> bool:
        """Return whether a job folder has something to resume."""

    def has_received(self, folder: str, sources: str) -> bool:
        """Return whether a working directory already has the files of these sources."""

    def notices(self, folder: str, job_id: str) -> tuple[Notice, ...]:
        """Return the notices about the update in which a job's files have arrived."""

    def received_folders(self, folder: str, wanted: Mapping[str, str]) -> set[str]:
        """Return those of a run's `folders` that are there, and that its predecessor had too."""

    def send(
        self, folder: str, sending: Sending, read: Read, add: Callable[[Path], None], check: Check
    ) -> None:
        """Bring the working directory up to date with a job's files. `add` completes those."""

    def admit(
        self, folder: str, secrets: Mapping[str, str], user: str | None, check: Check
    ) -> None:
        """Give the working directory to a command's user, with the secret files of one attempt."""

    def carry(self, folder: str, write: Callable[[Path], None], check: Check) -> None:
        """Let `write` produce files, which replace the earlier files at their paths."""

    def drop_image_packages(self, folder: str, check: Check) -> None:
        """Delete the image's unchanged packages, which the next attempt gets from its image."""


class AttemptFolders:
    """One per node."""

    def __init__(
        self,
        store: JobFolderStore,
        contents: ContentStore,
        kept: KeptFolders,
        old_paths: OldPaths,
        moves: Moves,
        copies: StateCopies,
        workspaces: WorkspaceFolders,
        view: View,
        threads: FileThreads,
        clock: Clock,
    ) -> None:
        self.store = store
        self.contents = contents
        self.kept = kept
        self.old_paths = old_paths
        self.moves = moves
        self.copies = copies
        self.workspaces = workspaces
        self._view = view
        self._threads = threads
        self._clock = clock
        self.job_folder_of = partial(job_folder_of, view)

    # -- before the start

    async def enter(self, attempt: str, may_have_started: bool) -> str:
        """Return an attempt's checkpoint directory, or "" if a resume would start from scratch."""
        job_id, index, n = keys.attempt_parts(attempt)
        folder, work = self.job_folder_of(attempt), load(self._view, job_id, index)
        await self.kept.hand_over(folder)
        await self.old_paths.restore(folder)
        if work is not None and resumed_on(self._view, work.job, index) and not may_have_started:
            if awaited_by(self._view, attempt):  # from a node that has been removed
                return ""
            # A task or a step that had saved nothing yet mustn't fail the resume of the others.
            may_be_empty = n > 1 or work.spec.fanned_out or bool(work.job.run)
            may_be_empty |= work.spec.is_resumable and not has_own_folder(work.spec)
            if not await self._threads.run(self.store.has_state, folder, may_be_empty):
                return ""
        return str(await self._threads.run(self.store.checkpoint, folder))

    async def resume_warnings(self, attempt: str) -> tuple[Notice, ...]:
        """Return the warnings about what a job's files did to those of earlier jobs."""
        asked = self.job_folder_of(attempt), keys.attempt_parts(attempt)[0]
        with suppress(JobdError):
            return await self._threads.run(self.store.notices, *asked)
        return ()

    async def path_warnings(self, attempt: str, spec: JobSpec) -> tuple[Notice, ...]:
        """Return the warnings of a job that sees its folder at this node's path for it."""
        if not (spec.is_resumable and works_in_node_folder(spec)) or spec.type == "container":
            return ()
        return await self._threads.run(self.contents.path_warnings, self.job_folder_of(attempt))

    # -- artifacts across attempts

    def with_carried(
        self, packed: Packed, own: Selection, folder: str, store: Store, check: Check
    ) -> Packed:
        """Add the artifacts of earlier attempts to an attempt's `own`. This blocks."""
        carried = Selection(folder, own.patterns, is_artifacts=True)
        if not (paths := self._times(carried, check)):
            return packed
        wanted = inherited(paths, self._times(own, check), packed.entries)
        return packed.overlaid(self.contents.pack(carried, wanted, store, check))

    def _times(self, selection: Selection, check: Check) -> dict[str, int]:
        return {each.path: each.modified_ns for each in self.contents.written(selection, check)}

    async def _carry(self, own: Selection) -> bool:
        """Put an attempt's written artifacts into its job folder, and return whether they fit."""
        folder = self.job_folder_of(own.attempt)

        def carry(worker: Worker) -> None:
            write = partial(self.contents.copy_written, own, check=worker.check)
            self.store.carry(folder, write, worker.check)

        try:
            await self._threads.run_long("disk", carry)
        except JobdError as error:
            _log.warning("the artifacts of %s stay in its folder: %s", own.attempt, error.message)
            return False
        return True

    async def _stranded(self, own: Selection) -> list[Notice]:
        """Return warnings about the artifacts that only the folders of failed attempts have."""
        job_id, index, _ = keys.attempt_parts(own.attempt)
        failed = await self.kept.of_failures(lineage_of(self._view, job_id), index)
        carried = Selection(self.job_folder_of(own.attempt), own.patterns, is_artifacts=True)
        warnings: list[Notice] = []

        def compare(worker: Worker) -> None:
            times, seen = self._times(carried, worker.check), set(self._times(own, worker.check))
            for attempt in sorted(failed, reverse=True):
                its = self._times(Selection(attempt, own.patterns, True), worker.check)
                if paths := [path for path in its.keys() - seen if its[path] > times.get(path, -1)]:
                    its_job, _, n = keys.attempt_parts(attempt)
                    warnings.append(stranded_notice(its_job, n, paths))
                    seen.update(paths)

        try:
            if failed:
                await self._threads.run_long("disk", compare)
        except JobdError as error:
            text = f"failed attempts may have written further artifacts: {error.message}"
            warnings.append(Notice("stranded_artifacts", text))
        return warnings[:_WARNINGS]

    # -- after the exit

    async def similar_files(
        self, folder: str, spec: JobSpec, patterns: Sequence[str]
    ) -> tuple[str, ...]:
        """Return the written files that some patterns without a result may have been meant for."""
        found = (file.path for file in self._search(Selection(folder, ("[!.]*",))))
        written = islice(filter(own_files(spec, is_saved=True), found), _COMPARED_FILES)
        try:
            return await self._threads.run_long("check", lambda _: most_similar(patterns, written))
        except JobdError:
            return ()

    async def leave(
        self, attempt: str, spec: JobSpec, exit_: ExitRecord, ending: Ending
    ) -> Leftovers | None:
        """Keep the folders of an attempt that has ended, and describe them for its job's record."""
        stray_notice = await self.old_paths.keep_strays(attempt, spec, exit_)
        stray_notices = (stray_notice,) if stray_notice else ()
        if spec.workspace is not None:  # it stays anyway, and may be too large for a search
            warnings = (
                *stray_notices,
                *await self.resume_warnings(attempt),
                *await self.path_warnings(attempt, spec),
            )
            return Leftovers(warnings=warnings, has_state=True)
        seen: _Sample = []
        left = await self._keep_folders(attempt, spec, exit_, ending, seen)
        left = await self._with_caches(attempt, spec, exit_, left)
        if stray_notices:
            left = left or Leftovers()
            left = replace(left, warnings=(*stray_notices, *left.warnings))
        if unsaved := await self._unsaved(attempt, spec, ending):
            left = replace(left or Leftovers(), unsaved=unsaved)
        if may_return_its_input(spec, ending) and not stray_notices:
            left = left or Leftovers()  # which replaces the warning of an earlier attempt
            if not await self._has_written_artifacts(attempt, spec, seen):
                left = replace(left, warnings=(*left.warnings, UNWRITTEN))
        await self.old_paths.retire_after(attempt, spec)
        if left is not None and was_given_up(self._view, attempt):
            await self._record_late(attempt, spec, left)
        return left

    async def _with_caches(
        self, attempt: str, spec: JobSpec, exit_: ExitRecord, left: Leftovers | None
    ) -> Leftovers | None:
        """Add the caches that stayed in a pool or a container to those that a folder loses."""
        if exit_.skipped_caches:
            in_pool = tuple(SkippedCache(*each) for each in exit_.skipped_caches)
            return replace(left or Leftovers(), caches=in_pool)
        caches = left.caches if left is not None else ()
        if spec.type == "container":
            caches += tuple(await self._threads.run(self.contents.skipped_caches, attempt))
        if not caches:
            return left
        left = left or Leftovers()
        warnings = (*left.warnings, *volume_advice(spec, caches))
        return replace(left, warnings=warnings, caches=as_recorded(caches))

    async def _record_late(self, attempt: str, spec: JobSpec, left: Leftovers) -> None:
        """Record the own folder of an attempt that was given up before its files were known."""
        for files in left.files if not spec.is_resumable else ():
            if files.place == "folder" and own_folder(self._view, attempt) is None:
                try:
                    await self.kept.record(attempt, files)
                except JobdError as error:
                    _log.warning("the folder of %s can't be recorded: %s", attempt, error.message)

    async def _has_written_artifacts(self, attempt: str, spec: JobSpec, seen: _Sample) -> bool:
        """Return whether an attempt, or one that it continues, may have written an artifact."""
        assert spec.artifacts is not None, "only such a job has artifacts"
        paths = all_as_collected(spec.artifacts.paths)
        if any(map(Patterns(paths).covers, (file.path for file in seen))):
            return True
        folders = [attempt] if spec.checkpoint is None else [attempt, self.job_folder_of(attempt)]
        files = self._search(*(Selection(folder, paths, is_artifacts=True) for folder in folders))
        try:
            return await self._threads.run_long("check", lambda _: any(files))
        except JobdError:
            return True

    async def _keep_folders(
        self, attempt: str, spec: JobSpec, exit_: ExitRecord, ending: Ending, seen: _Sample
    ) -> Leftovers | None:
        """Keep the folders of an attempt that has ended. Costly work waits for room to do that."""
        if awaited_by(self._view, attempt):
            return None
        exit_ = with_recorded_times(self._view, attempt, exit_)
        work_ms = work_of(spec, exit_, ending)
        try:
            left = Leftovers()
            if not spec.is_resumable and (has_own_folder(spec) or exit_.left_in):
                left = await self._leave_own(attempt, spec, exit_, ending, seen)
            if spec.checkpoint is not None:
                left = await self._leave_shared(attempt, spec, work_ms, ending, left)
            if exit_.warning:
                left = replace(left, warnings=(*left.warnings, exit_.warning))
        except JobdError as error:
            if work_ms and isinstance(error, ReadOnly):
                raise
            _log.warning("the folder of %s can't be marked as kept: %s", attempt, error.message)
            return None
        if work_ms:
            return left
        # Nothing records the deletion of a cheap folder, so only its node can say that it is there.
        return Leftovers(caches=left.caches) if left.caches else None

    async def leave_without_slot(self, attempt: str, exit_: ExitRecord) -> None:
        """Keep the folder of an attempt that was given up while this node was stopped."""
        if summary_of(self._view, attempt) is None:  # a sweep gives the folder its date
            await self.kept.take(attempt, exit_.left_in)
            return
        spec = spec_of(self._view, keys.attempt_parts(attempt)[0])
        if was_given_up(self._view, attempt) and not spec.is_resumable:
            exit_ = with_recorded_times(self._view, attempt, exit_)
            left = await self._leave_own(attempt, spec, exit_, LOST, [])
            await self._record_late(attempt, spec, left)
        await self.old_paths.retire_after(attempt, spec)

    async def _leave_own(
        self, attempt: str, spec: JobSpec, exit_: ExitRecord, ending: Ending, seen: _Sample
    ) -> Leftovers:
        await self.kept.take(attempt, exit_.left_in)
        warnings, is_carried = [], None
        if spec.artifacts is not None and carries_artifacts(spec) and work_of(spec, exit_, ending):
            own = Selection(attempt, all_as_collected(spec.artifacts.paths), is_artifacts=True)
            warnings = await self._stranded(own) if ending.artifacts is not None else []
            is_carried = has_ended_cleanly(ending) and await self._carry(own)
        fate = partial(folder_fate, spec, exit_, ending, is_carried=is_carried)
        stay, tally = fate(), Tally()
        if stay is None or not (stay.is_uncollected or self.kept.keep_ms):
            return Leftovers()
        if stay.work_ms or not stay.has_failed:
            is_saved = are_artifacts_saved(ending, is_carried)
            tally = await self._tally_own(Selection(attempt, _ALL), spec, seen, is_saved=is_saved)
            stay = fate(has_own_files=bool(tally))
        gone = tuple(tally.caches)
        if stay is not None:
            # An artifact that hasn't been collected yet may be a link into a cache.
            if gone and (stay.is_uncollected or not await self._drop_caches(attempt, gone)):
                gone = ()
            await self.kept.keep(
                attempt, stay.is_uncollected, is_left=not stay.has_failed, work_ms=stay.work_ms
            )
        return Leftovers(self._named(attempt, {"folder": tally}), tuple(warnings), caches=gone)

    async def _drop_caches(self, attempt: str, caches: Sequence[SkippedCache]) -> bool:
        """Delete the caches in a folder that no attempt uses again. Return whether they're gone."""
        drop = partial(self.contents.drop_caches, attempt, list(map(path_in_folder, caches)))
        try:
            return await self._threads.run_long("disk", lambda worker: drop(worker.check))
        except JobdError as error:
            _log.warning("the caches of %s stay in its folder: %s", attempt, error.message)
            return False

    async def _leave_shared(
        self, attempt: str, spec: JobSpec, work_ms: int, ending: Ending, left: Leftovers
    ) -> Leftovers:
        folder = self.job_folder_of(attempt)
        if user_of(self._view, self.kept.node, folder) not in ("", attempt):
            return left
        await self._drop_image_packages(folder, spec, ending)
        saves = await self._tally(self._search(Selection(folder, _ALL, checkpoint=folder)))
        has_state = spec.is_resumable or bool(saves)
        # After a success, the artifacts that the folder has carried are only duplicates.
        is_collected = ending.artifacts is not None and not ending.artifacts.skipped
        has_artifacts = spec.artifacts and not (ending.outcome == "succeeded" and is_collected)
        work_ms = work_ms if has_state or has_artifacts else 0
        is_uncollected = ending.reason == "artifacts" and ending.artifacts is None
        await self.kept.keep_shared(folder, attempt, work_ms, is_uncollected=is_uncollected)
        tallies: dict[Place, Tally] = {"checkpoint": saves}
        if spec.is_resumable:
            whole, is_saved = Selection(folder, _ALL), ending.artifacts is not None
            tallies["folder"] = await self._tally_own(whole, spec, [], is_saved=is_saved)
            warnings = [
                *await self.resume_warnings(attempt),
                *await self.path_warnings(attempt, spec),
            ]
            if spec.artifacts and ending.artifacts:  # an earlier job may not have been resumable
                warnings += await self._stranded(
                    Selection(attempt, all_as_collected(spec.artifacts.paths), True)
                )
            left = Leftovers(warnings=tuple(warnings))
        if ending.outcome == "succeeded" and not self.kept.keep_ms:
            return left
        files = (*left.files, *self._named(attempt, tallies))
        return replace(left, files=files, has_state=has_state)

    async def _drop_image_packages(self, folder: str, spec: JobSpec, ending: Ending) -> None:
        is_interrupted = ending.outcome not in ("succeeded", "failed", "cancelled")
        if spec.type != "container" or not spec.is_resumable or is_interrupted:
            return
        drop = partial(self.store.drop_image_packages, folder)
        try:
            await self._threads.run_long("disk", lambda worker: drop(worker.check))
        except JobdError as error:
            _log.warning("the image's packages stay in %s: %s", folder, error.message)

    async def _unsaved(self, attempt: str, spec: JobSpec, ending: Ending) -> Unsaved | None:
        """Describe an attempt's job folder, if that is known to hold no save."""
        if spec.checkpoint is None:
            return None
        if spec.is_resumable and not has_own_folder(spec):  # it saves to its `cwd`
            return None
        may_lack_saves = ending.lacks_state and may_have_earlier_saves(self._view, attempt)
        if may_lack_saves or ending.reason == CHECKPOINT_GONE or awaited_by(self._view, attempt):
            return None
        folder, n = self.job_folder_of(attempt), keys.attempt_parts(attempt)[2]
        files = self._search(Selection(folder, _ALL, checkpoint=folder), Selection(folder, _ALL))
        kept = (file.path for file in files if not is_from_container(file.path))
        paths = (path for path in kept if path not in secret_places(spec))
        try:
            return await self._threads.run_long("check", lambda _: unsaved_after(n, paths))
        except JobdError:
            return None

    async def _tally(self, files: Iterator[WrittenFile]) -> Tally:
        tally = Tally()
        await self._count(tally, files)
        return tally

    async def _tally_own(
        self, selection: Selection, spec: JobSpec, seen: _Sample, *, is_saved: bool
    ) -> Tally:
        """Count the files that exist nowhere else. A tag may follow its cache, so count again."""
        is_own, files = own_files(spec, is_saved=is_saved), _sampled(self._search(selection), seen)
        first = await self._tally(file for file in files if is_own(file.path))
        if not first.tags:
            return first
        try:
            given = await self._threads.run(self.contents.given_paths, selection.attempt)
        except JobdError:
            return first
        tally, caches = Tally(), FolderCaches(spec, first.tags, given)
        files = self._search(selection, has_only_caches=lambda: not tally.files)
        await self._count(tally, caches.others(file for file in files if is_own(file.path)))
        tally.caches = caches.measured
        return tally

    async def _count(self, tally: Tally, files: Iterator[WrittenFile]) -> None:
        with suppress(JobdError):  # the tally is then incomplete, so its folder stays
            await self._threads.run_long("check", lambda _: tally.count(files))

    def _search(
        self, *selections: Selection, has_only_caches: Callable[[], bool] = lambda: False
    ) -> Iterator[WrittenFile]:
        """Yield written files for a bounded time, because other jobs may be waiting for the GPU.

        The iterator blocks, and raises JobdError.
        """
        began_s = self._clock.monotonic_s()

        def check() -> None:
            most_s = limits.CACHE_SEARCH_S if has_only_caches() else limits.LEFT_FILES_SEARCH_S
            if self._clock.monotonic_s() > began_s + most_s:
                raise AskTimeout("the folder is too large")

        for selection in selections:
            yield from self.contents.written(selection, check)

    def _named(self, attempt: str, tallies: Mapping[Place, Tally]) -> tuple[LeftFiles, ...]:
        n, until_ms = keys.attempt_parts(attempt)[2], self._clock.now_ms() + self.kept.keep_ms
        return tuple(
            LeftFiles(
                place,
                n,
                self.kept.node,
                tally.paths,
                tally.files,
                tally.size_bytes,
                until_ms,
                not self.kept.age.is_set,
            )
            for place, tally in tallies.items()
            if tally.files
        )


def _sampled(files: Iterator[WrittenFile], sample: _Sample) -> Iterator[WrittenFile]:
    for file in files:
        if len(sample) < _SAMPLED_FILES:
            sample.append(file)
        yield file
