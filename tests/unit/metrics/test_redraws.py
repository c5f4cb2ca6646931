"""Dropping superseded records never changes the final screen."""

import random

import pytest

from actors.core.metrics.redraws import superseded
from actors.core.supervisor.log_record import PARTIAL, STDOUT, LogRecord


def screen(records):
    rows, row, column = {}, 0, 0
    for char in b"".join(each.data for each in records).decode().replace("\x1b[A", "^"):
        if char in "\n^":
            row, column = row + (1 if char == "\n" else -1), None
        elif char == "\r":
            column = 0
        else:
            rows[row], column = rows.get(row, "")[:column] + char, None
    return rows, row


@pytest.mark.parametrize("seed", range(3))
def test_random_output(seed):
    rng, dropped = random.Random(seed), 0
    for _ in range(100):
        parts = (rng.choices([b"\r", b"\n", b"\x1b[A", b"%d;" % n], k=3) for n in range(30))
        records = [LogRecord(n, 0, STDOUT, PARTIAL, b"".join(p)) for n, p in enumerate(parts)]
        gone = set(superseded(records))
        assert screen([each for each in records if each not in gone]) == screen(records)
        dropped += len(gone)
    assert dropped > 100
