"""Which nodes may run a job with a named volume, and how the records of volumes change.

The cluster has the nodes `a`, `b` and `c`, unless a row changes that.
"""

from functools import partial

import pytest

from actors.core.job import Wait, claim
from actors.core.job.display.sentence import sentence_of
from actors.core.job.usual_node.part import Part
from actors.core.job.volumes.records import recorded_on, report
from actors.core.placement import fits
from actors.core.places.rule import choose_place
from actors.core.scheduling.waiting import WaitingWork
from actors.core.store.txn import Committed
from actors.model import keys
from actors.model.cause import Cause
from actors.model.level import FLOOR, Level
from actors.model.node import NodeProfile
from actors.model.resources import Resources
from actors.model.saved_place import ANY_NODE, SavedPlace, Saver, WorkNode
from actors.model.spec import Placement
from actors.model.volume import VolumeNodes
from tests.unit.jobs.scene import GPU, NOW, SAVES, Scene, interrupted, job, node
from tests.unit.tables import cases, written

MAP = {"labels": {"map": "01jzzzzzzzzzzzzzzzzzzzzzzz"}}
FIRED = {"cause": Cause("schedule", "backup@2027-01-15T03:00:00Z")}
DB = keys.volume("home", "db")


def uses(*names):
    return {"backend": {"volumes": [{"source": name, "target": name} for name in names]}}


def has(nodes, name="db", scope="home"):
    return {keys.volume(scope, name): VolumeNodes(tuple(nodes))}


def saved(home=ANY_NODE):
    return {keys.place(keys.schedule("backup")): SavedPlace().with_nodes({0: home})}


def cluster(*parts):
    return Scene(node("b"), node("c"), *parts)


def claim_on(scene, name, job_id="j"):
    own = {"session_revision": scene.state.get(keys.session(name)).revision, "supervisor": "s"}
    return claim(scene.state, job_id, 0, node=name, slot=0, free_port=int, now_ms=NOW, **own)


def queue_of(scene):
    waiting = WaitingWork(scene.state, lambda: NOW, claiming=(), lending=())
    waiting.fill(scene.state)
    return waiting


def offered_to(scene, waiting):
    """Return the nodes to which the schedulers offer the job."""
    return "".join(room.node for room in scene.rooms if is_offered(waiting, room))


def is_offered(waiting, room):
    is_listed = any(waiting.backlog.fitting(partial(fits, room=room), NOW))
    return is_listed and fits(waiting.wanted("j", 0), room)


@cases(
    {
        "no node has the volume": ([], {}, "abc"),
        "one node has it": ([has("b")], {}, "b"),
        "two nodes have it": ([has("bc")], {}, "bc"),
        "its node is away": ([has("b"), node("b", "lost")], {}, ""),
        "its node is cordoned": ([has("b"), node("b", cordoned=True)], {}, ""),
        "its node is removed": ([has("b"), dict.fromkeys(node("b"))], {}, "ac"),
        "its node could never run it": ([has("b"), node("b", cards=())], GPU, "ac"),
        "a container has that name": ([has("b", scope="container")], {}, "abc"),
        "an isolated job has that name": ([has("b", scope="isolated")], {}, "abc"),
        "another user has that name": (
            [has("b"), has("c", scope="user:ada")],
            {"user": "ada"},
            "c",
        ),
        "one node has both volumes": ([has("ab"), has("bc", "log")], uses("db", "log"), "b"),
        "its volumes are apart": ([has("c"), has("b", "log")], uses("db", "log"), "c"),
        "it names a node": ([has("b")], {"placement": Placement(node="a")}, "a"),
        "it may spread": ([has("b")], {"placement": Placement(spread=True)}, "abc"),
        "a map": ([has("b")], MAP, "abc"),
        "a sweep": ([has("b")], {"labels": {"sweep.rate": "1"}}, "abc"),
        "a broadcast": ([has("b")], {"cause": Cause("broadcast", "x")}, "abc"),
        "its checkpoint is elsewhere": ([has("b")], SAVES | interrupted("other"), "a"),
        "saved work that spreads": ([has("b"), saved()], FIRED, "b"),
        "saved work fails over": ([has("b"), saved(), node("b", "lost")], FIRED, "ac"),
        "saved work avoids a cordon": ([has("b"), saved(), node("b", cordoned=True)], FIRED, "ac"),
        "saved work has a node": ([has("b"), saved(WorkNode("a", "a"))], FIRED, "a"),
    }
)
def test_the_nodes_of_a_job(parts, fields, expected):
    scene = cluster(*parts, job("j", **uses("db") | fields))
    assert offered_to(scene, queue_of(scene)) == expected


