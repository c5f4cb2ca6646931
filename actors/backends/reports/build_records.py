"""The files in which a job supervisor records its builds. The node's disk cleaner reads them too.

Each built name has a `BuildRecord`, and each job has a file with the id of its image.
"""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from pathlib import Path

import msgspec

from actors import limits
from actors.model.build import is_built


class BuildRecord(msgspec.Struct, frozen=True):
    """The latest build of a name."""

    image: str = ""  # its id; empty until a build has succeeded
    bases: dict[str, str] = {}  # their ids by their names; empty if the engine didn't have one
    uncached_ms: int = 0  # when the latest successful build without the cache began


class BuildRecords:
    """The records beside the directory `images`. Its methods block, and may raise OSError."""

    def __init__(self, images: Path) -> None:
        self._builds = images.with_name("builds")
        self._jobs = images.with_name("built-jobs")

    def of_name(self, name: str) -> BuildRecord | None:
        """Return the record of a name, or None if an earlier release has built it, or nobody."""
        return _read(self._file(name))

    def put(self, name: str, record: BuildRecord) -> None:
        """Replace the record of a name."""
        self._builds.mkdir(exist_ok=True)
        self._file(name).write_bytes(msgspec.json.encode(record))

    def _file(self, name: str) -> Path:
        return self._builds / name.rpartition(":")[2]

    def images_by_base(self) -> dict[str, set[str]]:
        """Return the ids of the images that were built from each base, by the id of the base."""
        images: dict[str, set[str]] = {}
        for record in filter(None, map(_read, self._builds.glob("*"))):
            for base in set(record.bases.values()) - {"", record.image}:
                images.setdefault(base, set()).add(record.image)
        return images

    def image_of_job(self, job: str) -> str:
        """Return the id of the image that a job has used on this node, or ""."""
        with suppress(FileNotFoundError):
            return (self._jobs / job).read_text()
        return ""

    def note_use(self, job: str, image: str) -> None:
        """Record the id of a job's image."""
        self._jobs.mkdir(exist_ok=True)
        (self._jobs / job).write_text(image)

    def tidy(self, has_image: Callable[[str], bool], defined: Iterable[str]) -> None:
        """Forget the oldest jobs, and the old builds that have no image and no definition."""
        newest_first = sorted(self._jobs.glob("*"), key=os.path.getmtime, reverse=True)
        for file in newest_first[limits.BUILD_JOBS :]:
            file.unlink(missing_ok=True)
        for file in set(self._builds.glob("*")) - set(map(self._file, filter(is_built, defined))):
            is_old = time.time() - file.stat().st_mtime >= limits.IMAGE_KEEP_S
            record = _read(file) or BuildRecord()
            if is_old and not (record.image and has_image(record.image)):
                file.unlink(missing_ok=True)


def _read(file: Path) -> BuildRecord | None:
    try:
        return msgspec.json.decode(file.read_bytes(), type=BuildRecord)
    except FileNotFoundError:
        return None
    except msgspec.DecodeError:  # a crash has cut it short
        return BuildRecord()
