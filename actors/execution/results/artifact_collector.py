"""Store the artifacts of attempts that have exited, and upload them."""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from functools import partial
from typing import Final

from msgspec.structs import replace

from actors.core.files.container_files import is_from_container
from actors.core.files.kept import Selection, workspace_folder
from actors.core.files.patterns import Patterns
from actors.core.files.work_port import Check, Stage
from actors.core.job.files.copies import copy_every_ms
from actors.core.job.files.missing_results import (
    lacks_result,
    needs_results,
    unmatched_patterns,
)
from actors.core.job.kept_files.artifacts import (
    SKIPPED_TOLD,
    Collected,
    carries_artifacts,
    first_skipped,
    how_to_fetch,
    runs_apart,
    secret_places,
    works_in_job_folder,
)
from actors.core.job.work import Work, brief
from actors.core.python.variables import RESULT_FILES
from actors.core.text.artifact_paths import all_as_collected, relative_only
from actors.core.text.sizes import size_text
from actors.errors import Busy, JobdError, ReadOnly
from actors.execution.folder_service.attempts import AttemptFolders
from actors.execution.inputs.file_errors import final_cause, patiently
from actors.execution.inputs.work_store import WorkStore
from actors.execution.results.uploads import Uploads
from actors.files.node_files import NodeFiles
from actors.files.threads import Worker
from actors.folders.packing import Packed, Store
from actors.model import keys
from actors.model.added_keys import UMASK
from actors.model.job_files import ArtifactRecord, Artifacts
from actors.model.spec import JobSpec

_log: Final = logging.getLogger(__name__)


