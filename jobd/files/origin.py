"""Find out where work is sent from: the folder, its commit, and whether it has edits."""

from __future__ import annotations

import os
import re
from contextlib import suppress
from functools import partial
from pathlib import Path, PurePath
from subprocess import SubprocessError
from typing import Any, Final

from msgspec.structs import replace

from actors.errors import InvalidInput
from actors.model.origin import Origin
from jobd.files.choosing.ignore import IgnoreRules
from jobd.files.choosing.repository import is_repository, run_git
from jobd.files.local_paths import local_build, map_files, map_jobs

_TIMEOUT_S: Final = 5  # work is sent without its commit rather than late
_STATUS: Final = (
    *("--no-optional-locks", "status", "--porcelain=v2", "--branch", "--no-ahead-behind"),
    *("--no-renames", "--untracked-files=no", "--ignore-submodules=dirty", "--", "."),
)
_UNTRACKED: Final = (
    *("ls-files", "-z", "--others", "--exclude-standard"),
    *("--exclude=.*", "--exclude=node_modules", "--exclude=site-packages"),
)
_CODE: Final = re.compile(
    r"(\.(py|sh|bash|[cm]?[jt]s|r|jl|rb|pl|lua|go|rs|c|cc|cpp|cu|h)|dockerfile|makefile)$",
    re.IGNORECASE,
)
_EXAMINED_FILES: Final = 1000  # a folder of data may have millions
_COMMIT: Final = re.compile(r"^# branch\.oid ([0-9a-f]+)$", re.MULTILINE)
_CHANGE: Final = re.compile(r"^[^#]", re.MULTILINE)
_OWN_FILTER: Final = re.compile(r"^(?:local|worktree)\t(filter\..*)$", re.MULTILINE)


def origin_of(folder: Path) -> Origin:
    """Return a folder's origin. It has no commit unless Git can tell one.

    Changes of tracked files count as edits, and so does untracked code. Other untracked files
    don't, because every download of a result would then look like an edit.
    """
    folder = Path(os.path.realpath(folder))
    name = os.fsencode(folder).decode(errors="replace")
    if any(map(is_repository, (folder, *folder.parents))):
        with suppress(OSError, SubprocessError, InvalidInput):
            if commit := _COMMIT.search(status := _status(folder)):
                has_edits = bool(_CHANGE.search(status)) or _has_untracked_code(folder)
                return Origin(name, commit[1], has_edits=has_edits)
    return Origin(name)


def submitted_here(origin: Origin) -> Origin:
    """Return an origin that also names the current folder, if that is another one."""
    with suppress(FileNotFoundError):  # a deleted folder has no path
        if (here := os.path.realpath(".")) != origin.folder:
            return replace(origin, submitted_in=here)
    return origin


def sending_folder(spec: Any, start: Path) -> Path:
    """Return the folder that a spec sends as its project or working directory, or else `start`."""
    found: list[Any] = []

    def note(source: str, target: str | None) -> None:
        found.extend([source] if PurePath(target or source) == PurePath() else [])

    def look(job: dict[str, Any]) -> dict[str, Any]:
        found.extend((job.get("project"), job.get("workspace"), local_build(job).get("context")))
        return map_files(job, note)

    map_jobs(spec, look)
    named = (start / os.path.expanduser(e) for e in found if isinstance(e, str | os.PathLike))  # noqa: PTH111
    return Path(os.path.realpath(next(filter(os.path.isdir, named), start)))


def _status(folder: Path) -> str:
    """Return Git's status, without running the filters that the repository itself defines."""
    git = partial(run_git, folder, timeout_s=_TIMEOUT_S)
    settings = os.fsdecode(git("config", "--list", "--show-scope", "--name-only"))
    filters = _OWN_FILTER.findall(settings)
    if any("=" in key for key in filters):  # `-c` can't name such a key
        return ""
    return os.fsdecode(git(*(word for key in filters for word in ("-c", f"{key}=")), *_STATUS))


def _has_untracked_code(folder: Path) -> bool:
    """Return whether a job would get code from this folder that Git doesn't track yet."""
    paths = os.fsdecode(run_git(folder, *_UNTRACKED, timeout_s=_TIMEOUT_S)).split("\0")
    code = [path for path in paths if _CODE.search(path)]
    without_suffix = [path for path in paths if "." not in path.rpartition("/")[2]]
    code += [path for path in without_suffix[:_EXAMINED_FILES] if _has_shebang(folder / path)]
    if not code:
        return False
    rules = IgnoreRules(folder)
    return any(not rules.leaves_out(PurePath(path)) for path in code[:_EXAMINED_FILES])


def _has_shebang(path: Path) -> bool:
    with suppress(OSError):
        if path.is_file():  # opening a link to a pipe would block
            with path.open("rb") as file:
                return file.read(2) == b"#!"
    return False
