"""Decide which contents of a folder are left out when the folder is sent.

The first of these rules that applies to a path decides:
- A match in a `.jobdignore` sends it or leaves it out. A pattern that also matches ordinary names,
  such as `!data/**`, doesn't send credentials or files that no job needs. `!data/` also sets aside
  Git's outer rules.
- It is left out if Git ignores it: it isn't tracked, and an ignore rule matches it or its folder.
- It is left out if it holds credentials according to `credential_names`, or if no job needs it.

Inside a repository, the ignore files above the folder count too. A repository inside the folder has
its own tracked files and its own rules. The rules around it come after these, so that making a
folder a repository can't expose an untracked file.
"""

from __future__ import annotations

import os
import posixpath
import re
import sys
import unicodedata
from functools import lru_cache
from itertools import accumulate
from pathlib import Path, PurePath
from typing import Final, Literal, NamedTuple

from actors.core.files.workspace_update import LOCAL_STATE, REPLACED
from actors.model.notice import Notice
from jobd.files.choosing.credential_names import CERTAIN, is_likely, is_login_file
from jobd.files.choosing.ignore_files import IgnoreFile, excludes, read_ignore_file
from jobd.files.choosing.repository import Repository, is_repository, read_repository

JOBDIGNORE: Final = ".jobdignore"
GITIGNORE: Final = ".gitignore"
IGNORED: Final = "ignored"
CREDENTIALS: Final = "may contain credentials"
ENVIRONMENT: Final = "installed packages"
# The real paths at which this program keeps data that no job needs, such as a site's uploads.
data_folders: Final[set[Path]] = set()

_HISTORY: Final = re.compile(r"\.git|\.hg|\.svn")
_NEVER_NEEDED: Final = re.compile(
    rf"{_HISTORY.pattern}|__pycache__|\.DS_Store|\.jobd-[0-9a-f]{{16}}\.part|{re.escape(REPLACED)}"
    rf"|{re.escape(LOCAL_STATE)}"
)
_PRIVATE: Final = re.compile(rf"{re.escape(LOCAL_STATE)}|{_HISTORY.pattern}|(?i:{CERTAIN.pattern})")
_ANY_NAME: Final = "\1" * 8  # only wildcards match it

# Which patterns of the folders above apply. `specific` omits those for all contents, as `data/*`,
# and `none` also omits the other patterns of Git.
Above = Literal["all", "specific", "none"]


class _Rules(NamedTuple):
    """The rules for the contents of one folder. Each list has the strongest file first."""

    of_jobd: list[IgnoreFile]
    of_git: list[IgnoreFile]
    repository: Repository | None = None
    start: int = 0  # the index in a path at which the repository's own paths begin
    is_ignored: bool = False  # Git ignores the folder, so it lists only the tracked files there


