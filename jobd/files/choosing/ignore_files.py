"""Read files with the syntax of `.gitignore`, and match paths against their patterns."""

from __future__ import annotations

import os
import re
import stat
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Final, NamedTuple

from actors.core.text.decoding import decoded
from actors.errors import InvalidInput
from jobd.system.client_extras import require_package

if TYPE_CHECKING:
    from dulwich.ignore import Pattern

# A pattern without the spaces after it. A backslash escapes any character, so it can't come last.
_LINE: Final = re.compile(rb"((?: *+(?:\\.|[^\\ ]))++) *", re.DOTALL)
# Git reads `***` as `**`, and `\/` as `/`. Dulwich doesn't.
_STARS: Final = re.compile(rb"(?<![^/])\*{3,}(?![^/])")
_ESCAPED_SLASH: Final = re.compile(rb"(?<!\\)\\(?=/)")


class IgnoreFile(NamedTuple):
    """The patterns of one file, strongest first. They apply to a path from its index `start` on."""

    start: int
    patterns: Sequence[Pattern]

    def deciding(self, path: str, is_folder: bool) -> Pattern | None:
        """Return the strongest pattern that matches a path."""
        relative = os.fsencode(path[self.start :])
        return next((each for each in self.patterns if each.matches(relative, is_folder)), None)

    def without_exclusions_of(self, folders: Sequence[str]) -> IgnoreFile:
        """Return this file without the patterns that exclude any of these folders."""
        return self._without(folders, is_exclude=True)

    def without_inclusions_of(self, paths: Sequence[str]) -> IgnoreFile:
        """Return this file without the patterns with `!` that match any of these paths."""
        return self._without(paths, is_exclude=False)

    def _without(self, paths: Sequence[str], is_exclude: bool) -> IgnoreFile:
        below = [os.fsencode(path[self.start :]) for path in paths if len(path) > self.start]
        kept = [
            pattern
            for pattern in self.patterns
            if pattern.is_exclude != is_exclude
            or not any(pattern.matches(path, True) for path in below)
        ]
        return self._replace(patterns=kept)


def excludes(files: Sequence[IgnoreFile], path: str, is_folder: bool) -> bool | None:
    """Return whether the first file with a match excludes a path, or None if none has a match."""
    for file in files:
        if (pattern := file.deciding(path, is_folder)) is not None:
            return pattern.is_exclude
    return None


def read_ignore_file(file: Path, start: int, *, ignores_case: bool = False) -> list[IgnoreFile]:
    """Return a list with this file, or an empty list if it is missing. Raises InvalidInput."""
    try:
        if not stat.S_ISREG(file.stat().st_mode):
            return []
        text = ignore_text(file.read_bytes(), file)
    except (FileNotFoundError, NotADirectoryError):
        return []
    except OSError as error:
        raise InvalidInput(
            f"can't read {file}: {error.strerror}",
            remedy="Make it readable, because it says which files must not be sent.",
        ) from None
    if "\r" in text.strip() and "\n" not in text:
        raise InvalidInput(
            f"the lines of {file} end with carriage returns instead of line feeds",
            remedy="Save it with LF or CR LF, because it says which files must not be sent.",
        )
    require_package("dulwich")
    from dulwich.ignore import IgnoreFilter

    return [IgnoreFile(start, IgnoreFilter(_lines(text), ignores_case, str(file)).patterns[::-1])]


def ignore_text(data: bytes, file: Path) -> str:
    """Decode an ignore file, whose patterns may have any bytes that a path has.

    Raises InvalidInput.
    """
    try:
        return decoded(data, "surrogateescape")
    except UnicodeDecodeError as error:
        raise InvalidInput(
            f"{file} isn't valid {error.encoding.upper()} at byte {error.start}",
            remedy="Save it as UTF-8, because it says which files must not be sent.",
        ) from None


def _lines(text: str) -> Iterator[bytes]:
    for line in text.encode(errors="surrogateescape").split(b"\n"):
        match = None if line.startswith(b"#") else _LINE.fullmatch(line.removesuffix(b"\r"))
        if match and _LINE.fullmatch(match[1].removesuffix(b"/")):
            negation = b"!" if line.startswith(b"!") else b""
            pattern = _ESCAPED_SLASH.sub(b"", match[1].removeprefix(negation))
            yield negation + _STARS.sub(b"**", pattern)
