"""Keep the workspaces on this node's disk in step with their records.

`actors/core/job/files/workspace_life.py` has the rules. Each change of a workspace holds its
folder's lock, and reads the view under that lock.

Between its claim and its start, an attempt takes these steps. Each can be repeated after a crash,
and none walks the workspace, so the files of earlier runs don't delay a start.
1. If the workspace is on another node, it moves (`actors/core/job/files/moves.py`).
2. The attempt waits while a slot holds an earlier attempt, which may have been given up and still
   be saving. After a restart no slot does, so it waits until the agent has cleared away such
   attempts of the last run's type.
3. A first attempt creates the folder, and then commits its node.
4. The node stores the artifacts of the run before, if that run lacks them.
5. The node updates the files, but only while the attempt is open
   (`backends/job_folders/folder_update.py`).
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager, suppress
from functools import partial
from typing import Final, Protocol

from msgspec.structs import replace

from actors.core.disk.disk_users import DiskItem
from actors.core.disk.workspace_paths import PathDeletion, PathSize, WorkspaceUsage, how_to_free
from actors.core.files.kept import workspace_folder
from actors.core.files.work_port import Check
from actors.core.files.workspace_conflicts import OutOfTime
from actors.core.files.workspace_update import LastVisit, Visit
from actors.core.job.files.workspace import (
    check_not_lost,
    find_workspace,
    lost_files_remedy,
    open_attempt,
    workspace_of,
)
from actors.core.job.files.workspace_life import (
    fate_of_copy,
    record_size,
    recover,
    settle,
    sign_off,
)
from actors.core.job.files.workspace_turns import isolation_refusal, misfit
from actors.core.job.kept_files.artifacts import runs_apart
from actors.core.job.kept_files.workspace_artifacts import (
    keep_late_artifacts,
    uncollected_run,
    without_copied,
)
from actors.core.job.work import Work
from actors.core.store.txn import Committed, Txn
from actors.errors import Conflict, JobdError, NotFound
from actors.execution.folder_service.kept import KeptFolders, Membership
from actors.files.threads import FileThreads
from actors.model import keys
from actors.model.job_files import ArtifactRecord
from actors.model.spec import JobSpec
from actors.model.workspace_files import AskedFile, HeldFile
from actors.runtime import Clock

_log: Final = logging.getLogger(__name__)
_AGAIN_S: Final = 0.02
_COMPARING_S: Final = 1.0
_LAG_S: Final = 5.0


class WorkspaceStore(Protocol):
    """The workspaces on this node's disk. Methods block, and raise JobdError."""

    def ids(self) -> list[str]:
        """Return the ids of all workspaces that have a folder here."""

    def path(self, workspace_id: str) -> str:
        """Return the path at which jobs see a workspace."""

    def exists(self, workspace_id: str) -> bool:
        """Return whether a workspace has its working directory here."""

    def create(self, workspace_id: str) -> None:
        """Create a workspace's working directory durably, unless it is there."""

    def generation(self, workspace_id: str) -> int:
        """Return the generation that a workspace's folder has noted, or 0."""

    def note_generation(self, workspace_id: str, generation: int) -> None:
        """Note the generation of a workspace in its folder."""

    def last_visit(self, workspace_id: str) -> LastVisit:
        """Describe the last job that got its files."""

    def compare(
        self, workspace_id: str, files: Sequence[AskedFile], check: Check
    ) -> dict[str, HeldFile]:
        """Compare some files with the user's, until `check` raises OutOfTime."""

    def measure(self, workspace_id: str, check: Check) -> int:
        """Return the size of a workspace."""

    def survey(self, workspace_id: str, check: Check) -> WorkspaceUsage:
        """Return the size of a workspace, and its largest paths."""

    def sizes(self, asked: PathDeletion, check: Check) -> list[PathSize]:
        """Measure the paths of a deletion, and make sure that each of them can be deleted."""

    def delete_paths(self, asked: PathDeletion, now_ms: int, check: Check) -> None:
        """Delete paths in a workspace, even on a full disk, and note that a user has done so."""

    def delete(self, workspace_id: str, check: Check) -> None:
        """Delete a workspace's folder, if it is there."""


