"""The modification times of sent files, by which programs such as `make` decide.

Rules:
- Times are stored beside their set, so no digest and no spec depends on them. A set has the times
  with which its contents were last sent.
- Times keep their order. They may only become equal, and only to fit `FILE_TIMES_BYTES`.
"""

from __future__ import annotations

import zlib
from collections.abc import Iterable, Mapping, Sequence
from itertools import accumulate, pairwise
from typing import Final

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.core.files.listing import FileEntry
from actors.errors import InvalidInput

SECOND_NS: Final = 10**9
_LAST_NS: Final = 2**63 - 1
_FINE_NS: Final = 1000  # survives a float
_NUMBER_BYTES: Final = 9
_EXACT: Final = 1000  # of the newest entries
_UNITS_S: Final = (1, 60, 3600, 86_400, 30 * 86_400)


def encode_times(times_ns: Sequence[int]) -> bytes:
    """Encode the times of a set's sorted entries. Older times are rounded down until all fit."""
    times = rounded = [min(max(each, 1), _LAST_NS) for each in times_ns]
    for unit_ns in (*(each * SECOND_NS for each in _UNITS_S), _LAST_NS):
        if len(data := _packed(rounded)) <= limits.FILE_TIMES_BYTES:
            return data
        oldest, recent = min(times), sorted(times)[-_EXACT:][0]
        rounded = [each if each > recent else max(oldest, each - each % unit_ns) for each in times]
    return _packed(rounded)


def _packed(times: Sequence[int]) -> bytes:
    return zlib.compress(msgspec.msgpack.encode([b - a for a, b in pairwise((0, *times))]))


def with_times(entries: Sequence[FileEntry], data: bytes) -> list[FileEntry]:
    """Return a set's entries with their encoded times. Raises InvalidInput."""
    try:
        packed = zlib.decompressobj().decompress(data, _NUMBER_BYTES * (len(entries) + 1))
        times = list(accumulate(msgspec.msgpack.decode(packed, type=list[int])))
    except (zlib.error, msgspec.DecodeError) as error:
        raise InvalidInput(f"the times are malformed: {error}") from None
    if len(times) != len(entries) or not all(0 < each <= _LAST_NS for each in times):
        raise InvalidInput("each entry of the set needs one time after 1970")
    return [replace(entry, modified_ns=ns) for entry, ns in zip(entries, times, strict=True)]


def in_later_second(
    arriving: Mapping[str, int], replaced: Iterable[int], now_ns: int
) -> dict[str, int]:
    """Return new times for arriving files, unless theirs are in a later second than the `replaced`.

    Python, for one, reuses the bytecode of a source that has the same size and the same second. The
    new times keep their order, and are at most a second ahead. A time in the future differs anyway.
    """
    seconds = (time_ns // SECOND_NS for time_ns in replaced)
    latest = max((second for second in seconds if second <= now_ns // SECOND_NS), default=-1)
    if all(time_ns // SECOND_NS > latest for time_ns in arriving.values()):
        return {}
    first_ns = max((latest + 1) * SECOND_NS, now_ns)
    ranks = {time_ns: rank for rank, time_ns in enumerate(sorted(set(arriving.values())))}
    return {path: first_ns + ranks[time_ns] * _FINE_NS for path, time_ns in arriving.items()}


def as_arriving(
    entries: Sequence[FileEntry], now_ns: int, *, in_seconds: bool = False, are_new: bool = False
) -> Sequence[FileEntry]:
    """Return a job's files with the times that it finds, which keep their order.

    No time is in the node's future. Files without a time, such as those from Git, are the newest.
    Archives carry only whole seconds, so `in_seconds` spreads times that are closer. Files that
    `are_new` to a resumed job all get the present time, as nearly as their order allows.
    """
    if not any(entry.modified_ns for entry in entries):
        return entries
    step_ns = SECOND_NS if in_seconds and not are_new else _FINE_NS
    # A file that the job rewrites at once must get another time.
    latest_ns, moved = now_ns - now_ns % step_ns - step_ns, {}
    for time_ns in sorted({entry.modified_ns or _LAST_NS for entry in entries}, reverse=True):
        wanted_ns = time_ns - time_ns % SECOND_NS if in_seconds else time_ns
        moved[time_ns] = max(SECOND_NS, latest_ns if are_new else min(wanted_ns, latest_ns))
        latest_ns = moved[time_ns] - step_ns
    return [replace(entry, modified_ns=moved[entry.modified_ns or _LAST_NS]) for entry in entries]
