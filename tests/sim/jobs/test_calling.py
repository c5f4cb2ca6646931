"""A few seeds of functions that call each other, planted bugs, and the waits that can't end."""

import pytest

from actors import limits
from actors.core.health.delays import behind_waiters
from actors.core.placement import HeldBack
from actors.execution.scheduling import lender, own_room
from actors.model import keys
from actors.model.gpu import GpuRequest
from actors.model.resources import Resources
from actors.model.spec import Concurrency
from tests.sim.jobs.calling import Calling
from tests.sim.jobs.calling_node import CallingNode
from tests.sim.marks import slow_except
from tests.sim.outcome import broken_by
from tests.unit.jobs.given import NODE
from tests.unit.jobs.gpu_node import GIB

GPU = {"gpu": GpuRequest()}
HALF_GPU = {"gpu": GpuRequest(memory_bytes=12 * GIB, mode="shared")}
HALF_CPU = {"resources": Resources(4000)}
HALF_KEY = {"concurrency": (Concurrency("api", 2),)}
HALVES = pytest.mark.parametrize("spec", [HALF_GPU, HALF_CPU, HALF_KEY], ids=["gpu", "cpu", "key"])
LONG_S = limits.HEALTH_UNPLACED_S + 1


@pytest.fixture
def node():
    return CallingNode()


def call_and_wait(node, parent, function, **spec):
    child = node.call(function, **spec)
    node.wait(parent, child)
    return child


def problem_of(node, job_id):
    given = node.given
    return behind_waiters(given.state, node.scheduler.rooms, [keys.job(job_id)], given.now)


@pytest.mark.sampled
@pytest.mark.parametrize("seed", slow_except([1, 2, 3, 4], 1))
def test_functions_call_each_other(seed):
    Calling(seed).run()


@pytest.mark.thorough
@pytest.mark.slow
@pytest.mark.parametrize(
    ("where", "name", "bug", "broken"),
    [
        (own_room, "with_loans", lambda room, waits: room, "mail"),
        (HeldBack, "covers", lambda *_: False, "bound"),
        (lender, "borrowers", lambda *_: [], "end"),
    ],
)
def test_a_planted_bug_is_detected(where, name, bug, broken, monkeypatch):
    monkeypatch.setattr(where, name, bug)
    assert any(broken_by(Calling(seed).run)[0] == broken for seed in range(30))


@pytest.mark.parametrize(
    ("spec", "kept"),
    [
        (GPU, "the GPU of node n0 (held by outer)"),
        ({"resources": Resources(5000)}, "the CPU of node n0 (held by outer)"),
        ({"concurrency": (Concurrency("db", 1),)}, "the concurrency key db"),
    ],
)
def test_a_wait_for_the_room_of_an_ancestor_fails_unless_that_has_a_timeout(node, spec, kept):
    outer = node.call("outer", **spec)
    middle = call_and_wait(node, outer, "middle")
    inner = call_and_wait(node, middle, "inner", **spec)
    assert f"keep {kept}; call the function directly" in node.why_endless(inner)
    node.wait(outer, middle, has_timeout=True)
    assert not node.why_endless(inner)


@pytest.mark.parametrize("cordoned", [False, True])
def test_a_wait_continues_if_a_sleeping_node_could_run_the_child(node, cordoned):
    node.record_node("pc", cordoned=cordoned)
    child = call_and_wait(node, node.call("outer", **GPU), "inner", **GPU)
    assert not node.why_endless(child)


@pytest.mark.parametrize(("drain", "starts"), [("", True), ("finish", True), ("requeue", False)])
def test_a_cordoned_node_starts_an_awaited_call_while_its_jobs_may_finish(node, drain, starts):
    parent = node.call("outer")
    node.record_node(NODE, cordoned=True, drain=drain)
    child = call_and_wait(node, parent, "inner")
    assert (child in node.running()) == starts


def test_a_wait_for_a_call_that_suits_no_node_fails_after_a_while(node):
    child = call_and_wait(node, node.call("outer"), "inner", gpu=GpuRequest(2))
    assert not node.why_endless(child)
    node.settle(LONG_S)
    assert "add a node" in node.why_endless(child)


def test_a_backlog_outlasts_a_broken_driver_for_a_day(node):
    node.measure("GPU-0", state="yielding")
    child = call_and_wait(node, node.call("index"), "embed", **GPU)
    node.record_node(NODE, has_card=False)
    node.settle(LONG_S)
    assert not node.why_endless(child)
    node.given.now += limits.HEALTH_AWAY_S * 1000
    assert "add a node" in node.why_endless(child)


@pytest.mark.limits(NESTED_CALLS=6)
def test_an_endless_recursion_fails_with_a_remedy(node):
    chain = [node.call("again")]
    while chain[-1] in node.running():
        assert len(chain) <= limits.WAITING_CALLS + limits.NESTED_CALLS
        chain.append(call_and_wait(node, chain[-1], "again"))
    assert "(NESTED_CALLS)" in node.why_endless(chain[-1])
    assert node.call("mail") in node.running()


def stall(node, spec, timeouts=(False, False)):
    """Let two calls take all of a room, and wait for calls that need it. Two more are queued."""
    outer = [node.call("outer", **spec) for _ in range(4)]
    inner = [node.call("inner", **spec) for _ in range(2)]
    for parent, child, has_timeout in zip(outer, inner, timeouts, strict=False):
        node.wait(parent, child, has_timeout=has_timeout)
    return outer, inner


