"""Jobs with `preempt` under the real scheduler."""

import pytest

from actors.core import job
from actors.core.cluster import session
from actors.core.job import steering
from actors.core.job.files.checkpoint_wait import unsaved_notice
from actors.core.job.work import load_job
from actors.core.scheduling.explain import explain
from actors.core.scheduling.plan_inputs import askers_on, tenancy_of
from actors.core.scheduling.planner import plan
from actors.core.scheduling.waiting import WaitingWork, as_placed
from actors.model import keys
from actors.model.cause import Cause
from actors.model.gpu import GpuRequest
from actors.model.job import Reservation
from actors.model.spec import Checkpoint, Concurrency, Resources
from actors.model.trigger import ServerJob, ServeSource
from jobd.cli.base.progress import why_lines
from tests.unit.jobs.given import NODE
from tests.unit.jobs.gpu_node import GIB, SLOTS, GpuNode, card

WHOLE = GpuRequest()
SAVES = {"checkpoint": Checkpoint(wait_ms=1_000)}
ASKS = {"preempt": True, "priority": 60}
SERVER = ServerJob(ServeSource(port=80), 1)


@pytest.fixture
def node():
    return GpuNode(card(0, 24))


def _part(gib):
    return GpuRequest(1, gib * GIB, "shared")


def _displaced(node):
    return [each for each in node.running() if node.given.job(each).displaced_by]


def _why(node, job_id):
    return list(node.why(job_id))


@pytest.mark.parametrize(
    "needs",
    [{"gpu": WHOLE}, {"resources": Resources(8000)}, {"resources": Resources(0, 8 * GIB)}, {}],
)
def test_the_room_goes_to_the_job_that_asked_and_then_back(node, needs):
    for _ in range(0 if needs else SLOTS - 1):
        node.submit()
    first, second = (node.submit(**needs, **SAVES) for _ in "ab")
    node.settle(50 * 3600)  # both are now ahead of the asker
    asker = node.submit(**needs, **ASKS)
    assert (_why(node, first)[0], _why(node, asker)[0]) == ("displaced", "preempting")
    node.restart()
    node.end(first, "preempted")
    assert node.pending() == {first, second}
    node.end(asker)
    assert (node.pending(), _displaced(node)) == ({second}, [])


@pytest.mark.parametrize(
    ("holder", "asker"),
    [
        ({"checkpoint": None}, {}),
        ({"priority": 60}, {}),
        ({"server": SERVER}, {}),
        ({}, {"preempt": False, "priority": 100}),
        ({}, {"gpu": GpuRequest(2)}),
        ({}, {"gpu": _part(4)}),
        ({"concurrency": (Concurrency("k", 1),)},) * 2,
    ],
)
def test_nothing_is_interrupted(node, holder, asker):
    node.submit(**{"gpu": _part(20)} | SAVES | holder)
    node.submit(**{"gpu": WHOLE} | ASKS | asker)
    node.settle(50 * 3600)
    assert not _displaced(node)


def test_a_job_spares_the_job_that_submitted_it(node):
    parent = node.submit(gpu=WHOLE, **SAVES)
    node.given.put_job(node.given.accept(gpu=WHOLE, **ASKS), cause=Cause("job", parent))
    node.settle()
    assert not _displaced(node)


def test_nothing_is_interrupted_while_another_node_has_room(node):
    empty = node.scheduler.room
    empty = empty._replace(capacity=empty.capacity._replace(node="n1"))
    attempt, given = keys.attempt(node.submit(gpu=WHOLE, **SAVES), 0, 1), node.given
    given.accept(gpu=WHOLE, **ASKS)
    waiting = WaitingWork(given.state, lambda: given.now, claiming=(), lending=())
    waiting.fill(given.state)
    here = tenancy_of(
        given.state,
        waiting,
        NODE,
        holders=[attempt],
        room_without=node.scheduler._own.room,
        use_of=None,
    )
    askers = list(askers_on(here, waiting, with_queue=False))
    assert next(plan(askers, here, [])).victims
    assert next(plan(askers, here, [empty])).cause == "elsewhere"


@pytest.mark.parametrize(("gib", "chosen"), [(6, [1]), (12, [2]), (18, [1, 2])])
def test_the_fewest_and_least_important_and_newest_jobs_are_interrupted(node, gib, chosen):
    sizes = ((6, 0), (6, 0), (12, 50))
    jobs = [node.submit(gpu=_part(size), priority=priority, **SAVES) for size, priority in sizes]
    node.submit(gpu=_part(gib), **ASKS)
    assert _displaced(node) == [jobs[each] for each in chosen]


def test_no_job_takes_a_part_of_the_room_while_the_rest_is_being_freed(node):
    quick, slow = (node.submit(gpu=_part(12), **SAVES) for _ in "ab")
    asker = node.submit(gpu=WHOLE, **ASKS)
    node.end(quick, "preempted")
    node.submit(gpu=_part(4), priority=100)
    unrelated = node.submit()
    node.measure("GPU-0", unreturned_bytes=12 * GIB)
    node.end(slow, "preempted")
    assert list(node.running()) == [unrelated]
    node.measure("GPU-0", unreturned_bytes=0)
    assert list(node.running()) == [asker, unrelated]


