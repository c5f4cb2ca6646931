"""Why a job does not run, in the words that a person reads."""

from __future__ import annotations

from typing import Any

import pytest

from actors.core import job
from actors.core.job import task_set
from actors.core.job.work import put
from actors.core.placement import NodeCapacity, NodeRoom
from actors.core.scheduling.explain import explain, forecast
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.gpu import GpuRequest
from actors.model.recurrence import Recurrence
from actors.model.spec import (
    Concurrency,
    JobSpec,
    NodeLost,
    Placement,
    Resources,
    Retry,
    Trigger,
)
from actors.model.workspace import Workspace, WorkspaceId
from tests.unit.jobs.given import NODE, Given
from tests.unit.jobs.home import Home

IDLE = NodeCapacity(NODE, 4, 4, 4000, 4000, 2**33, 2**33, frozenset(("command",)))


def _explain(given: Given, job_id: str, *nodes: NodeCapacity, **more: Any) -> Any:
    rooms = [NodeRoom(node) for node in nodes or [IDLE]]
    return explain(given.state, job_id, rooms, given.now, **more)


def _messages(told: Any) -> list[str]:
    return [reason["message"] for reason in told["reasons"]]


def test_unknown() -> None:
    assert _explain(Given(), "nothing") is None


def test_scheduled_by_trigger_and_by_backoff() -> None:
    given = Given()
    told = _explain(given, given.accept(trigger=Trigger(delay_ms=9)))
    assert told["state"] == "scheduled"
    assert told["reasons"] == [
        {"code": "trigger", "message": "waiting for its start time", "due_ms": given.now + 9}
    ]
    failed = given.accept(retry=Retry(2))
    given.finish(given.claim(failed), "failed")
    assert _messages(_explain(given, failed)) == [
        "waiting to retry after 1 failure (last reason: a non-zero exit code)"
    ]


def test_waiting_names_who_holds_the_key() -> None:
    given = Given()
    key = (Concurrency("db", 2),)
    holders = [given.accept(concurrency=key) for _ in range(2)]
    for holder in holders:
        given.claim(holder)
    told = _explain(given, given.accept(concurrency=key))
    assert told["state"] == "waiting"
    assert _messages(told) == ["concurrency key db: 2 of 2 in use by job work and 1 more"]
    assert told["reasons"][0]["holders"] == holders


def test_pending_for_each_reason() -> None:
    given = Given()
    holder = given.accept(resources=Resources(2000))
    given.claim(holder)
    big = given.accept(resources=Resources(4000))
    told = _explain(
        given, big, IDLE._replace(cpu_milli_free=2000, slots_free=3), ahead=lambda *_: 12
    )
    assert _messages(told) == [
        "no node has enough free capacity right now",
        "queued behind 12 jobs by priority or age",
    ]
    assert [r["message"] for r in told["nodes"][0]["reasons"]] == [
        "needs 4 cpu, 2 free (held by job work)"
    ]
    elsewhere = given.accept(placement=Placement(node="other"))
    assert _messages(_explain(given, elsewhere)) == ["no node meets the job's requirements"]
    nothing = IDLE._replace(executors=frozenset(("js",)))
    assert _messages(_explain(given, elsewhere, nothing)) == [
        "no node can run jobs of type command"
    ]
    assert _messages(_explain(given, given.accept())) == ["a node is about to start the job"]


def test_the_queue_is_no_obstacle_for_a_job_that_no_node_can_run() -> None:
    given = Given()
    elsewhere = given.accept(placement=Placement(node="other"))
    told = _explain(given, elsewhere, IDLE, ahead=lambda *_: 3)
    assert _messages(told) == ["no node meets the job's requirements"]


def test_a_stop_without_a_reason_has_no_empty_parentheses() -> None:
    given = Given()
    job_id = given.accept()
    given.claim(job_id)
    given.commit(job.cancel(given.state, job_id, "", given.now))
    assert _messages(_explain(given, job_id)) == [
        "the job was asked to stop; waiting for its processes to exit"
    ]


