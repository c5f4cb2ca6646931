"""The calls of a durable function: who may make them, their limits, and what the store keeps."""

from __future__ import annotations

import msgspec
import pytest

from actors.core.job import Ending
from actors.core.job.finish import LOST
from actors.core.security.job_token import job_token
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.call import CallRecord
from actors.model.codec import SCHEMA, decode, encode
from actors.model.job_files import ArtifactRecord
from actors.model.level import Level
from tests.integration.node_process import Refused, until
from tests.unit.limits.kept import DAY_S, OUTPUT, TEXT
from tests.unit.limits.kept_files import leave
from tests.unit.limits.node import JOB

DURABLE = {"name": "f", "type": "python", "code": "pass", "function": "f", "durable": True}


class Parent:
    """Plays the slot and the process of a durable function."""

    def __init__(self, node) -> None:
        self.node, self.id = node, node.call("POST", "/jobs", DURABLE)["id"]
        self.start()

    def start(self) -> None:
        self.attempt = self.node.do(self.node.node.start, self.id)
        self.token = job_token(self.node.node.state, self.attempt)

    def call(self, number, action=JOB, **more):
        n = keys.attempt_parts(self.attempt)[2]
        body = {"attempt": n, "number": number, "digest": "", "action": action, **more}
        return self.node.call("POST", f"/jobs/{self.id}/calls", body, token=self.token)

    def end(self, ending) -> None:
        self.node.do(self.node.node.end, self.attempt, ending)
        self.node.pass_time(0)

    def suspend(self, number) -> None:
        self.end(Ending("preempted", "suspended", awaits=number))

    def get(self, path=""):
        return self.node.call("GET", f"/jobs/{self.id}{path}")


@pytest.fixture
def parent(node) -> Parent:
    node.do(node.node.commit, Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))
    return Parent(node)


@pytest.mark.slow
@pytest.mark.limits(DURABLE_CALLS=12)
def test_a_job_may_be_lost_and_suspended_for_every_call_up_to_the_limit(node, parent) -> None:
    for number in range(1, 13):
        child = parent.call(number)["job"]
        parent.end(LOST)
        parent.start()
        assert parent.call(number)["job"] == child
        if number > 6:
            parent.suspend(number)
            assert parent.get("/explain")["reasons"][0]["job"] == child
            node.run_pending()
            node.pass_time(0)
            parent.start()
    with pytest.raises(Refused, match=r"DURABLE_CALLS.*`map` in a child"):
        parent.call(13)
    parent.suspend(12)
    assert (parent.get()["state"], parent.get()["reason"]) == ("failed", "replay")
    assert [call["state"] for call in parent.get("/calls")["items"]] == ["succeeded"] * 12


def test_a_child_and_its_large_output_stay_until_the_parent_finishes(node, parent) -> None:
    child, ending = parent.call(1)["job"], Ending("succeeded", "exit", output=OUTPUT, data=TEXT)
    node.do(lambda: node.node.end(node.node.start(child), ending))
    parent.call(2, 30 * DAY_S * 1000)
    parent.suspend(2)
    node.pass_time(29 * DAY_S)
    assert parent.get("/explain")["reasons"][0]["code"] == "sleep"
    with pytest.raises(Refused, match="still needs the result"):
        node.call("DELETE", f"/jobs/{child}")
    node.pass_time(DAY_S)
    parent.start()
    first, sleep = parent.get("/calls?outputs=true")["items"]
    assert (first["output_json"], sleep["state"]) == (TEXT.decode(), "succeeded")
    parent.end(Ending("succeeded", "exit"))
    node.pass_time(DAY_S)
    assert [call["state"] for call in parent.get("/calls")["items"]] == [None, "succeeded"]
    node.pass_time(14 * DAY_S)
    assert not node.stored("job") + node.stored("call") + node.stored("content")


def test_the_artifacts_of_a_child_stay_until_the_parent_finishes(node, parent) -> None:
    leave(node, parent.call(1, JOB | {"artifacts": {"paths": ["out"], "keep": "1h"}})["job"])
    node.pass_time(DAY_S)
    assert node.stored("result")
    parent.end(Ending("succeeded", "exit"))
    until(lambda: node.pass_time(DAY_S) or not node.stored("result"))


