"""The recovery decision table: each row met by bytes that mean it, and the page says the same."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from actors.core.disk.log_format import (
    KIND_MAX,
    PAGE,
    RECORD_OVERHEAD,
    SLOT_OVERHEAD,
    decode_header,
    decode_slot,
    encode_group,
    encode_slot,
    group_bytes,
    records,
)
from actors.core.disk.log_recovery import DECISIONS, Action, check_name
from actors.core.disk.ports import LogEntry
from actors.errors import Corrupt, DataDirectory
from tests.support.tables import table
from tests.unit.storage.segments import HEADER, Image, entry

DOCS = Path(__file__).parents[3] / "docs" / "internals" / "log.md"


def indexes(image: bytes) -> list[int]:
    return [r.number for r in records(image, HEADER, HEADER.records_at, HEADER.first)]


def test_a_clean_segment_is_accepted_as_it_is() -> None:
    image = Image().append(2).append(3)
    found = image.recover()
    assert (found.cases, found.patches) == (["H1", "T2"], [])
    assert (found.last, found.end, found.slot) == (15, image.end, 0)


def test_an_empty_segment_is_accepted() -> None:
    found = Image().recover()
    assert (found.cases, found.last, found.end) == (["H1", "T2"], 10, HEADER.records_at)


@pytest.mark.parametrize("copy", [0, PAGE // 2])
def test_a_damaged_header_copy_is_mended_from_the_other(copy: int) -> None:
    found = Image().append(1).flip(copy + 20).recover()
    assert found.cases == ["H2", "T2"]
    assert found.patches == [(0, HEADER.encode())]


def test_a_segment_without_header_is_refused() -> None:
    with pytest.raises(Corrupt, match="H3"):
        Image().flip(20).flip(PAGE // 2 + 20).recover()


def test_a_segment_of_a_newer_version_is_refused_by_its_version() -> None:
    with pytest.raises(DataDirectory, match="version 7"):
        Image(HEADER._replace(version=7)).recover()


def test_a_segment_under_anothers_name_is_refused() -> None:
    check_name("test.seg", 11, HEADER)
    with pytest.raises(Corrupt, match="S2"):
        check_name("test.seg", 12, HEADER)


def test_what_follows_the_last_record_of_a_sealed_segment_is_padding() -> None:
    image = Image().append(2)
    found = image.flip(image.end + 9).recover(next_first=13)
    assert (found.cases, found.last, found.patches) == (["H1", "T1"], 12, [])


def test_a_torn_tail_is_cut_off() -> None:
    image = Image().append(2).append(2).append(3, mirror=False)
    image.data[image.end - 5 :] = bytes(len(image.data) - image.end + 5)
    found = image.recover()
    assert found.cases == ["H1", "T3"]
    assert found.last == 17 - 1
    torn = Image().append(2).append(2).append(3, mirror=False).flip(image.starts[2] + 1).recover()
    assert (torn.cases, torn.last) == (["H1", "T3"], 14)
    assert not any(torn.image[torn.end :])


def test_a_lost_write_is_repaired_from_the_mirror() -> None:
    image = Image().append(2).append(3)
    whole = bytes(image.data)
    found = image.wipe(1).recover()
    assert found.cases == ["H1", "T4", "T2"]
    assert (found.last, found.image) == (15, whole)


@pytest.mark.parametrize("group", [1, 2])
def test_a_damaged_group_is_repaired_while_a_mirror_has_it(group: int) -> None:
    image = Image().append(2).append(3).append(4)
    whole = bytes(image.data)
    found = image.flip(image.starts[group] + 30).recover()
    assert found.cases == ["H1", "T5", "T2"]
    assert (found.last, found.image) == (19, whole)


def test_both_last_groups_may_be_damaged() -> None:
    image = Image().append(2).append(3).append(4)
    found = image.flip(image.starts[1]).flip(image.end - 1).recover()
    assert found.cases == ["H1", "T5", "T5", "T2"]
    assert found.last == 19


@pytest.mark.parametrize("next_first", [None, 18])
def test_a_group_that_only_was_acknowledged_is_refused(next_first: int | None) -> None:
    image = Image().append(2).append(2).append(2).append(1)
    with pytest.raises(Corrupt, match=r"index 13.*T7"):
        Image.flip(image, image.starts[1] + 4).recover(next_first)


def test_zeroed_groups_that_were_acknowledged_are_refused() -> None:
    with pytest.raises(Corrupt, match=r"index 11.*T6"):
        Image().append(2).append(2).append(2).wipe(0).wipe(1).wipe(2).recover()
    with pytest.raises(Corrupt, match=r"index 11.*T7"):
        Image().append(2).append(2).append(2).wipe(0).recover()


def test_a_later_group_is_found_even_without_mirrors() -> None:
    image = Image()
    for _ in range(4):
        image.append(2, mirror=False)
    image.flip(image.starts[1] + 20)
    with pytest.raises(Corrupt, match=r"index 13.*T7"):
        image.recover()


def test_a_sealed_segment_that_ends_early_is_refused() -> None:
    with pytest.raises(Corrupt, match=r"index 13.*T6"):
        Image().append(2).recover(next_first=20)


def test_a_record_in_anothers_place_is_not_served() -> None:
    image = Image().append(1).append(1).append(1).append(1)
    size = group_bytes([entry(11)])
    first, second = image.starts[0], image.starts[1]
    image.data[first : first + size] = image.data[second : second + size]
    with pytest.raises(Corrupt):
        image.recover()


def test_records_and_mirrors_of_another_segment_are_not_valid_here() -> None:
    other = Image(HEADER._replace(salt=98)).append(3)
    other.data[:PAGE] = HEADER.encode()
    assert decode_slot(bytes(other.data), HEADER, 0) is None
    found = other.recover()
    assert (found.cases, found.last) == (["H1", "T3"], 10)


def test_the_header_says_what_it_was_given() -> None:
    assert decode_header(HEADER.encode()) == (HEADER, 2)


def test_every_row_of_the_table_stands_in_the_page() -> None:
    rows = re.findall(r"^\| ([HST]\d) \| (.*?) \|$", DOCS.read_text(), re.MULTILINE)
    word = {None: "either", True: "yes", False: "no"}
    assert rows == [
        (c.name, " | ".join([c.found, word[c.mirrored], word[c.later], c.action, c.why]))
        for c in DECISIONS
    ]
    assert {case.action for case in DECISIONS} == set(Action)


@pytest.mark.parametrize("last_payload", [b"", b"x"])
def test_a_record_that_exactly_fills_its_segment_is_kept(last_payload: bytes) -> None:
    group = encode_group([entry(11), LogEntry(12, 1, last_payload)], HEADER.seed)
    header = HEADER._replace(size=HEADER.records_at + len(group))
    image = Image(header)
    image.data[header.records_at :] = group
    found = image.recover()
    assert (found.cases, found.last, found.patches) == (["H1", "T2"], 12, [])


@table(
    {
        "the file ends in a record's head": (5, 0),
        "the segment ends in a record's head": (0, 5),
        "the segment ends in its payload": (0, RECORD_OVERHEAD + 1),
    }
)
def test_nothing_is_read_beyond_the_end_of_a_segment(file_bytes: int, segment_bytes: int) -> None:
    data, start = bytes(Image().append(1).data), HEADER.records_at
    data = data[: start + file_bytes] if file_bytes else data
    header = HEADER._replace(size=start + segment_bytes) if segment_bytes else HEADER
    assert list(records(data, header, start, 11)) == []


@pytest.mark.parametrize("kind", [0, KIND_MAX])
def test_only_the_first_record_begins_a_group_whatever_its_kind(kind: int) -> None:
    data = encode_group([LogEntry(index, kind, b"") for index in (11, 12)], HEADER.seed)
    found = [(each.kind, each.group_start) for each in records(data, HEADER, 0, 11)]
    assert found == [(kind, True), (kind, False)]


@pytest.mark.parametrize(("excess", "is_valid"), [(0, True), (1, False)])
def test_a_group_may_exactly_fill_its_mirror_slot(excess: int, is_valid: bool) -> None:
    group = bytes(HEADER.slot_bytes - SLOT_OVERHEAD + excess)
    data = HEADER.encode() + encode_slot(11, 11, 0, group, HEADER.seed)
    assert (decode_slot(data, HEADER, 0) is not None) is is_valid


def test_a_file_that_ends_within_its_header_has_no_second_copy() -> None:
    assert decode_header(HEADER.encode()[: PAGE // 2 + 20]) == (HEADER, 1)


def stray(index: int) -> bytes:
    return encode_group([entry(index)], HEADER.seed)


@table(
    {
        "an earlier record": (stray(11),),
        "the missing record itself": (stray(12),),
        "a later record that is damaged": (stray(13)[:-1] + b"?",),
    }
)
def test_only_a_valid_later_group_proves_that_a_torn_record_was_acknowledged(rest: bytes) -> None:
    image = Image().append(1)
    image.data[image.end : image.end + 4 + len(rest)] = b"torn" + rest
    found = image.recover()
    assert (found.cases, found.last) == (["H1", "T3"], 11)


def test_a_mirror_that_does_not_mend_its_group_is_tried_only_once() -> None:
    image = Image()
    slot = encode_slot(11, 11, HEADER.records_at, b"no record", HEADER.seed)
    image.data[PAGE : PAGE + len(slot)] = slot
    with pytest.raises(Corrupt, match="index 11"):
        image.recover()
