"""Decide which local folders a job gets for its artifacts, even if their files stay behind."""

from __future__ import annotations

import os
import posixpath
import re
import shlex
from collections.abc import Container, Iterator
from contextlib import suppress
from pathlib import Path, PurePosixPath
from typing import Any, Final, NamedTuple

from actors.core.files.patterns import Patterns
from actors.model.notice import Notice
from jobd.files.choosing.ignore import private_part
from jobd.files.downloads.earlier_downloads import named_folders
from jobd.files.downloads.received import Received
from jobd.files.local_paths import artifact_paths, entries_with
from jobd.files.sizes import some_of

_SCRIPT: Final = re.compile(r"[\w./-]+\.(?:py|sh)\b")
_SCRIPT_BYTES: Final = 2**18
_MAKES_FOLDERS: Final = re.compile("mkdir|makedirs")


class OutputFolders(NamedTuple):
    """The local folders at the paths of a job's artifacts."""

    made: tuple[str, ...] = ()  # they exist in the job; each comes after its parent
    missed: tuple[str, ...] = ()  # they don't, but the job's script seems to need them

    def without(self, brought: Patterns) -> OutputFolders:
        """Leave out the folders that a job gets in another way."""
        made, missed = (tuple(path for path in paths if not brought.covers(path)) for paths in self)
        return OutputFolders(made, missed)

    def notices(self, sent: Container[str]) -> Iterator[Notice]:
        """Warn that a job may fail when it saves its result."""
        if missing := [f"{path}/" for path in self.missed if path not in sent]:
            yield Notice(
                "missing_output_folder",
                f"the job seems to use {some_of(missing)}, which it doesn't get, because none of "
                "your files there are sent",
                f"to get an empty folder, name it among the artifacts, as in "
                f"`--get {shlex.quote(missing[0])}`",
            )


def output_folders(top: Path, place: str, jobs: list[dict[str, Any]]) -> OutputFolders:
    """Return the folders for artifacts that the user has made in `top`, which jobs get at `place`.

    A job that has created a folder will do so again, and may take an empty one for its results.
    For the same reason, an unnamed subfolder with the user's own files gets no empty stand-in.
    """
    artifacts = [path for job in jobs for path in artifact_paths(job)]
    if not (named := named_folders(top, artifacts, place)):
        return OutputFolders()
    received, patterns = Received(top), Patterns(artifacts)
    made, full = [path for path in named if not received.has_folder(path)], list[str]()
    for path in made:  # the list grows
        if patterns.covers(posixpath.join(place, path)):
            for inner in _subfolders(path, received):
                if inner not in named:
                    (full if _has_own_files(inner, received) else made).append(inner)
    missed = _used_by(jobs, top, _free(tuple(full), place, jobs)) if full else ()
    return OutputFolders(_free(tuple(made), place, jobs), missed)


def _subfolders(folder: str, received: Received) -> Iterator[str]:
    """Yield the subfolders that no download has created."""
    _, names, _ = next(os.walk(received.folder / folder), ("", [], []))
    for path in sorted(f"{folder}/{name}" for name in names):
        if not ((received.folder / path).is_symlink() or received.has_folder(path)):
            yield path


def _has_own_files(folder: str, received: Received) -> bool:
    """Hidden files, such as `.gitkeep`, don't count."""
    for parent, _, names in os.walk(received.folder / folder):
        inner = Path(parent).relative_to(received.folder).as_posix()
        if any(name[0] != "." and f"{inner}/{name}" not in received for name in names):
            return True
    return False


def _free(folders: tuple[str, ...], place: str, jobs: list[dict[str, Any]]) -> tuple[str, ...]:
    """Leave out the places of datasets, and folders such as `.git`, which must not seem sent."""
    datasets = [entry for job in jobs for entry in entries_with("dataset", job)]
    taken = Patterns(str(entry.get("target") or entry["dataset"]) for entry in datasets)
    free = (path for path in folders if not taken.covers(str(PurePosixPath(place, path))))
    return tuple(path for path in free if not private_part(path))


def _used_by(jobs: list[dict[str, Any]], top: Path, folders: tuple[str, ...]) -> tuple[str, ...]:
    """Guess the folders in which a command or its script names a file, without creating folders."""
    texts = (_command_with_scripts(job, top) for job in jobs)
    text = "\n".join(text for text in texts if not _MAKES_FOLDERS.search(text))
    return tuple(path for path in folders if re.search(rf"(?<![\w-]){re.escape(path)}/\S", text))


def _command_with_scripts(job: dict[str, Any], top: Path) -> str:
    texts = [str(job.get(key, "")) for key in ("shell", "cmd", "entrypoint", "command", "args")]
    for name in _SCRIPT.findall(" ".join(texts)):
        with suppress(OSError):
            if (top / name).is_file():
                with (top / name).open(errors="replace") as script:
                    texts.append(script.read(_SCRIPT_BYTES))
    return "\n".join(texts)
