"""Read the members of an untrusted tar archive, in linear time and bounded memory.

`tarfile` can't do that. It reads an extended header of any declared size into memory, and older
patch releases of Python need quadratic time for a pax header, during which they hold the GIL.

The formats are v7, ustar, pax and GNU, with GNU's four kinds of sparse files. Only the fields that
JobD needs are read: the name, type, size, mode, time and link target.
"""

from __future__ import annotations

import re
import tarfile
from collections import deque
from collections.abc import Iterator
from tarfile import BLOCKSIZE, ReadError, TarInfo
from typing import Final, Protocol

from actors import limits

_ZEROS: Final = bytes(BLOCKSIZE)
_PIECE_BYTES: Final = 1024 * 1024
_DIGITS: Final = 20  # of a decimal number
_OCTAL: Final = re.compile(rb"[0-7]*")
_RECORD: Final = re.compile(rb"([0-9]{1,20}) ([^=]+)=")
_SECONDS: Final = re.compile(rb"-?[0-9]{1,12}(\.[0-9]{1,20})?")
_GNU_MAGIC: Final = b"ustar  \0"
_LONG_FIELDS: Final = {tarfile.GNUTYPE_LONGNAME: b"path", tarfile.GNUTYPE_LONGLINK: b"linkpath"}
_EXTENDED: Final = (tarfile.XHDTYPE, tarfile.SOLARIS_XHDTYPE, tarfile.XGLTYPE, *_LONG_FIELDS)
_REGULAR: Final = (tarfile.AREGTYPE, tarfile.CONTTYPE, tarfile.GNUTYPE_SPARSE)
_WITHOUT_DATA: Final = b"123456"  # links, devices, folders and FIFOs, whatever size they declare
_SPARSE: Final = b"GNU.sparse."

_Record = tuple[bytes, bytes]  # the key and the value


class Readable(Protocol):
    """A stream of bytes."""

    def read(self, size: int, /) -> bytes:
        """Return at most `size` bytes, and nothing at the end of the stream."""


class TarReader:
    """Iterates over the members of an uncompressed archive. Its methods raise `tarfile.ReadError`.

    `records` counts the header blocks, pax records and sparse regions so far. After the last
    member, `end_offset` is the position of the zeros that end the archive.
    """

    def __init__(self, stream: Readable) -> None:
        self.records = 0
        self.end_offset = 0
        self._stream = stream
        self._offset = 0
        self._member_end = 0
        self._header_bytes = 0  # of the current member
        self._global_bytes = 0
        self._runs: deque[tuple[bool, int]] = deque()  # the rest of the file: is it a hole, size

    def __iter__(self) -> Iterator[TarInfo]:
        """Yield the members. A sparse file appears as a regular file."""
        while True:
            while (left := self._member_end - self._offset) > 0:
                self._take(min(left, _PIECE_BYTES))
            if (member := self._next_member()) is None:
                return
            yield member

    def read(self, size: int = _PIECE_BYTES, /) -> bytes:
        """Return the next `size` bytes of the current member, or fewer at its end."""
        pieces = []
        while size and self._runs:
            is_hole, left = self._runs.popleft()
            count = min(size, left)
            pieces.append(bytes(count) if is_hole else self._take(count))
            size -= count
            if count < left:
                self._runs.appendleft((is_hole, left - count))
        return b"".join(pieces)

    def _take(self, size: int, *, may_end: bool = False) -> bytes:
        pieces = []
        while size and (piece := self._stream.read(size)):
            pieces.append(piece)
            size -= len(piece)
            self._offset += len(piece)
        if size and not may_end:
            raise ReadError("unexpected end of data")
        return b"".join(pieces)

    def _take_header(self, size: int = BLOCKSIZE) -> bytes:
        padded = size + -size % BLOCKSIZE
        self._header_bytes += padded
        _check_header_size(self._header_bytes)
        self.records += padded // BLOCKSIZE
        return self._take(padded)[:size]

    def _next_member(self) -> TarInfo | None:
        self.end_offset, self._header_bytes = self._offset, 0
        records: list[_Record] = []
        while (block := self._take_header()) != _ZEROS:
            _check_sum(block)
            if (kind := block[156:157]) not in _EXTENDED:
                return self._member(block, records)
            data = self._take_header(_number(block[124:136]))
            if kind in _LONG_FIELDS:
                records.append((_LONG_FIELDS[kind], _until_nul(data)))
            elif kind == tarfile.XGLTYPE:
                self._pass_global(data)
            else:
                records += self._pax_records(data)
        if records or any(self._take(BLOCKSIZE, may_end=True)):
            raise ReadError("a header is missing")
        return None

    def _pax_records(self, data: bytes) -> Iterator[_Record]:
        start = 0
        while start < len(data) and data[start]:
            found = _RECORD.match(data, start)
            end = start + int(found[1]) if found else 0
            if found is None or end <= found.end() or data[end - 1 : end] != b"\n":
                raise ReadError("a pax header is malformed")
            self.records += 1
            yield found[2], data[found.end() : end - 1]
            start = end

    def _pass_global(self, data: bytes) -> None:
        self._global_bytes += len(data)
        _check_header_size(self._global_bytes)
        for key, value in self._pax_records(data):
            if value and (key in (b"path", b"linkpath", b"size") or key.startswith(_SPARSE)):
                raise ReadError("a global header sets the name or the size of all members")

    def _member(self, block: bytes, records: list[_Record]) -> TarInfo:
        fields = dict(records)
        name = fields.get(_SPARSE + b"name") or fields.get(b"path") or _name(block)
        member = TarInfo(_text(name))
        member.linkname = _text(fields.get(b"linkpath") or _until_nul(block[157:257]))
        member.mode = _number(block[100:108])
        member.mtime = _time(block[136:148], fields.get(b"mtime", b""))
        kind = block[156:157]
        if kind == tarfile.AREGTYPE and name.endswith(b"/"):
            kind = tarfile.DIRTYPE
        member.type = tarfile.REGTYPE if kind in _REGULAR else kind
        stored = 0
        if kind not in _WITHOUT_DATA:
            stored = _decimal(fields[b"size"]) if fields.get(b"size") else _number(block[124:136])
        member.size, regions = stored, [0, stored]
        real_size = fields.get(_SPARSE + b"realsize") or fields.get(_SPARSE + b"size")
        if kind == tarfile.GNUTYPE_SPARSE:
            member.size, regions = _number(block[483:495]), self._map_in_headers(block)
        elif real_size and member.isreg():
            start = self._offset
            member.size, regions = _decimal(real_size), self._pax_map(records)
            stored -= self._offset - start
        self.records += len(regions) // 2
        self._runs = deque(_runs(regions, stored, member.size))
        self._member_end = self._offset + stored + -stored % BLOCKSIZE
        return member

    def _map_in_headers(self, block: bytes) -> list[int]:
        """Return the offset and the size of each region of a sparse file in GNU's own format."""
        fields, is_continued = bytearray(block[386:482]), block[482]
        while is_continued:
            block = self._take_header()
            fields += block[:504]
            is_continued = block[504]
        return [_number(bytes(fields[at : at + 12])) for at in range(0, len(fields), 12)]

    def _pax_map(self, records: list[_Record]) -> list[int]:
        """Return the same for the three formats that build on pax."""
        fields = dict(records)
        if _SPARSE + b"map" in fields:  # 0.1
            return list(map(_decimal, fields[_SPARSE + b"map"].split(b",")))
        if fields.get(_SPARSE + b"major") != b"1":  # 0.0
            keys = (_SPARSE + b"offset", _SPARSE + b"numbytes")
            return [_decimal(value) for key, value in records if key in keys]
        numbers: list[int] = []  # 1.0: the data begins with a count, and has a number on each line
        rest = b""
        while not numbers or len(numbers) <= 2 * numbers[0]:
            line, is_whole, after = rest.partition(b"\n")
            if is_whole or len(line) > _DIGITS:
                numbers.append(_decimal(line))
            rest = after if is_whole else rest + self._take_header()
        return numbers[1:]