def test_two_askers_get_separate_room(node):
    holders = [node.submit(gpu=_part(12), **SAVES) for _ in "ab"]
    askers = [node.submit(gpu=_part(12), **ASKS) for _ in "abc"]
    assert _displaced(node) == holders
    for holder in holders:
        node.end(holder, "preempted")
    assert list(node.running()) == askers[:2]


def test_the_room_of_a_stopping_server_goes_to_the_asker(node):
    server = node.submit(gpu=WHOLE, server=SERVER)
    node.submit(gpu=WHOLE, priority=70)
    asker = node.submit(gpu=WHOLE, **ASKS)
    node.given.commit(job.cancel(node.given.state, server, "", node.given.now))
    node.settle()
    node.end(server, "cancelled")
    assert list(node.running()) == [asker]


def test_a_game_ends_a_reservation(node):
    holder = node.submit(gpu=WHOLE, **SAVES)
    node.submit(gpu=WHOLE, resources=Resources(8000), **ASKS)
    other = node.submit(resources=Resources(1000))
    assert other in node.pending()
    node.measure("GPU-0", state="yielding")
    assert list(node.running()) == [holder, other]


def test_a_changed_priority_counts_and_a_held_asker_keeps_no_room(node):
    holder = node.submit(gpu=WHOLE, priority=70, **SAVES)
    asker = node.submit(gpu=WHOLE, **ASKS)
    assert "no_preemption" in _why(node, asker)
    node.steer(holder, steering.update, priority=0)
    assert _displaced(node) == [holder]
    node.steer(asker, steering.hold)
    node.end(holder, "preempted")
    assert list(node.running()) == [holder]


def test_a_reservation_on_another_node_counts_until_that_node_is_lost(node):
    holder, given = node.submit(gpu=WHOLE, **SAVES), node.given
    given.commit(session.open_session(given.state, "n1", 1, "second", given.now))
    given.put_job(given.accept(gpu=WHOLE, **ASKS), reservation=Reservation("n1"))
    node.settle()
    assert not _displaced(node)
    given.commit(session.end_session(given.state, "n1", "lost", given.now))
    node.settle()
    assert _displaced(node) == [holder]


def test_no_clock_runs_while_a_job_is_displaced(node):
    holder, given = node.submit(gpu=WHOLE, schedule_timeout_ms=5_000, **SAVES), node.given
    asker = node.submit(gpu=WHOLE, **ASKS)
    node.end(holder, "preempted")
    node.submit(gpu=WHOLE, priority=95, preempt=True)
    node.end(asker)
    node.settle(3600)
    assert job.due_at(given.state, keys.job(holder)) is None
    assert as_placed(given.state, load_job(given.state, holder), given.now).placement.node == NODE
    given.lose_node()
    given.due(keys.job(holder))
    work = load_job(given.state, holder)
    nodes = [as_placed(given.state, work, given.now + ms).placement.node for ms in (999, 1_000)]
    assert nodes == [NODE, None]


@pytest.mark.parametrize("was_away", [False, True])
def test_a_released_job_waits_for_its_busy_node_without_a_limit(node, was_away):
    held, given = node.submit(gpu=WHOLE, **SAVES), node.given
    node.steer(held, steering.hold)
    node.end(held, "preempted", reason="evicted", detail="it was put on hold")
    if was_away:
        given.lose_node()
        given.due(keys.job(held))
        given.commit(session.open_session(given.state, NODE, 2, "again", given.now))
        given.due(keys.job(held))
    given.commit(given.try_steer(held, steering.release))
    assert job.due_at(given.state, keys.job(held)) is None
    work = load_job(given.state, held)
    assert as_placed(given.state, work, given.now + 3_600_000).placement.node == NODE


def test_a_job_that_never_saves_says_so(node):
    job_id = node.submit(**SAVES)
    for has_saved in (False, False, True, False, None, False, False):
        assert not unsaved_notice(node.given.job(job_id))
        node.end(job_id, "preempted", has_saved=has_saved)
    assert _why(node, job_id) == ["unsaved"]


@pytest.mark.parametrize(("ran_ms", "is_brief"), [(5_000, True), (600_000, False)])
def test_the_remedy_depends_on_whether_the_job_had_time_to_start(node, ran_ms, is_brief):
    job_id = node.submit(**SAVES)
    for _ in range(3):
        node.given.now += ran_ms
        node.end(job_id, "preempted", has_saved=False)
    assert ("polls a server" in unsaved_notice(node.given.job(job_id)).remedy) == is_brief


def test_a_wait_for_the_checkpoint_is_told_only_if_another_node_could_run_the_job(node):
    holder, _ = node.submit(gpu=WHOLE, **SAVES), node.submit(gpu=WHOLE, **ASKS)
    node.end(holder, "preempted")
    room = node.scheduler.room
    with_gpu = room._replace(capacity=room.capacity._replace(node="n1"))

    def is_told(*others):
        why = explain(node.given.state, holder, [room, *others], node.given.now)
        lines = why_lines(why | {"sentence": "running"})
        return any(line.endswith("a displaced job runs nowhere else") for line in lines)

    assert is_told(with_gpu)
    assert not is_told() and not is_told(with_gpu._replace(cards=()))
