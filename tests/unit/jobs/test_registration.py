"""Registrations as decisions: upserts, limits, pinned code, and races."""

from __future__ import annotations

import json
from itertools import count
from typing import Any

import pytest

from actors.core import schedule
from actors.core.define.define import define
from actors.core.define.request import DefineRequest
from actors.core.job import accept
from actors.core.job.origin.modules import delete_module, put_module, with_module
from actors.core.registration import deregister, register
from actors.core.spec.registration import RegistrationSpec, parse_registration
from actors.core.spec.trigger_document import parse_trigger
from actors.core.store.txn import Txn
from actors.core.trigger import SearchResult, fire
from actors.errors import Conflict, InvalidSpec, NotFound, TooLarge
from actors.model import keys
from actors.model.cause import Cause
from actors.model.event import EventDraft
from actors.model.ids import make_id
from actors.model.project import Project, ProjectMark
from actors.model.spec import JobSpec, NodeLost, Placement
from actors.model.trigger import EventSource, StreamSource
from tests.unit.jobs.given import Given

CRON: dict[str, Any] = {"cron": ("* * * * * *",)}
EVENTS: dict[str, Any] = {"events": EventSource(("order:*",))}
IDS = count(1000)


class Scripts(Given):
    """A store in which scripts register the name `r`."""

    def register(self, code: str = "1", by: str = "t1", job: str = "", **wanted: Any) -> Txn | None:
        job = job or self.accept(type="js", backend={"code": code})
        spec = RegistrationSpec(job, "tick", **wanted)
        return register(self.state, "r", spec, principal=by, now_ms=self.now)

    def emit(self, events: int) -> None:
        self.state.take_events()
        self.state.apply(Txn((), (), (EventDraft("order:made", ""),) * events))
        found = self.state.take_events()
        self.looked = SearchResult(found, found[-1].place)

    def fire(self) -> int:
        """Fire for the last events; return how many jobs `r` has started in all."""
        key, new_id = keys.trigger("r"), lambda: make_id(self.now, next(IDS))
        while txn := fire(self.state, key, self.looked, new_id=new_id, now_ms=self.now):
            self.commit(txn)
        return sum(entry.record.name == "r" for _, entry in self.state.scan("job/"))

    def record(self, key: str) -> Any:
        entry = self.state.get(key)
        return entry and entry.record


@pytest.mark.parametrize("source", [CRON, EVENTS])
def test_the_same_content_changes_nothing(source: dict[str, Any]) -> None:
    given = Scripts()
    wanted = source | {"limit": 3, "ttl_ms": 60_000}
    given.commit(given.register(**wanted, context={"a": 1, "b": 2}))
    given.now += 1000
    assert given.register(**wanted, context={"b": 2, "a": 1}) is None
    assert given.register(**wanted, context={"a": 1}) is not None
    assert given.register("2", **wanted, context={"a": 1, "b": 2}) is not None


def test_what_an_earlier_release_has_registered_is_still_the_same() -> None:
    given = Scripts()
    given.commit(given.register(**EVENTS, limit=3))
    stored = "b542a456ab7462fc1cbc08a0dd21cee2c568d41e095ee724ec9ade26f0928629"
    assert given.record(keys.registration("r")).fingerprint == stored


@pytest.mark.parametrize(
    ("source", "stored"),
    [
        (CRON, "1dfc5651129846dedf4b2d138ad0bd0eb8e09106d552a100e4cb504fcf8220c3"),
        (
            {"stream": StreamSource("orders", "g")},
            "54fae1236fb0ada45d666c21b470ed9d342a853c1d52448443ea74a445901916",
        ),
    ],
)
def test_the_fingerprints_of_schedules_and_streams_never_change(source, stored) -> None:
    given = Scripts()
    given.commit(given.register(**source))
    assert given.record(keys.registration("r")).fingerprint == stored


def test_a_group_is_free_once_its_registration_is_something_else() -> None:
    given, claim = Scripts(), keys.consumer("orders", "g")
    for other in (CRON, EVENTS, {"stream": StreamSource("orders", "h")}):
        given.commit(given.register(stream=StreamSource("orders", "g")))
        assert given.record(claim) == "r"
        given.commit(given.register(**other))
        assert given.record(claim) is None


def script(given: Scripts, folder: str, code: str, **spec: Any) -> str:
    mark = ProjectMark(Project(f"pc:/{folder}/"))
    return given.accept(type="js", backend={"code": code}, project_mark=mark, **spec)


def job_after(given: Scripts, cause: Cause, code: str) -> str:
    """Accept a script that has no project of its own."""
    spec, job_id = JobSpec(name="a", type="js", backend={"code": code}), make_id(1, next(IDS))
    given.commit(
        accept(given.state, spec, job_id, now_ms=1, principal="t1", body_hash="b", cause=cause)
    )
    return job_id


def test_an_unmarked_one_goes_to_the_first_project_even_if_nothing_changes() -> None:
    given = Scripts()
    given.commit(given.register(**CRON))
    schedule_before = given.state.get(keys.schedule("r"))
    given.commit(given.register(job=script(given, "blog", "1"), **CRON))
    assert given.state.get(keys.schedule("r")) == schedule_before
    assert given.register(job=script(given, "blog", "1"), **CRON) is None
    assert given.register(job=script(given, "shop", "1"), **CRON) is None
    for job in (script(given, "shop", "2"), given.accept(type="js", backend={"code": "3"})):
        with pytest.raises(Conflict, match="r belongs to another project, /blog;"):
            given.register(job=job, **CRON)


