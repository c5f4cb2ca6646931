"""Where queued work waits, where it fits, and what `job why` names as its obstacle."""

from itertools import pairwise

import pytest
from msgspec.structs import replace

from actors import limits
from actors.core import placement
from actors.core.job.waiting.permits import hash_of
from actors.core.placement import Candidate, HeldBack, PoolRoom, Slots
from actors.core.scheduling import wanted
from actors.core.scheduling.explain import explain
from actors.core.scheduling.room import overlap
from actors.core.scheduling.waiting import WaitingWork, keeps_for_ms
from actors.model import keys
from actors.model.call import CallRecord
from actors.model.cause import Cause
from actors.model.job import Reservation, Summary, Task
from actors.model.job_files import FileSource
from actors.model.pool import PoolLease
from actors.model.spec import Placement, Poll, Retry
from actors.model.trigger import ServerJob, ServeSource
from actors.model.usual_node import UsualNode
from actors.model.workspace import Workspace
from tests.unit.jobs.scene import (
    GPU,
    KEY,
    NOW,
    PREEMPTS,
    SAVES,
    Scene,
    attempt,
    cores,
    function,
    interrupted,
    job,
    node,
    running,
)
from tests.unit.tables import Says, cases

SERVER = {"server": ServerJob(ServeSource(), 1)}
POOL = {"placement": Placement(pool="ray")}
RESERVED = {"reservation": Reservation("a")}
SAVED_ON_B = {**SAVES, "n": 1, "last": (Summary(1, "failed", "exit", "b", 0, NOW - 1000),)}
TASKS = {
    keys.task("x", n): Task(state=state, since_ms=0)
    for n, state in enumerate(("running", "pending"))
}


def in_workspace(name):
    placed = job(name)
    return placed._replace(job=replace(placed.job, workspace="ws"))


IN_LINE = [
    in_workspace("w"),
    in_workspace("x"),
    {"workspace/ws": Workspace(folder="/src", used_ms=0, line=("w", "x"))},
]


def queue(scene, claiming=()):
    waiting = WaitingWork(scene.state, lambda: scene.now_ms, claiming=claiming, lending=("js",))
    scene.now_ms = NOW
    waiting.fill(scene.state)
    return waiting


def places(waiting):
    """Name the lists that have the job `x`."""
    lists = {
        "backlog": [job_id for job_id, _ in waiting.backlog],
        "blocked": "x" * (waiting.blocked.place_of("x", 0) is not None),
        "awaited": [each.job_id for each in waiting.awaited.values()],
        "preemptor": [job_id for job_id, _ in waiting.preemptors],
        "child": [each.job_id for each in waiting.newest_children()],
        "reserving": [work.job_id for work, _ in waiting.reserving("a")],
        "displaced": [each.work.job_id for each in waiting.displaced()],
        "booked": "x" * waiting.has_booked_room,
        "bound": "x" * (waiting.revisit() is not None),
    }
    return " ".join(name for name, ids in lists.items() if "x" in ids)


@cases(
    {
        "an ordinary job": ([job("x")], "backlog"),
        "a running job": ([running("x")], ""),
        "a held job": ([job("x", is_held=True)], ""),
        "a job that is being claimed": ([job("x"), {"kv/claiming/x": b""}], ""),
        "a fan-out's pending task": ([job("x", "running", tasks=2), TASKS], "backlog"),
        "a job behind a key": ([running("w", **KEY), job("x", **KEY)], "blocked"),
        "a job behind a run in its workspace": (IN_LINE, ""),
        "a server that a job awaits": ([job("x", **SERVER, is_awaited=True)], "backlog awaited"),
        "a job with `preempt`": ([job("x", **PREEMPTS)], "backlog preemptor"),
        "a script's child": ([job("x", type="js", cause=Cause("job", "w"))], "backlog child"),
        "a person's script": ([job("x", type="js")], "backlog"),
        "a child that is no script": ([job("x", cause=Cause("job", "w"))], "backlog"),
        "a reservation": ([job("x", **RESERVED)], "backlog reserving booked"),
        "a reservation elsewhere": ([job("x", reservation=Reservation("b"))], "backlog booked"),
        "an interrupted job": ([job("x", **interrupted("w"))], "backlog displaced booked"),
        "one that is still exiting": ([running("x", displaced_by="w")], "displaced booked"),
        "one that has finished": ([job("x", "succeeded", displaced_by="w")], ""),
        "a job with a checkpoint on a node": ([node("b"), job("x", **SAVED_ON_B)], "backlog bound"),
    }
)
def test_where_work_waits_until_it_is_deleted(parts, expected):
    scene = Scene(*parts)
    claiming = ["job/x"] * scene.state.count("kv")
    filled, followed = (
        queue(scene, claiming),
        WaitingWork(scene.state, lambda: NOW, claiming=claiming, lending=("js",)),
    )
    followed.job_changed("job/x")
    assert places(filled) == places(followed) == expected
    scene.add({"job/x": None} | dict.fromkeys(TASKS))
    for key in ("job/x", *TASKS):
        filled.update(key)
    assert places(filled) == ""


