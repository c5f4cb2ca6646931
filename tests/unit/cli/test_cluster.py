"""jobctl over several nodes."""

from __future__ import annotations

import json
import threading
import time
from collections.abc import Iterator
from types import SimpleNamespace

import pytest
from msgspec.structs import replace

from actors.core.job import Ending
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import encode
from actors.model.dataset import Dataset
from actors.model.file_set import FileSet
from actors.model.join_token import parse_join_token
from actors.model.node import NodeRecord
from actors.model.session import Session
from jobd.cli.cluster import draining
from tests.support.jobctl import InProcess
from tests.unit.http.facade import Facade, facade
from tests.unit.http.jobs import submit
from tests.unit.http.members import heartbeat, populate


@pytest.fixture
def served() -> Iterator[Facade]:
    with facade() as one:
        one.do(populate, one.node)
        yield one


def rows(out: bytes) -> list[list[str]]:
    return [line.split() for line in out.decode().splitlines()]


def test_the_cluster_on_a_page(jobctl: InProcess) -> None:
    page = jobctl("cluster").text
    assert "cluster, epoch 3 of c1" in page
    assert "2 of 3 voters" in page
    assert "60 fast, 30 slow, 5 recovered" in page
    assert "2 commands waiting, the oldest for 8 ms" in page
    assert json.loads(jobctl("cluster", "-o", "json").out)["leader"] == "n1"
    members = rows(jobctl("cluster", "members").out)
    assert [(*row[:4], row[5]) for row in members[1:]] == [
        ("n1", "n1", "voter", "up", "0.0s"),
        ("n2", "name-n2", "voter", "up", "0.4s"),
        ("n3", "name-n3", "voter", "lost", "-"),
        ("w1", "name-w1", "worker", "up", "0.7s"),
    ]


def test_who_has_heard_no_majority_yet_does_not_say_that_it_is_there(
    served: Facade, jobctl: InProcess
) -> None:
    assert "reachable: yes" in jobctl("cluster").text
    served.node.peers.in_contact = False  # as the failure detector begins
    assert "reachable: not yet" in jobctl("cluster").text


def test_a_node_is_taken_out_of_work_and_back(jobctl: InProcess) -> None:
    assert "is cordoned" in jobctl("node", "cordon", "name-n2").err
    assert ["n2", "name-n2", "voter", "cordoned"] in [
        r[:4] for r in rows(jobctl("node", "list").out)
    ]
    assert "is drained" in jobctl("node", "drain", "n2", "--mode", "requeue", "--wait").err
    assert "accepts jobs" in jobctl("node", "uncordon", "n2").err
    jobctl("node", "drain", "n9", code=66)
    jobctl("node", "drain", "n2", "--deadline", "soon", code=64)


@pytest.mark.slow
def test_a_drain_is_waited_for(served: Facade, jobctl: InProcess) -> None:
    job_id, ending = submit(served), Ending("succeeded", "exit", exit_code=0)
    attempt = served.do(served.node.start, job_id)
    drained = jobctl("node", "drain", "n1", "--deadline", "10m")
    assert "is draining (finish until 2027-01-15T08:10:00.000Z): 1 still running" in drained.err
    assert ["n1", "n1", "voter", "draining"] in [r[:4] for r in rows(jobctl("node", "list").out)]
    threading.Timer(1, lambda: served.do(served.node.end, attempt, ending)).start()
    began = time.monotonic()
    assert "is drained" in jobctl("node", "drain", "n1", "--wait").err
    assert time.monotonic() - began > 0.5


def test_two_nodes_of_one_name_are_told_apart_by_id(served: Facade, jobctl: InProcess) -> None:
    served.do(populate, served.node, "same")
    ran = jobctl("node", "get", "same")
    assert (ran.code, "2 nodes are named" in ran.err) == (64, True)


def test_a_machine_that_came_back_empty_has_its_name_again(
    served: Facade, jobctl: InProcess
) -> None:
    session = Session("up", 1, served.node.clock.time_ms, "name-n3")  # n3 is lost
    served.do(served.node.commit, Txn((), ((keys.session("w1"), encode(session)),)))
    served.node.peers.hear(heartbeat("w1", 90, name="name-n3"), 0)
    assert json.loads(jobctl("node", "get", "name-n3", "-o", "json").out)["id"] == "w1"
    ran = jobctl("cluster", "remove", "name-n3")
    assert (ran.code, "2 nodes are named" in ran.err) == (64, True)


def test_a_job_shows_its_home(served: Facade, jobctl: InProcess) -> None:
    job_id = submit(served)
    (home,) = [r[1] for r in rows(jobctl("job", "get", job_id, "-o", "wide").out) if r[0] == "home"]
    assert home in ("n1", "n2")
    assert b"home" not in jobctl("job", "get", job_id).out
    assert b"home" in jobctl("job", "why", job_id, "-o", "wide").out


