"""How a job enters the store, and what keeps a node from starting it."""

from actors.core.attention.usual_waits import wait_item
from actors.core.job.accept import KeyUse, accept, retry_job, within
from actors.core.job.claim import Wait, can_claim_with_accept, claim, frees_room_early
from actors.core.job.finish import Ending
from actors.core.store.txn import Committed
from actors.errors import Conflict
from actors.model import keys
from actors.model.cause import Cause
from actors.model.ids import make_id
from actors.model.spec import Placement, Trigger
from actors.model.trigger import ServerJob, ServeSource
from tests.unit.jobs.scene import GPU, KEY, NOW, job, running
from tests.unit.jobs.test_usual_node_cases import (
    APP,
    AWAY,
    BATCH,
    CALL,
    FIRED,
    HELD,
    MINUTE,
    PATIENT,
    PIPELINE,
    SCHEDULE,
    STEP,
    app,
    asleep,
    cluster,
    run,
    usual,
)
from tests.unit.tables import Fails, Says, cases, outcome, written

NEW, OLD = make_id(NOW, 2), make_id(NOW, 1)
WHO = {"now_ms": NOW, "principal": "me", "body_hash": ""}
POOL = {"placement": Placement(pool="cloud")}
HOLDER = running("holder", **KEY)


def server(port=8000):
    return {"server": ServerJob(ServeSource(port), 1)}


@cases({
    "at once": ({}, [], {}, {"state": "pending", "eligible_ms": NOW, "due_ms": 0, "reason": ""}),
    "a delay": (
        {"trigger": Trigger(delay_ms=1)}, [], {},
        {"state": "scheduled", "eligible_ms": 0, "due_ms": NOW + 1},
    ),
    "a time": ({"trigger": Trigger(at_ms=NOW + 5)}, [], {}, {"due_ms": NOW + 5}),
    "a key that is taken": (KEY, [HOLDER], {}, {"state": "waiting", "reason": "concurrency"}),
    "a fan-out's tasks wait instead": (KEY | {"tasks": 2}, [HOLDER], {}, {"state": "pending"}),
    "a call runs as its deployer": (CALL, [app(mail={})], {}, {"principal": "", "caller": "me"}),
    "a call of an unknown app": (CALL, [], {"caller": "you"}, {"principal": "me", "caller": "you"}),
    "a retry keeps its caller": (
        {}, [job("x", caller="you")], {"retry_of": "x"}, {"caller": "you"}
    ),
    "or gets one": ({}, [job("x")], {"retry_of": "x", "caller": "you"}, {"caller": "you"}),
    "a child stays with its parent": (
        {}, [job("x", **FIRED), usual(HELD)], {"cause": Cause("job", "x")}, {"stays_with": SCHEDULE}
    ),
})  # fmt: skip
def test_the_record_of_a_new_job(fields, parts, arguments, expected):
    state = cluster(*parts).state
    txn = accept(state, job("j", **fields).spec, NEW, **WHO, **arguments)
    record = written(state, txn)[keys.job(NEW)]
    assert {name: getattr(record, name) for name in expected} == expected


@cases({"still in use": (MINUTE - 1, False), "expired": (MINUTE, True)})
def test_an_idempotency_key_is_free_once_it_has_expired(later_ms, is_accepted):
    state, spec, uses = cluster().state, job("j").spec, [KeyUse("me", "hash", MINUTE)]
    written(state, accept(state, spec, OLD, idempotency=uses, **WHO))
    again = accept(state, spec, NEW, idempotency=uses, **WHO | {"now_ms": NOW + later_ms})
    assert isinstance(state.apply(again), Committed) is is_accepted


@cases({
    "a failed job runs at once": (job(OLD, "failed", trigger=Trigger(delay_ms=5)), "pending"),
    "an unfinished job": (job(OLD), None),
    "a job that is gone": ({}, None),
    "a batch": (job(OLD, "failed", **BATCH), Fails(Conflict, "redrive")),
    "a server": (job(OLD, "failed", **server()), Fails(Conflict, "starts on demand")),
})  # fmt: skip
def test_which_jobs_can_run_again(old, expected):
    state = cluster(old).state
    txn = outcome(retry_job, state, OLD, NEW, **WHO)
    if expected != "pending":
        assert txn == expected
        return
    record = written(state, txn)[keys.job(NEW)]
    assert (record.state, record.cause) == (expected, Cause("retry", OLD))