@cases(
    {
        "the run before it ends": (IN_LINE, job("w", "succeeded"), "job/w"),
        "it moves up in its workspace": (
            IN_LINE,
            {"workspace/ws": Workspace(folder="/src", used_ms=0, line=("x",))},
            "workspace/ws",
        ),
    }
)
def test_a_job_enters_the_backlog_when_its_turn_comes(parts, change, key):
    scene = Scene(*parts)
    waiting = queue(scene)
    scene.add(change)
    (waiting.job_changed if key.startswith("job") else waiting.watched_changed)(key)
    assert places(waiting) == "backlog"


def test_a_job_waits_for_its_checkpoint_only_for_a_while():
    scene = Scene(node("b"), job("x", **SAVED_ON_B), job("y", **SAVED_ON_B, since_ms=NOW))
    waiting, left_ms = queue(scene), SAVES["checkpoint"].wait_ms - 1000
    assert (waiting.revisit(), waiting.wanted("x", 0).placement.node) == (left_ms, "b")
    scene.now_ms += left_ms
    assert (waiting.revisit(), waiting.wanted("x", 0).placement.node) == (1000, None)


CALL = {**function("f"), "labels": {"jobd.app": "shop"}}
KEPT = {"usual/app/shop": UsualNode(node="a", name="a", was_alone=True, holds_all=True)}
LONG_QUEUE = 3 * limits.PLACED_AGAIN


def steps_until_placed(waiting, node_name, change):
    """Return how many calls each step moves to the queue of a node, or to that of any node."""

    def placed():
        shapes = waiting.backlog.shapes()
        return sum(count for spec, count in shapes if spec.placement.node == node_name)

    change()
    counts = [0, placed()]
    while waiting.revisit() == 0:
        counts.append(placed())
    return [after - before for before, after in pairwise([*counts, placed()])]


@pytest.mark.slow
@pytest.mark.parametrize("event", ["a start", "a join", "the app spreads"])
def test_a_long_queue_is_placed_again_in_short_steps(event):
    scene = Scene(KEPT, *(job(f"c{n}", **CALL) for n in range(LONG_QUEUE)))
    if event != "a join":
        scene.add(node("b"))
    waiting = queue(scene)
    while event != "a start" and waiting.revisit() == 0:
        pass

    def change():
        if event == "a join":
            scene.add(node("b"))
            waiting.nodes_changed()
        elif event == "the app spreads":
            scene.add({"usual/app/shop": UsualNode()})
            waiting.watched_changed("usual/app/shop")

    steps = steps_until_placed(waiting, "a" if event in ("a start", "a join") else None, change)
    assert (sum(steps), max(steps)) == (LONG_QUEUE, limits.PLACED_AGAIN)


def test_a_call_that_was_behind_a_key_at_the_join_waits_for_a_removed_node():
    scene = Scene(KEPT, running("w", **KEY), job("x", **CALL, **KEY))
    waiting, hashed = queue(scene), hash_of(KEY["concurrency"][0])
    scene.add(node("b"))
    waiting.nodes_changed()
    waiting.revisit()
    scene.add({keys.permit(hashed, 0): None})
    waiting.permit_changed(hashed, is_freed=True)
    scene.add({keys.node("a"): None})
    waiting.watched_changed(keys.node("a"))
    assert [spec.placement.node for spec, _ in waiting.backlog.shapes()] == ["a"]


def test_a_freed_permit_goes_to_the_first_of_each_line():
    scene = Scene(
        running("w", **KEY), job("x", **KEY), job("y", **KEY), job("z", **KEY, **cores(1))
    )
    waiting, hashed = queue(scene), hash_of(KEY["concurrency"][0])
    scene.add({keys.permit(hashed, 0): None})
    waiting.permit_changed(hashed, is_freed=True)
    assert (sorted(waiting.backlog), waiting.take_contest()) == ([("x", 0), ("z", 0)], True)
    scene.add(job("x", "cancelled"))
    waiting.update("job/x")
    assert sorted(waiting.backlog) == [("y", 0), ("z", 0)]
    scene.add(running("v", **KEY))
    full = []
    assert not list(waiting.candidates([IDLE], {}, full, ())) and len(full) == 2
    waiting.permit_changed(hashed, is_freed=False)
    assert (len(waiting.backlog), len(waiting.blocked)) == (0, 2)


