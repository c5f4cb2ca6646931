"""What an attempt leaves to the next: it waits for the node that has it, but not for ever."""

from __future__ import annotations

import stat
from pathlib import Path

from actors.core.cluster import session
from actors.core.job.attempt.launch import with_checkpoint
from actors.core.scheduling.explain import explain
from actors.core.supervisor.launch import Container, Launch, Volume
from actors.model.job import Outcome
from actors.model.spec import Checkpoint, NodeLost
from actors.runners.job_supervisor.checkpoint import make_checkpoint
from tests.unit.jobs.gpu_node import GpuNode

WAITS = Checkpoint(wait_ms=30_000)


def ended_elsewhere(node: GpuNode, outcome: Outcome) -> str:
    """Have a job whose first attempt another node has ended so; return its id."""
    given = node.given
    given.commit(session.open_session(given.state, "n1", 1, "second", given.now))
    job_id = given.accept(checkpoint=WAITS, node_lost=NodeLost(0, "requeue"))
    attempt = given.claim(job_id, node="n1", session_revision=given.state.revision - 1)
    given.finish(attempt, outcome, "node_lost" if outcome == "lost" else "drained")
    node.settle()
    return job_id


def test_the_next_attempt_waits_for_the_node_that_has_it() -> None:
    node = GpuNode()
    job_id = ended_elsewhere(node, "preempted")
    assert not node.running()
    told = explain(node.given.state, job_id, node.scheduler.rooms, node.given.now)
    assert told is not None
    first = told["reasons"][0]
    assert first["message"].startswith("waiting for node second, which has the job's checkpoint")
    assert first["due_ms"] == node.given.job(job_id).eligible_ms + 30_000
    node.settle(29)
    assert not node.running()
    node.settle(2)
    assert job_id in node.running(), "it starts afresh"


def test_the_wait_for_that_node_outlasts_a_restart() -> None:
    node = GpuNode()
    job_id = ended_elsewhere(node, "preempted")
    node.restart()
    assert not node.running()
    node.settle(31)
    assert job_id in node.running()


def test_a_lost_node_is_not_waited_for_again() -> None:
    node = GpuNode()
    assert ended_elsewhere(node, "lost") in node.running()


def test_where_a_job_finds_it(tmp_path: Path) -> None:
    launched = with_checkpoint(Launch(argv=("train",)), WAITS, "/data/checkpoints/j/0")
    assert launched.environment["JOBD_CHECKPOINT"] == launched.checkpoint == "/data/checkpoints/j/0"
    container = Launch(argv=(), container=Container(image="train"))
    launched = with_checkpoint(container, Checkpoint("/ckpt"), "/data/checkpoints/j/0")
    assert launched.environment["JOBD_CHECKPOINT"] == "/ckpt"
    assert launched.container is not None
    assert launched.container.volumes == (Volume("/data/checkpoints/j/0", "/ckpt", is_own=True),)
    make_checkpoint(f"{tmp_path}/checkpoints/j/0", 0o777)
    modes = [tmp_path / "checkpoints", tmp_path / "checkpoints/j", tmp_path / "checkpoints/j/0"]
    assert [stat.S_IMODE(path.stat().st_mode) for path in modes] == [0o711, 0o711, 0o777]
