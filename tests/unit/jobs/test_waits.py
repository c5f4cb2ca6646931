"""Jobs that wait for other jobs: when such a wait can never end, and whose calls start next."""

from collections import Counter

from actors import limits
from actors.core.placement import Placed
from actors.core.scheduling import lending
from actors.core.scheduling.call_order import CallOrder, OwnCaps, call_order, is_about_room
from actors.core.scheduling.stalls import Stalls, why_unplaceable
from actors.core.scheduling.wait_graph import WaitGraph, first_queued
from actors.core.scheduling.wait_log import WaitLog
from actors.core.scheduling.waiting import Asker
from actors.model import keys
from actors.model.call import CallRecord
from actors.model.job import Task
from actors.model.spec import Concurrency, Placement
from actors.model.wait import Cap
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
    job,
    node,
    running,
)
from tests.unit.tables import Says, cases, stored

F, G, H = function("f"), function("g"), function("h")
LONG = {"since_ms": NOW - limits.HEALTH_UNPLACED_S * 1000}
RECENT = {"since_ms": LONG["since_ms"] + 1}
A_DAY = {"since_ms": NOW - limits.HEALTH_AWAY_S * 1000}
POOL = {"placement": Placement(pool="ray")}
RATE = {"concurrency": (Concurrency("db", 1, per_ms=1000),)}
CHILD, HALF = job("c", **G, **cores(2)), {**F, **cores(2)}
SUSPENDED = [job("d", "waiting", awaits=1), {keys.call("d", 1): CallRecord("f", "digest", "c")}]


def parent(*awaited, **fields):
    return running("p", *(awaited or "c"), **F | cores(3) | fields)


def two_chains(**second):
    return [
        running("p", "c", **HALF),
        running("q", "d", **HALF | second),
        CHILD,
        job("d", **G, **cores(2)),
    ]


def recursion(depth):
    return [running(f"r{n}", f"r{n + 1}", **F) for n in range(depth)] + [job(f"r{depth}", **F)]