class WorkspaceFolders:
    """One per node. It is a `DiskUser`, which only shows the sizes."""

    def __init__(
        self,
        store: WorkspaceStore,
        kept: KeptFolders,
        membership: Membership,
        threads: FileThreads,
        clock: Clock,
        *,
        isolates_all: bool,
        is_clearing: Callable[[str], bool],
    ) -> None:
        self.store = store
        self._kept = kept
        self._node, self._view, self.has_session, self._submit = membership
        self._threads = threads
        self._clock = clock
        self._isolates_all = isolates_all
        self._is_clearing = is_clearing

    async def _commit(self, decide: Callable[[int], Txn | None]) -> None:
        """Decide again after each conflict. Raises JobdError."""
        while (txn := decide(self._clock.now_ms())) is not None:
            if isinstance(await self._submit(txn), Committed):
                return
            await asyncio.sleep(_AGAIN_S)

    # -- the start of an attempt

    @asynccontextmanager
    async def held_by(self, attempt: str, workspace_id: str) -> AsyncIterator[None]:
        """Guard a workspace for an attempt that is still open. Raises Conflict."""
        async with self._kept.lock(workspace_folder(workspace_id)):
            self._check_open(attempt)
            yield

    def _check_open(self, attempt: str) -> None:
        if self._view.get(attempt) is None:
            raise Conflict("the attempt has ended")

    async def may_be_in_use(self, workspace_id: str, apart_from: str = "") -> bool:
        """Return whether an attempt that was given up may still be saving. Raises JobdError."""
        if self._kept.is_in_slot(workspace_folder(workspace_id), apart_from=apart_from):
            return True
        if self._is_clearing("command"):
            return True
        if not self._is_clearing("container"):  # which lasts while the engine is away
            return False
        return (await self._threads.run(self.store.last_visit, workspace_id)).was_container

    async def enter(self, attempt: str, spec: JobSpec) -> tuple[Visit, str]:
        """Check that an attempt may use its workspace, and create a new workspace's folder.

        Also return the last job whose files have arrived there. Raises JobdError.
        """
        assert spec.workspace is not None, "only such a job enters one"
        store, view, run, id_ = self.store, self._view, self._threads.run, spec.workspace.id

        def settle_here(now_ms: int) -> Txn | None:
            self._check_open(attempt)
            return settle(view, id_, attempt, self._node, now_ms)

        while await self.may_be_in_use(id_, apart_from=attempt):
            self._check_open(attempt)
            await asyncio.sleep(_AGAIN_S)
        async with self.held_by(attempt, id_):
            if not find_workspace(view, id_).record.node:
                await run(store.create, id_)
                while not find_workspace(view, id_).record.node:
                    await self._commit(settle_here)
                    await asyncio.sleep(0)
            check_not_lost(view, workspace := find_workspace(view, id_).record)
            if workspace.node != self._node and (error := misfit(view, workspace.node, spec)):
                raise Conflict(f"{error.message}; {error.remedy}")
            if workspace.node != self._node or not await run(store.exists, id_):
                text = f"the workspace's folder {store.path(id_)} is missing on its node"
                raise NotFound(f"{text}; {lost_files_remedy(view)}")
            await run(store.note_generation, id_, workspace.generation)
            last = await run(store.last_visit, id_)
        is_isolated = spec.is_untrusted or self._isolates_all
        if last.was_isolated and not is_isolated:  # the record knows only what the specs said
            raise isolation_refusal(spec)
        if runs_apart(spec):  # a container notices no move, and leaves no mark
            return Visit(last.path, is_isolated=False), last.job_id
        return Visit(store.path(id_), is_isolated), last.job_id

    def uncollected(self, job_id: str) -> Work | None:
        """Return a finished run whose artifacts are only in its workspace."""
        return uncollected_run(self._view, job_id)

    def without_copied(self, attempt: str, spec: JobSpec, last_job: str) -> JobSpec:
        """Return a run's spec without the artifacts of other jobs that it has already got."""
        return without_copied(self._view, keys.attempt_parts(attempt)[0], spec, last_job)

    async def keep_artifacts(self, job_id: str, record: ArtifactRecord) -> None:
        """Record the artifacts of a finished run. Raises JobdError."""
        await self._commit(partial(keep_late_artifacts, self._view, job_id, self._node, record))

    # -- a client's questions

    async def compare(self, workspace_id: str, files: Sequence[AskedFile]) -> dict[str, HeldFile]:
        """Return the answers that take only a moment, even during a run. Raises JobdError."""
        until_s = self._clock.monotonic_s() + _COMPARING_S

        def check() -> None:
            if self._clock.monotonic_s() > until_s:
                raise OutOfTime

        return await self._threads.run(self.store.compare, workspace_id, files, check)

    # -- upkeep

    async def measure(self, workspace_id: str) -> None:
        """Record the size of a workspace that this node has."""
        workspace = workspace_of(self._view, workspace_id)
        if workspace is not None and workspace.node == self._node:
            with suppress(JobdError):  # the next run measures again
                await self.record(workspace_id, await self.size(workspace_id))

    async def record(self, workspace_id: str, size_bytes: int) -> None:
        """Record a measured size. Raises JobdError."""
        await self._commit(partial(record_size, self._view, workspace_id, size_bytes))

    async def size(self, workspace_id: str) -> int:
        """Return the present size of a workspace."""
        measure = partial(self.store.measure, workspace_id)
        return await self._threads.run_long("disk", lambda worker: measure(worker.check))

    async def sweep(self, revision: int = 0) -> None:
        """Delete the copies that have to go, and record those that a restore has forgotten.

        First wait a moment for the view to reach a revision.
        """
        until_s = self._clock.monotonic_s() + _LAG_S
        while self._view.revision < revision and self._clock.monotonic_s() < until_s:
            await asyncio.sleep(_AGAIN_S)
        if not self.has_session():  # the view may be older than the folders
            return
        on_disk = await self._threads.run(self.store.ids)
        records = self._view.scan(keys.WORKSPACES)
        deleted = [keys.last(key) for key, entry in records if entry.record.deleting is not None]
        for workspace_id in dict.fromkeys((*deleted, *on_disk)):
            try:
                await self._reconcile(workspace_id)
            except JobdError as error:
                _log.warning("workspace %s will be checked later: %s", workspace_id, error.message)

    async def _reconcile(self, id_: str) -> None:
        store, view, run = self.store, self._view, self._threads.run
        async with self._kept.lock(folder := workspace_folder(id_)):
            generation, exists = await run(store.generation, id_), await run(store.exists, id_)
            fate = fate_of_copy(view, id_, self._node, generation)
            if fate == "delete":
                self._kept.readings.close(folder)
                await self._threads.run_long("disk", lambda worker: store.delete(id_, worker.check))
                await self._commit(partial(sign_off, view, id_, self._node))
                return
            if fate == "leave" and generation and exists:
                _log.warning(
                    "no run uses %s any more, but it may have work that its workspace lacks",
                    store.path(id_),
                )
            if fate == "unrecorded" and exists:
                now_ms = self._clock.now_ms()
                await self._submit(recover(view, id_, self._node, generation, now_ms))
            workspace = workspace_of(view, id_)
            if not exists or workspace is None or workspace.node != self._node:
                return
            await run(store.note_generation, id_, workspace.generation)
        if not workspace.size_bytes:
            await self.measure(id_)

    # -- the disk

    async def items(self) -> list[DiskItem]:
        """List the workspaces with their present sizes."""
        return [await self._item(id_) for id_ in await self._threads.run(self.store.ids)]

    async def advice(self, spec: JobSpec) -> str:
        """Return the sentence that says how to free space in a job's workspace."""
        assert spec.workspace is not None, "only such a job has one"
        item = await self._item(spec.workspace.id)
        return how_to_free(item.usage or WorkspaceUsage(item.name, item.size_bytes))

    async def _item(self, id_: str) -> DiskItem:
        survey = partial(self.store.survey, id_)
        usage = await self._threads.run_long("disk", lambda worker: survey(worker.check))
        item = DiskItem(kind="workspace", name=id_, size_bytes=usage.size_bytes)
        if (workspace := workspace_of(self._view, id_)) is None:
            return item
        is_current = workspace.node == self._node  # a deletion can't reach any other copy
        return replace(
            item,
            used_ms=workspace.used_ms,
            kept_for=f"job {workspace.owner}" if open_attempt(self._view, workspace) else "",
            usage=replace(usage, folder=workspace.folder) if is_current else None,
        )

    async def delete(self, item: DiskItem, wanted_bytes: int) -> None:
        """Refuse, because only its user deletes a workspace."""
        raise Conflict("only `jobctl workspace delete` deletes a workspace")
