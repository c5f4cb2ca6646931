"""A new definition changes, replaces or yields to the one that has its name."""

from __future__ import annotations

import json

from actors.core.define.define import define
from actors.core.define.marks import mark_of
from actors.core.define.request import DefineRequest, Files
from actors.core.pipeline_spec import pipeline_from_mapping
from actors.core.spec.hook import parse_hook
from actors.errors import Conflict, InvalidSpec
from actors.model import keys
from tests.unit.jobs.scene import NOW, Scene
from tests.unit.spec.parsing import job
from tests.unit.tables import Fails, cases, outcome, written

FILES, ADOPTING = Files("shop", "a.yaml"), Files("shop", "a.yaml", adopts=True)
DAILY, EVENTS = {"cron": "0 0 * * *"}, {"event": "order:new"}
WEBHOOK = {"webhook": {"path": "orders", "auth": {"scheme": "bearer", "secret": "key"}}}
SCHEDULE, TRIGGER, PIPELINE = keys.schedule("x"), keys.trigger("x"), keys.pipeline("x")
URL = {"url": "https://example.com/"}


def of_job(trigger, owner=None, **fields):
    return DefineRequest.of_job(job(trigger=trigger, **fields), "t", owner=owner)


def of_pipeline(trigger=None, owner=None):
    written = {"name": "x", "jobs": {"a": {"cmd": "true"}}, "trigger": trigger}
    return DefineRequest("x", pipeline_from_mapping(written, now_ms=NOW), "t", owner)


def hook(**action):
    return parse_hook(json.dumps({"on": "order:new", **action}).encode(), now_ms=NOW, name="x")


def of_hook(owner=None, **action):
    return DefineRequest("x", hook(**action), "t", owner)


def defined(*requests):
    state = Scene().state
    for request in requests:
        written(state, define(state, request, NOW).txn)
    return state


@cases(
    {
        "a schedule changes": (of_job(DAILY), of_job({"every": "1h"}), (), ()),
        "a trigger changes": (of_job(EVENTS), of_job(WEBHOOK), (), ()),
        "a pipeline's trigger does": (of_pipeline(EVENTS), of_pipeline(WEBHOOK), (), ()),
        "a hook needs no name of a job": (of_job(EVENTS), of_hook(webhook=URL), (), ()),
        "nor does a plain pipeline": (of_job(DAILY), of_pipeline(), (), ()),
        "a schedule is in the way": (
            of_job(DAILY),
            of_job(EVENTS),
            (),
            Fails(Conflict, "x is a schedule"),
        ),
        "a pipeline's schedule is": (
            of_pipeline(DAILY),
            of_job(DAILY),
            (),
            Fails(Conflict, "belongs to pipeline x"),
        ),
        "a job's schedule is": (
            of_job(DAILY),
            of_pipeline(DAILY),
            (),
            Fails(Conflict, "belongs to job x"),
        ),
        "it may be replaced": (of_job(DAILY), of_job(EVENTS), (SCHEDULE,), (SCHEDULE,)),
        "files replace their own": (
            of_job(DAILY, FILES),
            of_pipeline(None, FILES),
            (SCHEDULE,),
            (SCHEDULE,),
        ),
        "but no other": (
            of_job(DAILY),
            of_job(EVENTS, FILES),
            (SCHEDULE,),
            Fails(Conflict, "--adopt"),
        ),
        "unless they adopt it": (of_job(DAILY), of_job(EVENTS, ADOPTING), (SCHEDULE,), (SCHEDULE,)),
        "a webhook gets a new name": (
            of_job(WEBHOOK, FILES),
            of_job(WEBHOOK, FILES, name="y"),
            (TRIGGER,),
            (TRIGGER,),
        ),
        "a pipeline takes it over": (
            of_job(WEBHOOK, name="y"),
            of_pipeline(WEBHOOK),
            (keys.trigger("y"),),
            (keys.trigger("y"),),
        ),
        "it replaces not itself": (of_job(WEBHOOK), of_job(WEBHOOK, cmd="false"), (TRIGGER,), ()),
    }
)
def test_what_a_definition_replaces(old, new, may_replace, expected):
    found = outcome(define, defined(old), new._replace(may_replace=may_replace), NOW)
    assert getattr(found, "replaced", found) == expected


@cases(
    {
        "files create it": ([of_job(DAILY, FILES)], "shop"),
        "a person changes it": ([of_job(DAILY, FILES), of_job(DAILY, cmd="false")], "shop"),
        "a person creates it": ([of_job(DAILY)], None),
        "files change it": ([of_job(DAILY), of_job(DAILY, FILES, cmd="false")], None),
        "files adopt it": ([of_job(DAILY), of_job(DAILY, ADOPTING)], "shop"),
    }
)
def test_who_owns_a_definition(requests, owner):
    assert getattr(mark_of(defined(*requests), SCHEDULE), "set", None) == owner


@cases(
    {
        "a schedule": (of_job(DAILY, FILES), of_job(DAILY, FILES, cmd="false")),
        "a trigger": (of_job(EVENTS, FILES), of_job(EVENTS, FILES, cmd="false")),
        "a hook": (of_hook(FILES, webhook=URL), of_hook(FILES, pipeline="p")),
    }
)
def test_applying_a_file_again_writes_only_a_change(same, changed):
    state = defined(same)
    assert not define(state, same, NOW + 1).txn.ops
    assert define(state, changed, NOW + 1).txn.ops


@cases(
    {
        "a URL that is a number": ({"webhook": {"url": 1}}, "a URL"),
        "17 headers": (
            {"webhook": URL | {"headers": {f"H{n}": "" for n in range(17)}}},
            "more than 16",
        ),
        "a job with a trigger": (
            {"job": {"name": "j", "cmd": "true", "trigger": DAILY}},
            "can't have a trigger",
        ),
        "a job with a template": ({"job": {"name": "j", "cmd": "${event.id}"}}, "not filled in"),
        "a wrong job": ({"job": {"name": "j", "cmd": "true", "timeout": "soon"}}, "soon"),
    }
)
def test_a_wrong_hook(action, words):
    assert outcome(hook, **action) == Fails(InvalidSpec, words)
