"""What a job or a run comes of: every link from the first origin, also those only history has."""

from __future__ import annotations

from typing import Any

import pytest

from actors import limits
from actors.core.job import Ending
from actors.core.job.task_set import advance as advance_tasks
from actors.core.store.txn import Txn
from actors.model.cause import Cause
from actors.model.event import EventDraft
from actors.model.spec import JobSpec
from tests.unit.http.facade import Facade
from tests.unit.http.jobs import SPEC, forget, submit
from tests.unit.http.members import moved
from tests.unit.pipelines.over_http import advance, end, evicted

SHORT = b"name: demo\njobs: {a: {type: command, cmd: a}, b: {type: command, cmd: b, needs: [a]}}"
LINKS = ("kind", "name")


def caused(served: Facade, cause: Cause, name: str = "hello") -> str:
    """Submit a job as a trigger, a schedule or another job does."""
    spec = JobSpec(name=name, type="command", argv=("true",))
    made = served.node.gateway.jobs.submit(
        spec, principal="p", idempotency_key=None, body_hash="", cause=cause
    )
    job_id: str = served.wait(made).job_id
    return job_id


def chain(served: Facade, path: str) -> list[tuple[str, ...]]:
    """Return the kinds of the links and what each is called."""
    answer = served.api("GET", f"/{path}/why")
    assert answer.status == 200, answer.body
    return [
        (link["kind"], "lost" if link.get("lost") else link.get("name", ""))
        for link in answer.json["chain"]
    ]


def emitted(served: Facade, cause: Cause | None = None, type_: str = "order:made") -> str:
    draft = EventDraft(type_, "orders/7", cause=cause)
    return f"{served.do(served.node.commit, Txn((), (), (draft,), now_ms=9))}-0"


def test_a_request_says_who_and_when_and_attempts_say_how_it_went(served: Facade) -> None:
    job_id = submit(served, retry={"max_attempts": 2, "delay": "1ms"})
    attempt = served.do(served.node.start, job_id)
    for line in (b"one\n", b"two\n"):
        served.do(served.node.write_log, attempt, line)
    served.do(served.node.end, attempt, Ending("failed", "exit", exit_code=3))
    story = served.api("GET", f"/jobs/{job_id}/why").json
    asked, itself = story["chain"]
    assert (asked["kind"], asked["by_name"], asked["by"]) == (
        "request",
        "test",
        served.token.split("_")[1],
    )
    assert asked["at"] == itself["at"] == "2027-01-15T08:00:00.000Z"
    (shown,) = story["attempts"]
    assert (shown["outcome"], shown["exit_code"], shown["last_line"]) == ("failed", 3, "two")
    served.do(moved, served.node, job_id, "n2")
    (shown,) = served.api("GET", f"/jobs/{job_id}/why").json["attempts"]
    assert (shown["last_line"], "can't be reached" in shown["unread"]) == (None, True)


def test_of_a_fan_out_the_tasks_that_failed_come_first(served: Facade) -> None:
    job_id = submit(served, tasks=30, min_success=1)
    made = advance_tasks(served.node.state, job_id, 9)
    assert made is not None
    served.do(served.node.commit, made)
    attempt = served.do(served.node.start, job_id, 7)
    served.do(served.node.write_log, attempt, b"no room\n")
    served.do(served.node.end, attempt, Ending("failed", "exit", exit_code=1))
    story = served.api("GET", f"/jobs/{job_id}/why").json
    assert [(a["task"], a["last_line"]) for a in story["attempts"]] == [(7, "no room")]
    assert story["left_out"] == 29


@pytest.mark.parametrize(
    ("cause", "first"),
    [
        (Cause("schedule", "nightly@2026-12-01T02:00:00Z"), ("schedule", "nightly")),
        (Cause("backfill", "nightly@2026-12-01T02:00:00Z"), ("backfill", "nightly")),
        (Cause("webhook", "gh/8f1"), ("webhook", "gh")),
    ],
)
def test_a_chain_begins_with_what_no_job_made(
    served: Facade, cause: Cause, first: tuple[str, str]
) -> None:
    job_id = caused(served, cause)
    assert chain(served, f"jobs/{job_id}") == [first, ("job", "hello")]
    link = served.api("GET", f"/jobs/{job_id}/why").json["chain"][0]
    assert link["id"] == cause.id


def test_it_goes_through_events_jobs_and_retries(served: Facade) -> None:
    received = emitted(served, Cause("webhook", "gh/8f1"))
    one = caused(served, Cause("event", received, 1, ("trigger/t",)), "one")
    told = emitted(served, Cause("job", one, 2, ("trigger/t",)))
    two = caused(served, Cause("hook", told, 3, ("trigger/t", "hook/h")), "two")
    served.do(served.node.run, two, code=1)
    three = served.api("POST", f"/jobs/{two}/retry").json["id"]
    assert chain(served, f"jobs/{three}") == [
        ("webhook", "gh"),
        ("event", "order:made"),
        ("job", "one"),
        ("event", "order:made"),
        ("job", "two"),
        ("retry", ""),
        ("job", "two"),
    ]
    links = served.api("GET", f"/jobs/{three}/why").json["chain"]
    assert (links[1]["through"], links[3]["through"]) == ("trigger/t", "hook/h")