def _runs(regions: list[int], stored: int, size: int) -> Iterator[tuple[bool, int]]:
    """Yield the holes and the data of a file in turn."""
    mismatch = ReadError("the map of a sparse file doesn't match its data")
    if len(regions) % 2 or sum(regions[1::2]) != stored:
        raise mismatch
    end = 0
    for offset, length in zip(regions[::2], regions[1::2], strict=True):
        if not length:
            continue
        if offset < end or offset + length > size:
            raise mismatch
        if offset > end:
            yield True, offset - end
        yield False, length
        end = offset + length
    if size > end:
        yield True, size - end


def _check_header_size(size_bytes: int) -> None:
    if size_bytes > limits.TAR_HEADER_BYTES:
        raise ReadError(
            f"a header is too large: more than {limits.TAR_HEADER_BYTES} bytes "
            "(TAR_HEADER_BYTES); create the archive without extended attributes or comments"
        )


def _check_sum(block: bytes) -> None:
    summed = block[:148] + b" " * 8 + block[156:]
    expected = _number(block[148:156])
    # Some old programs add the bytes as signed numbers.
    if expected != sum(summed) and expected != sum(memoryview(summed).cast("b")):
        raise ReadError("a header has a wrong checksum")


def _name(block: bytes) -> bytes:
    name, prefix = _until_nul(block[:100]), _until_nul(block[345:500])
    is_time = block[257:265] == _GNU_MAGIC and prefix.isdigit()  # as in an incremental archive
    return prefix + b"/" + name if prefix and not is_time else name


def _number(field: bytes) -> int:
    if field[0] == 0x80:  # GNU's form for a number that has too many octal digits
        return int.from_bytes(field[1:])
    digits = _until_nul(field).strip()
    if not _OCTAL.fullmatch(digits):
        raise ReadError("a header is malformed")
    return int(digits or b"0", 8)


def _time(field: bytes, extended: bytes) -> float:
    """Return a member's time, or 0 if it is malformed, because a file set doesn't need it."""
    if _SECONDS.fullmatch(extended):
        return float(extended)
    try:
        return _number(field)
    except ReadError:
        return 0


def _decimal(digits: bytes) -> int:
    if len(digits) > _DIGITS or not digits.isdigit():
        raise ReadError("a header has a malformed number")
    return int(digits)


def _until_nul(field: bytes) -> bytes:
    return field.partition(b"\0")[0]


def _text(name: bytes) -> str:
    return name.decode(errors="surrogateescape")
