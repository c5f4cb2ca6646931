"""Create, list, measure and delete the workspaces in `<data>/work/`.

No listing of kept folders includes a workspace, so the code that frees disk space never sees one.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

from msgspec.structs import replace

from actors.backends.disk_users.directories import size_of
from actors.backends.disks.disk import refusing, sync_path
from actors.backends.engines.engine_files import Connect, unlock
from actors.backends.job_folders.inner_paths import delete_inside, size_inside, survey
from actors.backends.job_folders.sent_files import ImageFiles, commit, last_update, read_sent
from actors.backends.job_folders.work_directories import WorkDirectories
from actors.backends.job_folders.workspace_comparison import Comparison
from actors.core.disk.workspace_paths import PathDeletion, PathSize, WorkspaceUsage, with_deletion
from actors.core.files.kept import workspace_folder
from actors.core.files.nesting import folders_of, is_inside
from actors.core.files.work_port import FILES, GENERATION, Check
from actors.core.files.workspace_update import LastVisit
from actors.model.workspace_files import AskedFile, HeldFile
from actors.system.replace_file import replace_file

_WHAT: Final = "the workspace"


class WorkspaceDirectories:
    """Implements `WorkspaceStore`."""

    def __init__(self, work: WorkDirectories, connect: Connect) -> None:
        self._work = work
        self._connect = connect
        self.ids = work.workspaces

    def path(self, workspace_id: str) -> str:
        """Return the path at which jobs see a workspace."""
        return str(self._work.path(workspace_folder(workspace_id)).absolute() / FILES)

    def exists(self, workspace_id: str) -> bool:
        """Return whether a workspace has its working directory here."""
        return FILES in self._work.names(workspace_folder(workspace_id))

    @refusing(_WHAT)
    def create(self, workspace_id: str) -> None:
        """Create a workspace's working directory durably, unless it is there."""
        directory = self._work.create(workspace_folder(workspace_id))
        (directory / FILES).mkdir(0o700, exist_ok=True)
        for path in (directory, *directory.parents[:2]):
            sync_path(path)

    @refusing(_WHAT)
    def generation(self, workspace_id: str) -> int:
        """Return the generation that a workspace's folder has noted, or 0."""
        with suppress(FileNotFoundError, ValueError):
            return int((self._work.path(workspace_folder(workspace_id)) / GENERATION).read_text())
        return 0

    @refusing(_WHAT)
    def note_generation(self, workspace_id: str, generation: int) -> None:
        """Note the generation of a workspace in its folder."""
        if self.generation(workspace_id) != generation:
            directory = self._work.path(workspace_folder(workspace_id))
            replace_file(directory / GENERATION, b"%d" % generation)
            sync_path(directory)

    @refusing(_WHAT)
    def last_visit(self, workspace_id: str) -> LastVisit:
        """Describe the last job that got its files."""
        sent = last_update(self._work.path(workspace_folder(workspace_id)))
        return LastVisit(sent.job_id, sent.path, sent.was_isolated, bool(sent.first_user))

    @refusing(_WHAT)
    def compare(
        self, workspace_id: str, files: Sequence[AskedFile], check: Check
    ) -> dict[str, HeldFile]:
        """Compare some files with the user's, until `check` raises OutOfTime."""
        return Comparison(self._work.path(workspace_folder(workspace_id)), check).answers(files)

    def measure(self, workspace_id: str, check: Check) -> int:
        """Return the size of a workspace."""
        return size_of(self._work.path(workspace_folder(workspace_id)), check)

    def survey(self, workspace_id: str, check: Check) -> WorkspaceUsage:
        """Return the size of a workspace, and its largest paths."""
        tops = [self._top(workspace_id, checkpoint=each) for each in (False, True)]
        files, saves = (survey(top, check) for top in tops)
        directory = self._work.path(workspace_folder(workspace_id))
        other_bytes = size_of(directory, check, without=set(map(str, tops)))
        size_bytes = files.size_bytes + saves.size_bytes + other_bytes
        if saves.size_bytes > files.size_bytes:
            return WorkspaceUsage(workspace_id, size_bytes, saves.largest, are_in_checkpoint=True)
        return WorkspaceUsage(workspace_id, size_bytes, files.largest)

    def _top(self, workspace_id: str, *, checkpoint: bool) -> Path:
        folder = workspace_folder(workspace_id)
        return self._work.checkpoint(folder) if checkpoint else self._work.path(folder) / FILES

    @refusing(_WHAT)
    def sizes(self, asked: PathDeletion, check: Check) -> list[PathSize]:
        """Measure the paths of a deletion, and make sure that each of them can be deleted."""
        top = self._top(asked.workspace_id, checkpoint=asked.checkpoint)
        inside = [f"{top.name}/{path}" for path in asked.paths]
        above = folders_of(inside)
        unlock(top.parent, self._connect, check, lambda e: e in above or is_inside(inside, e))
        return [PathSize(path, size_inside(top, path, check)) for path in asked.paths]

    @refusing(_WHAT)
    def delete_paths(self, asked: PathDeletion, now_ms: int, check: Check) -> None:
        """Delete paths in a workspace, even on a full disk, and note that a user has done so."""
        top = self._top(asked.workspace_id, checkpoint=asked.checkpoint)
        is_noted = asked.checkpoint or self._note_deletion(asked, now_ms)
        try:
            for path in asked.paths:
                delete_inside(top, path, check)
        finally:
            if not is_noted:
                self._note_deletion(asked, now_ms)

    def _note_deletion(self, asked: PathDeletion, now_ms: int) -> bool:
        """Return False if the disk has no room for the note."""
        directory = self._work.path(workspace_folder(asked.workspace_id))
        sent = read_sent(directory)
        deleted = with_deletion(sent.deleted, asked.paths, now_ms)
        image = _without(sent.image, asked)
        try:
            commit(directory, replace(sent, deleted=deleted, image=image, folders={}))
        except OSError:
            return False
        return True

    def delete(self, workspace_id: str, check: Check) -> None:
        """Delete a workspace's folder, if it is there."""
        unlock(self._work.path(workspace_folder(workspace_id)), self._connect, check)
        self._work.discard(workspace_folder(workspace_id), check)


def _without(image: ImageFiles | None, asked: PathDeletion) -> ImageFiles | None:
    """Let the next container get its image's files at the deleted paths."""
    if image is None:
        return None
    files = {path: it for path, it in image.files.items() if not is_inside(asked.paths, path)}
    return image if files == image.files else replace(image, id="", files=files)
