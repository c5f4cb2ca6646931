"""Decide whether a new file replaces one in a lasting folder, and make room for it.

That folder is a workspace, or the folder of a resumable job. The rules are the same for the files
that you send (`folder_update.py`) and for those of an image (`image_files.py`):

- Each path is compared with the version that the folder last received from the same origin.
- Your edit wins, and the job's version is set aside.
- An unchanged download is no edit. If nobody has listed the downloads, and a file may be one, the
  update stops before it changes anything.

No step follows a link.
"""

from __future__ import annotations

import os
import tempfile
from collections.abc import Callable, Collection, Iterator, Mapping
from pathlib import Path, PurePosixPath

from actors.backends.job_folders.sent_files import FOLDER, Stamp, remove_entry, stamp_at
from actors.core.files.nesting import folders_of
from actors.core.files.work_port import Check
from actors.core.files.workspace_conflicts import unknown_origin
from actors.core.files.workspace_update import REPLACED, Downloads, replaces
from actors.core.job.files.workspace_notices import replaced_notice
from actors.model.notice import Notice


class Updater:
    """One update of the working directory `top`, for the job `job_id`.

    It keeps `received` up to date. The `others` have come from the other origin.
    """

    def __init__(
        self,
        top: Path,
        job_id: str,
        received: dict[str, Stamp],
        others: Mapping[str, Stamp],
        check: Check,
    ) -> None:
        self._top, self._job_id, self._check = top, job_id, check
        self._received, self._others = received, others
        self._aside: Path | None = None
        self._replaced: list[str] = []

    def moving(
        self,
        new: Mapping[str, Stamp],
        downloads: Downloads | None,
        is_result: Callable[[str], bool],
        is_same: Callable[[str], bool],
    ) -> list[str]:
        """Return the entries that must move in. The others count as received. Raises Conflict.

        `is_result` says whether a path is an artifact. `is_same` compares a new file's contents.
        """
        known = downloads or Downloads()
        # A folder without its downloads could pass for a checkpoint.
        never_returning = {*known.own, *folders_of(known.own)} if new else set()
        moving, doubtful = [], []
        for path, stamp in sorted(new.items()):
            self._check()
            there, received = stamp_at(self._top, path), self._received.get(path)
            version = received.version if received else None
            if there is None and path in never_returning:
                must_move = False
            elif stamp == FOLDER:
                must_move = FOLDER not in (there, received)
            elif there is None or self.is_as_received(path, there):
                must_move = replaces("sent", version, stamp.version, is_download=False)
            else:
                is_download = path in known.own or path in known.others
                is_edit = replaces("written", version, stamp.version, is_download=is_download)
                must_move = is_edit and not is_same(path)
                if must_move and downloads is None and (received is None or is_result(path)):
                    doubtful.append(path)
            if must_move:
                moving.append(path)
            elif version != stamp.version and (stamp != FOLDER or there == FOLDER):
                self._received[path] = stamp.unplaced()
        if doubtful:
            raise unknown_origin(doubtful)
        return moving

    def is_as_received(self, path: str, there: Stamp) -> bool:
        """Return whether a file has come from you or from an image, and not from a job."""
        known = self._received.get(path), self._others.get(path)
        return any(stamp and stamp[:2] == there[:2] for stamp in known)

    def is_written(self, path: str) -> bool:
        """Return whether a path has a file or a link that a job has written."""
        there = stamp_at(self._top, path)
        return there is not None and there != FOLDER and not self.is_as_received(path, there)

    def delete(self, path: str) -> None:
        """Remove an entry that is as it was received. A folder stays unless it is empty."""
        self._check()
        there = stamp_at(self._top, path)
        if there is not None and self.is_as_received(path, there):
            remove_entry(self._top / path, is_a_folder=there == FOLDER)

    def clear_way(self, path: str, new: Stamp) -> None:
        """Leave only folders above the place of a new entry, and nothing else in that place."""
        self._check()
        for above in map(str, reversed(PurePosixPath(path).parents[:-1])):
            if stamp_at(self._top, above) != FOLDER:
                self.make_room(above)
        if stamp_at(self._top, path) != FOLDER or new != FOLDER:
            self.make_room(path)

    def make_room(self, path: str) -> None:
        """Delete a file that was merely received, and set aside anything else."""
        if (there := stamp_at(self._top, path)) is None:
            return
        if there != FOLDER and self.is_as_received(path, there):
            (self._top / path).unlink()
        elif there == FOLDER and not any((self._top / path).iterdir()):
            (self._top / path).rmdir()
        else:
            target = self._aside_folder() / path
            target.parent.mkdir(parents=True, exist_ok=True)
            (self._top / path).rename(target)
            self._replaced.append(path)

    def _aside_folder(self) -> Path:
        if self._aside is None:
            top = self._top / REPLACED
            if stamp_at(self._top, REPLACED) not in (None, FOLDER):  # a link could lead anywhere
                top.rename(top.with_name(f"{REPLACED}-{os.urandom(4).hex()}"))
            top.mkdir(exist_ok=True)
            self._aside = Path(tempfile.mkdtemp(prefix=f"{self._job_id}-", dir=top))
        return self._aside

    def notices(self, seen: Collection[str] = ()) -> Iterator[Notice]:
        """Name the files that were set aside, unless you have `seen` them in a download."""
        if self._aside and (unseen := [path for path in self._replaced if path not in seen]):
            yield replaced_notice(unseen, f"{REPLACED}/{self._aside.name}")
