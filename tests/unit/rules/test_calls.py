"""Cancelling a job cancels the calls that it still needs, however either was started.

`tests/integration/python/test_children.py` has real processes and their signals.
"""

from __future__ import annotations

from contextlib import closing
from itertools import product

import pytest
from msgspec.structs import replace

from actors import limits
from actors.core import job
from actors.core.cluster import session
from actors.core.job.work import put
from actors.core.spec.job_types import JOB_TYPES
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.gpu import Card
from tests.support.crossing import crossed
from tests.unit.limits.node import ControlledNode
from tests.unit.rules.parents import (
    AWAITED,
    CLIENTS,
    KINDS,
    NOWHERE,
    PLACES,
    SOURCES,
    STARTS,
    Case,
    Family,
)

pytestmark = [pytest.mark.slow, pytest.mark.sampled]
TIMEOUTS = ("timeout", "idle_timeout", "total_timeout")
INTERRUPTIONS = ("hold", "drain", "reboot", "lost node")
RETRY = {"retry": {"max_attempts": 3, "delay": "1ms"}}


@pytest.fixture
def served():
    with closing(ControlledNode()) as node:
        yield node


@pytest.fixture
def family(served, jobctl, monkeypatch):
    with closing(Family(served, jobctl, monkeypatch)) as made:
        yield made


def cases(events, kinds=KINDS, sources=SOURCES, starts=STARTS, places=PLACES, clients=CLIENTS):
    every = map(Case._make, product(kinds, sources, starts, places, clients, events))
    chosen = crossed([case for case in every if case.is_possible])
    return [pytest.param(case, id="-".join(case)) for case in chosen]


def test_every_job_type_that_can_make_calls_has_its_cases():
    callers = {name for name, each in JOB_TYPES.items() if each.has_token or each.calls_api}
    assert callers == {"python", "js"}


def lose_with_its_node(family, attempt):
    """Call this in one turn of the node, whose controller may otherwise give the attempt up."""
    node, state = family.node.node, family.state
    now_ms = node.clock.time_ms
    node.commit(session.end_session(state, "n1", "lost", now_ms))
    node.commit(job.lose(state, attempt, now_ms=now_ms + 10**8, rand=0))


def end(family, attempt, event):
    node, job_id = family.node, keys.attempt_parts(attempt)[0]
    match event:
        case "cancel":
            request = f"POST /jobs/{job_id}/cancel"
            family.ask(f"job cancel {job_id}", lambda client: client.cancel(job_id), request)
        case "total_timeout":
            node.pass_time(600)
        case "hold":
            node.call("POST", f"/jobs/{job_id}/hold")
        case "drain":
            node.call("POST", "/nodes/n1/drain", {"deadline": "1ms"})
            node.pass_time(0.01)
        case "lost node":
            node.do(lose_with_its_node, family, attempt)
            return
    limit = event if event in ("timeout", "idle_timeout") else ""
    family.stop(attempt, limit, machine_stops=event == "reboot")


@pytest.mark.parametrize(
    "case",
    [
        *cases(("cancel", *TIMEOUTS), kinds=AWAITED),
        *cases(("cancel", *TIMEOUTS, *INTERRUPTIONS)),
    ],
)
def test_only_a_cancellation_or_a_timeout_cancels_the_awaited_call(family, case):
    saves = {"checkpoint": {}} if case.event == "hold" else {}
    attempt = family.begin(case, {"total_timeout": "10m"} | saves, NOWHERE)
    parent, call = keys.attempt_parts(attempt)[0], family.submit(attempt)
    end(family, attempt, case.event)
    family.node.pass_time(0)
    is_taken_along = case.kind in AWAITED and case.event in ("cancel", *TIMEOUTS)
    if case.kind == "map" and case.source == "sent":  # its jobs end with the attempt anyway
        assert family.job(call)["state"] == "cancelled"
    elif case.kind == "durable":  # its next attempt would wait for the same child
        has_finished = family.job(parent)["finished_at"] is not None
        assert (family.job(call)["state"] == "cancelled") == has_finished
    else:
        assert (family.job(call)["state"] == "cancelled") == is_taken_along
    if is_taken_along and case.event in TIMEOUTS:
        path = f"/jobs/{parent}" + ("/attempts" if case.start == "task" else "")
        read = "attempts" if case.start == "task" else "get"
        shown = family.ask(
            f"job {read} {parent}" + (" -o json" if read == "attempts" else ""),
            lambda client: (
                list(client.attempts(parent)) if read != "get" else client.get_job(parent)
            ),
            f"GET {path}",
        )
        assert call in shown and "gpu=yes" in shown, shown
    if is_taken_along and case.kind not in ("map", "durable"):
        attempts = family.node.call("GET", f"/jobs/{parent}/attempts")["items"]
        assert f"awaited or held: {family.job(call)['name']}" in attempts[-1]["detail"]


