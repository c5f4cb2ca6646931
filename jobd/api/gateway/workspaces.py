"""Create and delete workspaces for the API."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import Final

from actors.core.job.files import workspace_life
from actors.core.job.files.workspace import find_workspace
from actors.core.job.kept_files.workspace_artifacts import check_collected
from actors.core.store.txn import Txn
from actors.errors import JobdError, NodeUnreachable
from actors.execution.folder_service.keeper import CompareWorkspace, SweepWorkspaces
from actors.execution.folder_service.remote import JobFolders
from actors.model import keys
from actors.model.workspace_files import AskedFile, ComparedFiles
from jobd.api.gateway.repeats import Repeats

_COMPARING_S: Final = 3.0


class Workspaces:
    """Writes `workspace/`."""

    def __init__(self, repeats: Repeats, folders: JobFolders) -> None:
        self._state = repeats.state
        self._writer = repeats.writer
        self._clock = repeats.clock
        self._folders = folders

    async def create(self, workspace_id: str, folder: str) -> int:
        """Create a workspace or change its `folder`, and return the revision. Raises Conflict."""

        def decide() -> Txn | int:
            txn = workspace_life.create(self._state, workspace_id, folder, self._clock.now_ms())
            return txn or self._state.revision

        return await self._writer.write(decide)

    async def delete(self, workspace_id: str) -> int:
        """Delete a workspace, and return the revision. Raises NotFound, Conflict."""

        def decide() -> Txn:
            txn = workspace_life.delete(self._state, workspace_id, self._clock.now_ms())
            check_collected(self._state, workspace_id)
            return txn

        async def sweep(node: str) -> None:
            with suppress(JobdError):  # a node that is away or slow catches up by itself
                await self._folders.ask(node, SweepWorkspaces(revision))

        revision = await self._writer.write(decide, frees=True)
        nodes = (keys.last(key) for key, _ in self._state.scan(keys.NODES))
        await asyncio.gather(*(sweep(node) for node in nodes if self._folders.may_keep(node)))
        return revision

    async def compare(self, workspace_id: str, files: tuple[AskedFile, ...]) -> ComparedFiles:
        """Ask a workspace's node about some files. Raises NotFound, InvalidInput."""
        node = find_workspace(self._state, workspace_id).record.node
        if node and self._folders.may_keep(node):
            with suppress(NodeUnreachable, TimeoutError):  # the next run's start compares them
                asking = self._folders.ask(node, CompareWorkspace(workspace_id, files))
                compared: ComparedFiles = await asyncio.wait_for(asking, _COMPARING_S)
                return compared
        return ComparedFiles({})