@cases(
    {
        "its own cores": ([parent(), CHILD], "pc", "the CPU of node a (held by p)"),
        "its own GPU": ([running("p", "c", **F, **GPU), job("c", **G, **GPU)], "pc", "the GPU"),
        "its own key": (
            [running("p", "c", **F, **KEY), job("c", **G, **KEY)],
            "pc",
            "concurrency key db",
        ),
        "a rate limit frees itself": (
            [running("p", "c", **F, **RATE), job("c", **G, **RATE)],
            "pc",
            None,
        ),
        "a command keeps its slot": (
            [node("a", slots=1), running("p", "c"), job("c")],
            "pc",
            "the slot",
        ),
        "a function lends it": ([node("a", slots=1), running("p", "c", **F), job("c")], "pc", None),
        "an awaited server takes none": (
            [node("a", slots=1), running("p", "c", is_awaited=True), job("c")],
            "pc",
            None,
        ),
        "enough is left": ([parent(**cores(2)), CHILD], "pc", None),
        "a wait with a timeout": ([parent(is_timed=True), CHILD], "pc", None),
        "another node has room": ([node("b"), parent(), CHILD], "pc", None),
        "a sleeping node has room": ([node("b", "lost"), parent(), CHILD], "pc", None),
        "a node's size is unknown": (
            [node("b", "lost", profile=None), parent(), CHILD],
            "pc",
            None,
        ),
        "another node never fits": (
            [node("b", cards=()), running("p", "c", **F, **GPU), job("c", **GPU)],
            "pc",
            "the GPU",
        ),
        "the child goes to a pool": ([parent(), job("c", **cores(2), **POOL)], "pc", None),
        "the child is held": ([parent(), job("c", **cores(2), is_held=True)], "pc", None),
        "the child is cancelled": ([parent(), job("c", **cores(2), cancel_ms=1)], "pc", None),
        "the child can interrupt it": (
            [parent(**SAVES), job("c", **cores(2), **PREEMPTS)],
            "pc",
            None,
        ),
        "the child is deleted": ([parent()], "pc", None),
        "no such waiter": ([CHILD], "pc", None),
        "its grandparent's cores": (
            [parent("m"), running("m", "c", **H), CHILD],
            "mc",
            "held by p",
        ),
        "unless that one has a timeout": (
            [parent("m", is_timed=True), running("m", "c", **H), CHILD],
            "mc",
            None,
        ),
        "the child of a suspended function": ([parent("d"), *SUSPENDED, CHILD], "pd", "held by p"),
        "the newer of two chains fails": (two_chains(), "qd", "jobs that wait for such calls"),
        "and the older continues": (two_chains(), "pc", None),
        "not while a timeout may free the room": (two_chains(is_timed=True), "pc", None),
        "not while the other holder works": (
            [running("q", **HALF), running("p", "c", **HALF), CHILD],
            "pc",
            None,
        ),
        "not while its other child works": (
            [
                running("p", "c", **HALF),
                running("q", "d", "w", **HALF),
                CHILD,
                job("d", **cores(2)),
                running("w"),
            ],
            "qd",
            None,
        ),
        "not while its other child can start": (
            [
                running("p", "c", **HALF),
                running("q", "d", "w", **HALF),
                CHILD,
                job("d", **cores(2)),
                job("w"),
            ],
            "qd",
            None,
        ),
        "a wait that keeps nothing is spared": (
            [*two_chains(), running("x", "y", **H), job("y", **cores(2))],
            "xy",
            None,
        ),
        "so is one behind a knot": (
            [*two_chains(), running("x", "y", **H, **KEY), job("y", **cores(2))],
            "xy",
            None,
        ),
        "another wait fails anyway": (
            [parent(), running("q", "d", **F, **cores(1)), CHILD, job("d", **cores(1))],
            "qd",
            None,
        ),
        "a knot through a running child": (
            [
                running("p", "c", **HALF),
                running("q", "m", **HALF),
                running("m", "d", **H),
                CHILD,
                job("d", **cores(2)),
            ],
            "md",
            "such calls",
        ),
        "recursion within the bound": (recursion(13), ("r12", "r13"), None),
        "recursion beyond it": (recursion(14), ("r13", "r14"), "NESTED_CALLS"),
        "a deep chain may call another function": (
            [*recursion(14)[:-1], job("r14", **G)],
            ("r13", "r14"),
            None,
        ),
    }
)
def test_a_wait_fails_if_its_chain_keeps_the_room(parts, wait, words):
    scene = Scene(*parts)
    endless = Stalls(scene.state, scene.rooms, NOW).endless(attempt(wait[0]), wait[1])
    assert (endless and endless.why) == (words and Says(words))


def test_the_functions_of_a_knot_are_its_rivals():
    scene = Scene(*two_chains(**H))
    assert Stalls(scene.state, scene.rooms, NOW).endless(attempt("q"), "d").functions == {
        "m:f",
        "m:h",
    }


TIMED, OLD_CHILD = parent(is_timed=True), job("c", **cores(2), **LONG)
AT_THE_BOUND = [running("p", "c", **F), running("q", "c", **F), job("c", **G, **LONG)]


