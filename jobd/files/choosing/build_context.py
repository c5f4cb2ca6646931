"""Find the files to send for a job's `build`.

As with Docker, only `.dockerignore` counts. Credentials, the repository's history and the downloads
that the job finds in its workspace also stay behind, unless the Dockerfile or a line with `!` in
`.dockerignore` names them. `.jobdignore` only answers the question about a likely name.
"""

from __future__ import annotations

import os
import posixpath
import re
from collections.abc import Callable
from functools import cached_property
from itertools import filterfalse, islice
from pathlib import Path
from stat import S_ISLNK
from typing import Final, NamedTuple

from actors import limits
from actors.core.files.workspace_update import LOCAL_STATE, REPLACED
from actors.core.text.dockerfile import Dockerfile
from actors.errors import InvalidInput
from actors.folders.packing import link_of
from actors.folders.walking import Found, is_folder, reading, walk
from actors.model.build import DOCKERIGNORE, OUTER_DOCKERFILE, dockerfile_in_set
from jobd.files.choosing.credential_names import is_likely, is_login_file
from jobd.files.choosing.dockerignore import DockerIgnore, matches, with_folders
from jobd.files.choosing.ignore import (
    CREDENTIALS,
    ENVIRONMENT,
    IGNORED,
    IgnoreRules,
    holds_credentials,
)
from jobd.files.choosing.ignore_files import ignore_text
from jobd.files.choosing.selection import Selection, check_not_home, check_sendable

_ANY_NAME: Final = ".\1"  # only wildcards match it
_HOW_TO_SEND: Final = f"`!PATH` in {DOCKERIGNORE} sends it"
_CREDENTIALS: Final = f"{CREDENTIALS}; {_HOW_TO_SEND}"
_HISTORY: Final = f"Git's history; `!.git` in {DOCKERIGNORE} sends it"
_OUTER_LINK: Final = "a link that leads out of the folder"
# Installers read these without being told their names.
_PACKAGE_LIST: Final = re.compile(r"requirements.*\.txt|pyproject\.toml|package.*\.json|.*\.lock")


class BuildChoices(NamedTuple):
    """The facts about a job that affect which files its build gets."""

    dockerfile: str  # as it was written
    in_workspace: frozenset[str] = frozenset()  # unchanged downloads from the job's workspace


def select_context(folder: Path, choices: BuildChoices) -> Selection:
    """Return the files of a build. Raises InvalidInput, TooLarge."""
    check_not_home(folder)
    dockerfile = folder / choices.dockerfile
    if not os.path.isfile(dockerfile):  # noqa: PTH113 - never raises
        raise InvalidInput(
            f"there is no {choices.dockerfile} in {folder}",
            remedy="Name the folder that has the Dockerfile. If the file has another name, set "
            "`build.dockerfile`, as in `--dockerfile Containerfile`.",
        )
    rules = _Rules(folder, choices)
    left_out: dict[str, list[str]] = {}

    def keep(path: str, is_a_folder: bool) -> bool:
        if not is_a_folder and path in choices.in_workspace and not rules.may_be_read(path):
            return False
        reason = rules.reason_to_leave_out(path, is_a_folder)
        if reason:
            left_out.setdefault(reason, []).append(f"{path}/" if is_a_folder else path)
        return not reason

    found = list(islice(walk(folder, keep=keep), limits.FILE_SET_ENTRIES + 1))
    if dockerfile_in_set(choices.dockerfile) == OUTER_DOCKERFILE:
        found += walk(dockerfile.resolve(), OUTER_DOCKERFILE)
    check_sendable(folder, found, DOCKERIGNORE)
    # Tools such as wandb leave these links behind, and Docker doesn't send their targets either.
    outer_links = (entry.path for entry in found if _is_outer_link(entry))
    if unneeded := set(filterfalse(rules.is_needed, outer_links)):
        left_out[_OUTER_LINK] = sorted(unneeded)
        found = [entry for entry in found if entry.path not in unneeded]
    around = {part for path in choices.in_workspace for part in with_folders(path)[:-1]}
    found = _without_emptied(found, set(filterfalse(rules.is_needed, around)), rules.ignore)
    return Selection(found, left_out, [])


def named_by_build(folder: Path, choices: BuildChoices) -> Callable[[str], bool]:
    """Return a function that tells whether the Dockerfile or `.dockerignore` names a path."""
    return _Rules(folder, choices).is_needed


