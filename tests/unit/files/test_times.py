"""The times of sent files: how they are encoded, and which times a job finds."""

from __future__ import annotations

import random
import zlib

import pytest

from actors import limits
from actors.core.files.listing import FileEntry
from actors.core.files.times import SECOND_NS, as_arriving, encode_times, with_times
from actors.errors import InvalidInput

NOW = 1_800_000_000 * SECOND_NS + 700_000_000
DAY = 86_400 * SECOND_NS


def timed(times):
    return with_times([FileEntry(str(i)) for i in range(len(times))], encode_times(times))


def times_in(entries):
    return [each.modified_ns for each in entries]


def random_times(count):
    rng = random.Random(count)
    return [NOW - rng.randrange(3000 * DAY) for _ in range(count)]


def test_the_times_of_a_project_are_exact():
    times = random_times(3000)
    assert times_in(timed(times)) == times
    assert times_in(timed([0, -5])) == [1, 1]


@pytest.mark.slow
@pytest.mark.limits("FILE_TIMES_BYTES")
@pytest.mark.parametrize("count", [6000, limits.FILE_SET_ENTRIES])
def test_older_times_are_rounded_to_fit_but_never_change_places(count):
    times = random_times(count)
    assert len(encode_times(times)) <= limits.FILE_TIMES_BYTES
    stored = [new for _, new in sorted(zip(times, times_in(timed(times)), strict=True))]
    assert stored == sorted(stored) != sorted(times)
    assert stored[-999:] == sorted(times)[-999:]


@pytest.mark.parametrize(
    "data", [b"x", encode_times([1, 2]), zlib.compress(b"\x91\xff"), zlib.compress(bytes(10**6))]
)
def test_times_that_do_not_fit_their_set_are_rejected(data):
    with pytest.raises(InvalidInput):
        with_times([FileEntry("a")], data)


def test_times_in_the_future_move_before_the_present_in_their_order():
    entries = [*timed([NOW - DAY + 1, NOW - 1, NOW + 1, NOW + DAY, NOW + DAY]), FileEntry("git")]
    old, *recent, twin, untimed = times_in(as_arriving(entries, NOW))
    assert old == NOW - DAY + 1 and twin == recent[-1]
    assert NOW - SECOND_NS < recent[0] < recent[1] < recent[2] < untimed < NOW


def test_whole_seconds_keep_the_order():
    second = NOW - NOW % SECOND_NS
    entries = timed([second - DAY + 5, second - 9, second - 8, NOW])
    found = times_in(as_arriving(entries, NOW, in_seconds=True))
    assert [(second - each) / SECOND_NS for each in found] == [86_400, 3, 2, 1]


def test_the_new_files_of_a_resume_get_the_present_time_in_their_order():
    newer, older = times_in(as_arriving(timed([NOW - DAY, 1]), NOW, in_seconds=True, are_new=True))
    assert NOW - 10**6 < older < newer < NOW
