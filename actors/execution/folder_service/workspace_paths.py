"""Delete paths in a workspace without a run.

Nothing has to be written to the disk or the store first, so this works with no byte free. To later
runs, the paths look as if a job had deleted them. The folder notes them, so that a download spares
the user's copies.

A deletion holds the folder's lock, for which a starting attempt and a starting move both wait.
Under that lock, it checks that none has started earlier.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from functools import partial
from typing import Final, NamedTuple

from actors import addresses
from actors.core.cluster.node_names import name_of
from actors.core.disk.workspace_paths import PathDeletion, PathSize
from actors.core.files.kept import WORKSPACE, workspace_folder
from actors.core.job.files.workspace import find_workspace, open_attempt
from actors.core.job.stopping.interrupted import stop_advice
from actors.core.job.work import load_job
from actors.errors import Busy, Conflict, JobdError, NodeUnreachable, ReadOnly
from actors.execution.folder_service.kept import KeptFolders, Membership
from actors.execution.folder_service.remote import JobFolders
from actors.execution.folder_service.workspaces import WorkspaceFolders
from actors.execution.moving.move_keeper import FindMoves
from actors.files.threads import FileThreads
from actors.runtime import Clock

_AGAIN_S: Final = 0.1
_NOTICING_S: Final = 4.0
_ENDING_S: Final = 5.0  # a run that has filled the disk can't end before the reserve is released


class DeletedPaths(NamedTuple):
    """The paths of a deletion, and the size of the workspace after it."""

    paths: list[PathSize]
    size_bytes: int


class WorkspacePaths:
    """One per node."""

    def __init__(
        self,
        workspaces: WorkspaceFolders,
        kept: KeptFolders,
        others: JobFolders,
        membership: Membership,
        threads: FileThreads,
        clock: Clock,
    ) -> None:
        self.workspaces = workspaces
        self._kept = kept
        self._others = others
        self._node, self._view, self._has_session, _ = membership
        self._threads = threads
        self._clock = clock

    async def delete(self, asked: PathDeletion) -> DeletedPaths:
        """Delete all of the paths, or none if one is refused. Raises JobdError."""
        store, id_ = self.workspaces.store, asked.workspace_id
        until_s = self._clock.monotonic_s() + _ENDING_S
        while await self._obstacle(id_) and self._clock.monotonic_s() < until_s:
            await asyncio.sleep(_AGAIN_S)
        async with self._kept.lock(folder := workspace_folder(id_)):
            await asyncio.gather(*(self._check_not_fetching(n, id_) for n in self._others.others()))
            if error := await self._obstacle(id_):
                raise error
            paths = await self._threads.run_long("disk", lambda w: store.sizes(asked, w.check))
            if not asked.dry_run:
                self._kept.readings.close(folder)
                delete = partial(store.delete_paths, asked, self._clock.now_ms())
                await self._threads.run_long("disk", lambda w: delete(w.check))
                self._kept.readings.close(folder)  # a client may have listed it meanwhile
        size_bytes = await self.workspaces.size(id_)
        if not asked.dry_run:
            await self._record(id_, size_bytes)
        return DeletedPaths(paths, size_bytes)

    async def _record(self, workspace_id: str, size_bytes: int) -> None:
        """Wait until the store notices the free space. If it stays read-only, a run records it."""
        with suppress(JobdError, TimeoutError):
            async with asyncio.timeout(_NOTICING_S):
                while True:
                    with suppress(ReadOnly):
                        return await self.workspaces.record(workspace_id, size_bytes)
                    await asyncio.sleep(_AGAIN_S)

    async def _obstacle(self, workspace_id: str) -> JobdError | None:
        workspace = find_workspace(self._view, workspace_id).record
        if open_attempt(self._view, workspace) and (run := load_job(self._view, workspace.owner)):
            return Conflict(
                f"job {workspace.owner} is running in the workspace, so nothing was deleted",
                remedy=f"Wait for it, or {stop_advice(run)}.",
            )
        if await self.workspaces.may_be_in_use(workspace_id) or not self._has_session():
            return Busy(
                "an earlier attempt may still be using the workspace, so nothing was deleted",
                remedy="Try again in a moment.",
            )
        if workspace.node != self._node:
            return Busy("the workspace has just moved", remedy="Try again.")
        return None

    async def _check_not_fetching(self, node: str, workspace_id: str) -> None:
        """An evacuation's move has no attempt, so only the node that fetches knows of it."""
        with suppress(NodeUnreachable):
            move = await self._others.ask(
                node, FindMoves(WORKSPACE + workspace_id), addresses.MOVES
            )
            if move.is_under_way:
                raise Conflict(
                    f"the workspace is moving to node {name_of(self._view, node)}, so nothing was "
                    "deleted",
                    remedy="Try again when the evacuation has ended.",
                )
