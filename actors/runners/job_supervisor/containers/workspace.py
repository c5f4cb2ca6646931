"""Make a workspace the working directory of a container.

Unlike a resumable job, each run chooses that directory anew, and may have another image and user.
"""

from __future__ import annotations

from pathlib import Path

from msgspec.structs import replace

from actors.backends.engines.owners import Changes, open_to_all
from actors.core.files.kept import workspace_named
from actors.core.supervisor.launch import Launch, Volume
from actors.runners.job_supervisor.containers.problems import CannotStartError
from actors.runners.job_supervisor.containers.resumable import ROOT, JobFolder
from actors.runners.job_supervisor.containers.start import Start
from actors.runners.job_supervisor.containers.volumes import chosen_mounts
from actors.runners.job_supervisor.containers.work import WORK, is_within, normal_path


def is_in_workspace(launch: Launch) -> bool:
    """Return whether a launch's job folder is a workspace."""
    return bool(workspace_named(Path(launch.folder).parent.name))


class WorkspaceFolder(JobFolder):
    """The workspace of a container."""

    def start_of(self, launch: Launch) -> Start:
        """Return where a container starts."""
        assert launch.container is not None, "a launch of this runner has a container"
        own = normal_path(self._image.directory)
        is_taken = is_within(WORK, [own]) or is_within(own, chosen_mounts(launch.container))
        usual = own if self._handle.reads_any_path and not is_taken else WORK
        return Start(normal_path(launch.cwd or usual))

    def mounts_for(self, start: Start) -> list[Volume]:
        """Bring the workspace up to date, and return its further mounts, the outermost first."""
        self._admit_user()
        directory = self._directory_around(start.directory)
        if directory == WORK and not self._handle.reads_any_path:
            return []
        self._refuse_files_in(directory)
        self._update(directory, start)
        if directory == WORK:  # the node has mounted it there
            return []
        return [Volume(str(self._top), directory, is_own=True), *self._volumes_in(directory)]

    def _directory_around(self, start: str) -> str:
        """Return the workspace's path in a container, which may start in one of its folders."""
        own = normal_path(self._image.directory)
        return next((top for top in (WORK, own) if top != "/" and is_within(start, [top])), start)

    def _admit_user(self) -> None:
        """Let a user change the files that commands and other users have left."""
        if self._sent.first_user == self._user:
            return
        if self._user != ROOT:
            open_to_all(self._top.parent, self._change_access, self._check)
        self._record(replace(self._sent, first_user=self._user))

    def _change_access(self, directory: Path, changes: Changes) -> None:
        if not self._handle.reads_any_path:
            raise CannotStartError(
                "this node's containerd can't pass the workspace's files from one user to another; "
                "run the job as root, or as the user of the last container"
            )
        with self._handle.image_folder(self._image, WORK, directory) as engine:
            engine.change_access(directory, changes)
