"""Backfills and the waiting runs of schedules."""

from __future__ import annotations

from datetime import UTC, datetime

import pytest

from actors import limits
from tests.unit.limits.node import JOB
from tests.unit.limits.reaching import reach, refused


def put(node, **trigger) -> None:
    node.call("PUT", "/schedules/test", JOB | {"trigger": {"cron": "* * * * *", **trigger}})


def backfill(node, first: int, count: int, **more) -> None:
    """Backfill some of yesterday's runs."""
    start_s = node.node.clock.now_ms() // 1000 - 86_400 + first * 60
    since, to = (datetime.fromtimestamp(start_s + n * 60, UTC).isoformat() for n in (0, count - 1))
    node.call("POST", "/schedules/test/backfill", {"from": since, "to": to} | more)


@pytest.mark.limits(BACKFILL_FIRES=3)
def test_the_range_of_a_backfill(node) -> None:
    put(node)
    refused("BACKFILL_FIRES", lambda: backfill(node, 0, 4)).advises("smaller ranges")
    backfill(node, 0, 3)


@pytest.mark.limits("BACKFILL_INPUT_BYTES")
def test_the_input_of_a_backfill(node) -> None:
    put(node)
    largest = "x" * (limits.BACKFILL_INPUT_BYTES - len('""'))
    refused("BACKFILL_INPUT_BYTES", lambda: backfill(node, 0, 2, input=f"{largest}x")).advises(
        "spec"
    )
    for _ in range(limits.SCHEDULE_BACKFILLS):
        backfill(node, 0, 2, input=largest)


@pytest.mark.slow
@pytest.mark.limits(SCHEDULE_BACKFILLS=2)
@pytest.mark.parametrize("paused", [False, True])
def test_backfills(node, paused) -> None:
    put(node, paused=paused)
    with reach("SCHEDULE_BACKFILLS", lambda n: backfill(node, 2 * n, 2)).remedy(
        "resume the schedule" if paused else "wait"
    ):
        node.call("POST", "/schedules/test/resume")
        for _ in range(3):
            node.run_pending()


@pytest.mark.limits(SCHEDULE_QUEUE=2)
def test_waiting_runs(node) -> None:
    def newest() -> dict:
        return node.call("GET", "/schedules/test")["recent"][0]

    put(node, overlap="queue_all")
    for _ in range(4):
        node.pass_time(60)
    assert (newest()["outcome"], newest()["reason"]) == ("skipped_overlap", "queue full")
    for _ in range(3):
        node.run_pending()
    node.pass_time(60)
    assert len(node.stored("job")) == 4