def test_running_stopping_and_ended() -> None:
    given = Given()
    job_id = given.accept()
    attempt = given.claim(job_id)
    assert _explain(given, job_id)["reasons"] == []
    given.commit(job.cancel(given.state, job_id, "user", given.now))
    assert _messages(_explain(given, job_id)) == [
        "the job was asked to stop (user); waiting for its processes to exit"
    ]
    given.finish(attempt, "cancelled", "killed")
    told = _explain(given, job_id)
    assert (told["state"], told["reason"], told["reasons"]) == ("cancelled", "cancelled", [])


def test_a_failure_names_the_attempt_and_its_exit_code() -> None:
    given = Given()
    job_id = given.accept()
    given.finish(given.claim(job_id), "failed", exit_code=5)
    assert _messages(_explain(given, job_id)) == ["attempt 1: exit code 5"]
    slow = given.accept(retry=Retry(delay_ms=9))
    given.finish(given.claim(slow), "failed", exit_code=5)
    assert _messages(_explain(given, slow))[1:] == [
        "the job was not retried because `retry.max_attempts` is 1"
    ]
    many = given.accept(tasks=2, retry=Retry(1))
    given.commit(task_set.advance(given.state, many, given.now))
    given.finish(given.claim(many, 0), "succeeded")
    given.finish(given.claim(many, 1), "failed", exit_code=7)
    given.commit(task_set.advance(given.state, many, given.now))
    assert _messages(_explain(given, many)) == ["task 1, attempt 1: exit code 7"]


def test_a_fan_out_tells_of_its_tasks() -> None:
    given = Given()
    job_id = given.accept(tasks=3, resources=Resources(9000), schedule_timeout_ms=50)
    assert _messages(_explain(given, job_id)) == ["its first tasks are about to be created"]
    given.commit(task_set.advance(given.state, job_id, given.now))
    told = _explain(given, job_id)
    assert _messages(told) == [
        "3 of 3 tasks created: 3 pending",
        "no node meets the job's requirements",
    ]
    assert told["nodes"][0]["reasons"][0]["permanent"]


def test_the_next_timer_is_told() -> None:
    given = Given()
    job_id = given.accept(total_timeout_ms=500)
    assert _explain(given, job_id)["next_due_ms"] == job.due_at(given.state, keys.job(job_id))


def test_forecast_of_a_job_that_is_not_submitted() -> None:
    given = Given()
    holder = given.accept(concurrency=(Concurrency("db", 1),))
    given.claim(holder)

    def told(*nodes: NodeCapacity, **more: Any) -> Any:
        spec = JobSpec(name="j", type="command", argv=("true",), **more)
        return forecast(given.state, spec, [NodeRoom(node) for node in nodes or [IDLE]], given.now)

    now = told()
    assert (now["state"], now["due_ms"]) == ("pending", given.now)
    assert [reason["code"] for reason in now["reasons"]] == ["starting"]
    assert now["nodes"][0]["reasons"] == []
    later = told(trigger=Trigger(delay_ms=9), placement=Placement(labels={"zone": "a"}))
    assert (later["state"], later["due_ms"]) == ("scheduled", given.now + 9)
    assert [reason["code"] for reason in later["reasons"]] == ["trigger", "no_node"]
    assert [reason["code"] for reason in later["nodes"][0]["reasons"]] == ["label"]
    assert told(trigger=Trigger(delay_ms=9))["reasons"][-1]["code"] == "trigger"
    ended = told(trigger=Trigger(recurrence=Recurrence(cron=("@daily",), not_after_ms=given.now)))
    assert (ended["state"], ended["due_ms"], ended["reasons"][0]["code"]) == (
        "finished",
        0,
        "never",
    )
    behind = told(concurrency=(Concurrency("db", 1),))
    assert (behind["state"], behind["reasons"][0]["holders"]) == ("waiting", [holder])
    assert told(IDLE._replace(slots_free=0))["reasons"][0]["code"] == "no_room"


def test_forecast_of_a_job_whose_workspace_is_busy() -> None:
    given = Given()
    spec = JobSpec(name="j", type="command", argv=("true",), workspace=WorkspaceId("w"))
    first, last = given.accept(), given.accept()
    workspace = Workspace(folder="/p", used_ms=0, line=(first, last))
    given.commit(Txn((), (put(keys.workspace("w"), workspace),)))
    (reason,) = forecast(given.state, spec, [NodeRoom(IDLE)], given.now)["reasons"]
    assert (reason["code"], reason["holders"]) == ("workspace", [last])