def test_a_timeout_cancels_more_calls_than_fit_into_a_transaction(family):
    attempt = family.begin(Case(kind="script", start="hand"), child=NOWHERE)
    headers = {"JobD-Job": keys.attempt_parts(attempt)[0], "JobD-Attempt": "1"}
    for _ in range(limits.TXN_OPS + 1):
        call = family.node.call("POST", "/apps/shop/functions/send", {}, headers=headers)["id"]
        family.node.call("GET", f"/jobs/{call}?wait=1ms", headers=headers)
    family.stop(attempt, "timeout")
    assert not family.node.call("GET", "/jobs?state=pending")["items"]


def test_a_timeout_spares_the_call_of_another_job(family):
    other = family.begin(Case(kind="unawaited"))
    call = family.submit(other)
    attempt = family.begin(Case())
    headers = {"JobD-Job": keys.attempt_parts(attempt)[0]}
    family.node.call("GET", f"/jobs/{call}?wait=1ms", headers=headers)
    family.stop(attempt, "timeout")
    assert family.job(call)["state"] == "pending"


def test_a_suspended_function_names_its_child_at_its_total_timeout(family):
    attempt = family.begin(Case(kind="durable", source="sent"), {"total_timeout": "1m"}, NOWHERE)
    call = family.submit(attempt)
    family.node.do(family.node.node.end, attempt, job.Ending("preempted", "suspended", awaits=1))
    family.node.pass_time(60)
    detail = family.job(keys.attempt_parts(attempt)[0])["detail"]
    assert call in detail and "gpu=yes" in detail, detail
    assert family.job(call)["state"] == "cancelled"


# Priorities


@pytest.mark.parametrize("case", cases(("unset", "50", "70"), places=PLACES[:1], clients=["http"]))
def test_a_call_without_a_priority_has_its_parents(family, case):
    own = {"priority": int(case.event)} if case.event.isdigit() else {}
    attempt = family.begin(case, {"priority": 10}, own)
    inherits = case.event == "unset" and not case.is_detached
    wanted = 10 if inherits else own.get("priority", 50)
    assert family.job(family.submit(attempt))["priority"] == wanted


def test_a_repeated_spec_keeps_the_priority_that_it_sets(family):
    attempt = family.begin(Case("unawaited", "sent"), {"priority": 10}, {"priority": 50})
    headers = {"JobD-Job": keys.attempt_parts(attempt)[0], "JobD-Attempt": "1"}
    spec = {"name": "send", "type": "command", "cmd": "true", "priority": 50}
    for to in ("ann", "bob"):
        call = family.node.call("POST", "/jobs", spec | {"input": to}, headers=headers)["id"]
        assert family.job(call)["priority"] == 50


@pytest.mark.parametrize(
    "held", [{}, {"resources": {"gpu": 1}}, {"concurrency": {"key": "k", "max": 1}}]
)
@pytest.mark.parametrize("own", [{}, {"priority": 20}])
@pytest.mark.parametrize("depth", [1, 2])
def test_a_call_is_not_overtaken_while_its_parent_holds_a_gpu_or_a_key(family, held, own, depth):
    node = family.node
    node.node.cards = (Card(uuid="GPU-0", index=0, name="card", memory_bytes=2**34),)
    parent = attempt = family.begin(Case(kind="unawaited"), held | {"priority": 10}, own)
    if depth == 2:
        attempt = family.claim(family.submit(attempt))
    other = node.submit(priority=40)
    call = family.submit(attempt)

    def first():
        jobs = [each["id"] for each in node.call("GET", "/queue")["items"]]
        return min(call, other, key=jobs.index)

    assert first() == (call if held else other)
    family.succeed(parent)
    assert first() == other


# Retries

# What happens after the call has failed, and the functions that `app retry` then repeats by itself.
STORIES = {
    "the parent fails": ["invoice"],
    "the parent goes on": [],
    "the parent succeeds": ["send"],
    "the parent is cancelled": ["send"],
    "the parent was retried": [],
    "a later attempt replaces it": [],
    "a later attempt calls for somebody else": ["send"],
    "a later attempt fails too": ["invoice"],
    "upgrade": ["invoice", "send"],
}


def failed_call(family, attempt, **what):
    family.fail(family.claim(call := family.submit(attempt, **what)))
    return call


def retried(family, function=None):
    """Run `app retry`, and return the functions of the new jobs with what it has shown."""
    before = set(family.node.stored("job"))
    counted = family.node.call(
        "GET", "/apps/shop/status" + (f"?function={function}" if function else "")
    )
    shown = family.retry_app(function)
    names = sorted(family.job(each)["name"] for each in set(family.node.stored("job")) - before)
    assert names == [each["name"] for each in counted["functions"] for _ in range(each["failed"])]
    assert all(name in shown for name in names)
    return names, shown


