"""Say when a download leaves the files of two runs in one folder.

Rules:
- Two runs meet in a folder if both have a file of the same name there. A job also meets each job
  that it continues, because it has deleted those files of that job that it lacks.
- The other run's files get a warning if the job lacks them.
- Nothing tells a file that the job has carried along from one that it has written again with the
  same bytes, as trainers do with their settings. Such files therefore count only in a numbered
  series of which the job has written other members. They are named, and get a warning if the job
  has begun that series anew, and has stopped before them.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Mapping
from pathlib import PurePosixPath
from typing import Final

from actors.core.files.workspace_update import REPLACED
from actors.model.notice import Notice
from jobd.files.downloads.received import Received, with_jobs

_NUMBER: Final = re.compile(r"[0-9]+")
_Folders = dict[PurePosixPath, set[str]]  # the jobs whose files are replaced in each


class Mixture:
    """The earlier downloads that a job's files meet. Create it before those are written.

    `earlier` has the job of the last download to the path of each file, or "". The `carried` files
    are as the job has got them from that job.
    """

    def __init__(
        self,
        received: Received,
        job_id: str,
        earlier: Mapping[str, str],
        carried: Iterable[str],
        continues: Callable[[str], bool],
    ) -> None:
        self._received, self._job_id, self._continues = received, job_id, continues
        self._carried = {path: earlier[path] for path in carried}
        self._written = {path: job for path, job in earlier.items() if path not in self._carried}
        self._shared = _by_folder({path: received.last_job_of(path) for path in earlier})
        self._outdated = self._beyond_series()

    def notice(self, is_left_over: Callable[[str], bool], *, in_workspace: bool) -> Notice | None:
        """Name the downloads that have stayed where the runs meet.

        `is_left_over` says whether a path was asked for, but is missing from the new job's files.
        """
        staying = self._outdated | {
            path: job_id
            for path in filter(is_left_over, self._received)
            if self._is_met(path) and (job_id := self._received.job_of(path))
        }
        if not staying:
            return None
        cure = "use --workspace, where each run sees the files of the earlier runs"
        if in_workspace:
            cure = "download an older job into another folder, with --to"
        remedy = f"move them away, or {cure}"
        if self._outdated:
            remedy = "the job started with them, so have your program delete old results first"
        return Notice(
            "mixed_downloads",
            f"these files of another run stay beside the new files: {with_jobs(staying)}",
            remedy,
        )

    def fact(self) -> str:
        """Name the other carried members of a series, if the job has partly replaced their run."""
        rewritten = _by_folder(self._written)
        members = set(filter(None, map(_member_of, self._written)))
        series = {_series_of(member) for member in members}
        files = {
            path: job_id
            for path, job_id in self._carried.items()
            if path not in self._outdated
            and (member := _member_of(path))
            and member not in members
            and _series_of(member) in series
            and any(job_id in jobs for jobs in _around(path, rewritten))
            and not self._continues(job_id)
        }
        return f"these files are unchanged from an earlier run: {with_jobs(files)}" if files else ""

    def _is_met(self, path: str) -> bool:
        other_id = self._received.last_job_of(path)
        if other_id in ("", self._job_id) or path.startswith(f"{REPLACED}/"):
            return False
        met = _around(path, self._shared)
        return any(other_id in jobs or self._continues(other_id) for jobs in met)

    def _beyond_series(self) -> dict[str, str]:
        """Return the carried files with higher numbers than all that the job has written anew."""
        if not self._carried:
            return {}
        ends: dict[str, list[int]] = {}
        begun_anew = set()
        for path, job_id in self._written.items():
            series, numbers = _in_series(path)
            ends[series] = max(numbers, ends.get(series, []))
            if job_id not in ("", self._job_id):
                begun_anew.add(series)
        places = {path: _in_series(path) for path in self._carried}
        return {
            path: self._carried[path]
            for path, (series, numbers) in places.items()
            if series in begun_anew and numbers > ends[series]
        }


def _in_series(path: str) -> tuple[str, list[int]]:
    return _NUMBER.sub("0", path), list(map(int, _NUMBER.findall(path)))


def _member_of(path: str) -> PurePosixPath | None:
    """Return the innermost file or folder of a path that has a number in its name."""
    file = PurePosixPath(path)
    return next((each for each in (file, *file.parents) if _NUMBER.search(each.name)), None)


def _series_of(member: PurePosixPath) -> PurePosixPath:
    return member.with_name(_NUMBER.sub("0", member.name))


def _by_folder(jobs: Mapping[str, str]) -> _Folders:
    found: _Folders = {}
    for path, job_id in jobs.items():
        found.setdefault(PurePosixPath(path).parent, set()).add(job_id)
    return found


def _around(path: str, jobs: _Folders) -> list[set[str]]:
    # The subfolders of the top folder are results of their own.
    folders = PurePosixPath(path).parents[:-1] or (PurePosixPath(),)
    return [jobs[folder] for folder in folders if folder in jobs]
