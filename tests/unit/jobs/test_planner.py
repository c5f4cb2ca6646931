"""Jobs and servers share a node, under the wiring of production."""

from functools import partial

import pytest

from actors import addresses
from actors.core import placement
from actors.core.job import steering, task_set
from actors.core.job.work import load_job
from actors.core.server.starting import next_step
from actors.core.server.status import server_named
from actors.core.store.txn import Txn
from actors.execution.servers import MakeRoom
from actors.model.cause import Cause
from actors.model.gpu import GpuRequest
from actors.model.ids import make_id
from actors.model.spec import Checkpoint, Concurrency, JobSpec, Resources
from actors.model.trigger import ServeSource
from tests.sim.jobs.serving_node import ServingNode
from tests.unit.jobs.gpu_node import GIB

WHOLE = GpuRequest()
SAVES = {"checkpoint": Checkpoint()}
URGENT = {"priority": 90, "preempt": True}
SOURCE = ServeSource(port=80, idle_ms=3_600_000, keep_ms=300_000)


@pytest.fixture
def node():
    return ServingNode()


def _part(gib):
    return GpuRequest(1, gib * GIB, "shared")


def _leaving(node):
    return [each for each in node.running() if load_job(node.given.state, each).is_leaving]


def _obey(node):
    for job_id in (leaving := _leaving(node)):
        node.obey(job_id)
    return leaving


def _server(node, name, **fields):
    node.define(name, SOURCE, **fields)
    return node.start(name)


def _idle_server(node, name, **fields):
    job_id = _server(node, name, **fields)
    _obey(node)
    node.settle(12)
    assert job_id in node.running()
    return job_id


def _interrupted_training(node):
    train = node.submit(name="train", gpu=WHOLE, **SAVES)
    return train, _idle_server(node, "llm", gpu=_part(8), **URGENT)


def test_an_idle_server_gives_way_before_any_job(node):
    idle = _idle_server(node, "idle", gpu=_part(12))
    node.submit(gpu=_part(12), **SAVES)
    node.submit(gpu=_part(12), **URGENT)
    assert _leaving(node) == [idle]


def test_an_idle_server_refuses_a_plan_if_a_request_comes_first(node):
    node.request(_idle_server(node, "s", gpu=WHOLE))
    node.host.tell(addresses.SERVERS, MakeRoom(frozenset(node.served), frozenset()))
    node.settle(1)
    assert not _leaving(node)


def test_no_job_is_interrupted_for_a_drain_that_is_called_off(node):
    node.request(busy := _idle_server(node, "busy", gpu=_part(12)), takes_s=60)
    node.submit(gpu=_part(12), **SAVES)
    asker = node.submit(gpu=WHOLE, **URGENT)
    assert "it stops within" in node.why(busy)["server"]
    node.steer(asker, steering.hold)
    node.settle(40)
    node.request(busy)
    assert not _leaving(node)


def test_a_refused_job_at_the_front_does_not_block_a_request(node):
    _idle_server(node, "chat", resources=Resources(2400), **URGENT)
    node.submit(resources=Resources(5200), **SAVES)
    node.steer(node.submit(resources=Resources(2400)), steering.move_to_front)
    embed = _server(node, "embed", resources=Resources(1200), **URGENT)
    assert node.why(embed)["preempting"].startswith("the server chat is exiting")
    assert len(_obey(node)) == 1
    assert embed in node.running()


def test_an_interrupted_job_does_not_stop_the_server_that_refused_its_interrupter(node):
    _idle_server(node, "chat", resources=Resources(2400), **URGENT)
    train = node.submit(resources=Resources(5200), **SAVES)
    asker = node.submit(resources=Resources(1200), priority=70, preempt=True)
    assert _obey(node) == [train]
    node.settle(5)
    assert not _leaving(node)
    node.end(asker)
    assert train in node.running()


def test_a_slow_exit_costs_no_second_victim(node):
    for _ in range(3):
        node.submit(gpu=_part(8), **SAVES)
    for _ in range(2):
        node.submit(gpu=_part(8), concurrency=(Concurrency("k", 1),), **URGENT)
    node.restart()
    node.settle(60)
    assert len(_leaving(node)) == 1


