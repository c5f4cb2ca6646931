"""The decisions about a broadcast, committed to a real store."""

from __future__ import annotations

import hashlib
import json
from typing import Any

import msgspec
import pytest

from actors import limits
from actors.core import broadcast, job
from actors.core.cluster import session
from actors.core.cluster.peers import Peers
from actors.core.job.origin.modules import delete_module, put_module
from actors.core.placement import NodeCapacity, NodeRoom
from actors.core.spec.broadcast import parse_broadcast
from actors.core.store.txn import Txn
from actors.errors import Busy, Conflict, InvalidSpec, TooLarge
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.ids import make_id
from actors.model.job import Output
from actors.model.level import Level
from actors.model.node import NodeRecord
from jobd.api.broadcasts.broadcast_views import broadcast_detail
from tests.unit.jobs.given import NODE, Given
from tests.unit.limits.reaching import refused, states

COMMAND = {"name": "b", "type": "command", "cmd": "true"}


class World(Given):
    """Nodes a, b and c, of which a and b have the label role=web, and one broadcast."""

    def __init__(self) -> None:
        super().__init__()
        level = (keys.LEVEL, encode(Level(SCHEMA)))
        self.commit(Txn((), ((keys.session(NODE), None), level)))
        self.rooms: dict[str, NodeRoom] = {}
        self.events: list[str] = []
        for name in "cab":
            self.join(name, role="db" if name == "c" else "web")

    def join(self, name: str, **labels: str) -> None:
        self.commit(session.open_session(self.state, name, 1, name, self.now))
        types = frozenset(("command", "js"))
        self.rooms[name] = NodeRoom(NodeCapacity(name, 1, 1, 1000, 1000, 0, 0, types, labels))

    def lose(self, name: str) -> None:
        self.commit(session.end_session(self.state, name, "lost", self.now))

    def cordon(self, name: str) -> None:
        self.commit(Txn((), ((keys.node(name), encode(NodeRecord(name, cordoned=True))),)))

    def new_id(self) -> str:
        self.minted += 1
        return make_id(self.now, self.minted)

    def nodes(self) -> list[broadcast.Node]:
        return broadcast.nodes_of(self.state, Peers("a"), self.rooms.values(), self.now)

    def begin(self, more: dict[str, Any] | None = None, **policy: Any) -> None:
        given = COMMAND | {"broadcast": policy} | (more or {})
        text = json.dumps({key: value for key, value in given.items() if value is not None})
        spec, self.id = parse_broadcast(text.encode(), now_ms=self.now), self.new_id()
        self.events += self.commit(
            broadcast.begin(self.state, spec, self.id, self.nodes(), now_ms=self.now, principal="t")
        )
        self.advance()

    def next(self) -> Txn | None:
        return broadcast.advance(
            self.state, self.id, self.nodes(), now_ms=self.now, new_id=self.new_id
        )

    def advance(self, after_ms: int = 0) -> None:
        self.now += after_ms
        while txn := self.next():
            assert len(txn.ops) <= limits.TXN_OPS and len(encode(txn)) <= limits.TXN_BYTES
            assert all(len(value or b"") <= limits.VALUE_BYTES for _, value in txn.ops)
            self.events += self.commit(txn)

    def entry(self, key: str) -> Any:
        return self.state.get(key)

    @property
    def jobs(self) -> dict[str, str]:
        return {m.name: m.job for m in self.entry(keys.broadcast(self.id)).record.members if m.job}

    @property
    def shown(self) -> Any:
        detail = broadcast_detail(self.state, self.id, self.entry(keys.broadcast(self.id)).record)
        return json.loads(msgspec.json.encode(detail))

    @property
    def outcome(self) -> tuple[str, str]:
        return self.shown["state"], self.shown["reason"]

    @property
    def missing(self) -> dict[str, str]:
        return {node["name"]: node["reason"] for node in self.shown["missing"]}

    def start(self, name: str, job_id: str = "") -> str:
        revision = self.entry(keys.session(name)).revision
        return self.claim(job_id or self.jobs[name], node=name, session_revision=revision)

    def succeed(self, name: str, value: Any = 1) -> None:
        data = json.dumps(value).encode()
        if len(data) <= limits.INLINE_OUTPUT_BYTES:
            self.finish(self.start(name), output=Output(data, len(data)))
        else:
            output = Output(None, len(data), hashlib.sha256(data).hexdigest())
            self.finish(self.start(name), output=output, data=data)
        self.advance()

    def fail(self, name: str) -> None:
        self.finish(self.start(name), "failed", exit_code=3)
        self.advance()