@cases(
    {
        "still queued": (job("x", **RESERVED), True),
        "started meanwhile": (running("x", **RESERVED), False),
        "cancelled meanwhile": (job("x", cancel_ms=1), False),
        "held meanwhile": (job("x", is_held=True), False),
        "deleted meanwhile": ({"job/x": None}, False),
        "its key was taken meanwhile": (running("w", **KEY), False),
    }
)
def test_the_view_may_be_ahead_of_the_queue(change, can_start):
    scene = Scene(job("x", **KEY, **RESERVED))
    waiting = queue(scene)
    (entry,) = waiting.backlog.heads()
    scene.add(change)
    assert waiting.can_start(entry, Scene().room()) is can_start
    is_queued = (work := scene.work("x")) is not None and work.job.state == "pending"
    assert len(list(waiting.samples())) == is_queued
    assert is_queued or not list(waiting.reserving("a"))


HOLDER = running("w", **GPU)


@cases(
    {
        "the longer wait": ([job("y"), job("x", since_ms=NOW - 2000)], "xy"),
        "an interrupted job keeps its place": (
            [job("y", since_ms=NOW - 2000), job("x", place_ms=NOW - 3_600_000)],
            "xy",
        ),
        "a wait for a key earns no place": (
            [job("y"), job("x", "waiting", eligible_ms=NOW - 3_600_000, submitted_ms=NOW)],
            "yx",
        ),
        "a GPU holder's call is raised": (
            [HOLDER, job("y", priority=40), job("x", priority=10, submitter=attempt("w"))],
            "xy",
        ),
        "another job's call isn't": (
            [running("w"), job("y", priority=40), job("x", priority=10, submitter=attempt("w"))],
            "yx",
        ),
        "one node is enough": (
            [node("b", cards=()), job("x", **GPU), job("y", **GPU, since_ms=NOW)],
            "xy",
        ),
        "only the first job waits for a busy GPU": (
            [HOLDER, job("x", **GPU), job("y", **GPU, since_ms=NOW), job("z", since_ms=NOW)],
            "xz",
        ),
    }
)
def test_the_order_of_candidates(parts, expected):
    scene = Scene(*parts)
    assert (
        "".join(each.job_id for each in queue(scene).candidates(scene.rooms, {}, [], ()))
        == expected
    )


def test_the_planner_sees_one_job_of_each_shape_and_all_with_reservations():
    times = ({"since_ms": NOW - 9 + n} for n in range(4))
    fields = (RESERVED, {}, {}, cores(1))
    scene = Scene(
        *(job(name, **each, **time) for name, each, time in zip("wxyz", fields, times, strict=True))
    )
    waiting = queue(scene)
    assert [each.work.job_id for each in waiting.first_of_each_shape(waiting.backlog, bool)] == [
        "w",
        "x",
        "z",
    ]


@cases(
    {
        "in its first minute": (job("x", **GPU, since_ms=NOW - 59_999), 0),
        "in its second": (job("x", **GPU, since_ms=NOW - 60_000), 60_000),
        "without a GPU": (job("x", since_ms=NOW - 60_000), 0),
        "behind a key": (job("x", "waiting", **GPU, since_ms=NOW - 60_000), 0),
    }
)
def test_how_long_a_job_keeps_room(waiting, expected):
    assert keeps_for_ms(Scene(waiting).work("x"), NOW) == expected


IDLE = Scene().room()
DATASET = {"files": (FileSource(set="digest", dataset="cats"),)}