@cases({
    "a job that is gone": ({}, None),
    "a one-off job": (job(OLD), Cause("job", OLD)),
    "a chain keeps its depth": (
        job(OLD, cause=Cause("event", "1-0", 2, ("hook/h",))), Cause("job", OLD, 2, ("hook/h",))
    ),
})  # fmt: skip
def test_the_cause_of_what_a_job_submits(part, cause):
    assert within(cluster(part).state, OLD) == cause


def claimed(state, on="b"):
    revision = state.get(keys.session(on)).revision
    where = {"node": on, "session_revision": revision, "slot": 0, "supervisor": "s"}
    return claim(state, "j", 0, now_ms=NOW, free_port=lambda: 9000, **where)


@cases({
    "gone": ([], "gone"),
    "running": ([running("j")], "state"),
    "cancelled": ([job("j", cancel_ms=1)], "stopping"),
    "held": ([job("j", is_held=True)], "held"),
    "an outdated call": ([app(mail={}), job("j", **CALL)], "version"),
    "another usual node": ([job("j", **FIRED), usual()], "usual_node"),
    "a key": ([HOLDER, job("j", **KEY)], "concurrency"),
    "no GPU was granted": ([job("j", **GPU)], "gpu"),
})  # fmt: skip
def test_why_a_node_must_not_start_a_job(parts, reason):
    assert claimed(cluster(*parts).state) == Wait(reason, Says(""))


@cases({
    "the first attempt": ([job("j")], "b", {"n": 1, "started_ms": NOW, "move_warning": ""}, 0),
    "a later one": ([job("j", n=1, started_ms=5)], "b", {"n": 2, "started_ms": 5}, 0),
    "no number is used twice": ([job("j", undone_n=3)], "b", {"n": 4}, 0),
    "a key is free again": ([job("j", "waiting", **KEY)], "b", {"state": "running"}, 0),
    "a server's port": ([job("j", **server())], "b", {}, 8000),
    "a server without one": ([job("j", **server(0))], "b", {}, 9000),
    "at home": ([job("j", **FIRED), usual()], "a", {"move_warning": ""}, 0),
    "a move": ([job("j", **FIRED), usual(), AWAY], "b", {"move_warning": Says("was away")}, 0),
    "an earlier move stays": (
        [job("j", move_warning="moved", **FIRED), usual()], "a", {"move_warning": "moved"}, 0
    ),
})  # fmt: skip
def test_what_a_claim_writes(parts, on, expected, port):
    state = cluster(*parts).state
    records = written(state, claimed(state, on))
    record = records[keys.job("j")]
    assert {name: getattr(record, name) for name in expected} == expected
    assert records[keys.attempt("j", 0, record.n)].port == port


@cases({
    "a plain job": ({}, "succeeded", True, True),
    "it may go first again": ({}, "preempted", True, False),
    "a fan-out": ({"tasks": 2}, "failed", False, True),
    "a key": (KEY, "succeeded", False, False),
    "a GPU": (GPU, "succeeded", False, False),
    "a pool": (POOL, "succeeded", False, False),
    "a container": ({"type": "container"}, "succeeded", True, False),
})  # fmt: skip
def test_which_jobs_take_and_free_their_room_early(fields, ended, takes, frees):
    spec = job("j", **fields).spec
    assert can_claim_with_accept(spec) is takes
    assert frees_room_early(spec, Ending(ended, "exit")) is frees


REBOOTS = asleep(worker=False)


@cases({
    "a sleeping worker": (FIRED, [PATIENT, asleep()], Says("elsewhere in 59m")),
    "a held job": (CALL | {"is_held": True}, [usual(HELD, APP), REBOOTS], None),
    "a busy node": (CALL, [usual(HELD, APP)], None),
    "a schedule during a reboot": (FIRED, [usual(HELD), REBOOTS], None),
    "a caller feels a reboot": (CALL, [usual(HELD, APP), REBOOTS], Says("elsewhere in 9m")),
    "a pipeline": (STEP, [run(), usual(HELD, PIPELINE), asleep()], Says("to all its steps")),
    "a one-off job": ({}, [asleep()], None),
})  # fmt: skip
def test_which_waits_for_an_absent_node_are_listed(fields, parts, detail):
    scene = cluster(job("j", **fields), *parts)
    item = wait_item(scene.state, scene.work("j"), NOW)
    assert (item and item.detail) == detail