class _Rules:
    def __init__(self, folder: Path, choices: BuildChoices) -> None:
        ignore_file = folder / f"{choices.dockerfile}{DOCKERIGNORE}"
        self._has_own_ignore_file = ignore_file.is_file()
        if not self._has_own_ignore_file:
            ignore_file = folder / DOCKERIGNORE
        rules = _read(ignore_file) if ignore_file.is_file() else b""
        self.ignore = DockerIgnore(ignore_text(rules, ignore_file))
        self._folder = folder
        # The engine reads these files even if they are ignored, and then hides them from `COPY`.
        dockerfile = dockerfile_in_set(choices.dockerfile)
        self._required = {*with_folders(dockerfile), dockerfile + DOCKERIGNORE, DOCKERIGNORE}
        copied = Dockerfile(_read(folder / choices.dockerfile)).named_paths()
        self._named = {*copied, *self.ignore.exceptions} - {".", ""}
        self._searched: dict[str, str] = {}  # folders that are left out, but for named contents
        self._whole: set[str] = set()  # private folders that were named, and those inside them

    def reason_to_leave_out(self, path: str, is_a_folder: bool) -> str:
        """Return why a path is left out, or "". Ask about a folder before its contents."""
        if path == DOCKERIGNORE and self._has_own_ignore_file:  # some builders would follow it
            return IGNORED
        if path in self._required:
            return ""
        may_have_exceptions = is_a_folder and self.ignore.may_include_inside(path)
        if self.ignore.excludes(path) and not may_have_exceptions:
            return IGNORED
        return self._private_reason(path, is_a_folder)

    def is_needed(self, path: str) -> bool:
        """Return whether the engine reads a path, or the user has named it."""
        return path in self._required or self._is_named(path)

    def may_be_read(self, path: str) -> bool:
        """Return whether a file may matter to the build itself, and not only to its job."""
        return bool(_PACKAGE_LIST.fullmatch(path)) or any(map(self.is_needed, with_folders(path)))

    def _private_reason(self, path: str, is_a_folder: bool) -> str:
        parent, _, name = path.rpartition("/")
        if parent in self._whole:
            self._whole.add(path)
            return ""
        if parent in self._searched:
            reason = self._searched[parent]
        elif name in (".git", REPLACED, LOCAL_STATE):
            reason = _HISTORY
        elif self._holds_credentials(path, is_a_folder):
            reason = _CREDENTIALS
        elif is_a_folder and os.path.lexists(self._folder / path / "pyvenv.cfg"):
            reason = ENVIRONMENT  # it links to this machine's Python, which no set can hold
        else:
            return ""
        if self._is_named(path):
            self._whole.add(path)
            return ""
        if any(named.startswith(f"{path}/") for named in self._named):
            self._searched[path] = reason
            return ""
        return reason

    def _holds_credentials(self, path: str, is_a_folder: bool) -> bool:
        if holds_credentials(self._folder, path, is_a_folder):
            return True
        if not is_a_folder and is_login_file(path):
            return not self._of_git.tracks(path)
        return (
            is_likely(path)
            and self._of_git.is_doubtful(path, is_a_folder)
            and self._of_git.declines(path, is_a_folder)
        )

    @cached_property
    def _of_git(self) -> IgnoreRules:
        return IgnoreRules(self._folder)

    def _is_named(self, path: str) -> bool:
        """A pattern such as `*.pem` names a file, but one that matches any name doesn't."""
        ordinary = posixpath.join(posixpath.dirname(path), _ANY_NAME)
        return any(matches(named, path) and not matches(named, ordinary) for named in self._named)


def _is_outer_link(entry: Found) -> bool:
    if not S_ISLNK(entry.stat.st_mode):
        return False
    try:
        link_of(entry)
    except InvalidInput:
        return True
    return False


def _read(file: Path) -> bytes:
    with reading(str(file)):
        return file.read_bytes()


def _without_emptied(
    found: list[Found], of_downloads: set[str], ignore: DockerIgnore
) -> list[Found]:
    """Drop the ignored folders that were searched in vain, and those with only downloads.

    Otherwise the first download would change the context, and cause another build.
    """
    needed: set[str] = set()
    for entry in found:
        may_go = is_folder(entry.stat) and (
            entry.path in of_downloads or ignore.excludes(entry.path)
        )
        if not may_go:
            needed.update(with_folders(entry.path))
    return [entry for entry in found if entry.path in needed]