def test_actors_of_another_node(served: Facade, jobctl: InProcess) -> None:
    jobctl("actor", "list", "--node", "name-n2", code=0)
    assert served.node.asked[0][:2] == ("n2", "list_actors")
    del served.node.host.routes["n2"]
    jobctl("actor", "list", "--node", "n2", code=70)


def test_a_node_is_asked_to_join_by_a_token(jobctl: InProcess) -> None:
    text = jobctl("cluster", "token", "create", "--ttl", "10m", "-q").text.strip()
    token = parse_join_token(text)
    assert token is not None
    assert rows(jobctl("cluster", "token", "list").out)[1][0] == token.id
    jobctl("cluster", "token", "revoke", token.id, code=0)
    assert jobctl("cluster", "token", "list").out.count(b"\n") == 1


def test_a_worker_is_not_demoted(jobctl: InProcess) -> None:
    ran = jobctl("cluster", "demote", "name-w1")
    assert (ran.code, "node/name-w1 is already a worker" in ran.err) == (76, True)


def test_only_a_voter_that_is_up_is_demoted(jobctl: InProcess) -> None:
    lost = jobctl("cluster", "demote", "name-n3")
    assert (lost.code, "`jobctl cluster remove name-n3`" in lost.err) == (76, True)
    jobctl("cluster", "remove", "name-n3", code=0)
    assert "continues as a worker" in jobctl("cluster", "demote", "name-n2").err


def test_members_are_removed(jobctl: InProcess) -> None:
    assert "node/name-n3 removed" in jobctl("cluster", "remove", "name-n3").err
    assert b"warning" in jobctl("cluster").out
    jobctl("cluster", "remove", "w1", code=76)
    jobctl("cluster", "add", "w1", code=66)


def test_a_removal_waits_until_the_jobs_of_a_vanished_worker_are_requeued(
    served, jobctl, monkeypatch
):
    job_id, node = submit(served, checkpoint={"wait": "12h"}), served.node
    attempt = served.do(node.start, job_id)
    records = {
        attempt: replace(node.state.get(attempt).record, node="w1"),
        keys.node("w1"): NodeRecord("name-w1"),
        keys.session("w1"): Session("lost", 1, node.clock.time_ms, "name-w1"),
    }
    served.do(node.commit, Txn((), tuple((key, encode(each)) for key, each in records.items())))
    requeue = Txn((), ((attempt, None),))
    time = SimpleNamespace(sleep=lambda _: served.do(node.commit, requeue), monotonic=lambda: 0)
    monkeypatch.setattr(draining, "time", time)
    told = jobctl("cluster", "remove", "name-w1", code=0).err
    assert "waiting until its attempts are given up" in told and "node/name-w1 removed" in told


def test_a_removal_names_the_lost_datasets(served: Facade, jobctl: InProcess) -> None:
    for name, digest, node in (("photos", "a" * 64, "n3"), ("words", "b" * 64, "n2")):
        held = keys.file_set(digest), encode(FileSet(1, 1, (node,)))
        named = keys.dataset(name), encode(Dataset(digest, 1, 1, node, 1))
        served.do(served.node.commit, Txn((), (held, named)))
    assert "these datasets any more: photos\n" in jobctl("cluster", "remove", "name-n3").err


def test_who_makes_two_voters_is_told_what_that_means(served: Facade, jobctl: InProcess) -> None:
    jobctl("cluster", "remove", "name-n3", "name-n2", code=0)
    record = NodeRecord("name-w1", "w1:7800")
    served.do(served.node.commit, Txn((), ((keys.node("w1"), encode(record)),)))
    added = jobctl("cluster", "add", "name-w1")
    assert "is a voter as of epoch" in added.err
    assert "with two voters, neither may fail: add a third" in added.err
    assert "[fragile_cluster]" in added.err


@pytest.mark.slow
def test_top_has_a_line_for_each_node(jobctl: InProcess) -> None:
    page = jobctl("top").text
    lines = [line.split()[:3] for line in page.splitlines()]
    for line in (["name-n2", "up", "voter"], ["name-n3", "lost", "voter"], ["n1", "up", "voter"]):
        assert line in lines, page


def test_a_client_is_let_in_by_its_key(jobctl: InProcess) -> None:
    jobctl("cluster", "key", "put", "laptop", "1a" * 32, code=0)
    assert rows(jobctl("cluster", "key", "list").out)[1][::2] == ["laptop", "1a" * 32]
    assert jobctl("cluster", "key", "put", "laptop", "abc").code != 0
    jobctl("cluster", "key", "delete", "laptop", code=0)
    assert jobctl("cluster", "key", "list").out.count(b"\n") == 1