@cases(
    {
        "a child that has long been stuck": ([TIMED, OLD_CHILD], "c", "the CPU"),
        "its parent too": ([TIMED, OLD_CHILD], "p", "the CPU"),
        "and its grandparent": ([running("g", "p", **H), TIMED, OLD_CHILD], "g", "the CPU"),
        "an unrelated job behind them": (
            [TIMED, OLD_CHILD, job("x", **cores(2), **LONG)],
            "x",
            "the CPU",
        ),
        "but not one that has just come": (
            [TIMED, OLD_CHILD, job("x", **cores(2), **RECENT)],
            "x",
            None,
        ),
        "not a moment earlier": ([TIMED, job("c", **cores(2), **RECENT)], "c", None),
        "not while a later child is new": (
            [parent("c", "d"), OLD_CHILD, job("d", **RECENT)],
            "c",
            None,
        ),
        "not while another child works": ([parent("c", "d"), OLD_CHILD, running("d")], "c", None),
        "a sleeping node is no help": ([node("b", "lost"), TIMED, OLD_CHILD], "c", "the CPU"),
        "nor a cordoned one": ([node("b", cordoned=True), TIMED, OLD_CHILD], "c", "the CPU"),
        "a live one is": ([node("b"), TIMED, OLD_CHILD], "c", None),
        "an unknown job": ([TIMED, OLD_CHILD], "x", None),
        "all places for waiting calls": (
            [*AT_THE_BOUND, job("x", **F, **LONG)],
            "x",
            "WAITING_CALLS",
        ),
        "another function may start": ([*AT_THE_BOUND, job("x", **H, **LONG)], "x", None),
        "one of those waits may end": (
            [*AT_THE_BOUND, running("r", "w", **F), running("w"), job("x", **F, **LONG)],
            "x",
            None,
        ),
    }
)
def test_work_behind_waiters_needs_attention(parts, name, words):
    scene = Scene(*parts)
    stall = Stalls(scene.state, scene.rooms, NOW).of(name)
    assert (stall and stall.kept) == (words and Says(words))
    assert stall is None or stall.since_ms == NOW


@cases(
    {
        "too large for every node": ([job("c", **cores(5), **LONG)], True),
        "a node may be starting": ([job("c", **cores(5), **RECENT)], False),
        "one node fits": ([node("b", "lost", cards=()), job("c", **GPU, **A_DAY)], False),
        "a pool decides for itself": ([job("c", **cores(5), **POOL, **LONG)], False),
        "a driver may be broken": ([node("a", cards=()), job("c", **GPU, **LONG)], False),
        "but not for a day": ([node("a", cards=()), job("c", **GPU, **A_DAY)], True),
        "no GPU explains missing cores": (
            [node("a", cards=()), job("c", **cores(5), **LONG)],
            True,
        ),
        "a GPU on a node that is too small": (
            [node("b", cards=()), job("c", **GPU, **cores(5), **LONG)],
            True,
        ),
    }
)
def test_a_child_that_no_node_can_ever_run(parts, is_hopeless):
    assert bool(why_unplaceable(Scene(*parts).state, "c", NOW)) is is_hopeless


def test_a_fan_out_waits_with_its_first_queued_task():
    tasks = {
        keys.task("c", n): Task(state=state, since_ms=0)
        for n, state in enumerate(("running", "pending"))
    }
    scene = Scene(job("c", "pending", tasks=2), tasks)
    assert first_queued(scene.state, scene.work("c")).key == keys.task("c", 1)


BOUND = [running("p", "c", **F), running("q", "d", **F)]
TWICE = [running(name, "c" if name == "p" else "d", **F) for name in "psrq"]


@cases(
    {
        "the newest waiter's child comes first": ([*BOUND, job("c"), job("d")], (), "dc"),
        "a command lends nothing": ([running("p", "c"), job("c")], (), ""),
        "a waiter on another node lends nothing here": (
            [node("b"), running("p", "c", on="b", **F), job("c")],
            (),
            "",
        ),
        "GPUs, keys and pools keep their order": (
            [running("p", "c", "d", "e", **F), job("c", **GPU), job("d", **KEY), job("e", **POOL)],
            (),
            "",
        ),
        "a waiter has one slot to lend": (
            [running("p", "c", "d", **F), job("c"), running("d")],
            (),
            "",
        ),
        "also while it is being claimed": (
            [running("p", "c", "d", **F), job("c"), job("d")],
            ("job/d",),
            "",
        ),
        "a call that will wait too may pass the bound": (
            [*BOUND, job("c", **F), job("d", **F)],
            (),
            "dc",
        ),
        "at twice the bound only in the newest chain": ([*TWICE, job("c", **F)], (), ""),
        "or in a chain with resources": (
            [running("p", "c", **HALF), *TWICE[1:], job("c", **F)],
            (),
            "c",
        ),
        "at four times the bound, other functions still pass": (
            [
                running("p", "c", **F),
                *(running(f"w{n}", "x", **F) for n in range(7)),
                job("c", **G),
            ],
            (),
            "c",
        ),
    }
)
def test_who_borrows_a_slot(parts, claiming, expected):
    scene = Scene(*parts)
    found = lending.borrowers(WaitGraph(scene.state, scene.rooms), scene.room(), claiming)
    assert "".join(work.job_id for work in found) == expected