@pytest.fixture
def w() -> World:
    return World()


def test_each_node_gets_a_pinned_job_and_outputs_come_in_the_order_of_names(w: World) -> None:
    w.begin()
    assert [w.entry(keys.spec(id_)).record.placement.node for id_ in w.jobs.values()] == list("abc")
    w.succeed("c", 3)
    w.succeed("a", 1)
    assert (w.shown["result"], w.shown["partial_result"]) == (None, [1, 3])
    w.succeed("b", 2)
    assert w.shown["result"] == [1, 2, 3]
    assert [e for e in w.events if "broadcast" in e] == [
        "jobd:broadcast:started",
        "jobd:broadcast:completed",
    ]


@pytest.mark.parametrize(
    ("policy", "state"),
    [
        ({}, "failed"),
        ({"allow_partial_failure": True}, "succeeded"),
        ({"allow_partial_failure": True, "min_success": 3}, "failed"),
        ({"min_success": "66%"}, "succeeded"),
        ({"min_success": "67%"}, "failed"),
    ],
)
def test_one_failure_of_three(w: World, policy: dict[str, Any], state: str) -> None:
    w.begin(**policy)
    w.fail("a")
    w.succeed("b")
    assert w.shown["state"] == "running"
    w.succeed("c")
    assert w.shown["state"] == state
    assert [node["detail"] for node in w.shown["failed"]] == ["exit code 3"]


def test_without_wait_for_all_the_rest_is_cancelled_and_counts_no_more(w: World) -> None:
    w.begin(wait_for_all=False, min_success=1)
    attempt = w.start("b")
    w.succeed("a")
    assert w.missing == {"b": "not_needed", "c": "not_needed"}
    assert w.job(w.jobs["b"]).cancel_ms and w.job(w.jobs["c"]).state == "cancelled"
    before = w.shown
    w.finish(attempt, output=Output(b"5", 1))
    assert w.shown == before and before["result"] == [1]


def test_a_broadcast_is_empty_until_any_node_has_an_output(w: World) -> None:
    w.begin()
    w.succeed("a", None)
    assert w.shown["is_empty"]
    w.succeed("b", 0)
    assert not w.shown["is_empty"]


def test_a_rolling_broadcast_stops_at_the_first_failure(w: World) -> None:
    w.begin(wait_for_all=False, max_unavailable=1)
    assert list(w.jobs) == ["a"]
    w.succeed("a")
    w.fail("b")
    assert (w.outcome, list(w.jobs)) == (("failed", "nodes"), ["a", "b"])


def test_staggered_starts_stay_apart_after_a_pause_and_are_made_once(w: World) -> None:
    w.begin(stagger="5s")
    w.advance(4_999)
    assert list(w.jobs) == ["a"]
    w.now += 60_000
    of_another_node = w.next()
    w.advance()
    assert list(w.jobs) == ["a", "b"] and w.conflicts(of_another_node)


@pytest.mark.parametrize(
    ("partial", "outcome"), [(True, ("succeeded", "")), (False, ("failed", "timeout"))]
)
def test_the_timeout(w: World, partial: bool, outcome: tuple[str, str]) -> None:
    w.begin(timeout_secs=60, allow_partial_failure=partial)
    w.succeed("a")
    w.advance(59_999)
    assert not w.missing
    w.advance(1)
    assert (w.outcome, w.missing) == (outcome, {"b": "timeout", "c": "timeout"})


def test_cordoned_and_lost_nodes_are_missing_at_once(w: World) -> None:
    w.cordon("a")
    w.lose("b")
    w.begin()
    assert (w.missing, list(w.jobs)) == ({"a": "cordoned", "b": "lost"}, ["c"])


def test_a_cordon_spares_a_running_job_and_a_loss_does_not(w: World) -> None:
    w.begin()
    attempt = w.start("a")
    w.cordon("a")
    w.cordon("b")
    w.advance()
    assert w.missing == {"b": "cordoned"}
    w.lose("a")
    w.commit(job.due(w.state, attempt, now_ms=w.now, rand=0, describe_call=str))
    assert w.missing == {"a": "lost", "b": "cordoned"}


def test_a_node_that_has_just_started_gets_time_to_find_its_executors(w: World) -> None:
    w.begin({"type": "container", "image": "alpine", "cmd": None})
    assert not w.missing
    w.advance(20_000)
    assert w.missing == dict.fromkeys("abc", "executor")