class IgnoreRules:
    """The rules of one folder tree. Its methods raise InvalidInput if the rules can't be read.

    Internally, paths begin at the top of the repository that contains the folder, if there is one.
    Without one, the rules above the folder count only up to `top`.
    """

    def __init__(self, folder: Path, above: Above = "all", top: Path | None = None) -> None:
        self.notices: list[Notice] = []
        self._top = next(filter(is_repository, (folder, *folder.parents)), top or folder)
        self._names = folder.relative_to(self._top).parts
        self._rules: dict[str, _Rules] = {}
        self._left_out = {"": ""}  # the outermost part of each folder's path
        self._withheld = {"": ""}  # the reason for each folder
        if self._names:
            self._lift_exclusions(above)

    def reason_to_leave_out(self, path: str, is_folder: bool, *, asks_git: bool = True) -> str:
        """Return why a path in the folder is left out, or an empty text if it is sent."""
        path = "/".join((*self._names, path))
        rules = self._rules_in(path.rpartition("/")[0])
        chosen = excludes(rules.of_jobd, spelled(path), is_folder)
        if chosen or (chosen is None and asks_git and self._git_ignores(rules, path, is_folder)):
            return IGNORED
        if reason := self._default_reason(rules, path, is_folder):
            return "" if _is_asked_for(rules, path, is_folder) else reason
        return ENVIRONMENT if chosen is None and is_folder and self._is_environment(path) else ""

    def reason_to_withhold(self, path: str, is_folder: bool) -> str:
        """Return why a path that you have sent or downloaded stays behind. It needn't exist.

        Git's rules are no such reason.
        """
        parent = path.rpartition("/")[0]
        if parent not in self._withheld:
            self._withheld[parent] = self.reason_to_withhold(parent, True)
        return self._withheld[parent] or self.reason_to_leave_out(path, is_folder, asks_git=False)

    def is_ordinary(self, path: str) -> bool:
        """Return whether a path would be sent if no ignore file named it."""
        path = "/".join((*self._names, path))
        rules, is_folder = self._rules_in(path.rpartition("/")[0]), (self._top / path).is_dir()
        return not (self._default_reason(rules, path, is_folder) or self._is_environment(path))

    def leaves_out(self, path: PurePath) -> bool:
        """Return whether a path inside the folder is left out, by itself or with a parent."""
        return any(
            self.reason_to_leave_out(
                each.as_posix(), (self._top.joinpath(*self._names, each)).is_dir()
            )
            for each in (path, *path.parents[:-1])
        )

    def outermost_left_out(self, path: str, is_folder: bool) -> str:
        """Return the first part of a path that is left out, or "". The path needn't exist."""
        parent = path.rpartition("/")[0]
        if parent not in self._left_out:
            self._left_out[parent] = self.outermost_left_out(parent, True)
        if outer := self._left_out[parent]:
            return outer
        return path if self.reason_to_leave_out(path, is_folder) else ""

    def is_in_inner_repository(self, path: str) -> bool:
        """Return whether a path belongs to another repository than the folder does."""
        parent = "/".join((*self._names, path)).rpartition("/")[0]
        own = self._rules_in("/".join(self._names))
        return self._rules_in(parent).repository is not own.repository

    def tracks(self, path: str) -> bool:
        """Return whether Git tracks a file."""
        path = "/".join((*self._names, path))
        return self._is_tracked(self._rules_in(path.rpartition("/")[0]), path, False)

    def is_doubtful(self, path: str, is_folder: bool) -> bool:
        """Return whether a path has a likely name for credentials, and Git doesn't track it.

        A folder such as `src/token` is ordinary, unless Git ignores it by its own name.
        """
        if not is_likely(path):
            return False
        if not is_folder:
            return not self.tracks(path)
        path = "/".join((*self._names, path))
        rules = self._rules_in(path.rpartition("/")[0])
        return not rules.is_ignored and self._git_ignores(rules, path, True)

    def asks_for(self, path: str, is_folder: bool) -> bool:
        """Return whether `.jobdignore` sends a path, with a pattern that no ordinary name fits."""
        path = "/".join((*self._names, path))
        return _is_asked_for(self._rules_in(path.rpartition("/")[0]), path, is_folder)

    def declines(self, path: str, is_folder: bool) -> bool:
        """Return whether `.jobdignore` has a pattern that leaves out this very path."""
        path = "/".join((*self._names, path))
        rules = self._rules_in(path.rpartition("/")[0])
        return bool(excludes(rules.of_jobd, spelled(path), is_folder))

    def _default_reason(self, rules: _Rules, path: str, is_folder: bool) -> str:
        name = path.rpartition("/")[2]
        if _NEVER_NEEDED.fullmatch(name) or (is_folder and self._top / path in data_folders):
            return IGNORED
        if holds_credentials(self._top, path, is_folder):
            return CREDENTIALS
        is_login = not is_folder and is_login_file(path)
        return CREDENTIALS if is_login and not self._is_tracked(rules, path, False) else ""

    def _git_ignores(self, rules: _Rules, path: str, is_folder: bool) -> bool:
        is_tracked = self._is_tracked(rules, path, is_folder)
        return not is_tracked and _git_excludes(rules, path, is_folder)

    def _has(self, folder: str, *names: str) -> bool:
        return any(os.path.lexists(self._top / folder / name) for name in names)

    def _is_environment(self, path: str) -> bool:
        name = path.rpartition("/")[2]
        return name == "node_modules" or self._has(path, "pyvenv.cfg", "conda-meta")

    def _is_tracked(self, rules: _Rules, path: str, is_folder: bool) -> bool:
        repository, own = rules.repository, spelled(path)[rules.start :]
        if repository is None:
            return False
        if not is_folder:
            return repository.tracks(own)
        return repository.tracks_inside(own) or (repository.tracks(own) and self._has(path, ".git"))

    def _lift_exclusions(self, above: Above) -> None:
        """Set aside the patterns that exclude the folder itself, because the user has named it."""
        folders = list(accumulate(self._names, "{}/{}".format))
        in_git = [spelled(each) for each in folders]
        for folder in folders:  # from the top, which keeps the recursion shallow
            rules = self._rules_in(folder)
        outer = [self._rules_in(each).of_jobd for each in ("", *folders[:-1])]
        if any(excludes(files, path, True) for files, path in zip(outer, in_git, strict=True)):
            of_jobd = [file.without_exclusions_of(in_git) for file in rules.of_jobd]
            rules = rules._replace(of_jobd=of_jobd)
        if above != "all":
            rules = _without_outer_patterns(rules, in_git, above)
        elif rules.is_ignored and not self._is_tracked(rules, folder, True):
            of_git = [file.without_exclusions_of(in_git) for file in rules.of_git]
            rules = rules._replace(of_git=of_git, is_ignored=False)
        self._rules[folder] = rules

    def _rules_in(self, folder: str) -> _Rules:
        if folder not in self._rules:
            self._rules[folder] = self._read_rules(folder)
        return self._rules[folder]

    def _read_rules(self, folder: str) -> _Rules:
        place, start, rules = self._top / folder, 0, _Rules([], [])
        if folder:
            start, rules = len(spelled(folder)) + 1, self._rules_in(folder.rpartition("/")[0])
            rules = _inherited(rules, folder)
        files = [place / GITIGNORE]
        if is_repository(place):
            repository = read_repository(place, "" if folder else "/".join(self._names))
            rules = rules._replace(repository=repository, start=start)
            files += repository.exclude_files
            self.notices += repository.notices
        folds = rules.repository is not None and rules.repository.ignores_case
        of_git = [
            own for file in files for own in read_ignore_file(file, start, ignores_case=folds)
        ]
        of_jobd = read_ignore_file(place / JOBDIGNORE, start)
        return rules._replace(of_jobd=of_jobd + rules.of_jobd, of_git=of_git + rules.of_git)


