"""The decision table that recovers a log segment after a crash or a disk fault.

Rules:

- An acknowledged record is never skipped: the log returns its exact bytes or raises an error.
- An unacknowledged record is either kept whole, or dropped along with all later records.
- Recovery only inspects bytes. The file's owner applies the patches and syncs them before it
  appends anything.

The table is correct because groups are synced one at a time, and each is in a mirror slot when it
is acknowledged (see `log_format`). So only the last group can be unacknowledged. Where a
segment's valid records stop, there are three cases. If the next index is in a slot, its bytes are
known, whether or not it was acknowledged. Otherwise, if a later group is known, the record was
acknowledged and is lost. If neither holds, it was never acknowledged. Two faults that together hide
an acknowledged group's record and both proofs need a backup or a peer.
"""

from __future__ import annotations

import re
from enum import StrEnum
from typing import Final, NamedTuple

from actors.core.disk.log_format import (
    PAGE,
    SegmentHeader,
    Slot,
    decode_header,
    decode_slot,
    record_at,
    records,
)
from actors.errors import Corrupt, DataDirectory

_ZEROS: Final = bytes(16 * PAGE)


class Action(StrEnum):
    """What is done about a case."""

    ACCEPT = "accept"
    REPAIR = "repair"
    TRUNCATE = "truncate tail"
    REFUSE = "refuse"


class Case(NamedTuple):
    """A row: what was found (None: either way), and what is done.

    H rows look at a header (`found`: whole copies), S rows at its file's name, T rows
    at the bytes where the valid records of a segment stop.
    """

    name: str
    found: str
    mirrored: bool | None
    later: bool | None
    action: Action
    why: str


_C: Final = Case
DECISIONS: Final[tuple[Case, ...]] = (
    _C("H1", "two header copies", None, None, Action.ACCEPT, "as written"),
    _C("H2", "one header copy", None, None, Action.REPAIR, "the other copy has the same contents"),
    _C(
        "H3",
        "no header copy",
        None,
        None,
        Action.REFUSE,
        "a segment gets its name only once its header is durable",
    ),
    _C(
        "S1",
        "name agrees",
        None,
        None,
        Action.ACCEPT,
        "a gap before it is found in the previous segment (T6)",
    ),
    _C("S2", "name disagrees", None, None, Action.REFUSE, "moved or renamed"),
    _C("T1", "next segment", None, None, Action.ACCEPT, "complete; what follows is padding"),
    _C("T2", "zeros", False, False, Action.ACCEPT, "the end of the log"),
    _C("T3", "other bytes", False, False, Action.TRUNCATE, "torn, never acknowledged"),
    _C("T4", "zeros", True, None, Action.REPAIR, "lost write; the mirror has the group"),
    _C("T5", "other bytes", True, None, Action.REPAIR, "damaged or torn; the mirror has the group"),
    _C("T6", "zeros", False, True, Action.REFUSE, "lost, and a later group was acknowledged"),
    _C(
        "T7",
        "other bytes",
        False,
        True,
        Action.REFUSE,
        "damaged, and a later group was acknowledged",
    ),
)


class Patch(NamedTuple):
    """Bytes that must be written at an offset of the segment."""

    offset: int
    data: bytes


class Recovered(NamedTuple):
    """A segment that may be used once its patches are durable.

    `last` is its last index (`first - 1` when empty), `end` the offset behind it, `slot` the
    mirror slot for the next group, `image` its bytes with the patches in place, `cases` the rows
    of the table that were met.
    """

    header: SegmentHeader
    last: int
    end: int
    slot: int
    image: bytes
    patches: list[Patch]
    cases: list[str]


def _decide(found: str, *, mirrored: bool = False, later: bool = False) -> Case:
    for case in DECISIONS:
        if (
            case.found == found
            and case.mirrored in (None, mirrored)
            and case.later in (None, later)
        ):
            return case
    raise AssertionError(f"no row for {found}, mirrored={mirrored}, later={later}")


def _refuse(case: Case, what: str) -> Corrupt:
    return Corrupt(
        f"{what}: {case.why} (case {case.name})",
        remedy="Restore this node's data from a backup, with `jobctl backup restore`.",
    )