@pytest.mark.limits(STEP_RESULT_BYTES=4)
def test_a_step_keeps_its_first_outcome_up_to_the_limit(node, parent) -> None:
    with pytest.raises(Refused, match="STEP_RESULT_BYTES"):
        parent.call(1, "charge", outcome="12345")
    for outcome in ("1234", "5"):
        assert parent.call(1, "charge", outcome=outcome)["output_json"] == "1234"


def test_the_files_of_a_result_stay_as_long_as_finished_jobs_do(node, parent) -> None:
    node.call("POST", "/cluster/retention", {"artifacts": "6d"})
    leave(node, node.call("POST", "/jobs", JOB)["id"], has_result=True)
    node.pass_time(13 * DAY_S)
    assert node.stored("result")
    until(lambda: node.pass_time(DAY_S) or not node.stored("result"))
    stored = b"\x05" + msgspec.msgpack.encode(["s", 1, 1, [], [], 1, 0, "", 0, 0, False])
    assert decode("result", stored) == ArtifactRecord(set="s", files=1, size_bytes=1)


def test_only_the_running_attempt_makes_calls(node, parent) -> None:
    own = parent.token
    for parent.token in (node.token, Parent(node).token):
        with pytest.raises(Refused, match="403"):
            parent.call(1)
    parent.token = own
    with pytest.raises(Refused, match="has not made call 1"):
        parent.call(2)
    parent.end(LOST)
    with pytest.raises(Refused, match="401"):
        parent.call(1)


def test_a_sleep_that_would_outlast_the_token_is_refused_at_once(node, parent) -> None:
    week = {"name": "week", "scopes": ["read", "run", "host"], "ttl": "7d"}
    token = node.call("POST", "/tokens", week)["token"]
    parent.id = node.call("POST", "/jobs", DURABLE, token=token)["id"]
    parent.start()
    with pytest.raises(Refused, match="expires before"):
        parent.call(1, 30 * DAY_S * 1000)
    assert parent.call(1, 6 * DAY_S * 1000)["state"] == "scheduled"


def test_only_total_timeout_counts_a_wait_and_a_retry_starts_afresh(node, parent) -> None:
    parent.id = node.call("POST", "/jobs", DURABLE | {"timeout": "1m", "total_timeout": "9m"})["id"]
    parent.start()
    child = parent.call(1)["job"]
    parent.suspend(1)
    node.pass_time(300)
    assert parent.get()["state"] == "waiting"
    node.pass_time(300)
    assert parent.get()["reason"] == "timeout"
    assert parent.get("/calls")["items"][0]["state"] == "cancelled"
    parent.id = node.call("POST", f"/jobs/{parent.id}/retry")["id"]
    parent.start()
    assert parent.call(1)["job"] != child


def test_settings_that_cannot_be_replayed_are_refused(node, parent) -> None:
    unfit = {"tasks": 2, "checkpoint": {}, "concurrency": [{"key": "k", "max": 1}]}
    unfit |= {"idempotent": False, "function": None}
    for key, value in unfit.items():
        with pytest.raises(Refused, match="durable"):
            node.call("POST", "/jobs", DURABLE | {key: value})
    for more in ({"trigger": {"every": "1h"}}, {"idempotency": {"key": "k"}}):
        with pytest.raises(Refused, match="durable"):
            parent.call(1, JOB | more)


def test_a_job_keeps_the_rules_of_replay_that_it_began_with(node, parent) -> None:
    options = {"input": "9f86"}
    assert parent.call(1, options=options)["options"] == options
    older = Parent(node)
    assert older.call(1)["options"] == {}  # as in an early release
    assert [each.call(2, options=options)["options"] for each in (parent, older)] == [options, {}]
    stored = b"\x06" + msgspec.msgpack.encode(["f", "9f86", "j", 0, False])
    assert decode("call", stored) == CallRecord("f", "9f86", "j")
