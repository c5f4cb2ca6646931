"""Pipeline runs and broadcasts, whose finished records must make room for new ones."""

from __future__ import annotations

import pytest

from actors.core.job import Ending
from actors.model.job import Output
from tests.unit.limits.node import JOB, STEP
from tests.unit.limits.reaching import reach, states
from tests.unit.limits.runs import finish, put, trigger

BUCKET_S = 10  # a record can leave the store once the period of its id is over


@pytest.mark.limits(RUNS=3, TERMINAL_KEEP_RUNS=1, KEPT_BYTES=0)
def test_unfinished_runs(node) -> None:
    put(node, "p", a=STEP)
    full = reach("RUNS", lambda _: trigger(node, "p"))
    with full.remedy("cancel"):
        for run_id in full.made:
            node.call("POST", f"/runs/{run_id}/cancel", {})
        node.pass_time(BUCKET_S)
    assert node.stored("run")[0] == full.made[-1]


@pytest.mark.slow
@pytest.mark.limits(RUNS=12, TERMINAL_KEEP_RUNS=6, KEPT_BYTES=0)
def test_finished_sub_runs_make_room(node) -> None:
    put(node, "part", a=STEP)
    put(node, "whole", each={"pipeline": "part", "map": {"over": [{}] * 3}})
    for _ in range(5):
        run = finish(node, trigger(node, "whole"))
        assert run["state"] == "succeeded", run
        node.pass_time(BUCKET_S)
        assert run["id"] in node.stored("run")


@pytest.mark.slow
@pytest.mark.limits(RUNS=12, TERMINAL_KEEP_RUNS=2, HISTORY_WAIT_RUNS=6, KEPT_BYTES=0)
def test_finished_sub_runs_make_room_while_the_history_is_down(node) -> None:
    node.history_is_down = True
    put(node, "part", a=STEP)
    put(node, "whole", each={"pipeline": "part", "map": {"over": [{}] * 3}})
    for _ in range(5):
        run = finish(node, trigger(node, "whole"))
        assert run["state"] == "succeeded", run
        node.pass_time(BUCKET_S)
        assert run["id"] in node.stored("run")


@pytest.mark.limits(TERMINAL_KEEP_STEPS=4, KEPT_BYTES=0)
def test_the_oldest_runs_leave_when_there_are_too_many_steps(node) -> None:
    put(node, "p", a=STEP, b=STEP)
    runs = []
    for _ in range(3):
        runs.append(finish(node, trigger(node, "p"))["id"])
        node.pass_time(BUCKET_S)
    assert node.stored("run") == runs[1:]


@pytest.mark.limits(REUSED_RUNS=2)
def test_reruns_of_reruns(node) -> None:
    put(node, "p", a=STEP)
    last = [finish(node, trigger(node, "p"), code=1)["id"]]

    def rerun(since: str = "failed") -> None:
        run_id = node.call("POST", f"/runs/{last[-1]}/rerun", {"from": since})["run_id"]
        last.append(finish(node, run_id, code=1)["id"])

    assert "from the start" in reach("REUSED_RUNS", lambda _: rerun()).message
    rerun("start")
    rerun()


@pytest.mark.limits(MAP_ITEMS=2)
def test_items_of_a_map(node) -> None:
    step = {**STEP, "map": {"over": "${inputs.items}"}}
    inputs = {"type": "object", "properties": {"items": {"type": "array"}}}
    node.call("PUT", "/pipelines/p", {"name": "p", "inputs": inputs, "jobs": {"a": step}})
    (failed,) = finish(node, trigger(node, "p", items=[1, 2, 3]))["graph"]
    assert failed["reason"] == "map"
    assert states("MAP_ITEMS", failed["detail"])
    assert finish(node, trigger(node, "p", items=[1, 2]))["state"] == "succeeded"


@pytest.mark.limits(CAUSE_DEPTH=1)
def test_nested_runs(node) -> None:
    put(node, "p0", a=STEP)
    put(node, "p1", a={"pipeline": "p0"})
    put(node, "p2", a={"pipeline": "p1"})
    (step,) = finish(node, trigger(node, "p2"))["graph"]
    (failed,) = node.call("GET", f"/runs/{step['run']}")["graph"]
    assert states("CAUSE_DEPTH", failed["detail"])
    assert finish(node, trigger(node, "p1"))["state"] == "succeeded"


def broadcast(node, **more) -> str:
    return node.call("POST", "/broadcast?wait=0", JOB | more)["group_id"]


@pytest.mark.limits(BROADCASTS=3, TERMINAL_KEEP_BROADCASTS=1)
def test_broadcasts(node) -> None:
    full = reach("BROADCASTS", lambda _: broadcast(node))
    with full.remedy("cancel"):
        for each in full.made:
            node.call("POST", f"/broadcast/{each}/cancel", {})
        node.pass_time(BUCKET_S)
    assert node.stored("broadcast")[0] == full.made[-1]


@pytest.mark.slow
@pytest.mark.limits(BROADCAST_RESULT_BYTES=10)
def test_the_outputs_of_a_broadcast(node) -> None:
    def result(output: bytes) -> dict:
        path = f"/broadcast/{broadcast(node)}"
        node.pass_time(0)
        (job,) = node.call("GET", "/jobs?state=pending")["items"]
        ending = Ending("succeeded", "exit", exit_code=0, output=Output(output, len(output)))
        node.do(lambda: node.node.end(node.node.start(job["id"]), ending))
        return node.call("GET", f"{path}?wait=20s") | {"job": job["id"]}

    failed = result(b"12345678901")
    assert states("BROADCAST_RESULT_BYTES", failed["detail"])
    assert "jobctl job output" in failed["detail"]
    assert "12345678901" in str(node.call("GET", f"/jobs/{failed['job']}/output"))
    assert result(b"1234567890")["state"] == "succeeded"