@HALVES
def test_the_newest_wait_of_a_stall_fails_and_the_queue_avoids_the_next(spec):
    node = CallingNode(slots=4)
    outer, inner = stall(node, spec)
    assert not node.why_endless(inner[0])
    assert "call the function directly" in node.why_endless(inner[1])
    for ended, following in [
        (outer[1], {outer[0], inner[0]}),
        (inner[0], {outer[0], inner[1]}),
        (inner[1], {outer[0]}),
        (outer[0], {outer[2]}),
    ]:
        node.end(ended)
        assert node.running().keys() == following
    assert "must leave room" in str(node.scheduler.explainer.explain(outer[3]))


@pytest.mark.parametrize(("pause_s", "running"), [(1, 1), (limits.STALL_MEMORY_S + 2, 2)])
def test_a_stall_is_forgotten_once_its_function_has_had_no_calls(pause_s, running):
    node = CallingNode(slots=4)
    outer, inner = stall(node, HALF_CPU)
    assert node.why_endless(inner[1])
    while node.running():
        node.end(max(node.running()))
    node.settle(pause_s)
    outer = [node.call("outer", **HALF_CPU) for _ in outer]
    assert len(node.running()) == running


@HALVES
@pytest.mark.parametrize("function", ["inner", "outer"])
def test_an_awaited_call_passes_only_further_calls_of_its_parent(spec, function):
    node = CallingNode(slots=4)
    parent, other = node.call("outer", **spec), node.call("other", **spec)
    node.call("outer", **spec)
    child = call_and_wait(node, parent, function, **spec)
    node.end(other)
    assert node.running().keys() == {parent, child}


def test_an_awaited_call_keeps_its_place_behind_other_work_for_the_gpu():
    node = CallingNode(slots=4)
    parent, other, next_other = (node.call(name, **HALF_GPU) for name in ("outer", "a", "b"))
    call_and_wait(node, parent, "inner", **HALF_GPU)
    node.end(other)
    assert node.running().keys() == {parent, next_other}


def test_a_call_for_the_gpu_gets_the_lent_slot_before_a_further_parent(node):
    parent, _ = node.call("index"), node.call("index")
    child = call_and_wait(node, parent, "embed", **GPU)
    assert node.running().keys() == {parent, child}


def test_a_wait_that_is_only_behind_a_stall_continues():
    node = CallingNode(slots=4)
    _, inner = stall(node, HALF_GPU)
    behind = call_and_wait(node, node.call("summarize", **HALF_KEY), "inner", **HALF_GPU)
    assert not node.why_endless(behind)
    assert "(held by outer)" in node.why_endless(inner[1])


def test_a_stall_may_span_a_key_and_the_gpu():
    node, key = CallingNode(slots=4), {"concurrency": (Concurrency("db", 1),)}
    first, second = node.call("first", **GPU), node.call("second", **key)
    assert not node.why_endless(older := call_and_wait(node, first, "ask", **key))
    assert "keep the GPU" in node.why_endless(call_and_wait(node, second, "embed", **GPU))
    assert not node.why_endless(older)


def test_a_wait_with_a_timeout_gets_some_time_to_end_a_stall():
    node = CallingNode(slots=4)
    _, inner = stall(node, HALF_CPU, timeouts=(False, True))
    assert not node.why_endless(inner[0])
    node.settle(LONG_S)
    assert node.why_endless(inner[0]) and not node.why_endless(inner[1])


def test_the_memory_of_a_desktop_counts_after_a_while(node):
    node.measure("GPU-0", foreign_bytes=GIB)
    child = call_and_wait(node, node.call("outer", **HALF_GPU), "inner", **HALF_GPU)
    assert not node.why_endless(child)
    node.settle(LONG_S)
    assert "keep the GPU" in node.why_endless(child)


def test_a_stall_of_waits_with_timeouts_needs_attention():
    node = CallingNode(slots=4)
    outer, inner = stall(node, HALF_CPU, timeouts=(True, True))
    assert not problem_of(node, outer[0])
    node.settle(LONG_S)
    assert not any(map(node.why_endless, inner))
    assert "keep the CPU" in problem_of(node, outer[0]).detail
    assert "keep the CPU" in node.why(inner[0])["behind_waiters"]


def test_a_backlog_behind_a_game_needs_attention_only_after_a_day(node):
    node.measure("GPU-0", state="yielding")
    for _ in range(limits.WAITING_CALLS):
        call_and_wait(node, node.call("index"), "embed", **GPU)
    queued = node.call("index")
    node.settle(LONG_S)
    assert queued in node.pending() and not problem_of(node, queued)
    node.given.now += limits.HEALTH_AWAY_S * 1000
    assert "WAITING_CALLS" in problem_of(node, queued).detail


def test_many_different_functions_are_bounded_too(node):
    node.measure("GPU-0", state="yielding")
    for number in range(4 * limits.WAITING_CALLS):
        call_and_wait(node, node.call(f"index{number}"), "embed", **GPU)
    mail = node.call("mail")
    assert node.submit() in node.running()
    node.settle(LONG_S)
    assert problem_of(node, mail).state == "stuck"


def test_calls_of_different_functions_keep_their_order_behind_a_key(node):
    calls = [node.call(name, concurrency=(Concurrency("db", 1),)) for name in "aabbabcca"]
    for call in calls:
        assert list(node.running()) == [call]
        node.end(call)


@pytest.mark.parametrize(("reserved", "starts"), [({}, False), (GPU, True)])
def test_far_beyond_the_bound_an_old_chain_grows_only_if_it_keeps_resources(node, reserved, starts):
    old = node.call("old", **reserved)
    call_and_wait(node, old, "unplaced", gpu=GpuRequest(2))
    newest = node.call("deep")
    for _ in range(2 * limits.WAITING_CALLS):
        newest = call_and_wait(node, newest, "deep")
    assert newest in node.running()
    call_and_wait(node, newest, "unplaced", gpu=GpuRequest(2))
    assert (call_and_wait(node, old, "deep") in node.running()) == starts