def test_a_child_and_a_registered_function_have_the_project_of_their_script() -> None:
    given = Scripts()
    given.commit(given.register(job=script(given, "blog", "1"), **CRON))
    shop = script(given, "shop", "2")
    other = RegistrationSpec(shop, "tick", **CRON)
    given.commit(register(given.state, "other", other, principal="t1", now_ms=given.now))
    child = job_after(given, Cause("job", shop), "3")
    gone = make_id(2, next(IDS))
    for cause in (
        Cause("job", child),
        Cause("schedule", "other@1"),
        Cause("hook", "1-0", via=(keys.hook("r"),)),
        Cause("job", gone),
        Cause("run", gone),
    ):
        with pytest.raises(Conflict, match="another project"):
            given.register(job=job_after(given, cause, "4"), **CRON)
    assert given.register(job=job_after(given, Cause("schedule", "r@1"), "4"), **CRON)


def test_any_project_may_replace_one_that_has_finished() -> None:
    given = Scripts()
    given.commit(given.register(job=script(given, "blog", "1"), **EVENTS, limit=1))
    given.emit(1)
    given.fire()
    given.commit(given.register(job=script(given, "shop", "2"), **EVENTS))
    assert given.register(job=script(given, "shop", "3"), **EVENTS)


def test_an_unknown_job_registers_nothing() -> None:
    with pytest.raises(NotFound):
        Scripts().register(job=make_id(1, next(IDS)), **CRON)


def test_another_token_takes_it_over() -> None:
    given = Scripts()
    given.commit(given.register(**CRON))
    given.commit(given.register(**CRON, by="t2"))
    assert given.record(keys.schedule("r")).principal == "t2"


def test_between_cron_and_events_in_one_transaction_and_nothing_is_left() -> None:
    given = Scripts()
    kinds = ("schedule", "trigger", "template", "registration", "reference")
    for code, source, counts in (("1", CRON, [1, 0]), ("2", EVENTS, [0, 1]), ("2", CRON, [1, 0])):
        given.commit(given.register(code, **source))
        assert [given.state.count(kind) for kind in kinds] == [*counts, 1, 1, 1]
    given.commit(deregister(given.state, "r", given.now))
    assert not any(given.state.count(kind) for kind in (*kinds, "content"))


def test_the_limit_holds_within_a_burst_and_restarts_with_new_content() -> None:
    given = Scripts()
    given.commit(given.register(**EVENTS, limit=3))
    given.emit(10)
    assert given.fire() == 3
    given.emit(1)  # while it is finished
    given.commit(given.register("2", **EVENTS, limit=3))
    assert given.fire() == 3
    given.emit(10)
    assert given.fire() == 6


def test_no_event_is_lost_when_it_is_replaced() -> None:
    given = Scripts()
    given.commit(given.register(**EVENTS))
    given.emit(2)
    given.commit(given.register("2", **EVENTS))
    assert given.fire() == 2


def test_nothing_fires_once_it_has_expired() -> None:
    given = Scripts()
    given.commit(given.register(**EVENTS, ttl_ms=1000))
    given.now += 1000
    given.emit(1)
    assert given.fire() == 0
    given.commit(given.register(**CRON, ttl_ms=500))
    assert schedule.due_at(given.state, keys.schedule("r")) is None


def test_it_keeps_its_code_but_not_its_node() -> None:
    given = Scripts()
    given.commit(put_module(given.state, "a.js", {"code": "old", "modules": {}}, given.now))
    job = given.accept(type="js", backend={"module": "a.js"}, placement=Placement(node="n0"))
    given.commit(given.register(job=job, **CRON))
    given.commit(delete_module(given.state, "a.js", given.now))
    template = given.record(keys.template("r"))
    assert with_module(given.state, template).backend["code"] == "old"
    assert template.placement.node is None


def test_of_those_that_want_a_name_at_once_one_gets_it() -> None:
    given = Scripts()
    spec = parse_trigger(b"{event: x, pipeline: p}", name="r")
    by_hand = define(given.state, DefineRequest("r", spec, "me"), 0).txn
    other = given.register("2", **EVENTS)
    given.commit(given.register(**CRON))
    assert given.conflicts(by_hand)
    assert given.conflicts(other)


def test_refusals() -> None:
    given = Scripts()
    with pytest.raises(TooLarge, match="context"):
        given.register(**CRON, context="x" * 50_000)
    with pytest.raises(Conflict, match="not a JavaScript job"):
        given.register(job=given.accept(), **CRON)


def parsed(job: str, **options: Any) -> RegistrationSpec:
    return parse_registration(json.dumps({"job": job, "function": "f", **options}).encode(), "r")


def test_a_registration_says_how_its_jobs_overlap_and_recover() -> None:
    given = Scripts()
    job = given.accept(type="js", backend={"code": "1"})
    options: dict[str, Any] = {"cron": "* * * * *"}
    for more in ({}, {"overlap": "allow"}, {"idempotent": True}, {"retry": {"max_attempts": 4}}):
        options |= more
        txn = register(given.state, "r", parsed(job, **options), principal="t", now_ms=given.now)
        assert txn is not None, "each option changes the registration"
        given.commit(txn)
    template = given.record(keys.template("r"))
    assert (template.idempotent, template.node_lost) == (True, NodeLost(0, "requeue"))
    assert template.retry.max_attempts == 4
    assert given.record(keys.schedule("r")).recurrence.overlap == "allow"


@pytest.mark.parametrize(
    ("options", "problem"),
    [
        ({"events": "a:b", "overlap": "allow"}, "only be used with cron"),
        ({"stream": {"topic": "t"}, "idempotent": False}, "must be idempotent"),
    ],
)
def test_an_option_that_would_have_no_effect_is_refused(options: Any, problem: str) -> None:
    with pytest.raises(InvalidSpec, match=problem):
        parsed(make_id(1, 1), **options)
