"""Warn when a download leaves the files of two runs in one folder."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from pathlib import PurePosixPath

from actors.core.files.workspace_update import REPLACED
from actors.model.notice import Notice
from jobd.files.received import Received, with_jobs


class Mixture:
    """The earlier downloads that a job's files meet. Create it before those are written.

    Two runs meet in a folder if both have a file of the same name there. A job also meets each
    job that it `continues`, because it has deleted those files of that job that it lacks.
    """

    def __init__(
        self,
        received: Received,
        job_id: str,
        files: Iterable[str],
        continues: Callable[[str], bool],
    ) -> None:
        self._received, self._job_id, self._continues = received, job_id, continues
        self._jobs_by_folder: dict[PurePosixPath, set[str]] = {}
        for path in files:
            jobs = self._jobs_by_folder.setdefault(PurePosixPath(path).parent, set())
            jobs.add(received.last_job_of(path))

    def notice(self, is_left_over: Callable[[str], bool], *, in_workspace: bool) -> Notice | None:
        """Name the downloads that have stayed where the runs meet.

        `is_left_over` says whether a path was asked for, but is missing from the new job's files.
        """
        staying = {
            path: job_id
            for path in filter(is_left_over, self._received)
            if self._is_met(path) and (job_id := self._received.job_of(path))
        }
        if not staying:
            return None
        cure = "use --workspace, where each run sees the files of the earlier runs"
        if in_workspace:
            cure = "download an older job into another folder, with --to"
        return Notice(
            "mixed_downloads",
            f"these files of another run stay beside the new files: {with_jobs(staying)}",
            f"move them away, or {cure}",
        )

    def _is_met(self, path: str) -> bool:
        other_id = self._received.last_job_of(path)
        if other_id in ("", self._job_id) or path.startswith(f"{REPLACED}/"):
            return False
        # The subfolders of the top folder are results of their own.
        folders = PurePosixPath(path).parents[:-1] or (PurePosixPath(),)
        met = [self._jobs_by_folder[folder] for folder in folders if folder in self._jobs_by_folder]
        return any(other_id in jobs or self._continues(other_id) for jobs in met)
