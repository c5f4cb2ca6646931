"""Decide which contents of a folder are left out when the folder is sent.

The first of these rules that applies to a path decides:
I1  A match in a `.jobdignore` sends it or leaves it out.
I2  It is left out if Git ignores it: it isn't tracked, and an ignore rule matches it or its folder.
I3  It is left out if it usually holds credentials, or if no job needs it.

Inside a repository, the ignore files above the folder count too. A repository inside the folder has
its own tracked files and its own rules. The rules around it come after these, so that making a
folder a repository can't expose an untracked file.
"""

from __future__ import annotations

import os
import re
import sys
import unicodedata
from itertools import accumulate
from pathlib import Path
from typing import Final, NamedTuple

from jobd.files.ignore_files import IgnoreFile, excludes, read_ignore_file
from jobd.files.repository import Repository, is_repository, read_repository

JOBDIGNORE: Final = ".jobdignore"
GITIGNORE: Final = ".gitignore"
IGNORED: Final = "ignored"
CREDENTIALS: Final = "may contain credentials"
ENVIRONMENT: Final = "installed packages"

_NEVER_NEEDED: Final = re.compile(
    r"\.git|\.hg|\.svn|__pycache__|\.DS_Store|\.jobd-[0-9a-f]{16}\.part"
)
_CREDENTIALS: Final = re.compile(
    r"\.env(\.(?!(example|sample|template)$).+)?|\.envrc|\.netrc|\.npmrc|\.pypirc|\.git-credentials"
    r"|\.ssh|\.aws|\.gnupg|\.kube|id_(rsa|dsa|ecdsa|ed25519)|.+\.(pem|key|p12|pfx|curve|token)",
    re.IGNORECASE,
)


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
    """

    def __init__(self, folder: Path) -> None:
        self.warnings: list[str] = []
        self._top = next(filter(is_repository, (folder, *folder.parents)), folder)
        self._names = folder.relative_to(self._top).parts
        self._rules: dict[str, _Rules] = {}
        if self._names:
            self._lift_exclusions()

    def reason_to_leave_out(self, path: str, is_folder: bool) -> str:
        """Return why a path in the folder is left out, or an empty text if it is sent."""
        path = "/".join((*self._names, path))
        parent, _, name = path.rpartition("/")
        rules = self._rules_in(parent)
        chosen = excludes(rules.of_jobd, _spelled(path), is_folder)
        if chosen is not None:
            return IGNORED if chosen else ""
        if _NEVER_NEEDED.fullmatch(name) or (
            not self._is_tracked(rules, path, is_folder) and _git_excludes(rules, path, is_folder)
        ):
            return IGNORED
        if _CREDENTIALS.fullmatch(name) or (is_folder and self._has(path, "admin.token")):
            return CREDENTIALS  # a folder with admin.token is the data directory of a node
        if is_folder and (name == "node_modules" or self._has(path, "pyvenv.cfg", "conda-meta")):
            return ENVIRONMENT
        return ""

    def _has(self, folder: str, *names: str) -> bool:
        return any(os.path.lexists(self._top / folder / name) for name in names)

    def _is_tracked(self, rules: _Rules, path: str, is_folder: bool) -> bool:
        repository, own = rules.repository, _spelled(path)[rules.start :]
        if repository is None:
            return False
        if not is_folder:
            return repository.tracks(own)
        return repository.tracks_inside(own) or (repository.tracks(own) and self._has(path, ".git"))

    def _lift_exclusions(self) -> None:
        """Set aside the patterns that exclude the folder itself, because the user has named it."""
        folders = list(accumulate(self._names, "{}/{}".format))
        spelled = [_spelled(each) for each in folders]
        for folder in folders:  # from the top, which keeps the recursion shallow
            rules = self._rules_in(folder)
        above = [self._rules_in(each).of_jobd for each in ("", *folders[:-1])]
        if any(excludes(files, path, True) for files, path in zip(above, spelled, strict=True)):
            of_jobd = [file.without_exclusions_of(spelled) for file in rules.of_jobd]
            rules = rules._replace(of_jobd=of_jobd)
        if rules.is_ignored and not self._is_tracked(rules, folder, True):
            of_git = [file.without_exclusions_of(spelled) for file in rules.of_git]
            rules = rules._replace(of_git=of_git, is_ignored=False)
            self.warnings.append(f"Git ignores {folder}/, but it is sent because you named it")
        self._rules[folder] = rules

    def _rules_in(self, folder: str) -> _Rules:
        if folder not in self._rules:
            self._rules[folder] = self._read_rules(folder)
        return self._rules[folder]

    def _read_rules(self, folder: str) -> _Rules:
        place, start, rules = self._top / folder, 0, _Rules([], [])
        if folder:
            start, rules = len(_spelled(folder)) + 1, self._rules_in(folder.rpartition("/")[0])
            is_chosen = excludes(rules.of_jobd, _spelled(folder), True) is False
            rules = rules._replace(is_ignored=not is_chosen and _git_excludes(rules, folder, True))
        files = [place / GITIGNORE]
        if is_repository(place):
            repository = read_repository(place, "" if folder else "/".join(self._names))
            rules = rules._replace(repository=repository, start=start)
            files += repository.exclude_files
            self.warnings += filter(None, [repository.warning])
        folds = rules.repository is not None and rules.repository.ignores_case
        of_git = [
            own for file in files for own in read_ignore_file(file, start, ignores_case=folds)
        ]
        of_jobd = read_ignore_file(place / JOBDIGNORE, start)
        return rules._replace(of_jobd=of_jobd + rules.of_jobd, of_git=of_git + rules.of_git)


def _git_excludes(rules: _Rules, path: str, is_folder: bool) -> bool:
    return rules.is_ignored or bool(excludes(rules.of_git, _spelled(path), is_folder))


def _spelled(path: str) -> str:
    """Return a path as Git spells it. On macOS, Git composes the accents in file names."""
    return unicodedata.normalize("NFC", path) if sys.platform == "darwin" else path