def test_a_webhook_that_a_hook_of_ours_has_called_is_no_origin(served: Facade) -> None:
    event = emitted(served, Cause("job", submit(served, name="first")))
    job_id = caused(served, Cause("webhook", f"w/msg_h_1_{event}", 1, ("hook/h_1",)))
    assert chain(served, f"jobs/{job_id}") == [
        ("request", ""),
        ("job", "first"),
        ("event", "order:made"),
        ("webhook", "w"),
        ("job", "hello"),
    ]


def test_a_webhook_that_a_job_has_called_is_no_origin(served: Facade) -> None:
    body = SPEC | {"name": "w", "trigger": {"webhook": {"path": "w", "auth": {"scheme": "none"}}}}
    assert served.api("POST", "/jobs", body).status == 201
    first = submit(served, name="first")
    made = served.api("POST", "/webhooks/w", {}, headers={"JobD-Job": first}, token=None).json
    assert chain(served, f"jobs/{made['job_id']}") == [
        ("request", ""),
        ("job", "first"),
        ("webhook", "w"),
        ("job", "w"),
    ]


def test_an_event_about_a_job_or_run_leads_to_it(served: Facade) -> None:
    """`jobd:job:failed` starts a job: the one that failed is a link, not only its own cause."""
    failed = submit(served, name="bad")
    served.do(served.node.run, failed, code=1)
    (event,) = served.api("GET", "/events?types=jobd:job:failed").json["items"]
    mend = caused(served, Cause("event", event["id"], 0, ("trigger/mend",)), "mend")
    kinds = ["request", "job", "event", "job"]
    assert [kind for kind, _ in chain(served, f"jobs/{mend}")] == kinds


def run_of(served: Facade, **headers: str) -> str:
    served.api("PUT", "/pipelines/demo", SHORT, headers={"Content-Type": "application/yaml"})
    made = served.api("POST", "/pipelines/demo/trigger", {}, headers=headers)
    run_id = str(made.json["run_id"])
    served.do(advance, served, run_id)
    return run_id


def test_a_job_of_a_run_leads_through_its_step(served: Facade) -> None:
    parent = submit(served, name="parent")
    run_id = run_of(served, **{"JobD-Job": parent})
    job_id = served.api("GET", f"/runs/{run_id}").json["graph"][0]["job"]
    behind = [("request", ""), ("job", "parent"), ("run", "demo")]
    assert chain(served, f"jobs/{job_id}") == [*behind, ("step", "a"), ("job", "a")]
    assert chain(served, f"runs/{run_id}") == behind


def test_a_run_shows_the_last_line_of_what_failed(served: Facade) -> None:
    run_id = run_of(served)
    job_id = served.api("GET", f"/runs/{run_id}").json["graph"][0]["job"]
    served.do(served.node.run, job_id, code=1, err=b"no such table\n")
    end(served, run_id, "a")
    steps = served.api("GET", f"/runs/{run_id}/why").json["steps"]
    assert [(s["name"], s["state"], s["last_line"]) for s in steps] == [
        ("a", "failed", "no such table"),
        ("b", "omitted", None),
    ]


def test_what_only_history_has_is_a_link_and_what_nobody_has_is_said(served: Facade) -> None:
    parent = submit(served, name="parent")
    run_id = run_of(served, **{"JobD-Job": parent})
    end(served, run_id, "a")
    end(served, run_id, "b")
    job_id = served.api("GET", f"/runs/{run_id}").json["graph"][0]["job"]
    before = chain(served, f"jobs/{job_id}")
    evicted(served, run_id)
    for each in (parent, job_id):
        forget(served, each, kept=True)
    assert chain(served, f"jobs/{job_id}") == before
    assert chain(served, f"runs/{run_id}") == before[:3]
    assert served.api("GET", f"/jobs/{job_id}/explain").json["state"] == "succeeded"
    del served.node.past.jobs[parent]
    assert chain(served, f"jobs/{job_id}") == [("job", "lost"), *before[2:]]
    served.node.past.is_down = True
    assert served.api("GET", f"/jobs/{job_id}/why").status == 503


def test_an_event_that_nobody_has_is_lost_and_one_that_history_may_have_is_not(
    served: Facade,
) -> None:
    job_id = caused(served, Cause("event", emitted(served), 0, ("trigger/t",)))
    served.do(served.node.drop_events, served.node.state.revision)
    assert chain(served, f"jobs/{job_id}") == [("event", "lost"), ("job", "hello")]
    served.node.past.is_down = True
    assert served.api("GET", f"/jobs/{job_id}/why").status == 503


def test_a_chain_without_an_end_is_cut(served: Facade, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(limits, "CAUSE_LINKS", 4)
    job_id = submit(served)
    for _ in range(9):
        served.do(served.node.run, job_id, code=1)
        job_id = served.api("POST", f"/jobs/{job_id}/retry").json["id"]
    found = chain(served, f"jobs/{job_id}")
    assert (found[0], len(found)) == (("job", "lost"), 7)


def test_a_name_is_not_said_to_be_missing_where_only_an_id_counts(served: Facade) -> None:
    served.api("POST", "/jobs", {"name": "train", "type": "command", "cmd": "true"})
    for path in ("", "/why", "/explain"):
        refused = served.api("GET", f"/jobs/train{path}").json["detail"]
        assert refused == "there is no job with the id 'train'"


def test_what_there_is_not_is_not_found(served: Facade) -> None:
    nobody: Any = served.do(served.node.new_id)
    assert [served.api("GET", f"/{kind}/{nobody}/why").status for kind in ("jobs", "runs")] == [
        404,
        404,
    ]