@cases(
    {"little memory": (0, 2), "memory for three": (3, 3), "plenty": (99, 2 * limits.WAITING_CALLS)}
)
def test_how_many_calls_may_wait_on_a_node(calls, expected):
    capacity = Scene().room().capacity._replace(memory_total=calls * limits.WAITING_CALL_BYTES)
    assert lending.most_waiting(capacity) == expected


SCRIPT = {"type": "js", "backend": {"module": "s"}}


@cases(
    {
        "the child needs its parent's cores": (
            [running("p", "c", **HALF), CHILD],
            {"a": {"m:f"}},
            [],
        ),
        "or its GPU": (
            [running("p", "c", **F, **GPU), job("c", **G, **GPU), node("b")],
            {"b": {"m:f"}},
            [],
        ),
        "a key counts on all nodes": (
            [node("b", cards=()), running("p", "c", **F, **KEY), job("c", **GPU, **KEY)],
            {"a": {"m:f"}, "b": {"m:f"}},
            [],
        ),
        "nothing helps where waiters keep the room": ([parent(), CHILD], {}, []),
        "nor with a key": ([parent(**KEY), job("c", **cores(2), **KEY)], {}, []),
        "a plain child borrows a slot": ([running("p", "c", **HALF), job("c")], {}, []),
        "a child with a GPU needs its turn": (
            [node("b", cards=()), running("p", "c", **F), job("c", **GPU)],
            {"a": {"m:f"}},
            [],
        ),
        "so does one with a key": ([running("p", "c", **F), job("c", **KEY)], {"a": {"m:f"}}, []),
        "a script's slot is of another kind": (
            [running("p", "c", **SCRIPT, **cores(1)), job("c", **KEY)],
            {},
            [],
        ),
        "a script competes for cores": (
            [running("p", "c", **SCRIPT, **cores(1)), CHILD],
            {"a": {"js/s:"}},
            [],
        ),
        "a child in a pool needs nothing here": (
            [running("p", "c", **HALF), job("c", **cores(2), **POOL)],
            {},
            [],
        ),
        "a recursive call takes its function's turn": (
            [running("p", "c", **HALF), job("c", **HALF)],
            {},
            ["c"],
        ),
        "an older wait doesn't undo the newest": (
            [
                running("q", "d", **H, **cores(1)),
                running("p", "c", **F, **cores(1)),
                CHILD,
                job("d", **F, **cores(1)),
            ],
            {"a": {"m:f"}},
            [],
        ),
    }
)
def test_which_functions_leave_room_for_their_calls(parts, deferred, first):
    scene = Scene(*parts)
    order = call_order(scene.state, scene.rooms, Counter(), lambda work: Asker(work, work.spec))
    assert (order.deferred, [work.job_id for work in order.first.values()]) == (deferred, first)


CAP = Cap(("m:f",), 1, 0)


@cases(
    {
        "below the cap": ([], 0, {}, []),
        "at the cap": ([], 1, {"a": {"m:f"}}, []),
        "a capped function's own call passes": (
            [running("p", "c", **F), job("c", **F)],
            1,
            {},
            ["c"],
        ),
        "another function's call of it doesn't": (
            [running("p", "c", **G), job("c", **F)],
            1,
            {"a": {"m:f"}},
            [],
        ),
    }
)
def test_a_cap_defers_its_functions(parts, count, deferred, first):
    scene = Scene(*parts)
    rooms = [scene.room()._replace(caps=(CAP,))]
    order = call_order(
        scene.state, rooms, Counter({"m:f": count}), lambda work: Asker(work, work.spec)
    )
    assert (order.deferred, [work.job_id for work in order.first.values()]) == (deferred, first)