def read_header(page: bytes, name: str) -> tuple[SegmentHeader, Case]:
    """Return a segment's header and its case. Raises Corrupt, DataDirectory (newer version)."""
    header, whole = decode_header(page)
    case = _decide(("no header copy", "one header copy", "two header copies")[whole])
    if header is None:
        raise _refuse(case, f"log segment {name}")
    if header.version != SegmentHeader._field_defaults["version"]:
        raise DataDirectory(f"log segment {name} has version {header.version}; this node reads 1")
    return header, case


def check_name(name: str, named: int, header: SegmentHeader) -> None:
    """Check that a segment is the one its name says. Raises Corrupt."""
    case = _decide("name agrees" if header.first == named else "name disagrees")
    if case.action is Action.REFUSE:
        raise _refuse(case, f"log segment {name} begins at {header.first}")


def recover(image: bytes, name: str, *, next_first: int | None) -> Recovered:
    """Decide about one segment's bytes.

    `next_first` is the first index of the segment after it, None for the last one. Raises Corrupt.
    """
    header, case = read_header(image[:PAGE], name)
    cases, patches = [case.name], []
    image = image[: header.size].ljust(header.size, b"\0")
    if case.action is Action.REPAIR:
        patches.append(Patch(0, header.encode()))
        image = _patched(image, patches[-1])
    slots = [decode_slot(image, header, 0), decode_slot(image, header, 1)]
    at, index = header.records_at, header.first
    mended: set[int] = set()
    while True:
        for record in records(image, header, at, index):
            at, index = record.end, record.number + 1
            if index == next_first:
                break
        case, slot, tail = _judge(image, header, slots, at, index, next_first)
        cases.append(case.name)
        if case.action is Action.REFUSE or (slot and slot.first in mended):
            raise _refuse(case, f"log segment {name}, index {index}, offset {at}")
        if slot is None:
            break
        mended.add(slot.first)
        patches.append(Patch(slot.offset, slot.group))
        image = _patched(image, patches[-1])
        at, index = slot.offset, slot.first
    if case.action is Action.TRUNCATE:
        patches.append(Patch(at, bytes(tail)))
        image = _patched(image, patches[-1])
    return Recovered(header, index - 1, at, _next_slot(slots), image, patches, cases)


def _patched(image: bytes, patch: Patch) -> bytes:
    return image[: patch.offset] + patch.data + image[patch.offset + len(patch.data) :]


def _judge(
    image: bytes,
    header: SegmentHeader,
    slots: list[Slot | None],
    at: int,
    index: int,
    next_first: int | None,
) -> tuple[Case, Slot | None, int]:
    """Return the case where valid records stop, the slot to repair from, the tail's bytes."""
    if index == next_first:
        return _decide("next segment"), None, 0
    tail = _written_end(image, at) - at
    written = [slot for slot in slots if slot]
    holding = next((slot for slot in written if slot.first <= index <= slot.last), None)
    later = False  # whether any record after the missing record was written
    if holding is None:
        later = (
            next_first is not None
            or any(slot.first > index for slot in written)
            or _group_after(image, header, at, at + tail, index)
        )
    found = "other bytes" if tail else "zeros"
    return _decide(found, mirrored=holding is not None, later=later), holding, tail


def _written_end(image: bytes, at: int) -> int:
    """Return where the final zeros begin, from `at` on. `rstrip` is slow, so it gets one block."""
    end = len(image)
    while image.endswith(_ZEROS, at, end):
        end -= len(_ZEROS)
    start = max(at, end - len(_ZEROS))
    return start + len(image[start:end].rstrip(b"\0"))


def _group_after(image: bytes, header: SegmentHeader, at: int, end: int, index: int) -> bool:
    """Whether a valid record that begins a later group stands anywhere behind a bad one."""
    high = index >> 32
    prefix = b"|".join(re.escape(h.to_bytes(4, "big")) for h in (high, high + 1))
    start = re.compile(rb"(?=(?:" + prefix + rb").{4}[\x80-\xff])", re.DOTALL)
    for match in start.finditer(image, at + 9, end):
        record = record_at(image, match.start() - 8, header.size, header.seed)
        if record is not None and record.group_start and record.number > index:
            return True
    return False


def _next_slot(slots: list[Slot | None]) -> int:
    """The slot that does not hold the newest group."""
    first, second = (slot.first if slot else 0 for slot in slots)
    return 0 if second >= first else 1