@cases(
    {
        "a dataset that the node holds": (DATASET, IDLE, []),
        "one that it lacks": (DATASET, IDLE._replace(lacked={"digest"}), ["dataset"]),
        "no isolation": ({"isolated": True}, IDLE, ["isolation"]),
        "a read-only node": (
            {},
            IDLE._replace(conditions={placement.READ_ONLY: "quota"}),
            ["disk_full"],
        ),
        "a full engine concerns only containers": (
            {},
            IDLE._replace(conditions={placement.ENGINE_DISK_FULL: "full"}),
            [],
        ),
        "a held-back function": (
            function("f"),
            IDLE._replace(waits=(None,), held_back=HeldBack(frozenset({"m:f"}))),
            ["waiting_calls"],
        ),
        "GPUs bound their own calls": (
            function("f") | GPU,
            IDLE._replace(waits=(None,), held_back=HeldBack(frozenset({"m:f"}))),
            [],
        ),
        "a function that isn't deferred": (
            function("g"),
            IDLE._replace(deferred=frozenset({"m:f"})),
            [],
        ),
        "a server needs a slot": (
            SERVER,
            IDLE._replace(own_slots={"command": Slots(1, 0)}),
            ["slots"],
        ),
        "a pool that it doesn't hold": (POOL, IDLE, ["executor"]),
        "a pool that isn't ready": (
            POOL,
            IDLE._replace(pools={"ray": PoolRoom(kind="new", slots=9, ahead=1)}),
            ["not_ready"],
        ),
        "a pool with enough waiting": (
            POOL,
            IDLE._replace(pools={"ray": PoolRoom(kind="new", slots=9, ahead=1, waiting=1)}),
            ["ahead"],
        ),
    }
)
def test_what_keeps_a_job_off_a_node(fields, room, codes):
    spec = job("x", **fields).spec
    assert ([each.code for each in placement.feasible(spec, room)], placement.fits(spec, room)) == (
        codes,
        not codes,
    )


@cases(
    {
        "cores are packed": (cores(1), "a"),
        "unless they are to be spread": (cores(1) | {"placement": Placement(spread=True)}, "b"),
        "a job without requests is spread": ({}, "b"),
    }
)
def test_the_best_node(fields, best):
    rooms = Scene(node("b"), running("w", **cores(1))).rooms
    for ordered in (rooms, rooms[::-1]):
        assert (
            placement.place([Candidate("x", 0, job("x", **fields).spec)], ordered, 1)[0].nodes[0]
            == best
        )


@cases(
    {
        "it keeps the cores": (True, {}, []),
        "not before its time": (False, {}, ["y"]),
        "not where it can never run": (True, {"placement": Placement(node="b")}, ["y"]),
    }
)
def test_a_job_that_waits_for_a_gpu_keeps_room(keeps_room, fields, placed):
    first = Candidate("x", 0, job("x", **GPU, **cores(4), **fields).spec, keeps_room)
    found = placement.place(
        [first, Candidate("y", 0, job("y", **cores(1)).spec)], Scene(HOLDER).rooms, 9
    )
    assert [each.job_id for each in found] == placed


def test_the_overlap_of_two_rooms_is_the_smaller():
    used = Scene(running("w", **GPU, **cores(1))).room()._replace(own_slots={"js": Slots(2, 1)})
    idle = IDLE._replace(own_slots={"js": Slots(2, 2)})
    assert overlap(idle, used) == overlap(used, idle) == used


def failed(**summary):
    return {"last": (Summary(1, "failed", "exit", "a", 0, 1, exit_code=3, **summary),)}


FULL = [running("v", **cores(1)), running("w")]
RAY = {keys.pool("ray"): PoolLease("b", "ray x", 0)}
B_IS_FULL = [node("b"), running("v", on="b"), running("w", on="b")]


