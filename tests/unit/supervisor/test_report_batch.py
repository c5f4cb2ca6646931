"""Only the news of very short attempts waits, and never for long."""

import math

from actors.core.supervisor.report_batch import DELAY_S, ReportBatch
from actors.core.supervisor.supervisor_protocol import Exited, Output, Started


def started(attempt):
    return Started(attempt, 1, 1, 1)


def exited(attempt):
    return Exited(attempt, None)


def waits_after(batch, *frames):
    for frame in frames:
        batch.add(frame, 0)
    return batch.waits(0)


def test_short_attempts_wait_for_each_other():
    batch = ReportBatch()
    assert waits_after(batch, started("a"), started("b"), exited("a"))
    assert not waits_after(batch, exited("b"))


def test_a_short_attempt_waits_while_the_node_records_the_previous_batch():
    batch = ReportBatch()
    assert not waits_after(batch, started("a"), exited("a"))
    batch.written(has_backlog=False)
    assert waits_after(batch, started("b"), exited("b"))
    batch.acknowledged("a")
    assert not batch.waits(0)


def test_later_starts_dont_move_the_deadline():
    batch = ReportBatch()
    batch.add(started("a"), 0)
    batch.add(started("b"), DELAY_S / 2)
    assert (batch.deadline, batch.waits(DELAY_S)) == (DELAY_S, False)
    batch.written(has_backlog=False)
    assert batch.deadline == math.inf


def test_a_longer_attempt_neither_waits_nor_delays_others():
    batch = ReportBatch()
    assert waits_after(batch, started("long"))
    batch.written(has_backlog=False)
    assert not waits_after(batch, started("a"), exited("a"))
    assert not waits_after(batch, started("b"), exited("long"))


def test_other_frames_and_a_backlog_dont_wait():
    batch = ReportBatch()
    assert not waits_after(batch, Output("a", 1), started("b"))
    batch.written(has_backlog=True)
    assert not waits_after(batch, started("c"))