def test_every_node_says_what_it_lacks() -> None:
    given = Given()
    wanted = given.accept(placement=Placement(labels={"zone": "a"}))
    nodes = (
        IDLE._replace(ready=False, labels={"zone": "a"}),
        IDLE._replace(node="n1", labels={"zone": "b"}),
        IDLE._replace(node="n2", labels={"zone": "a"}, cordoned=True),
    )
    told = _explain(given, wanted, *nodes)
    assert [[r["code"] for r in node["reasons"]] for node in told["nodes"]] == [
        ["not_ready"],
        ["label"],
        ["cordoned"],
    ]
    assert _messages(told) == [
        "no node has enough free capacity right now; "
        "node n2 is cordoned (`jobctl node uncordon n2` lifts that)"
    ]
    told = _explain(given, wanted, *nodes, IDLE._replace(node="n3", labels={"zone": "a"}))
    assert _messages(told) == ["a node is about to start the job"]


def test_a_cordon_is_blamed_only_if_the_node_could_run_the_job() -> None:
    given, pc = Given(), IDLE._replace(name="pc", cordoned=True, slots_free=0)
    assert _messages(_explain(given, given.accept(), pc)) == [
        "node pc is cordoned (`jobctl node uncordon pc` lifts that)"
    ]
    too_big = given.accept(resources=Resources(9000))
    assert _messages(_explain(given, too_big, pc)) == ["no node meets the job's requirements"]


def test_a_node_that_is_lost_may_come_back() -> None:
    given = Given()
    wanted = given.accept(placement=Placement(node="first"))
    given.lose_node()
    told = _explain(given, wanted, IDLE._replace(node="n1", name="second"))
    assert _messages(told) == ["no node has enough free capacity right now"]
    assert [r["message"] for r in told["nodes"][1]["reasons"]] == ["the node is lost"]
    told = _explain(given, wanted, IDLE._replace(name="first"))
    assert _messages(told) == ["a node is about to start the job"]


def test_running_on_a_lost_node_until_its_wait_is_over() -> None:
    given = Given()
    job_id = given.accept(node_lost=NodeLost(5_000, "requeue"))
    given.claim(job_id)
    assert _messages(_explain(given, job_id)) == []
    given.lose_node()
    (reason,) = _explain(given, job_id)["reasons"]
    assert (reason["code"], reason["due_ms"]) == ("node_lost", given.now + 5_000)


def test_a_container_whose_engine_does_not_answer() -> None:
    given = Given()
    job_id = given.accept(type="container", backend={"image": "a"})
    given.claim(job_id)
    with_engine = IDLE._replace(executors=frozenset(("command", "container")))
    assert _messages(_explain(given, job_id, with_engine)) == []
    (said,) = _messages(_explain(given, job_id))
    assert "is not responding" in said
    given.commit(job.cancel(given.state, job_id, "user", given.now))
    assert said in _messages(_explain(given, job_id))


@pytest.mark.parametrize(
    ("names", "told"),
    [
        ("a", "job a"),
        ("ab", "job a and job b"),
        ("abc", "job a, job b and job c"),
        ("aab", "job a, job b and 1 more"),
        ("abcde", "job a, job b, job c and 2 more"),
    ],
)
def test_the_holders_of_a_key_are_listed_as_in_a_sentence(names: str, told: str) -> None:
    given, key = Given(), (Concurrency("k", len(names)),)
    for name in names:
        given.now += 1
        given.claim(given.accept(name=name, concurrency=key))
    (message,) = _messages(_explain(given, given.accept(concurrency=key)))
    assert message.endswith(f"in use by {told}")


def test_a_node_that_has_just_restarted_is_not_said_to_lack_its_gpu() -> None:
    home = Home()  # the PC has recorded a card, but hasn't found it again
    wanted = home.accept(gpu=GpuRequest(1))
    told = _explain(home, wanted, IDLE._replace(name="first"), IDLE._replace(node="cloud"))
    assert _messages(told) == ["no node has enough free capacity right now"]
    assert [[r["message"] for r in node["reasons"]] for node in told["nodes"]] == [
        ["the node has just started, and hasn't found its GPU yet"],
        ["the node has no GPU"],
    ]