def test_lent_room_is_kept_from_other_work_until_a_hold(node):
    train, _ = _interrupted_training(node)
    small = node.submit(gpu=_part(8), priority=80)
    node.restart()
    assert node.pending() == {train, small}
    assert node.why(small)["lent"].startswith("job train was interrupted and continues")
    assert "starting" not in node.why(small)
    assert list(node.scheduler.explainer.list_queue(9).jobs)[1:] == [train, small]
    node.steer(train, steering.hold)
    assert small in node.running()
    node.steer(train, steering.release)
    assert node.submit(gpu=_part(8)) in node.running()


def test_a_hold_that_was_released_before_the_interruption_ends_no_loan(node):
    train = node.submit(gpu=WHOLE, **SAVES)
    node.steer(train, steering.hold)
    node.steer(train, steering.release)
    _idle_server(node, "llm", gpu=_part(8), **URGENT)
    assert node.submit(gpu=_part(8)) in node.pending()


def test_room_that_the_lender_does_not_need_stays_open(node):
    train = node.submit(gpu=_part(20), **SAVES)
    _idle_server(node, "llm", gpu=_part(8), **URGENT)
    *_, second = node.submit(), node.submit(gpu=_part(4)), node.submit(gpu=_part(4))
    assert node.pending() == {train, second}


def test_an_interrupted_job_does_not_take_the_room_of_another(node):
    large, small = (node.submit(gpu=_part(gib), **SAVES) for gib in (16, 4))
    for victim in (small, large):
        node.submit(gpu=_part(8), **URGENT)
        node.steer(victim, steering.update, priority=60 if victim == small else 40)
        assert _obey(node) == [victim]
    assert node.pending() == {small, large}


def _child(node, parent, **spec):
    node.given.put_job(job_id := node.given.accept(**spec), cause=Cause("job", parent))
    node.settle()
    return job_id


def test_only_work_that_the_interrupter_awaits_may_borrow_too(node):
    train, stranger = node.submit(gpu=WHOLE, **SAVES), node.submit()
    asker = node.submit(gpu=_part(8), **URGENT)
    _obey(node)
    other = _child(node, stranger, gpu=_part(8))
    _child(node, _child(node, asker), gpu=_part(8))
    server = _server(node, "embed", gpu=_part(8))
    node.start("embed", stranger)
    assert node.pending() == {train, other, server}
    assert "no_chance" in node.why(server)
    node.start("embed", asker)
    assert node.pending() == {train, other}


@pytest.mark.slow
def test_a_chat_keeps_the_gpu_until_it_has_been_quiet_for_five_minutes(node):
    train, llm = _interrupted_training(node)
    for pause_s in (30, 298):
        node.request(llm)
        node.settle(2)
        assert "ago, and gives way once it has been quiet for 5m" in node.why(train)["server"]
        node.settle(pause_s - 2)
    assert not _leaving(node)
    assert "quiet for 5m (set `yield_after`" in node.why(train)["server"]
    node.settle(4)
    assert _obey(node) == [llm]
    assert list(node.running()) == [train]


@pytest.mark.slow
@pytest.mark.parametrize(
    "rival",
    [
        lambda node: node.measure("GPU-0", state="yielding"),
        lambda node: node.define("llm", SOURCE),
        lambda node: _server(node, "other", gpu=WHOLE, **URGENT),
    ],
)
def test_games_new_specs_and_other_servers_do_not_wait_that_long(node, rival):
    _, llm = _interrupted_training(node)
    rival(node)
    node.settle(1.1)
    assert _leaving(node) == [llm]


@pytest.mark.slow
@pytest.mark.parametrize("more", [{}, {"preempt": True}])
@pytest.mark.parametrize("occupy", [_interrupted_training, lambda n: n.submit(gpu=WHOLE, **SAVES)])
def test_a_plain_job_does_not_visit_the_queue_of_a_busy_gpu(node, occupy, more, monkeypatch):
    occupy(node)
    for size in range(300):
        node.given.accept(gpu=GpuRequest(1, GIB + size, "shared"), **more)
    node.settle()
    tried, choose = set(), placement.choose
    monkeypatch.setattr(placement, "choose", lambda gpu, at: tried.add(gpu) or choose(gpu, at))
    assert node.submit() in node.running()
    assert len(tried) < 5


