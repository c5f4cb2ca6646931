"""The log from a Pod's volume is exact, or has a gap between whole lines."""

import pytest

from actors.runners.job_supervisor.pools.errors import RejectedError
from actors.runners.job_supervisor.pools.kubernetes.log_reader import HELD_BYTES, Sink
from actors.runners.job_supervisor.pools.kubernetes.volume_log import VolumeLog


def decoded(*readings, size):
    log = bytearray()

    def wrote(position, data):
        assert position == len(log)
        log.extend(data)

    volume = VolumeLog(Sink(wrote, lambda end, _: log.extend(b"?" * (end - len(log))), None), 0)
    for reading in readings:
        volume.begin()
        for start in range(0, len(reading), size):
            volume.feed(reading[start : start + size])
    assert volume.position == len(log)
    return log, volume.has_ended


@pytest.mark.parametrize("size", [1, 7, 1000])
def test_readings_may_be_cut_anywhere(size):
    assert decoded(b"data 0 9\nended\n50%open\n", size=size) == (b"ended\n50%", False)
    broken = b"data 0 8\none\ntw", b"data 4 4\ntwo\nended\n"
    assert decoded(*broken, size=size) == (b"one\ntwo\n", True)


@pytest.mark.parametrize("size", [1, 7, 1000])
def test_a_gap_leaves_no_half_of_a_line_or_of_a_secret(size):
    reading = b"data 0 9\none\nsworddata 12 9\nfish\ntwo\nended\n"
    assert decoded(reading, size=size) == (b"one\n" + b"?" * 13 + b"two\n", True)


@pytest.mark.parametrize(
    ("reading", "is_whole"),
    [(b"data 0 1\nxopen\n", True), (b"open\nda", False), (b"data 0 9\nopen\n", False)],
)
def test_a_whole_reading_ends_with_a_line_of_the_sidecar(reading, is_whole):
    volume = VolumeLog(Sink(lambda *_: None, None, None), 0)
    volume.feed(reading)
    assert volume.has_caught_up is is_whole


def test_neither_a_line_nor_a_header_grows_without_a_bound():
    assert len(decoded(b"data 0 9999999\n" + bytes(2 * HELD_BYTES), size=4096)[0]) >= HELD_BYTES
    with pytest.raises(RejectedError):
        decoded(bytes(100), size=1)
