"""Find an attempt's output in its `$JOBD_OUTPUT` file.

A small output is sent with the exit record, even if log lines precede it in the file. This module
only locates the output. The node validates it.
"""

from __future__ import annotations

import os
import stat
from collections.abc import Iterable
from pathlib import Path
from typing import Final, NamedTuple

import msgspec

from actors.core.text.json_text import BYTE_ORDER_MARK, problem_of
from actors.limits import INLINE_OUTPUT_BYTES

_BLOCK: Final = 64 * 1024
_EXAMINED_LINES: Final = 100  # before the output, so that a long log doesn't delay other attempts


class FoundOutput(NamedTuple):
    """A job's output. It has a `path` instead of a `text` above `INLINE_OUTPUT_BYTES`."""

    text: bytes | None = None
    size: int = 0
    path: str | None = None
    ignores_json: bool = False  # it is the file's last line, and earlier lines are JSON too


def find_output(source: str, limit: int, *, is_text: bool = False) -> FoundOutput:
    """Return a job's output. Raises OSError, also above `limit` bytes.

    The output is the last line if that is JSON by itself, and otherwise the whole file.

    With `is_text`, the output is the whole file as a JSON string.
    """
    try:
        fd = os.open(source, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_CLOEXEC)
    except FileNotFoundError:
        return FoundOutput()
    try:
        status = os.fstat(fd)
        if not stat.S_ISREG(status.st_mode):
            raise OSError("it is not a regular file")
        _check_size(status.st_size, limit)
        if is_text and status.st_size:
            string = _json_string(os.pread(fd, status.st_size, 0), limit)
            return _inline_or_file([string], len(string), source)
        start, end = _last_line_bounds(fd, status.st_size)
        head = os.pread(fd, len(BYTE_ORDER_MARK), 0)
        first = len(head) if head == BYTE_ORDER_MARK else 0
        if start <= first or problem_of(os.pread(fd, end - start, start)):
            start = min(first, end)
        blocks = (os.pread(fd, min(_BLOCK, end - at), at) for at in range(start, end, _BLOCK))
        found = _inline_or_file(blocks, end - start, source)
        return found._replace(ignores_json=_has_json_before(fd, start))
    finally:
        os.close(fd)


def _has_json_before(fd: int, start: int) -> bool:
    """Return whether a JSON document ends on one of the lines before an offset."""
    for _ in range(_EXAMINED_LINES):
        start, end = _last_line_bounds(fd, start)
        if start == end:
            return False
        line = os.pread(fd, end - start, start).removeprefix(BYTE_ORDER_MARK)
        ends_indented_document = line in (b"]", b"}")
        if ends_indented_document or problem_of(line) is None:
            return True
    return False


def _check_size(size: int, limit: int) -> None:
    if size > limit:
        raise OSError(f"it is larger than {limit} bytes; keep large data as `artifacts`")


def _json_string(data: bytes, limit: int) -> bytes:
    """Encode text without its final line breaks, which `$(…)` also drops. Raises OSError."""
    try:
        text = data.decode().removeprefix("\ufeff").rstrip("\r\n")
    except UnicodeDecodeError as error:
        raise OSError(f"byte {error.start} is not UTF-8; keep binary data as `artifacts`") from None
    string = bytearray(b'"')
    for at in range(0, len(text), _BLOCK):  # escapes can make a text six times as large
        string += msgspec.json.encode(text[at : at + _BLOCK])[1:-1]
        _check_size(len(string) + 1, limit)
    string += b'"'
    return bytes(string)


def _inline_or_file(blocks: Iterable[bytes], size: int, source: str) -> FoundOutput:
    if size <= INLINE_OUTPUT_BYTES:
        return FoundOutput(b"".join(blocks) or None, size)
    alone = Path(source).with_name("output.json")
    with alone.open("wb") as target:
        target.writelines(blocks)
    return FoundOutput(None, size, str(alone))


def _last_line_bounds(fd: int, size: int) -> tuple[int, int]:
    """Find the last line that is more than white space, reading backwards in blocks."""
    end = size
    while end > 0:
        block_start = max(0, end - _BLOCK)
        kept = len(os.pread(fd, end - block_start, block_start).rstrip())
        end = block_start + kept
        if kept:
            break
    start = end
    while start > 0:
        block_start = max(0, start - _BLOCK)
        newline = os.pread(fd, start - block_start, block_start).rfind(b"\n")
        if newline >= 0:
            return block_start + newline + 1, end
        start = block_start
    return start, end