@pytest.mark.parametrize(
    "case",
    cases(
        STORIES,
        kinds=("result", "await", "map", "unawaited"),
        sources=["deployed"],
        starts=["call"],
    ),
)
def test_a_failed_call_is_repeated_once(family, case):
    node, story = family.node, case.event
    attempt = family.begin(case, RETRY if "later" in story else {})
    parent = keys.attempt_parts(attempt)[0]
    failed_call(family, attempt)
    if story == "upgrade":  # early releases stored no submitter
        jobs = [(key, each.record) for key, each in node.node.state.scan(keys.JOBS)]
        ops = tuple(put(key, replace(record, submitter="")) for key, record in jobs)
        node.do(node.node.commit, Txn((), ops))
    if story == "the parent is cancelled":
        end(family, attempt, "cancel")
    elif story != "the parent goes on":
        family.fail(attempt, int(story != "the parent succeeds"))
    if story == "the parent was retried":
        node.call("POST", f"/jobs/{parent}/retry")
    elif story == "a later attempt fails too":
        for _ in range(2):
            failed_call(family, attempt := family.claim(parent))
            family.fail(attempt)
    elif "later" in story:
        call = family.submit(attempt := family.claim(parent), "bob" if "else" in story else "ann")
        family.succeed(family.claim(call))
        family.succeed(attempt)
    assert retried(family)[0] == STORIES[story]
    assert retried(family)[0] == []


@pytest.mark.parametrize("client", CLIENTS)
@pytest.mark.parametrize("exit_code", [0, 1])
def test_a_retry_names_the_failed_step_that_would_repeat_its_call(family, client, exit_code):
    attempt = family.begin(Case(start="step", client=client))
    step = family.job(keys.attempt_parts(attempt)[0])["name"]
    failed_call(family, attempt)
    family.fail(attempt, exit_code)
    names, shown = retried(family)
    assert names == ["send"]
    assert (step in shown) == bool(exit_code)


@pytest.mark.parametrize(
    "case", cases(["repair"], kinds=("result", "script"), sources=["deployed"], places=PLACES[:1])
)
def test_a_parent_that_is_run_again_replaces_its_call_for_good(family, case):
    node, attempt = family.node, family.begin(case)
    parent, call = keys.attempt_parts(attempt)[0], failed_call(family, attempt)
    node.call("POST", f"/jobs/{parent}/cancel")
    family.fail(attempt)
    node.pass_time(1)
    again = node.call("POST", f"/jobs/{parent}/retry")["id"]
    replacement = family.submit(attempt := family.claim(again))
    family.succeed(family.claim(replacement))
    family.succeed(attempt)
    assert family.job(call)["retried_by"] == replacement
    node.pass_time(60)
    for each in (parent, again):
        node.api("DELETE", f"/jobs/{each}")
    assert retried(family)[0] == []


@pytest.mark.parametrize("kind", ["Client()", "keyed", "detached"])
def test_a_detached_call_is_retried_by_itself(family, kind):
    attempt = family.begin(Case(kind=kind))
    failed_call(family, attempt)
    assert retried(family)[0] == ["send"]


def test_a_call_is_retried_if_the_command_leaves_its_parent_out(family):
    failed_call(family, attempt := family.begin(Case()))
    family.fail(attempt)
    assert retried(family, "send")[0] == ["send"]


@pytest.mark.parametrize("code", [0, 1])
def test_a_call_is_left_to_a_grandparent_that_is_repeated(family, code):
    top = family.begin(Case(kind="unawaited"))
    family.deploy(invoice={}, middle={}, send={})
    for is_repaired in (False, True):
        middle = family.claim(family.submit(top, name="middle"))
        family.fail(family.claim(family.submit(middle)), int(not is_repaired))
        family.fail(middle, 0 if is_repaired else code)
        family.fail(top, int(not is_repaired))
        if not is_repaired:
            assert retried(family)[0] == ["invoice"]
            assert retried(family)[0] == []
            top = family.claim(family.calls("invoice")[-1])
    assert retried(family)[0] == []


@pytest.mark.parametrize(
    "case", cases(["finished"], kinds=("result", "map", "durable"), starts=["call"])
)
def test_the_command_names_a_parent_that_repeats_a_finished_call(family, case):
    attempt = family.begin(case)
    family.succeed(family.claim(family.submit(attempt)))
    family.fail(attempt)
    names, shown = retried(family)
    assert names == ["invoice"] and "send" in shown


def test_a_repeated_key_leads_to_the_retry_of_its_call(family):
    family.deploy(send={})
    request = "POST", "/apps/shop/functions/send", {"idempotency_key": "a"}
    family.fail(family.claim(family.node.call(*request)["id"]))
    (retry,) = family.node.call("POST", "/apps/shop/retry")["retries"]
    assert family.node.call(*request)["id"] == retry
