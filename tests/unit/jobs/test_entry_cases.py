"""How a job enters the store, which version a call gets, and what keeps a job from starting."""

import hashlib
import zlib

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.core.deploy.records import last_number, with_current
from actors.core.job.accept import KeyUse, accept, retry_job, within
from actors.core.job.apps.deployed import (
    as_named,
    filled_in,
    find_function,
    followed_call,
    has_own_priority,
    is_outdated,
    misfit,
    version_checks,
)
from actors.core.job.claim import Wait, can_claim_with_accept, claim, frees_room_early
from actors.core.job.finish import Ending
from actors.core.store.txn import Committed, Txn
from actors.errors import Conflict, InvalidInput, NotFound
from actors.model import keys
from actors.model.app import App, AppCall, AppCode, Function, Version
from actors.model.cause import Cause
from actors.model.codec import encode
from actors.model.ids import make_id
from actors.model.spec import Placement, Trigger
from actors.model.topic import Batch
from actors.model.trigger import ServerJob, ServeSource
from actors.model.usual_node import UsualNode
from tests.unit.jobs.scene import GPU, KEY, NOW, SAVES, Scene, function, job, node, running
from tests.unit.tables import Fails, Says, cases, outcome, written

MINUTE = 60_000
SCHEDULE = keys.schedule("backup")
TRIGGER = keys.trigger("backup")
APP = keys.app("shop")
ON_A = UsualNode(node="a", name="a", is_settled=True)
HELD = replace(ON_A, was_alone=True, holds_all=True, waits_for_worker=True)
PYTHON = function("f")
FIRED = {"cause": Cause("schedule", "backup@2027-01-15T03:00:00Z")}
CALL = PYTHON | {"app_call": AppCall("shop", "mail")}
BATCH = {
    "cause": Cause("stream", "orders/0/0-0", via=(TRIGGER,)),
    "batch": Batch("orders", "backup", "p.0", 0, 1, 1),
}
AWAY = node("a", "lost")


def usual(record=ON_A, of=SCHEDULE, **changes):
    return {keys.usual_node(of): replace(record, **changes)}


def app(definitions=None, **functions):
    """Return the operations that store the app `shop`."""
    base = {"name": "f", "type": "python", "function": "f", "code": "def f(): pass"}
    own = {
        name: each if isinstance(each, Function) else Function(keys=each)
        for name, each in functions.items()
    }
    text = msgspec.json.encode(AppCode([base], own, definitions))
    digest = hashlib.blake2b(text, digest_size=16).hexdigest()
    record = App(version=1, digest=digest, sets=(), deployed_ms=0, principal="", is_checked=True)
    chunk = keys.chunk(keys.content(digest), 0)
    return [(chunk, encode(zlib.compress(text))), (APP, encode(record))]


def cluster(*parts):
    """Return a scene with two nodes. A part can also be a list of operations."""
    scene = Scene(node("b"))
    for part in parts:
        if isinstance(part, list):
            scene.state.apply(Txn((), tuple(part)))
        else:
            scene.add(part)
    return scene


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
    "the first attempt": ([job("j")], "b", {"n": 1, "started_ms": NOW}, 0),
    "a later one": ([job("j", n=1, started_ms=5)], "b", {"n": 2, "started_ms": 5}, 0),
    "no number is used twice": ([job("j", undone_n=3)], "b", {"n": 4}, 0),
    "a key is free again": ([job("j", "waiting", **KEY)], "b", {"state": "running"}, 0),
    "a server's port": ([job("j", **server())], "b", {}, 8000),
    "a server without one": ([job("j", **server(0))], "b", {}, 9000),
    "at home": ([job("j", **FIRED), usual()], "a", {"n": 1}, 0),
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


MAIL = AppCall("shop", "mail")
SCHEMA = {"input_schema": {"type": "object", "properties": {"to": {"type": "string"}}}}
OWN = {"description": "sends", "priority": 70, "expires": "1m", "labels": {"a": "1", "b": "1"}}


def call(mark=MAIL, state="pending", **fields):
    given = {"has_input": True} if "input" in fields else {}
    return job("j", state, type="python", app_call=mark, **given, **fields)


@cases({
    "the function's settings": (
        OWN, call(), {"description": "sends", "priority": 70, "expires_ms": 60_000, "name": "j"}
    ),
    "the call's come first": (
        OWN, call(replace(MAIL, priority=0, expires_ms=5), description="now", labels={"a": "2"}),
        {"description": "now", "priority": 0, "expires_ms": 5, "labels": {"a": "2", "b": "1"}},
    ),
    "the call's idempotency key": ({}, call(idempotency_key="k"), {"idempotency_key": "k"}),
    "defaults yield, and fixed arguments don't": (
        Function(defaults={"a": 1, "b": 1}, fixed={"c": 1}), call(input={"b": 2, "c": 2}),
        {"input": {"a": 1, "b": 2, "c": 1}},
    ),
    "a list of arguments": ({}, call(input=["a"]), Fails(InvalidInput, "must map")),
    "a key of the worker": ({}, call(input={"a": 1, "jobd.x": 1}), Fails(InvalidInput, "must map")),
    "a pool": ({"placement": {"pool": "cloud"}}, call(), {"name": "j"}),
    "expires in a pool": (
        {"placement": {"pool": "cloud"}}, call(replace(MAIL, expires_ms=5)),
        Fails(InvalidInput, "schedule_timeout"),
    ),
    "a wrong argument": (SCHEMA, call(input={"to": 1}), Fails(InvalidInput)),
    "a new task checks its own": (
        Function(keys=SCHEMA, task=True), call(input={"to": 1}), {"input": {"to": 1}}
    ),
    "a queued task must fit the new version": (
        Function(keys=SCHEMA, task=True), call(replace(MAIL, version=1), input={"to": 1}),
        Fails(InvalidInput),
    ),
    "an unknown function": ({}, call(AppCall("shop", "mial")), Fails(NotFound, "no function")),
    "an unknown app": ({}, call(AppCall("shoq", "mail")), Fails(NotFound, "jobctl app deploy")),
    "an unknown queue": ({}, call(replace(MAIL, queue="q")), Fails(InvalidInput, "are: none")),
    "a known queue": (Function(queues={"q": 0}), call(replace(MAIL, queue="q")), {"name": "j"}),
})  # fmt: skip
def test_what_a_call_gets_from_its_function(function, placed, expected):
    state, spec = cluster(app(mail=function)).state, placed.spec
    filled = outcome(lambda: filled_in(spec, find_function(state, spec.app_call)))
    if isinstance(expected, dict):
        filled = {name: getattr(filled, name) for name in expected}
    assert filled == expected


