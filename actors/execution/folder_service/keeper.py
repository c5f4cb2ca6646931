"""The `/folders` actor: it serves this node's kept folders to all nodes, and deletes old ones.

The work runs in tasks of the node's file service.
"""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable, Iterator
from functools import partial
from itertools import count
from typing import Final

import msgspec

from actors import addresses
from actors.core.files.kept import KeptFolder, Selection
from actors.execution.folder_service.kept import KeptFolders
from actors.execution.folder_service.old_paths import OldPaths
from actors.execution.folder_service.readings import FolderSet
from actors.execution.folder_service.workspaces import WorkspaceFolders
from actors.execution.keep_awake import StayAwake
from actors.files.keeper import RunFileTask
from actors.files.messages import ReadChunks
from actors.model.workspace_files import AskedFile, ComparedFiles
from actors.runtime import (
    After,
    Answered,
    Ask,
    Context,
    Effect,
    Effects,
    Failed,
    LoopActor,
    PassOn,
    Tell,
    handles,
)

_log: Final = logging.getLogger(__name__)
_SWEEP_EVERY_S: Final = 600.0
_TIDY_EVERY_S: Final = 10.0
_SESSION_S: Final = 1.0
_TASKS: Final = count()  # a task would cancel another task of the same name


class FindFolders(msgspec.Struct, frozen=True):
    """Answered with FoundFolders. `checkpoints` asks for the job folders only."""

    job_id: str
    checkpoints: bool = False


class FoundFolders(msgspec.Struct, frozen=True):
    """The folders that a node keeps of one job."""

    folders: tuple[KeptFolder, ...]


class OpenFolder(msgspec.Struct, frozen=True):
    """Answered with a FolderSet. Ask again until that has a summary."""

    selection: Selection


class ReadFolder(msgspec.Struct, frozen=True):
    """Answered with ChunkData. Ask again if it fails with Busy."""

    selection: Selection
    chunks: ReadChunks


class ForgetFolders(msgspec.Struct, frozen=True):
    """A job has been deleted."""

    job_id: str


class SweepWorkspaces(msgspec.Struct, frozen=True):
    """A workspace is moving or deleted. Answered once the node has seen to its copy, or tried."""

    revision: int


class CompareWorkspace(msgspec.Struct, frozen=True):
    """Answered with ComparedFiles."""

    workspace_id: str
    files: tuple[AskedFile, ...]


FOLDER_TYPES: Final = (
    CompareWorkspace,
    ComparedFiles,
    SweepWorkspaces,
    FindFolders,
    FolderSet,
    FoundFolders,
    OpenFolder,
    ReadFolder,
)


class _Sweep(msgspec.Struct, frozen=True):
    pass


class _AwaitSession(msgspec.Struct, frozen=True):
    pass


class _Tidy(msgspec.Struct, frozen=True):
    pass


def _next_sweep() -> After:
    return After(_SWEEP_EVERY_S, _Sweep(), key="sweep")


class FolderKeeper(LoopActor):
    """One per node."""

    mailbox_limit = 10_000

    def __init__(
        self, folders: KeptFolders, old_paths: OldPaths, workspaces: WorkspaceFolders
    ) -> None:
        super().__init__()
        self._folders = folders
        self._old_paths = old_paths
        self._workspaces = workspaces
        self._readings = folders.readings
        self._was_asked = False  # for files, since the last tidying

    def _task(self, work: Callable[[], Awaitable[object]]) -> RunFileTask:
        return RunFileTask(f"{self.address}/{next(_TASKS)}", lambda _: work())

    def on_start(self) -> Effects:
        """Wait for the first sweep."""
        return [_next_sweep(), After(_SESSION_S, _AwaitSession(), key="session")]

    def on_stop(self) -> None:
        """Stop reading."""
        self._readings.close()

    @handles(FindFolders)
    def find(self, message: FindFolders, context: Context) -> Effects:
        """List the folders of a job."""
        find = partial(self._folders.of_job, checkpoints=message.checkpoints)

        async def work() -> FoundFolders:
            return FoundFolders(tuple(await find(message.job_id)))

        return [PassOn(addresses.FILES, self._task(work))]

    @handles(OpenFolder)
    def open(self, message: OpenFolder, context: Context) -> Effects:
        """Describe the set of a selection."""
        return self._serve(message.selection, self._readings.describe)

    @handles(ReadFolder)
    def read(self, message: ReadFolder, context: Context) -> Effects:
        """Send chunks of a selection."""
        return self._serve(message.selection, partial(self._readings.read, asked=message.chunks))

    def _serve(
        self, selection: Selection, read: Callable[[Selection], Awaitable[object]]
    ) -> Iterator[Effect]:
        async def work() -> object:
            return await read(await self._folders.locate(selection))

        yield PassOn(addresses.FILES, self._task(work))
        if not self._was_asked:
            self._was_asked = True
            yield Tell(addresses.KEEP_AWAKE, StayAwake("sending files"))
            yield After(_TIDY_EVERY_S, _Tidy(), key="tidy")

    @handles(_Tidy)
    def tidy(self, message: _Tidy, context: Context) -> Effects:
        """Release the selections that clients have left."""
        self._was_asked = False
        return [After(_TIDY_EVERY_S, _Tidy(), key="tidy")] if self._readings.tidy() else None

    @handles(ForgetFolders)
    def forget(self, message: ForgetFolders, context: Context) -> Effects:
        """Delete the folders of a job."""
        return [Tell(addresses.FILES, self._task(partial(self._folders.forget, message.job_id)))]

    @handles(_AwaitSession)
    def await_session(self, message: _AwaitSession, context: Context) -> Effects:
        """Look at the workspaces as soon as possible, because a restore may have forgotten some."""
        if not self._workspaces.has_session():
            return [After(_SESSION_S, message, key="session")]
        return [Tell(addresses.FILES, self._task(self._workspaces.sweep))]

    @handles(SweepWorkspaces)
    def sweep_workspaces(self, message: SweepWorkspaces, context: Context) -> Effects:
        """Delete the copies of workspaces that have moved or been deleted."""
        work = partial(self._workspaces.sweep, message.revision)
        return [PassOn(addresses.FILES, self._task(work))]

    @handles(CompareWorkspace)
    def compare_workspace(self, message: CompareWorkspace, context: Context) -> Effects:
        """Compare files in a workspace with a user's."""

        async def work() -> ComparedFiles:
            return ComparedFiles(
                await self._workspaces.compare(message.workspace_id, message.files)
            )

        return [PassOn(addresses.FILES, self._task(work))]

    @handles(_Sweep)
    def sweep(self, message: _Sweep, context: Context) -> Effects:
        """Delete the folders that have expired, and rename those that have finished."""

        async def work() -> None:
            await self._workspaces.sweep()
            await self._folders.sweep()
            await self._old_paths.sweep()

        return [Ask(addresses.FILES, self._task(work), None, timeout_s=None)]

    @handles(Answered)
    def answered(self, message: Answered, context: Context) -> Effects:
        """Wait for the next sweep."""
        return [_next_sweep()]

    @handles(Failed)
    def failed(self, message: Failed, context: Context) -> Effects:
        """Try again in the next sweep."""
        _log.warning("old working directories can't be deleted: %s", message.error)
        return [_next_sweep()]