def test_a_container_waits_for_a_node_whose_engine_is_stopped():
    with_engine = node("a", profile=NodeProfile(2, Resources(4000), ("container",)))
    scene = cluster(
        with_engine, has("b", scope="container"), job("j", type="container", **uses("db"))
    )
    assert offered_to(scene, queue_of(scene)) == ""


def test_a_queued_job_follows_its_volume_and_its_node():
    scene = cluster(saved(), job("j", **uses("db") | FIRED))
    waiting = queue_of(scene)
    for change, expected in ((has("b"), "b"), (node("b", "lost"), "ac"), (has("bc"), "c")):
        scene.add(change)
        for key in change:
            waiting.watched_changed(key)
        assert offered_to(scene, waiting) == expected


def test_of_two_claims_that_would_create_a_volume_only_one_commits():
    scene = cluster(job("j", **uses("db")), job("k", **uses("db")))
    first, second = claim_on(scene, "a"), claim_on(scene, "b", "k")
    assert written(scene.state, first)[DB] == VolumeNodes(("a",))
    assert not isinstance(scene.state.apply(second), Committed)
    assert claim_on(scene, "b", "k") == Wait("volume", "another node has its volume")
    assert DB not in written(scene.state, claim_on(scene, "a", "k"))


def test_a_claim_records_nothing_that_an_older_node_could_not_read():
    scene = cluster({keys.LEVEL: Level(FLOOR)}, job("j", **uses("db")))
    assert DB not in written(scene.state, claim_on(scene, "a"))


@cases(
    {
        "a volume has been created": ({}, {"home": ["db"]}, {DB: VolumeNodes(("a",))}),
        "another node has it too": (has("b"), {"home": ["db"]}, {DB: VolumeNodes(("b", "a"))}),
        "nothing has changed": (has("a"), {"home": ["db"]}, {}),
        "it has been deleted": (has("ab"), {"home": []}, {DB: VolumeNodes(("b",))}),
        "the last has been deleted": (has("a"), {"home": []}, {DB: None}),
        "the engine doesn't answer": (has("a", scope="container"), {"home": []}, {}),
        "an anonymous volume": ({}, {"container": ["0f" * 32]}, {}),
    }
)
def test_a_report(records, listed, expected):
    state = cluster(records).state
    assert written(state, report(state, "a", listed, recorded_on(state, "a"), NOW)) == expected


def test_a_report_keeps_a_volume_that_an_attempt_has_yet_to_create():
    assert report(cluster(has("a")).state, "a", {"home": []}, (), NOW) is None


@pytest.mark.parametrize(("cordoned", "expected"), [(False, "a"), (True, "b")])
def test_saving_chooses_the_node_that_has_the_volume(cordoned, expected):
    scene = Scene(node("a", cordoned=cordoned), node("b"), has("a"))
    part = Part(job("backup", **uses("db")).spec)
    chosen = choose_place(scene.state, [part], Saver("b", is_on_machine=True), SavedPlace(), {})
    assert chosen.place.main.id == expected


@cases(
    {
        "another node would fit": ({}, "queued for node b, which has its volume db and is away"),
        "only its node has a GPU": (node("a", cards=()), "queued (needs a GPU)"),
    }
)
def test_a_job_names_its_volume_only_if_that_keeps_it_from_a_node(other, expected):
    scene = Scene(node("b", "lost"), other, has("b"), job("j", **uses("db") | GPU))
    work = scene.work("j")
    assert sentence_of(scene.state, "j", work.job, work.spec).startswith(expected)
