"""Which version a call by name gets, what it keeps of its own, and which versions an app keeps."""

from msgspec.structs import replace

from actors import limits
from actors.core.deploy.records import last_number, with_current
from actors.core.job.deployed import (
    as_named,
    filled_in,
    find_function,
    followed_call,
    has_own_priority,
    is_outdated,
    misfit,
    version_checks,
)
from actors.errors import InvalidInput, NotFound
from actors.model.app import App, AppCall, Function, Version
from tests.unit.jobs.scene import SAVES, job
from tests.unit.jobs.test_usual_node_cases import APP, app, cluster, level
from tests.unit.tables import Fails, cases, outcome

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
    "the first": (None, version(1, "a"), 12, [1], ()),
    "a new one": (SECOND, version(3, "c"), 12, [3, 2, 1], (1,)),
    "the same code again": (SECOND, version(3, "b"), 12, [2, 1], (1,)),
    "older code deployed anew": (SECOND, version(3, "a"), 12, [3, 2, 1], (1,)),
    "a rollback replaces its original": (SECOND, version(3, "a", restores=1), 12, [3, 2], ()),
    "the oldest goes": (FULL, version(MOST + 1, "y"), 12, list(range(MOST + 1, 1, -1)), ()),
    "older nodes keep one": (SECOND, version(3, "c"), 8, [3], ()),
})  # fmt: skip
def test_which_versions_an_app_keeps(old, new, schema, numbers, undone):
    kept = with_current(cluster(level(schema)).state, old, new)
    assert ([each.version for each in kept.versions], kept.undone) == (numbers, undone)


@cases({"checked now": (False, True), "checked before": (True, False)})
def test_the_same_code_stays_checked(was_checked, is_checked):
    old, new = replace(SECOND, is_checked=was_checked), version(3, "b", is_checked=is_checked)
    assert with_current(cluster().state, old, new).is_checked


@cases({
    "no app": (None, 0),
    "the current version": (SECOND, 2),
    "a discarded version": (replace(SECOND, last_number=5), 5),
})  # fmt: skip
def test_no_number_is_used_twice(record, number):
    assert last_number(cluster({APP: record}).state, "shop") == number
