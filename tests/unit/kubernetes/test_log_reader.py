"""A log gets the same positions however it is cut, interrupted and resumed."""

import random
from datetime import UTC, datetime, timedelta, timezone

import pytest

from actors.runners.job_supervisor.pools.kubernetes.kubelet_log import Marks
from actors.runners.job_supervisor.pools.kubernetes.log_reader import LogReader, Mark

SECOND = 10**9
START = 1_800_000_000 * SECOND


def served(lines, since="", zone=UTC):
    """Return the lines (time, text) as a kubelet serves them."""
    first_ns = datetime.fromisoformat(since).timestamp() * SECOND if since else 0

    def stamp(time_ns):
        text = datetime.fromtimestamp(time_ns // SECOND, zone).isoformat()
        return f"{text[:19]}.{time_ns % SECOND:09}{text[19:].replace('+00:00', 'Z')} ".encode()

    return b"".join(stamp(time_ns) + text for time_ns, text in lines if time_ns >= first_ns)


def read(reader, lines):
    return reader.feed(served(lines, reader.begin()))


@pytest.mark.parametrize("seed", range(40))
def test_a_log_is_exact_through_broken_readings_and_new_readers(seed, tmp_path):
    chance, now, lines = random.Random(seed), START, []
    texts = [b"\n", b"same\n", b"2027-01-15T08:00:00.000000000Z \xff\n", b"x" * 30_000 + b"\n"]
    for _ in range(60):  # equal timestamps, and those of the other stream, which may be earlier
        now += chance.choice([0, 0, 1, 1000, SECOND // 3, 3 * SECOND])
        lines.append((now - chance.choice([0, 0, 500, SECOND // 2]), chance.choice(texts)))
    lines.append((now, b"no newline"))
    zone = chance.choice([UTC, timezone(timedelta(hours=5, minutes=30))])
    log, written = b"", 0
    marks = Marks(str(tmp_path))
    reader = LogReader(*marks.load(0))
    while len(log) < sum(len(text) for _, text in lines):
        written += chance.randrange(8)
        data = served(lines[:written], reader.begin(), zone)
        data = data[: chance.choice([None, None, chance.randrange(len(data) + 1)])]
        while data:
            size = chance.choice([1, 7, 35, 20_000, 100_000])
            position, output, gap_at = reader.feed(data[:size])
            assert gap_at is None and position <= len(log)
            if position + len(output) > len(log):
                marks.save(reader.newest)
            log, data = log + output[len(log) - position :], data[size:]
        if chance.random() < 0.2:  # the next supervisor asks for an earlier position
            marks = Marks(str(tmp_path))
            reader = LogReader(*marks.load(chance.randrange(len(log) + 1)))
    assert log == b"".join(text for _, text in lines)


def test_a_rotation_is_a_gap_after_all_that_was_read():
    reader = LogReader(Mark(), Mark())
    assert read(reader, [(START, b"one\n"), (START + 1, b"two\n")]) == (0, b"one\ntwo\n", None)
    assert read(reader, []) == (0, b"", None) and reader.is_searching
    assert read(reader, [(START + 9, b"nine\n")]) == (8, b"nine\n", 8)
    assert read(reader, [(START + 9, b"nine\n"), (START + 10, b"ten")]) == (8, b"nine\nten", None)


def test_a_new_reader_repeats_no_line_if_only_its_first_mark_was_rotated_away():
    reader = LogReader(Mark(START, 0, 4), Mark(START + 2, 8, 14))
    kept = [(START + 1, b"two\n"), (START + 2, b"three\n"), (START + 3, b"four\n")]
    assert read(reader, kept) == (8, b"three\nfour\n", 14)


def streamed(reader, begun_s, *arrivals):
    """Return the text of a stream, with | for a gap. Arrivals are (written, arrived, line)."""
    reader.begin(START / SECOND + begun_s, follows=True)
    pieces = []
    for written_s, now_s, line in arrivals:
        pieces += reader.take(served([(START + written_s * SECOND, line)]), START / SECOND + now_s)
    pieces += reader.end(START / SECOND + now_s + 2)
    return b"".join(b"|" * (gap_at is not None) + data for _, data, gap_at in pieces)


def test_a_jump_is_a_gap_only_in_a_stream_that_is_far_behind():
    late = [(1, 20, b"1\n"), (2, 21, b"joined\n"), (15, 22, b"15\n"), (16, 23, b"16\n")]
    assert streamed(LogReader(Mark(), Mark()), 0, *late) == b"1\n|15\n16\n"
    whole = b"1\njoined\n15\n16\n"
    assert streamed(LogReader(Mark(), Mark()), 19, *late) == whole
    assert (
        streamed(LogReader(Mark(), Mark()), 0, *((at, at, line) for at, _, line in late)) == whole
    )


def test_a_file_is_missed_although_a_late_rotation_has_cut_it_short():
    late = [(1, 6, b"1\n"), (2, 7, b"joined\n"), (8, 8, b"8\n")]
    assert streamed(LogReader(Mark(), Mark()), 0, *late) == b"1\n|8\n"


@pytest.mark.parametrize(
    ("arrived_s", "again_s", "expected"), [(1, 3, b"2\n"), (1, 30, b"|2\n"), (20, 22, b"|2\n")]
)
def test_a_rotation_is_no_gap_right_after_a_stream_that_kept_up(arrived_s, again_s, expected):
    reader = LogReader(Mark(), Mark())
    assert streamed(reader, 0, (1, arrived_s, b"1\n")) == b"1\n"
    assert streamed(reader, again_s, (40, 40, b"2\n")) == expected


def test_a_stream_that_has_stalled_has_not_kept_up():
    reader = LogReader(Mark(), Mark())
    streamed(reader, 0, (1, 1, b"1\n"))
    assert streamed(reader, 3, (2, 3, b"9\n")) == b"|9\n"


def test_a_gap_leaves_room_to_end_an_unfinished_line():
    reader = LogReader(Mark(), Mark())
    read(reader, [(START, b"on")])
    assert read(reader, [(START + 9, b"nine\n")]) == (3, b"nine\n", 3)


def test_an_error_of_the_kubelet_is_not_output():
    reader = LogReader(Mark(), Mark())
    error = b"unable to retrieve container logs for containerd://0123"
    assert reader.feed(served([(START, b"one\n")]) + error).data == b"one\n"
    assert reader.complaint == error


@pytest.mark.slow
def test_no_bytes_crash_the_reader():
    chance = random.Random(1)
    valid = served([(START + n, b"line\n") for n in range(5)])
    for _ in range(2000):
        data = bytearray(valid)
        for _ in range(3):
            data[chance.randrange(len(data))] = chance.choice(b"09\n Z+-:.\xff")
        reader = LogReader(Mark(), Mark())
        assert len(reader.feed(bytes(data)).data) <= len(data)
        reader.begin()
