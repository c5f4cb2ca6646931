"""Read the source map at the end of a bundle, so that errors can name the original files.

The format is that of ECMA-426. A bundle carries its map in a last line that is a comment.
"""

from __future__ import annotations

import base64
import string
from array import array
from bisect import bisect_right
from functools import cache, cached_property
from typing import Final

import msgspec

_COMMENT: Final = "\n//# sourceMappingURL=data:application/json;base64,"
_DIGITS: Final = f"{string.ascii_uppercase}{string.ascii_lowercase}{string.digits}+/"
_CONTINUES: Final = 32  # the bit of a digit that says that another digit follows
_NUMBER_BITS: Final = 32
_NAME_CHARS: Final = 256
_UNMAPPED: Final = (-1, 0, 0)


class _Document(msgspec.Struct):
    sources: list[str]
    mappings: str


class _Table:
    """The segments of a map: where each begins in the bundle, and its file, line and column."""

    def __init__(self, document: _Document) -> None:
        self.sources = document.sources
        self.starts = array("q")
        self.origins = array("i")
        numbers_of = cache(_numbers)  # a few thousand segments repeat all over a map
        file = line = column = 0
        for own_line, segments in enumerate(document.mappings.split(";")):
            start = own_line << _NUMBER_BITS
            for numbers in map(numbers_of, filter(None, segments.split(","))):
                start += numbers[0]
                self.starts.append(start)
                if len(numbers) == 1:
                    self.origins.extend(_UNMAPPED)
                    continue
                file, line, column = file + numbers[1], line + numbers[2], column + numbers[3]
                self.origins.extend((file, line, column))


class SourceMap:
    """The map of one bundle. It is decoded only when an error needs it."""

    def __init__(self, encoded: str) -> None:
        self._encoded = encoded

    def origin(self, line: int, column: int) -> str | None:
        """Return `file:line:column` for a place in the bundle, or None if the map has none."""
        if (table := self._table) is None:
            return None
        index = bisect_right(table.starts, ((line - 1) << _NUMBER_BITS) + column - 1) - 1
        if index < 0 or table.starts[index] >> _NUMBER_BITS != line - 1:
            return None
        file, line, column = table.origins[3 * index : 3 * index + 3]
        if not 0 <= file < len(table.sources):
            return None
        return f"{table.sources[file][-_NAME_CHARS:]}:{line + 1}:{column + 1}"

    @cached_property
    def _table(self) -> _Table | None:
        try:
            return _Table(msgspec.json.decode(base64.b64decode(self._encoded), type=_Document))
        except (msgspec.DecodeError, ValueError, IndexError, OverflowError, RecursionError):
            return None  # errors then name the places in the bundle


def split_map(source: str) -> tuple[str, SourceMap | None]:
    """Return a module's code and its source map, if it has one."""
    code, comment, encoded = source.rpartition(_COMMENT)
    if not comment or "\n" in encoded.rstrip():
        return source, None
    return code, SourceMap(encoded)


def _numbers(segment: str) -> list[int]:
    """Decode a segment: each number has five bits per digit, lowest first, then a sign."""
    numbers, value, shift = [], 0, 0
    for digit in map(_DIGITS.index, segment):
        value |= (digit % _CONTINUES) << shift
        shift += 5
        if not digit & _CONTINUES:
            numbers.append(-(value >> 1) if value & 1 else value >> 1)
            value = shift = 0
        elif shift > _NUMBER_BITS:
            raise ValueError("a number is too large")
    return numbers