def test_a_key_goes_to_its_first_job_if_only_an_idle_server_is_in_the_way(node):
    key = {"concurrency": (Concurrency("card", 1),)}
    idle = _idle_server(node, "idle", gpu=_part(8))
    sweep = [node.submit(gpu=_part(8), **key) for _ in range(3)]
    urgent = node.submit(gpu=WHOLE, priority=95, **key)
    node.end(sweep[0])
    node.settle(2)
    assert _obey(node) == [idle]
    assert list(node.running()) == [urgent]


@pytest.mark.slow
def test_the_rest_of_a_sweep_does_not_end_a_chat(node):
    fields = {"gpu": _part(10), "concurrency": (Concurrency("card", 1),), **SAVES}
    sweep = [node.submit(**fields) for _ in range(3)]
    llm = _idle_server(node, "llm", gpu=_part(16), **URGENT)
    assert not _leaving(node)
    node.settle(300)
    assert _obey(node) == [llm]
    assert list(node.running()) == sweep[:1]


def test_loans_are_named_even_if_the_end_of_one_job_would_do_as_well(node):
    node.submit(gpu=_part(16))
    for priority, gib in ((10, 8), (50, 8), (90, 4)):  # each interrupts its predecessor
        node.submit(gpu=_part(gib), priority=priority, preempt=True, **SAVES)
        _obey(node)
    assert node.why(node.submit(gpu=_part(4), priority=95)).keys() == {"lent"}


def test_the_second_job_of_a_free_key_is_not_about_to_start(node):
    key = {"gpu": _part(4), "concurrency": (Concurrency("k", 1),)}
    holder, _ = node.submit(**key), node.submit(gpu=_part(16))
    node.submit(gpu=WHOLE, priority=60)
    *_, second = node.submit(**key), node.submit(**key)
    node.settle(61)  # the job that needs the whole GPU now keeps what is freed
    node.end(holder)
    assert node.why(second) == {"queue": "queued behind 2 jobs by priority or age"}


def test_the_queue_lists_reservations_in_the_order_of_the_plan(node):
    node.submit(gpu=WHOLE, **SAVES)
    askers = [node.submit(gpu=_part(4), priority=each, preempt=True) for each in (70, 80)]
    assert list(node.scheduler.explainer.list_queue(9).jobs)[1:] == askers[::-1]


def test_a_later_task_of_a_fan_out_has_a_place_in_the_queue(node):
    fan_out = node.submit(gpu=_part(4), tasks=2, concurrency=(Concurrency("k", 1),))
    node.given.commit(task_set.advance(node.given.state, fan_out, node.given.now))
    node.submit(gpu=_part(16))
    node.submit(gpu=WHOLE, priority=60)
    node.settle(61)  # the job that needs the whole GPU now keeps what is freed
    node.end(fan_out)
    assert list(node.why(fan_out)) == ["tasks", "queue"]


@pytest.mark.slow
@pytest.mark.parametrize(("priority", "code"), [(50, "no_room"), (70, "starting")])
def test_a_dry_run_with_preempt_counts_only_on_the_room_that_it_may_borrow(node, priority, code):
    node.submit(resources=Resources(8000), **SAVES)
    _idle_server(node, "llm", resources=Resources(2000), **URGENT)
    spec = JobSpec(
        name="new", type="command", resources=Resources(2000), priority=priority, preempt=True
    )
    assert node.scheduler.explainer.forecast(spec)["reasons"][0]["code"] == code


def _request_after_a_crash(node, after_s):
    node.end(server_named(node.given.state, "llm").record.last, "failed", exit_code=1)
    node.settle(after_s)
    server = server_named(node.given.state, "llm")
    return next_step(
        node.given.state,
        server,
        awaited="",
        new_id=partial(make_id, node.given.now, 0),
        now_ms=node.given.now,
        caller="",
    )


def test_a_server_that_crashes_while_loading_spares_the_training_for_five_minutes(node):
    node.probe_problem = "it is loading"
    train, _ = _interrupted_training(node)
    assert "can start again in 270s" in _request_after_a_crash(node, 30).remedy
    node.settle(271)
    node.start("llm")
    assert _leaving(node) == [train]


def test_a_crashed_server_waits_no_longer_for_a_training_that_runs_beside_it(node):
    node.probe_problem = "it is loading"
    node.submit(gpu=_part(8), **SAVES)
    _idle_server(node, "llm", gpu=_part(8), **URGENT)
    assert isinstance(_request_after_a_crash(node, 6), Txn)