def holds_credentials(top: Path, path: str, is_folder: bool) -> bool:
    """Return whether a path below `top` usually holds credentials."""
    if CERTAIN.fullmatch(path.rpartition("/")[2]):
        return True
    return is_folder and os.path.lexists(top / path / "admin.token")  # a node's data directory


def is_in_credentials(path: Path) -> bool:
    """Return whether the names in a path outside any project suggest credentials."""
    return is_login_file(path.name) or any(map(CERTAIN.fullmatch, path.parts))


def is_never_needed(path: str) -> bool:
    """Return whether nobody expects a path in a job, as with `.git` or `__pycache__`."""
    return bool(_NEVER_NEEDED.fullmatch(PurePath(path).name))


def private_part(path: str) -> str:
    """Return the start of a path up to a name such as `.git` or `.env`, or an empty text."""
    folder, _, name = path.rpartition("/")
    if folder and (outer := _private_part_of_folder(folder)):
        return outer
    return path if _PRIVATE.fullmatch(name) else ""


# A download may have 100,000 files, in far fewer folders.
_private_part_of_folder: Final = lru_cache(maxsize=256)(private_part)


def _inherited(rules: _Rules, folder: str) -> _Rules:
    """Return the rules that a folder gets from the folder around it."""
    is_excluded, in_git = _git_excludes(rules, folder, True), spelled(folder)
    if excludes(rules.of_jobd, in_git, True) is not False:
        return rules._replace(is_ignored=is_excluded)
    others = [file.without_inclusions_of([in_git]) for file in rules.of_jobd]
    if excludes(others, in_git, True):  # as after `/*`, the `!` only undoes that exclusion
        return rules._replace(is_ignored=False)
    return rules._replace(of_git=[], is_ignored=False)


def _without_outer_patterns(rules: _Rules, folders: list[str], above: Above) -> _Rules:
    """Return the rules for the last of these nested folders, without some from the others."""
    whole = [*folders, f"{folders[-1]}/{_ANY_NAME}"]

    def lifted(files: list[IgnoreFile], keeps_specific: bool) -> list[IgnoreFile]:
        own = [file for file in files if file.start > len(folders[-1])]
        outer = files[len(own) :] if keeps_specific else []
        return own + [file.without_exclusions_of(whole) for file in outer]

    of_jobd, of_git = lifted(rules.of_jobd, True), lifted(rules.of_git, above == "specific")
    return rules._replace(of_jobd=of_jobd, of_git=of_git, is_ignored=False)


def _is_asked_for(rules: _Rules, path: str, is_folder: bool) -> bool:
    """Return whether `.jobdignore` sends a path with a pattern that matches no ordinary name."""
    folder, name = posixpath.split(path := spelled(path))
    names = (f".{_ANY_NAME}", _ANY_NAME + posixpath.splitext(name)[1])
    usual = (each for each in names if not (CERTAIN.fullmatch(each) or is_login_file(each)))
    ordinary = [posixpath.join(folder, each) for each in usual]
    specific = [file.without_inclusions_of(ordinary) for file in rules.of_jobd]
    return excludes(specific, path, is_folder) is False


def _git_excludes(rules: _Rules, path: str, is_folder: bool) -> bool:
    return rules.is_ignored or bool(excludes(rules.of_git, spelled(path), is_folder))


def spelled(path: str) -> str:
    """Return a path as Git spells it. On macOS, Git composes the accents in file names."""
    return unicodedata.normalize("NFC", path) if sys.platform == "darwin" else path
