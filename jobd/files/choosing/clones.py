"""Recognize a local file that a job also gets from Git, because it lies in a clone."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

from actors.errors import InvalidInput
from jobd.files.choosing.repository import is_repository, read_repository, remotes_of

# The user's part is as short as possible, so that an `@` in a query doesn't end it. A password with
# a delimiter leaves no valid host, and is therefore skipped too.
_HOST: Final = r"(?:.*?@)??(\[[\da-f:.]*\]|[^/:?#@]*)"
_PATH: Final = r"/*([^?#@]*?)(?:\.git)?/*(?:[?#].*)?"
_URL: Final = re.compile(rf"(?:\w+::)?[\w+]+://{_HOST}(?::\d*)?(?![^/?#]){_PATH}", re.DOTALL)
_SHORT_FORM: Final = re.compile(rf"(?!.*://|[\w+.-]+::){_HOST}(?![^/:]):?{_PATH}", re.DOTALL)


def git_entries(files: Any) -> list[dict[str, Any]]:
    """Return the entries of a written `files` that name a repository."""
    entries = files if isinstance(files, list) else ()
    return [each for each in entries if isinstance(each, dict) and isinstance(each.get("git"), str)]


def place_in_commit(file: Path, entries: Iterable[Mapping[str, Any]]) -> str:
    """Return the path at which these entries give a job a tracked file, or an empty text."""
    file = file.resolve()
    if (top := next(filter(is_repository, file.parents), None)) is None:
        return ""
    path = file.relative_to(top).as_posix()
    with suppress(OSError, ValueError, InvalidInput):
        remotes = set(map(identity_of, remotes_of(top))) - {()}
        found = [each for each in entries if identity_of(each["git"]) in remotes]
        if found and read_repository(top, path).tracks(path):
            return posixpath.normpath(f"{found[-1].get('target') or '.'}/{path}")
    return ""


def identity_of(url: str) -> tuple[str, ...]:
    """Return the host and the path that a repository's URLs share, without any credentials.

    A command, as in `ext::ssh …`, has no identity, because any of its words may be a password.
    """
    found = _URL.fullmatch(url.lower()) or _SHORT_FORM.fullmatch(url.lower())
    return found.groups() if found else ()