@cases(
    {
        "a hold": ([job("x", is_held=True)], {"held": "job release x"}),
        "a hold of a finished job": ([job("x", "succeeded", is_held=True)], {}),
        "a sleep": ([job("x", "scheduled", awaits=1)], {"sleep": "sleep ends"}),
        "a durable call": (
            [
                job("x", "waiting", awaits=1),
                {keys.call("x", 1): CallRecord("f", "digest", "w")},
                job("w"),
            ],
            {"child": "job w"},
        ),
        "a poll": (
            [job("x", "scheduled", poll=Poll(), reason="exit", n=2)],
            {"backoff": "check 3"},
        ),
        "a poll's first check": ([job("x", "scheduled", poll=Poll())], {"trigger": "start time"}),
        "an exit code": ([job("x", "failed", **failed())], {"failed": "attempt 1: exit code 3"}),
        "a detail": (
            [job("x", "failed", **failed(detail="no such file"))],
            {"failed": "no such file"},
        ),
        "a detail that the job has too": (
            [job("x", "failed", detail="why", **failed(detail="why"))],
            {},
        ),
        "a single attempt with retry settings": (
            [job("x", "failed", retry=Retry(delay_ms=1))],
            {"no_retry": "is 1"},
        ),
        "several attempts": ([job("x", "failed", retry=Retry(2))], {}),
        "its calls": ([running("x", "w"), running("v", "z"), job("w")], {"child": "job w"}),
        "its workspace": (IN_LINE, {"workspace": "w"}),
        "a sleeping node": (
            [node("a", cards=()), node("b", "lost"), job("x", **GPU)],
            {"node_away": "b, which is away; no other node"},
        ),
        "and a cordon": (
            [node("a", cordoned=True), node("b", "lost"), job("x")],
            {"node_away": "cordoned"},
        ),
        "an interruption": (
            [job("x", n=1, reason="node_lost")],
            {"starting": "", "interrupted": "(node_lost)"},
        ),
        "an interruption by a job": (
            [job("x", reason="preempted", **interrupted("w"))],
            {"starting": ""},
        ),
        "`preempt` and a key": (
            [running("w", **KEY), job("x", "waiting", **KEY, **PREEMPTS)],
            {"concurrency": "db", "no_preemption": "no key"},
        ),
        "its checkpoint's node is free": ([node("b"), job("x", **SAVED_ON_B)], {"starting": ""}),
        "it is busy": (
            [*B_IS_FULL, job("x", **SAVED_ON_B)],
            {"checkpoint": "takes its checkpoint to another node", "no_room": ""},
        ),
        "all are busy": (
            [*B_IS_FULL, running("t"), running("u"), job("x", **SAVED_ON_B)],
            {"no_room": "", "checkpoint": ""},
        ),
        "no other node would do": (
            [node("a", cordoned=True), *B_IS_FULL, job("x", **SAVED_ON_B)],
            {"no_room": ""},
        ),
        "it is lost": (
            [node("b", "lost"), job("x", **SAVED_ON_B)],
            {"checkpoint": "cluster remove b", "node_away": ""},
        ),
        "a displaced job's node is busy": (
            [*B_IS_FULL, job("x", **SAVES, **interrupted("w", node="b"))],
            {"checkpoint": "a displaced job runs nowhere else", "no_room": ""},
        ),
        "a pool whose holder is down": (
            [node("b", "lost"), RAY, job("x", **POOL)],
            {"pool_problem": "node b, is down"},
        ),
        "a pool whose holder is silent": (
            [node("b"), RAY, job("x", **POOL)],
            {"pool_problem": "not reporting"},
        ),
    }
)
def test_why_a_job_waits(parts, expected):
    scene = Scene(*parts)
    reasons = explain(scene.state, "x", scene.rooms, NOW)["reasons"]
    assert [(each["code"], each["message"]) for each in reasons] == [
        (code, Says(words)) for code, words in expected.items()
    ]


@cases(
    {
        "slots": (FULL, {}, "(held by job v and job w)"),
        "cores": (
            [running("v", **cores(4)), running("w", **function("f")), node("a", slots=9)],
            cores(1),
            "(held by job v)",
        ),
        "not those of another node": (
            [node("b"), running("t", on="b"), node("a", slots=1), running("w")],
            {},
            "(held by job w)",
        ),
        "not a lent slot": (
            [node("a", slots=1), running("v", "w", **function("f")), running("w")],
            {},
            "(held by job w)",
        ),
        "not an awaited server": (
            [node("a", slots=1), running("v", is_awaited=True), running("w")],
            {},
            "(held by job w)",
        ),
        "not a job in a pool": (
            [node("a", slots=1), running("v", **POOL), running("w")],
            {},
            "(held by job w)",
        ),
        "a GPU": ([node("b"), running("v", on="b", **GPU), HOLDER], GPU, "when job w finishes"),
    }
)
def test_who_holds_what_a_job_lacks(parts, fields, words):
    scene = Scene(*parts, job("x", **fields))
    assert explain(scene.state, "x", scene.rooms, NOW)["nodes"][0]["reasons"][0]["message"] == Says(
        words
    )


@cases(
    {
        "its own attempt": ([running("x", on="b")], {"b": "x"}),
        "an attempt on a live node": ([running("x")], {}),
        "an attempt in a pool": ([running("x", on="b", **POOL)], {}),
        "a server, which may be idle": ([running("x", on="b", **SERVER)], {}),
        "a cancelled attempt": ([running("x", on="b", cancel_ms=1)], {}),
        "a cordoned node": ([node("b", "lost", cordoned=True), running("x", on="b")], {}),
    }
)
def test_for_what_a_sleeping_node_is_woken(parts, expected):
    assert wanted.awaited(Scene(node("b", "lost"), *parts).state, [], NOW) == expected