def test_a_script_waits_for_a_job_supervisor_that_is_slow_to_start(w: World) -> None:
    w.rooms["a"] = NodeRoom(w.rooms["a"].capacity._replace(executors=frozenset(("command",))))
    w.begin({"type": "js", "code": "1", "cmd": None})
    w.advance(60_000)
    assert not w.missing


def test_targets(w: World) -> None:
    w.begin(targets={"labels": {"role": "web"}, "exclude": ["a"]})
    assert list(w.jobs) == ["b"]
    w.begin(targets={"percent": 34})
    assert len(w.jobs) == 2
    w.lose("a")
    drawn = set()
    for _ in range(20):
        w.begin(targets={"count": 1})
        drawn.add("".join(w.jobs))
    assert drawn == {"b", "c"}
    del w.rooms["c"]
    w.begin(targets={"labels": {"role": "web"}})
    assert w.missing == {"a": "lost", "c": "unreachable"}


@pytest.mark.parametrize(("include", "names"), [(True, "abd"), (False, "ab")])
def test_nodes_that_join(w: World, include: bool, names: str) -> None:
    w.begin(include_joiners=include, targets={"labels": {"role": "web"}})
    w.join("d", role="web")
    w.join("e", role="db")
    w.advance()
    assert "".join(w.jobs) == names


@pytest.mark.parametrize(
    ("policy", "why"),
    [
        ({"targets": {"labels": {"role": "wbe"}}}, "no node matches"),
        ({"targets": {"exclude": ["x"]}}, 'no node "x"'),
        ({"targets": {"count": 4}}, "only 3"),
        ({"min_success": 4}, "only 3"),
        ({"stagger": "5m"}, "after the timeout"),
    ],
)
def test_what_these_nodes_cannot_do_is_refused(w: World, policy: dict[str, Any], why: str) -> None:
    with pytest.raises(Conflict, match=why):
        w.begin(**policy)


@pytest.mark.parametrize(
    ("more", "path"),
    [
        ({"tasks": 2}, "$.tasks"),
        ({"cmd": None}, "$.cmd"),
        ({"reduce": "sum"}, "$.reduce"),
        ({"reduce": {"strategy": "summ"}}, "$.reduce.strategy"),
        ({"reduce": {"strategy": "js"}}, "$.reduce.code"),
        ({"reduce": {"strategy": "sql"}}, "$.reduce.query"),
        ({"reduce": {"query": "select 1"}}, "$.reduce.query"),
        (
            {"broadcast": {"allow_partial_failure": False, "min_success": 1}},
            "$.broadcast.min_success",
        ),
        ({"broadcast": {"targets": {"count": 1, "percent": 1}}}, "$.broadcast.targets.percent"),
        (
            {"broadcast": {"targets": {"count": 1}, "include_joiners": True}},
            "$.broadcast.include_joiners",
        ),
    ],
)
def test_a_wrong_spec_names_its_key(w: World, more: dict[str, Any], path: str) -> None:
    with pytest.raises(InvalidSpec) as refused:
        w.begin(more)
    assert [problem.path for problem in refused.value.problems] == [path]


def test_labels_of_targets_stay_as_written() -> None:
    text = b"{name: b, type: command, cmd: x, broadcast: {targets: {labels: {v: 1.10}}}}"
    assert parse_broadcast(text, now_ms=0).policy.targets.labels == {"v": "1.10"}


