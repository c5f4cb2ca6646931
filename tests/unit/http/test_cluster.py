"""Several nodes over HTTP: who takes part, what an operator has them do, what others have."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest
from msgspec.structs import replace

from actors import addresses
from actors.core.cluster.heartbeat import CLOCK_SKEW
from actors.core.job import due_at
from actors.core.store.txn import Txn
from actors.errors import NoQuorum
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.epoch import Epoch, Member
from actors.model.job import Output
from actors.model.join_token import parse_join_token
from actors.model.node import NodeProfile, NodeRecord
from actors.model.resources import Resources
from actors.model.session import Session
from actors.runtime.engine.letter import Letter
from jobd.node.serving.door import ApiDoor
from tests.unit.http.facade import Facade, facade
from tests.unit.http.jobs import submit
from tests.unit.http.members import isolate, moved, populate
from tests.unit.memory.node import MemoryNode


@pytest.fixture
def three() -> Iterator[Facade]:
    with facade() as served:
        served.do(populate, served.node)
        yield served


def test_a_node_alone_is_all_of_its_cluster(served: Facade) -> None:
    cluster = served.api("GET", "/cluster").json
    assert (cluster["mode"], cluster["epoch"], cluster["quorum"]) == ("solo", 1, 1)
    assert cluster["reachable"]
    assert [member["id"] for member in cluster["members"]] == ["n1"]
    (only,) = served.api("GET", "/nodes").json["items"]
    assert (only["role"], only["heard_ms"], only["cordoned"]) == ("voter", 0, False)


@pytest.mark.parametrize("noun", ["node", "actor"])
def test_an_unknown_name_leads_to_the_command_that_lists_them(three: Facade, noun: str) -> None:
    assert f"`jobctl {noun} list`" in three.api("GET", f"/{noun}s/unknown").json["remedy"]


def test_the_cluster_has_its_members_as_they_are_heard(three: Facade) -> None:
    cluster = three.api("GET", "/cluster").json
    assert (cluster["mode"], cluster["epoch"], cluster["node"]) == ("cluster", 3, "n1")
    assert cluster["quorums"] == {
        "voters": 3, "tolerates": 1, "fast": 2, "slow": 2, "recovery": 2, "stability": 2,
        "tolerates_now": 0,
    }  # fmt: skip
    assert cluster["consensus"] == {
        "role": "voter", "executed": 95, "fast": 60, "slow": 30, "recovered": 5,
        "stable_lag": 2, "unstable_ms": 8,
    }  # fmt: skip
    members = {member["id"]: member for member in cluster["members"]}
    assert list(members) == ["n1", "n2", "n3", "w1"]
    assert [members[node]["role"] for node in members] == ["voter", "voter", "voter", "worker"]
    assert [members[node]["alive"] for node in members] == [True, True, False, True]
    assert [members[node]["heard_ms"] for node in members] == [0, 400, None, 700]
    assert [members[node]["lag"] for node in members] == [2, 0, 97, 7]
    assert members["n2"]["address"] == "n2:7800"
    assert (members["n2"]["version"], members["n3"]["version"]) == ("9.9", "")
    assert cluster["level"] == SCHEMA
    silent_voter, clock = cluster["warning"].split("; ")
    assert silent_voter.startswith("1 of 3 voters is not responding")
    assert clock == "the clock of name-n2 is wrong: synchronize it"


def test_nodes_are_also_those_that_are_lost(three: Facade) -> None:
    nodes = {node["id"]: node for node in three.api("GET", "/nodes").json["items"]}
    assert {node: shown["state"] for node, shown in nodes.items()} == {
        "n1": "up", "n2": "up", "n3": "lost", "w1": "up",
    }  # fmt: skip
    assert nodes["n2"]["name"] == "name-n2"
    assert nodes["n2"]["labels"] == {"zone": "b"}
    assert nodes["n2"]["version"] == "9.9"
    assert nodes["n2"]["addresses"] == {"http": "n2:8080"}
    assert [found["type"] for found in nodes["n2"]["conditions"]] == [CLOCK_SKEW]
    assert (nodes["n3"]["slots_total"], nodes["n3"]["version"]) == (0, "")
    assert three.api("GET", "/nodes/n2").json == nodes["n2"] | {
        "heard_ms": three.api("GET", "/nodes/n2").json["heard_ms"]
    }
    assert three.api("GET", "/nodes/n9").status == 404


def test_a_node_is_cordoned_drained_and_taken_back(three: Facade) -> None:
    cordoned = three.api("POST", "/nodes/n2/cordon")
    assert (cordoned.status, cordoned.json["cordoned"], cordoned.json["drain"]) == (200, True, None)
    again = three.api("POST", "/nodes/n2/cordon")
    assert again.headers["X-JobD-Revision"] == cordoned.headers["X-JobD-Revision"]
    drained = three.api("POST", "/nodes/n2/drain", {"mode": "requeue", "deadline": "10m"})
    assert drained.json["drain"] == {
        "mode": "requeue", "deadline": "2027-01-15T08:10:00.000Z", "running": 0,
    }  # fmt: skip
    events = three.api("GET", "/events?types=jobd:node:draining").json["items"]
    assert [event["subject"] for event in events] == ["node/n2"]
    back = three.api("POST", "/nodes/n2/uncordon").json
    assert (back["cordoned"], back["drain"]) == (False, None)
    assert three.api("POST", "/nodes/n9/drain").status == 404
    assert three.api("POST", "/nodes/n2/drain", {"deadline": "soon"}).status == 400
    assert three.api("POST", "/nodes/n2/drain", {"mode": "now"}).status == 400


def test_a_node_that_is_cut_off_says_how_old_its_answers_are(three: Facade) -> None:
    assert "X-JobD-Stale" not in three.api("GET", "/jobs").headers
    three.do(isolate, three.node, three.node.clock.monotonic_ms - 7_000)
    for path in ("/jobs", "/jobs/no-such", "/status", "/cluster"):
        assert three.api("GET", path).headers["X-JobD-Stale"] == "7000", path
    with three.stream("/events/stream"):
        pass
    cluster = three.api("GET", "/cluster").json
    assert (cluster["reachable"], cluster["isolated_ms"]) == (False, 7_000)


def test_what_was_not_submitted_is_said_to_be_not_accepted(served: Facade) -> None:
    served.node.replica.broken = NoQuorum("no majority", remedy="ask another node")
    answer = served.api("POST", "/jobs", {"name": "j", "type": "command", "shell": "true"})
    assert (answer.status, answer.json["accepted"]) == (503, False)
    assert answer.json["type"] == "urn:jobd:problem:no_quorum"


def test_the_log_of_a_node_that_is_away_is_a_problem_that_names_it(three: Facade) -> None:
    job_id = submit(three)
    three.do(three.node.run, job_id)
    three.do(moved, three.node, job_id, "w1")
    answer = three.api("GET", f"/jobs/{job_id}/logs")
    assert (answer.status, answer.json["type"]) == (503, "urn:jobd:problem:node_unreachable")
    assert "w1" in answer.json["detail"]
    with three.stream(f"/jobs/{job_id}/logs/stream") as events:
        told = list(events)
    assert [event for event, _, _ in told] == ["unreachable", "end"]
    assert told[0][2]["node"] == "w1"
    assert (told[0][2]["attempt"], told[0][2]["from"]) == (1, 0)


class _Way:
    """The way to the doors of another node in this process."""

    def __init__(self, node: MemoryNode) -> None:
        self._node = node
        clock = node.host.clock.now_ms
        node.host.spawn(lambda: ApiDoor(node.gateway, clock), addresses.API)

    def carry(self, address: str, letter: Letter) -> None:
        self._node.host.deliver(address.removeprefix(f"jobd://{self._node.name}"), letter)

    def watch(self, address: str, watcher: str) -> None:
        """It does not end."""


def test_an_artifact_of_another_node_comes_in_pieces(three: Facade, tmp_path: Path) -> None:
    job_id, data = submit(three), b"0123456789" * 100_000
    file = tmp_path / "output"
    file.write_bytes(data)

    def make() -> MemoryNode:
        node = three.node
        node.run(job_id)
        output = Output(None, len(data), "d" * 64)
        node.commit(Txn((), ((keys.output(job_id, 0), encode(output)),)))
        moved(node, job_id, "n2")
        other = MemoryNode("n2", node.order, node.clock)
        other.replica.catch_up()
        other.outputs[job_id, 0] = file
        node.host.routes["n2"] = _Way(other)
        return other

    other = three.do(make)
    for path in ("artifacts/output", "output"):
        answer = three.api("GET", f"/jobs/{job_id}/{path}")
        assert (answer.status, answer.body) == (200, data)
        assert answer.headers["Content-Length"] == "1000000"
    del three.node.host.routes["n2"]
    assert three.api("GET", f"/jobs/{job_id}/artifacts/output").status == 503
    three.wait(other.host.shutdown())


def test_actors_of_another_node_are_asked_there(three: Facade) -> None:
    assert three.api("GET", "/actors?node=n1").status == 200
    assert three.node.asked == []
    assert three.api("GET", "/actors?node=n2&prefix=/slot&limit=5").json["items"] == []
    assert three.api("GET", "/actors/slot/0?node=name-n2").json["state"] == "unstarted"
    assert three.node.asked == [
        ("n2", "list_actors", {}, (("prefix", "/slot"), ("limit", "5"))),
        ("n2", "list_actors", {}, (("prefix", "/slot/0"), ("limit", "1"))),
    ]
    for address in ("slot/999", "slot/00", "home"):  # its list is empty
        assert three.api("GET", f"/actors/{address}?node=name-n2").status == 404


def test_why_names_the_home(three: Facade) -> None:
    job_id = submit(three)
    assert three.api("GET", f"/jobs/{job_id}/explain").json["home"] in ("n1", "n2")


def test_a_follower_becomes_a_voter_and_one_no_more(three: Facade) -> None:
    assert three.api("POST", "/cluster/members", {"node": "n9"}).status == 404
    record = NodeRecord("name-w1", "w1:7800")
    three.do(three.node.commit, Txn((), ((keys.node("w1"), encode(record)),)))
    added = three.api("POST", "/cluster/members", {"node": "w1"})
    assert (added.status, added.json["epoch"]) == (200, 4)
    voters = [m["id"] for m in added.json["members"] if m["role"] == "voter"]
    assert voters == ["n1", "n2", "n3", "w1"]
    assert three.api("POST", "/cluster/members", {"node": "w1"}).status == 409
    assert three.api("DELETE", "/cluster/members/w1").status == 204
    assert three.api("GET", "/cluster").json["epoch"] == 5
    assert three.api("GET", "/nodes/w1").json["role"] == "worker"
    events = three.api("GET", "/events?types=jobd:epoch:changed").json["items"]
    assert [event["data"]["epoch"] for event in events] == [4, 5]


def test_a_lost_voter_is_removed_and_forgotten(three: Facade) -> None:
    assert three.api("DELETE", "/cluster/members/n3").status == 204
    cluster = three.api("GET", "/cluster").json
    assert [member["id"] for member in cluster["members"]] == ["n1", "n2", "w1"]
    assert "third" in cluster["warning"]
    assert three.api("GET", "/nodes/n3").status == 404
    assert three.api("DELETE", "/cluster/members/n3").status == 404


def test_a_node_that_is_up_or_runs_something_is_not_forgotten(three: Facade) -> None:
    refused = three.api("DELETE", "/cluster/members/w1")
    assert (refused.status, "stop it first" in refused.json["remedy"]) == (409, True)
    job_id = submit(three)

    def lose() -> None:
        node = three.node
        attempt = node.start(job_id)
        entry = node.state.get(attempt)
        assert entry is not None
        moved = replace(entry.record, node="w1")
        node.commit(Txn((), ((attempt, encode(moved)),)))
        session = Session("lost", 1, node.clock.time_ms, "name-w1")
        node.commit(Txn((), ((keys.session("w1"), encode(session)),)))

    three.do(lose)
    assert "unfinished attempts: 1" in three.api("DELETE", "/cluster/members/w1").json["detail"]


@pytest.mark.parametrize(
    ("wait_ms", "spec"), [(86_400_000, {}), (0, {"checkpoint": {"wait": "12h"}})]
)
def test_removing_a_node_that_is_away_ends_the_wait_of_its_attempts(three, wait_ms, spec) -> None:
    job_id, node = submit(three, **spec), three.node

    def leave() -> None:
        attempt = node.start(job_id)
        profile = NodeProfile(1, Resources(), ("command",), wait_ms=wait_ms)
        records = {
            attempt: replace(node.state.get(attempt).record, node="w1"),
            keys.node("w1"): NodeRecord("name-w1", profile=profile),
            keys.session("w1"): Session("lost", 1, node.clock.time_ms - 600_000, "name-w1"),
        }
        node.commit(Txn((), tuple((key, encode(each)) for key, each in records.items())))

    def is_due() -> bool:
        due_ms = due_at(node.state, keys.attempt(job_id, 0, 1))
        return due_ms is None or due_ms <= node.clock.time_ms

    three.do(leave)
    assert not three.do(is_due)
    three.api("DELETE", "/cluster/members/w1")
    assert three.do(is_due)


def test_a_node_without_a_vote_has_a_voter_change_the_members(three: Facade) -> None:
    others = Epoch(3, "c1", (Member("n2"), Member("n3"), Member("n4")), 2)
    three.node.order.epoch = others
    assert three.api("POST", "/cluster/members", {"node": "w1"}).status == 200
    assert three.api("DELETE", "/cluster/members/n3").status == 204
    assert [asked[:2] for asked in three.node.asked] == [
        ("n2", "add_member"), ("n2", "remove_member"),
    ]  # fmt: skip


def test_a_join_token_is_made_once_shown_once_and_revoked(served: Facade) -> None:
    headers = {"Idempotency-Key": "k"}
    made = served.api("POST", "/cluster/join-tokens", {"ttl": "10m"}, headers=headers)
    assert made.status == 201
    text = parse_join_token(made.json["token"])
    assert text is not None
    assert text.id == made.json["id"]
    again = served.api("POST", "/cluster/join-tokens", {"ttl": "10m"}, headers=headers)
    assert (again.status, again.json) == (200, {"id": text.id, "token": None})
    (listed,) = served.api("GET", "/cluster/join-tokens").json["items"]
    assert (listed["id"], listed["expires_at"]) == (text.id, "2027-01-15T08:10:00.000Z")
    stored = served.node.state.get(keys.join_token(text.id))
    assert stored is not None
    assert stored.record.accepts(text.secret, served.node.clock.time_ms)
    served.node.clock.time_ms += 600_000
    assert served.api("GET", "/cluster/join-tokens").json["items"] == []
    assert served.api("DELETE", f"/cluster/join-tokens/{text.id}").status == 204
    assert served.api("DELETE", f"/cluster/join-tokens/{text.id}").status == 404
    assert served.api("POST", "/cluster/join-tokens", {"ttl": "0s"}).status == 400


def test_a_client_is_let_in_by_its_key_and_no_more(served: Facade) -> None:
    one, other = "1a" * 32, "2b" * 32
    put = served.api("PUT", "/cluster/keys/laptop", {"key": one.upper()})
    assert put.status == 200
    assert served.api("PUT", "/cluster/keys/laptop", {"key": one}).json == put.json  # as it is
    (listed,) = served.api("GET", "/cluster/keys").json["items"]
    assert (listed["name"], listed["key"]) == ("laptop", one)
    assert served.api("PUT", "/cluster/keys/ci", {"key": one}).status == 409
    assert served.api("PUT", "/cluster/keys/laptop", {"key": other}).status == 200
    stored = served.node.state.get(keys.client_key("laptop"))
    assert stored is not None
    assert stored.record.key == bytes.fromhex(other)
    for name, key in (("laptop", "abc"), ("a%20b", one), ("laptop", 5)):
        assert served.api("PUT", f"/cluster/keys/{name}", {"key": key}).status == 400
    assert served.api("DELETE", "/cluster/keys/laptop").status == 204
    assert served.api("DELETE", "/cluster/keys/laptop").status == 404
    assert served.api("GET", "/cluster/keys").json["items"] == []