class ArtifactCollector:
    """Reads artifacts from an attempt's directory, its job folder or its container's archive."""

    def __init__(self, store: WorkStore, folders: AttemptFolders, uploads: Uploads) -> None:
        self._store = store
        self._folders = folders
        self._uploads = uploads

    async def collect(
        self,
        attempt: str,
        spec: JobSpec,
        has_succeeded: bool,
        files: NodeFiles,
        is_stopping: Callable[[], bool],
    ) -> Collected:
        """Store the artifacts of an attempt that has exited, and make them durable here."""
        stay, stage_of = how_to_fetch(attempt), self._store.stage
        if spec.artifacts is None:
            spec = replace(spec, artifacts=Artifacts(()), cwd=None, checkpoint=None)
            stage_of = self._stage_of_result
            stay = "they are the function's result, which `jobctl job download --folder` may get"
        elif spec.cwd and not runs_apart(spec):
            stay = f"they are in {spec.cwd}"
        elif spec.workspace is not None:
            stay = "they are in the workspace, from which `jobctl job download` gets them"
        assert spec.artifacts is not None, "a result counts as artifacts"
        try:
            stage = await files.threads.run(stage_of, attempt)
            if stage == "new":
                return Collected()
            is_copied_out = runs_apart(spec) and not spec.is_resumable
            # After a restart, a container's artifacts are still in its volume, unlike a pool's.
            is_in_volume = stage == "restarted" and spec.placement.pool is None
            needs_archive = is_copied_out and not is_in_volume
            if needs_archive and not await files.threads.run(self._store.has_archive, attempt):
                return Collected()
            if stage == "restarted":
                cause = "the machine was restarted, so its artifacts may be incomplete"
                return Collected(problem=f"{cause}; {stay}", is_lost=True)
            pack = partial(self._pack, attempt, self._folders.job_folder_of(attempt), spec)
            take: Callable[[], Awaitable[Packed]] = partial(
                files.take_from, "disk", pack, "one", at_any_size=copy_every_ms(spec) > 0
            )
            if spec.workspace is not None:
                take = partial(self._take_changes, spec, files, attempt)
            packed = await patiently(attempt, take, is_stopping)
        except Exception as error:
            size = await self._size(attempt, spec, files) if isinstance(error, ReadOnly) else ""
            return Collected(
                problem=f"its artifacts{size} could not be kept ({final_cause(error)}); {stay}",
                is_cancelled=isinstance(error, Busy) and is_stopping(),
            )
        return await self._conclude(attempt, spec, packed, has_succeeded, files)

    async def _conclude(
        self, attempt: str, spec: JobSpec, packed: Packed, has_succeeded: bool, files: NodeFiles
    ) -> Collected:
        """Record stored artifacts, and upload those of a success that has all of its results."""
        assert spec.artifacts is not None, "only a job with artifacts has them collected"
        folder = self._folders.job_folder_of(attempt) if works_in_job_folder(spec) else attempt
        record = await files.threads.run(self._record_of, packed, spec.artifacts, folder)
        if not has_succeeded:
            return Collected(record)
        collected = Collected(record, lacks_result=lacks_result(spec, record))
        if record.unmatched and needs_results(spec):
            similar = await self._folders.similar_files(folder, spec, record.unmatched)
            collected = replace(collected, similar=similar)
        if collected.lacks_result or not spec.artifacts.uploads:
            return collected
        task = keys.attempt_parts(attempt)[1] if spec.fanned_out else None
        try:
            links = await self._uploads.write(spec.artifacts.uploads, packed, task, files)
        except Exception as error:
            problem = f"its artifacts were kept, but could not be uploaded: {final_cause(error)}"
            return Collected(record, problem)
        return replace(collected, links=tuple(map(brief, links[:SKIPPED_TOLD])))

    async def collect_late(self, run: Work, files: NodeFiles) -> None:
        """Store the artifacts of a workspace's finished run, before the next run changes them.

        Raises ReadOnly or Busy while the node lacks room. Any other cause would block the
        workspace for ever, so those artifacts just stay among its files.
        """
        assert run.spec.artifacts is not None, "only a job with artifacts has them collected"
        try:
            packed = await self._take_changes(run.spec, files)
            folder = workspace_folder(run.job.workspace)
            record = await files.threads.run(self._record_of, packed, run.spec.artifacts, folder)
            await self._folders.workspaces.keep_artifacts(run.job_id, record)
        except (ReadOnly, Busy) as error:
            raise type(error)(
                f"the node lacks room for the artifacts of job {run.job_id}, which this run might "
                f"overwrite; `jobctl job delete {run.job_id}` gives them up"
            ) from None
        except Exception as error:
            _log.warning("the artifacts of %s can't be stored: %s", run.job_id, final_cause(error))

    async def _take_changes(self, spec: JobSpec, files: NodeFiles, attempt: str = "") -> Packed:
        """Store a workspace's artifacts. Those of earlier runs aren't read again."""
        assert spec.workspace and spec.artifacts, "only such a job has them collected"
        folder = workspace_folder(spec.workspace.id)
        selection = Selection(folder, relative_only(spec.artifacts.paths))

        def pack(name: str, store: Store, worker: Worker) -> Packed:
            def has_chunks(digests: Sequence[str]) -> bool:
                return not files.store.offer(name, digests)

            self._folders.store.admit(folder, {}, None, worker.check)  # deletes its secret files
            packed = self._folders.contents.pack_changes(selection, has_chunks, store, worker.check)
            packed = self._with_copied_out(packed, attempt, store, worker.check)
            return _as_artifacts(packed, spec)

        async with files.temporary_name() as name:
            return await files.take_from("disk", partial(pack, name), "one")

    def _stage_of_result(self, attempt: str) -> Stage:
        """A function syncs the files of its result, so a restart doesn't matter."""
        has_files = self._store.has_result_files(attempt) or self._store.has_archive(attempt)
        return "ready" if has_files else "new"

    async def _size(self, attempt: str, spec: JobSpec, files: NodeFiles) -> str:
        """Describe the size of artifacts. The chunk store's error names only their next part."""
        assert spec.artifacts is not None, "only a job with artifacts has them collected"
        name, cwd = (
            (self._folders.job_folder_of(attempt), None)
            if works_in_job_folder(spec)
            else (attempt, spec.cwd)
        )
        size = partial(self._store.artifact_bytes, name, cwd, Patterns(spec.artifacts.paths))
        with suppress(JobdError):
            size_bytes = await files.threads.run_long("disk", lambda worker: size(worker.check))
            return f" of {size_text(size_bytes)}"
        return ""

    def _pack(
        self, attempt: str, folder: str, spec: JobSpec, store: Store, worker: Worker
    ) -> Packed:
        return _as_artifacts(self._pack_matches(attempt, folder, spec, store, worker), spec)

    def _pack_matches(
        self, attempt: str, folder: str, spec: JobSpec, store: Store, worker: Worker
    ) -> Packed:
        assert spec.artifacts is not None, "only a job with artifacts has them collected"
        paths, check = spec.artifacts.paths, worker.check
        if works_in_job_folder(spec):
            self._folders.store.admit(folder, {}, None, check)  # which deletes its secret files
            in_folder = Selection(folder, relative_only(paths))
            packed = self._folders.contents.pack(in_folder, None, store, check)
            packed = self._with_copied_out(packed, attempt, store, check)
            if self._store.has_archive(attempt):
                return packed
            result = self._store.pack_directory(attempt, None, Patterns(()), store, check)
            return packed.overlaid(result)
        if runs_apart(spec):
            packed = self._store.pack_archive(attempt, store, check)
        else:
            packed = self._store.pack_directory(attempt, spec.cwd, Patterns(paths), store, check)
        if not carries_artifacts(spec):
            return packed
        own = Selection(attempt, all_as_collected(paths), is_artifacts=True)
        return self._folders.with_carried(packed, own, folder, store, check)

    def _with_copied_out(self, packed: Packed, attempt: str, store: Store, check: Check) -> Packed:
        """Complete a job folder's artifacts with those from elsewhere in a container or a pool."""
        packed = packed.without({e.path for e in packed.entries if is_from_container(e.path)})
        if attempt and self._store.has_archive(attempt):
            return packed.overlaid(self._store.pack_archive(attempt, store, check))
        return packed

    def _record_of(self, packed: Packed, artifacts: Artifacts, folder: str) -> ArtifactRecord:
        """Return the record of a folder's artifacts. The finish adds the attempt and the times."""
        skipped = [each.path for each in packed.skipped]
        paths = [each.path for each in packed.entries] + skipped
        given: set[str] = set()
        if any(entry.kind == "directory" for entry in packed.entries):
            with suppress(JobdError):  # the job then counts as the creator of its folders
                given.update(self._folders.contents.given_paths(folder))
        return ArtifactRecord(
            set=packed.summary.digest,
            files=packed.summary.files,
            size_bytes=packed.summary.size_bytes,
            unmatched=tuple(unmatched_patterns(artifacts, packed.entries, skipped, given)),
            skipped=first_skipped(packed.skipped),
            has_result=any(path.startswith(f"{RESULT_FILES}/") for path in paths),
        )


def _as_artifacts(packed: Packed, spec: JobSpec) -> Packed:
    """Leave out a job's secret files. The earlier default umask hid every file, not chosen ones."""
    packed = packed.without(secret_places(spec))
    return packed.without_privacy() if UMASK in spec.added else packed