def test_too_many_broadcasts_and_too_long_a_query(
    w: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    with pytest.raises(TooLarge):
        w.begin({"reduce": {"strategy": "sql", "query": "x" * limits.BROADCAST_OPTIONS_BYTES}})
    monkeypatch.setattr(limits, "BROADCASTS", 1)
    w.begin()
    with pytest.raises(Busy):
        w.begin()


@pytest.mark.slow
@pytest.mark.limits("BROADCAST_NODES")
def test_the_largest_broadcast_starts_and_is_cancelled_within_the_bounds_of_the_store(
    w: World,
) -> None:
    for i in range(limits.BROADCAST_NODES - 3):
        w.join(f"{i:063}")
    w.begin({"labels": {f"k{i}": "x" * 200 for i in range(40)}})
    assert len(w.jobs) == limits.BROADCAST_NODES
    w.commit(broadcast.cancel(w.state, w.id, "enough", w.now))
    assert not broadcast.is_settled(w.state, w.entry(keys.broadcast(w.id)).record)
    w.advance()
    assert {w.job(id_).state for id_ in w.jobs.values()} == {"cancelled"}
    w.join("more")
    refused("BROADCAST_NODES", w.begin).advises("narrow broadcast.targets")
    w.begin(targets={"count": 2})


def test_outputs_beyond_the_limit_fail_it_and_stay_readable(w: World) -> None:
    w.begin()
    for name in "abc":
        w.succeed(name, name * 400_000)
    assert w.outcome == ("failed", "too_large")
    assert [node["output_omitted"] for node in w.shown["ok"]] == [False, False, True]
    assert job.output_of(w.state, w.jobs["c"], 0) is not None


@pytest.mark.limits("BROADCAST_REDUCE_S")
def test_a_reducer_that_does_not_answer_is_cancelled(w: World) -> None:
    w.begin({"reduce": {"strategy": "js", "code": "1"}}, targets={"labels": {"role": "db"}})
    w.succeed("c")
    assert w.shown["state"] == "reducing"
    w.advance(limits.BROADCAST_REDUCE_S * 1000)
    assert w.outcome == ("failed", "timeout")
    assert states("BROADCAST_REDUCE_S", w.shown["detail"])
    assert w.job(w.shown["reducer_job"]).state == "cancelled"
    w.begin({"reduce": {"strategy": "js", "code": "1"}}, targets={"labels": {"role": "db"}})
    w.succeed("c")
    w.finish(w.start("a", w.shown["reducer_job"]), output=Output(b"1", 1))
    w.advance()
    assert w.shown["result"] == 1


def test_a_reducer_whose_node_is_lost_runs_elsewhere(w: World) -> None:
    w.begin({"reduce": {"strategy": "js", "code": "1"}}, targets={"labels": {"role": "db"}})
    w.succeed("c")
    attempt = w.start("a", w.shown["reducer_job"])
    w.lose("a")
    w.due(attempt)
    w.advance()
    w.finish(w.start("b", w.shown["reducer_job"]), output=Output(b"7", 1))
    w.advance()
    assert w.shown["result"] == 7


def test_a_number_that_no_input_can_hold_fails_the_reducer(w: World) -> None:
    w.begin({"reduce": {"strategy": "js", "code": "1"}}, targets={"labels": {"role": "db"}})
    w.succeed("c", 10**30)
    assert w.outcome == ("failed", "reduce")


def test_it_keeps_its_module_and_jobs_and_its_eviction_leaves_nothing(w: World) -> None:
    w.commit(put_module(w.state, "m.js", {"code": "old"}, w.now))
    script = {"type": "js", "cmd": None, "module": "m.js", "input": "i" * 100_000}
    w.begin(script | {"reduce": {"strategy": "js", "module": "m.js"}}, max_unavailable=1)
    w.commit(delete_module(w.state, "m.js", w.now))
    for name in "abc":
        w.succeed(name, name * 100_000)
    *_, last, reducer = jobs = [*w.jobs.values(), w.shown["reducer_job"]]
    specs = [job.whole(w.state, w.entry(keys.spec(id_)).record) for id_ in (last, reducer)]
    assert [spec.backend["code"] for spec in specs] == ["old", "old"]
    assert specs[1].input["results"][1] == {"node": "b", "name": "b", "output": "b" * 100_000}
    w.now += 20_000
    assert broadcast.evict(w.state, [w.id], now_ms=w.now) is None
    w.finish(w.start("a", reducer), output=Output(b"7", 1))
    w.advance()
    assert w.shown["result"] == 7 and job.evict(w.state, jobs, now_ms=w.now) is None
    for evict, ids in ((broadcast.evict, [w.id]), (job.evict, jobs)):
        while txn := evict(w.state, ids, now_ms=w.now):
            w.commit(txn)
    assert not any(
        map(w.state.count, ("broadcast", "job", "spec", "output", "content", "reference"))
    )


@pytest.mark.parametrize(
    ("value", "is_withheld"),
    [(1, False), ("x" * limits.INLINE_OUTPUT_BYTES, True), ({"jobd.file": "a"}, True)],
    ids=["small", "large", "with a file"],
)
def test_one_unsearched_output_of_a_job_with_secrets_withholds_the_result(w, value, is_withheld):
    w.begin({"environment": {"TOKEN": {"secret": "db"}}})
    w.succeed("a", value)
    w.succeed("b")
    assert w.shown["withheld"] == is_withheld