@cases(
    {
        "one turn": (1, {}, "xg"),
        "no turn": (0, {}, "g"),
        "an awaited call": (0, {"m:f": None}, "xg"),
    }
)
def test_calls_are_placed_within_their_caps(turns, first, expected):
    state = Scene(job("x", **F), job("y", **F), job("g", **G)).state
    placed = CallOrder({}, first, {CAP: turns}).within_caps(
        state, [Placed(name, 0, ()) for name in "xyg"]
    )
    assert "".join(each.job_id for each in placed) == expected


def test_each_stall_lowers_a_cap_until_its_functions_rest():
    state, caps, most, memory_ms = stored({}), OwnCaps(), [], limits.STALL_MEMORY_S * 1000
    for _ in range(3):
        caps.add(state, ["m:f", "m:g"], Counter({"m:f": 3}), 0)
        most += [cap.most for cap in caps.listed]
    assert most == [2, 1, 1]
    for unfinished, now_ms, count in (
        (["m:f"], 1, 1),
        ([], memory_ms + 1, 1),
        ([], memory_ms + 2, 0),
    ):
        caps.expire(state, unfinished, now_ms)
        assert len(caps.listed) == count


@cases(
    {"nothing": ({}, False), "cores": (cores(1), True), "a GPU": (GPU, True), "a key": (KEY, True)}
)
def test_a_wait_is_about_room_if_its_child_reserves_any(fields, expected):
    scene = Scene(running("p", "c", "deleted", **F), job("c", **fields))
    assert is_about_room(scene.state, scene.jobs["p"].wait) is expected


@cases(
    {
        "a child that runs": ([running("c")], "that call had started"),
        "one that was cancelled while it ran": (
            [job("c", "cancelled", n=1)],
            "that call had started",
        ),
        "one that was about to start": ([job("c")], "that call was queued"),
        "one that waits for its retry": (
            [job("c", "scheduled", n=1, due_ms=NOW + 9)],
            "that call was queued: waiting for its start time",
        ),
        "one that lacked cores": (
            [node("0", cordoned=True), CHILD],
            "that call was queued: node a: needs 2 cpu, 1 free (held by job p)",
        ),
        "one that was cancelled for that": (
            [job("c", "cancelled", **cores(2))],
            "that call was queued: node a: needs 2 cpu, 1 free (held by job p)",
        ),
        "cores matter more than slots": (
            [node("a", slots=1), running("w"), running("v"), CHILD],
            "that call was queued: node a: needs 2 cpu, 1 free (held by job p)",
        ),
        "a suspended function": (
            [
                job("c", "waiting", awaits=1),
                {keys.call("c", 1): CallRecord("f", "digest", "w")},
                running("w"),
            ],
            "its child w had started",
        ),
        "one that has failed": ([job("c", "failed")], None),
        "one that is deleted": ([], None),
    }
)
def test_what_a_stopped_job_was_waiting_for(parts, text):
    scene = Scene(parent(is_timed=True), *parts)
    log = WaitLog(scene.state)
    log.begin(attempt("p"), "c")
    awaited = log.since(attempt("p"), 99, lambda: scene.rooms, NOW)
    assert (awaited.jobs, awaited.text) == ((("c",), f"c (job c); {text}") if text else ((), ""))


@cases(
    {"just before the stop": (9, 1, ("c",)), "earlier": (8.9, 1, ()), "one of two": (0, 2, ("c",))}
)
def test_a_wait_that_has_ended_counts_for_a_second(ended_s, requests, expected):
    scene = Scene(parent(), running("c"))
    log = WaitLog(scene.state)
    log.end(attempt("p"), "c", 0)  # from before a restart
    for _ in range(requests):
        log.begin(attempt("p"), "c")
    log.end(attempt("p"), "c", ended_s)
    assert log.since(attempt("p"), 10, list, NOW).jobs == expected
