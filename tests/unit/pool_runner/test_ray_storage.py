"""The gateway keeps logs and files within their bounds."""

from __future__ import annotations

import random

import pytest

from actors.runners.ray_gateway import storage
from actors.runners.ray_gateway.storage import Blob, KeptLog

MIB = 2**20


@pytest.fixture(autouse=True)
def any_disk_has_room(monkeypatch):
    monkeypatch.setattr(storage, "RAY_GATEWAY_FREE_BYTES", 0)


def read_all(log, position=0):
    pieces = []
    while position < log.end:
        pieces += log.read(position)
        position = pieces[-1].position + len(pieces[-1].data)
    return pieces


def filled(seed, most_bytes, size):
    """Return a log, all the bytes that it was given, and the stream of each byte."""
    draw, log, data, streams = random.Random(seed), KeptLog(most_bytes), bytearray(), bytearray()
    while len(data) < size:
        stream, piece = draw.choice((1, 2)), draw.randbytes(draw.choice((1, 100, 65531, 200_000)))
        log.append(stream, piece)
        data += piece
        streams += bytes([stream]) * len(piece)
    return log, data, streams


@pytest.mark.parametrize("seed", range(3))
def test_a_log_can_be_read_from_any_position(seed):
    log, data, streams = filled(seed, 4 * MIB, 2 * MIB)
    for start in (0, *random.Random(seed).sample(range(len(data)), 5)):
        pieces = read_all(log, start)
        assert b"".join(each.data for each in pieces) == data[start:]
        assert b"".join(bytes([each.stream]) * len(each.data) for each in pieces) == streams[start:]


def test_a_long_log_keeps_its_start_and_its_end():
    log, data, _ = filled(1, MIB, 5 * MIB)
    pieces = read_all(log)
    assert all(data[each.position :].startswith(each.data) for each in pieces)
    assert MIB <= sum(len(each.data) for each in pieces) < 1.5 * MIB
    assert all(each.position < MIB or each.position > len(data) - MIB for each in pieces)
    assert pieces[0].position == 0


@pytest.mark.limits("RAY_GATEWAY_FREE_BYTES")
def test_a_full_disk_leaves_a_gap_in_a_log_and_fails_a_file(monkeypatch):
    log, blob = KeptLog(MIB), Blob()
    blob.append(b"a" * 300_000)
    blob.append(b"b")
    assert b"".join(blob.pieces()) == b"a" * 300_000 + b"b"
    monkeypatch.setattr(storage, "RAY_GATEWAY_FREE_BYTES", 2**62)
    log.append(1, b"a" * 200_000 + b"end")
    blob.append(b"c" * 300_000)
    (piece,) = read_all(log)
    assert (piece.position + len(piece.data), piece.data[-3:]) == (200_003, b"end")
    assert (list(blob.pieces()), "nearly full" in blob.error) == ([], True)
    monkeypatch.setattr(storage, "RAY_GATEWAY_FREE_BYTES", 0)
    log.append(1, b"b" * 200_000)
    assert b"".join(piece.data for piece in read_all(log)).endswith(b"b" * 200_000)