@cases({"a new call": (0, 1), "a call that has had another version": (7, 7)})
def test_a_call_remembers_its_first_version(first, expected):
    deployed = find_function(cluster(app(mail={})).state, MAIL)
    mark = filled_in(call(replace(MAIL, first_version=first)).spec, deployed).app_call
    assert (mark.version, mark.first_version) == (1, expected)
    assert (
        "queued for" in misfit(replace(MAIL, first_version=first), 1, "", of_arguments=True)
    ) is (first > 0)


@cases({
    "the call's, even 0": (replace(MAIL, priority=0), {}, True),
    "the function's": (MAIL, app(mail={"priority": 50}), True),
    "neither": (MAIL, app(mail={}), False),
    "a function that is gone": (MAIL, app(other={"priority": 50}), False),
    "an app that is gone": (MAIL, {}, False),
})  # fmt: skip
def test_whether_a_call_has_its_own_priority(mark, shop, expected):
    assert has_own_priority(cluster(shop).state, mark) is expected


@cases({
    "a new call": (call(), True, True),
    "a retry": (call(n=1), True, True),
    "a running call": (call(state="running", n=1), True, False),
    "a durable call before its start": (call(durable=True), True, True),
    "its recorded calls keep the version": (call(durable=True, n=1), False, False),
    "so does its checkpoint": (call(n=1, **SAVES), False, False),
    "and a resume": (call(resumes="x"), False, False),
    "no call": (job("j"), False, False),
})  # fmt: skip
def test_which_calls_follow_a_new_version(placed, follows, is_due):
    scene = cluster(app(mail={}), placed)
    assert (followed_call(placed.job, placed.spec) == MAIL) is follows
    assert is_outdated(scene.state, scene.work("j")) is is_due
    assert version_checks(scene.work("j")) == (((APP, 0),) if follows else ())


@cases({
    "the function's keys go": (replace(MAIL, version=3), {"cwd": "", "app_call": MAIL}),
    "the call's own stay": (
        replace(MAIL, priority=0, expires_ms=5), {"priority": 0, "expires_ms": 5, "input": {"a": 1}}
    ),
    "a queue can't be written": (replace(MAIL, queue="q"), {"cwd": "/srv"}),
})  # fmt: skip
def test_a_call_is_shown_by_its_name(mark, expected):
    shown = as_named(call(mark, cwd="/srv", input={"a": 1}).spec)
    shown = replace(shown, cwd=shown.cwd or "")
    assert {name: getattr(shown, name) for name in expected} == expected


def version(number, digest, kind=Version, **fields):
    own = {"sets": (), "deployed_ms": 0, "principal": "", "is_checked": False}
    return kind(version=number, digest=digest, **own | fields)


SECOND = version(2, "b", App, earlier=(version(1, "a"),), undone=(1,))
MOST = limits.APP_VERSIONS
FULL = version(MOST, "z", App, earlier=tuple(version(n, str(n)) for n in range(MOST - 1, 0, -1)))


@cases({
    "the first": (None, version(1, "a"), [1], ()),
    "a new one": (SECOND, version(3, "c"), [3, 2, 1], (1,)),
    "the same code again": (SECOND, version(3, "b"), [2, 1], (1,)),
    "older code deployed anew": (SECOND, version(3, "a"), [3, 2, 1], (1,)),
    "a rollback replaces its original": (SECOND, version(3, "a", restores=1), [3, 2], ()),
    "the oldest goes": (FULL, version(MOST + 1, "y"), list(range(MOST + 1, 1, -1)), ()),
})  # fmt: skip
def test_which_versions_an_app_keeps(old, new, numbers, undone):
    kept = with_current(old, new)
    assert ([each.version for each in kept.versions], kept.undone) == (numbers, undone)


@cases({"checked now": (False, True), "checked before": (True, False)})
def test_the_same_code_stays_checked(was_checked, is_checked):
    old, new = replace(SECOND, is_checked=was_checked), version(3, "b", is_checked=is_checked)
    assert with_current(old, new).is_checked


@cases({
    "no app": (None, 0),
    "the current version": (SECOND, 2),
    "a discarded version": (replace(SECOND, last_number=5), 5),
})  # fmt: skip
def test_no_number_is_used_twice(record, number):
    assert last_number(cluster({APP: record}).state, "shop") == number
