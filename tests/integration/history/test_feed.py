"""What ends on a real node is in its history, once, whoever is killed meanwhile."""

from __future__ import annotations

import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.integration.history.records import assert_once, rows
from tests.integration.node_process import NodeProcess


@pytest.fixture
def node(tmp_path: Path) -> Iterator[NodeProcess]:
    """A node that is not started yet, and is ended whatever happens."""
    made = NodeProcess(tmp_path / "data")
    try:
        yield made
    finally:
        made.end()


def test_ended_jobs_are_recorded_with_attempts_tasks_outputs_and_events(node: NodeProcess) -> None:
    node.start()
    one = node.submit(cmd="true", environment={"TOKEN": "hush-hush"}, labels={"team": "data"})
    fan = node.submit(tasks=3, shell='echo {\\"i\\":$JOBD_TASK_INDEX} > $JOBD_OUTPUT')
    bad = node.submit(shell="exit 3", retry={"max_attempts": 2, "delay": "10ms"})
    for job in (one, fan, bad):
        node.ended(job)
    node.stop()
    found = {
        row[0]: row[1:]
        for row in rows(node.data, "select id, state, exit_code, tasks, attempts from jobs")
    }
    assert found == {
        one: ("succeeded", 0, 1, 1),
        fan: ("succeeded", None, 3, 3),
        bad: ("failed", 3, 1, 2),
    }
    teams = rows(node.data, f"select labels['team'] from jobs where id = '{one}'")
    assert teams == [("data",)]
    attempts = rows(node.data, f"select attempt, exit_code from attempts where job_id = '{bad}'")
    assert sorted(attempts) == [(1, 3), (2, 3)]
    outputs = rows(node.data, "select task, value->>'i' from outputs order by task")
    assert outputs == [(0, "0"), (1, "1"), (2, "2")]
    types = dict(rows(node.data, "select type, count(*) from events group by all"))
    assert types["jobd:job:submitted"] == 3
    content = b"".join(p.read_bytes() for p in (node.data / "history").glob("jobd*"))
    assert b"hush-hush" not in content


def test_a_node_that_is_killed_again_and_again_doubles_nothing(node: NodeProcess) -> None:
    jobs: list[str] = []
    for round_ in range(4):
        node.start()
        for _ in range(10):
            jobs += [node.submit(cmd="true") for _ in range(4)]
            time.sleep(0.1)
        if round_ < 3:
            node.kill()
    for job in jobs:
        node.ended(job)
    node.stop()
    assert_once(node.data, jobs)


def test_sql_finds_what_has_just_ended(node: NodeProcess) -> None:
    node.start()
    for n in range(1, 6):
        node.ended(node.submit(cmd="true"))
        found = node.call("POST", "/query", {"sql": "select count(*) from jobs"})
        assert found["rows"] == [[n]]
