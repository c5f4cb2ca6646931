"""Triggers, hooks and inbound webhooks over HTTP."""

from __future__ import annotations

import base64
import hashlib
import hmac
import json
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest

from actors import limits
from actors.core.security.sealing import Vault
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import encode
from actors.model.event import Event
from actors.model.hook import Delivery
from actors.model.spec import JobSpec
from actors.model.target import Target
from actors.model.trigger import TriggerRecord, WebhookSource
from jobd.cli.triggers.hook import _pending
from tests.unit.http.facade import Facade
from tests.unit.http.webhooks import NEW, OLD, post, secret, send, webhook
from tests.unit.limits.reaching import states
from tests.unit.memory.node import NOW_MS

HOOK = {"on": ["jobd:job:failed", "order:*"], "webhook": {"url": "https://example.com/x"}}


@pytest.fixture
def proven(served: Facade) -> Facade:
    """A facade with a webhook `in` by Standard Webhooks, and its two secrets."""
    secret(served, "old", OLD)
    secret(served, "new", NEW)
    webhook(served)
    return served


def events(served: Facade, glob: str = "got:*") -> list[dict[str, Any]]:
    items: list[dict[str, Any]] = served.api("GET", f"/events?types={glob}").json["items"]
    return items


def test_a_proven_webhook_emits_what_its_trigger_says(proven: Facade) -> None:
    for id_, key in (("a", OLD), ("b", NEW)):
        answer = post(proven, id_=id_, key=key)
        assert (answer.status, answer.json["result"]) == (202, "emitted")
    first, second = events(proven)
    assert answer.json["event_id"] == second["id"]
    assert (first["subject"], first["data"]) == ("webhook/in", {"n": 1})


def test_a_repeated_delivery_answers_what_the_first_did(proven: Facade) -> None:
    first, again = post(proven), post(proven, b'{"n": 1, "retries": 1}', at=20)
    assert (first.status, again.status) == (202, 200)
    assert first.json["event_id"] == again.json["event_id"]
    assert again.headers["Idempotent-Replayed"] == "true"
    assert len(events(proven)) == 1


@pytest.mark.parametrize(
    "wrong",
    [
        {"key": "whsec_" + base64.b64encode(bytes(32)).decode()},
        {"at": -301},
        {"at": 301},
    ],
)
def test_what_is_not_proven_is_refused_without_a_reason(
    proven: Facade, wrong: dict[str, Any]
) -> None:
    answer = post(proven, **wrong)
    assert answer.status == 401
    assert answer.json["detail"] == "the webhook was rejected"
    assert not events(proven)
    assert proven.node.gateway.webhooks.outcomes == {"refused": 1}


def test_a_secret_that_is_gone_leaves_the_other(proven: Facade) -> None:
    """Who deletes one that has leaked does not stop what its successor signs."""
    assert proven.api("DELETE", "/secrets/old").status == 204
    assert [post(proven, key=key).status for key in (OLD, NEW)] == [401, 202]
    assert proven.api("DELETE", "/secrets/new").status == 204
    assert post(proven, id_="m2", key=NEW).status == 401


@pytest.mark.parametrize(("change", "status"), [("DELETE", 404), ("PUT", 401)])
def test_what_changes_while_a_request_is_proven_is_not_done(
    proven: Facade, monkeypatch: pytest.MonkeyPatch, change: str, status: int
) -> None:
    """By then the secret that proves it may be one that was taken away."""

    def prepare(vault: Vault) -> None:
        monkeypatch.undo()
        auth = {"scheme": "standard", "secret": "new"}
        body = {"webhook": {"path": "in", "auth": auth}, "emit": "got:it"}
        assert proven.api(change, "/triggers/in", body if change == "PUT" else None).status < 300

    monkeypatch.setattr(Vault, "prepare", prepare)
    assert post(proven, key=OLD).status == status
    assert not events(proven)


@pytest.mark.slow
def test_a_forger_has_to_wait(proven: Facade) -> None:
    with ThreadPoolExecutor(20) as forger:
        statuses = set(forger.map(lambda _: post(proven, at=900).status, range(60)))
    assert statuses == {401, 429}
    assert post(proven).status == 202  # whoever proves what it sends does not


def test_a_body_is_bounded_before_it_is_looked_at(proven: Facade) -> None:
    assert post(proven, b"x" * (limits.WEBHOOK_BYTES + 1)).status == 413
    assert post(proven, b'"' + b"x" * (limits.WEBHOOK_BYTES - 2) + b'"').status == 202


@pytest.mark.parametrize(
    "body",
    [
        b"{",
        b'{"a": NaN}',
        b"[" * 50 + b"]" * 50,
        b"\xff",
        b'{"a": "\\ud800"}',
        b'{"a": 1e999}',
        b'{"a": 18446744073709551616}',
        b'{"a": [-9223372036854775809]}',
    ],
)
def test_what_is_proven_and_makes_no_sense_is_said(proven: Facade, body: bytes) -> None:
    answer = post(proven, body)
    assert answer.status == 400
    assert answer.json["detail"].startswith("the body ")


def test_only_what_its_filter_lets_through_does_anything(proven: Facade) -> None:
    webhook(proven, webhook={"filter": {"body.n": [1, 2]}})
    assert post(proven, b'{"n": 3}', "a").json["result"] == "ignored"
    assert post(proven, b'{"n": 2}', "b").json["result"] == "emitted"


def test_github_names_the_event_by_its_header(served: Facade) -> None:
    secret(served, "old", "hush")
    secret(served, "new", "shush")
    webhook(served, "github", emit="github:${headers.x-github-event}:${body.action}")
    body = b'{"action": "opened"}'
    made = hmac.new(b"hush", body, hashlib.sha256).hexdigest()
    headers = {
        "X-Hub-Signature-256": f"sha256={made}",
        "X-GitHub-Event": "issues",
        "Content-Type": "application/json",
    }
    assert send(served, "in", body, headers).status == 202
    (event,) = events(served, "github:*")
    assert (event["type"], event["data"]) == ("github:issues:opened", {"action": "opened"})
    headers["X-GitHub-Event"] = "with space"
    again = send(served, "in", body, headers)
    assert again.headers["Idempotent-Replayed"] == "true"


def test_slack_is_shown_that_this_is_its_receiver(served: Facade) -> None:
    secret(served, "old", "hush")
    secret(served, "new", "shush")
    webhook(served, "slack")
    body, stamp = b'{"type": "url_verification", "challenge": "3eZbrw1a"}', str(NOW_MS // 1000)
    made = hmac.new(b"hush", f"v0:{stamp}:".encode() + body, hashlib.sha256).hexdigest()
    headers = {"X-Slack-Request-Timestamp": stamp, "X-Slack-Signature": f"v0={made}"}
    answer = send(served, "in", body, headers)
    assert (answer.status, answer.json) == (200, {"challenge": "3eZbrw1a"})


def test_none_takes_everything_and_knows_a_repeat_by_an_id_only(served: Facade) -> None:
    webhook(served, "none")
    form = {"Content-Type": "application/x-www-form-urlencoded"}
    for _ in range(2):
        assert send(served, "in", b"a=1&b=", form).status == 202
    named = {"Content-Type": "text/plain", "webhook-id": "x"}
    statuses = [send(served, "in", b"text", named).status for _ in range(2)]
    assert statuses == [202, 200]
    assert [event["data"] for event in events(served)] == [
        {"a": "1", "b": ""}, {"a": "1", "b": ""}, {"body": "text"},
    ]  # fmt: skip


@pytest.mark.parametrize("scheme", ["github", "bearer"])
def test_a_proof_that_is_no_text_is_none(served: Facade, scheme: str) -> None:
    secret(served, "old", "hush")
    secret(served, "new", "shush")
    webhook(served, scheme)
    headers = {"X-Hub-Signature-256": "sha256=\xff", "Authorization": "Bearer \xff"}
    assert send(served, "in", b"{}", headers).status == 401


def starts_a_job(served: Facade) -> None:
    """Put a webhook `dep` that starts the job `deploy`."""
    spec = JobSpec(name="deploy", type="command", argv=("true",))
    record = TriggerRecord(
        principal="t",
        created_ms=1,
        updated_ms=1,
        target=Target("job", "deploy"),
        webhook=WebhookSource("dep", "none"),
    )
    ops = (
        (keys.template("deploy"), encode(spec)),
        (keys.trigger("deploy"), encode(record)),
        (keys.webhook("dep"), encode("deploy")),
    )
    served.node.commit(Txn((), ops))


def test_a_job_gets_the_request_as_its_input_and_its_end_can_be_waited_for(served: Facade) -> None:
    starts_a_job(served)
    headers = {"Content-Type": "application/json", "webhook-id": "w", "X-Secret-Token": "no"}
    headers |= {"X-Yes": "1", "X-Latin": "\xe9t\xe9"}
    answer = send(served, "dep", b'{"ref": "main"}', headers)
    job = served.api("GET", f"/jobs/{answer.json['job_id']}").json
    assert job["cause"] == {"kind": "webhook", "id": "dep/w", "depth": 0}
    told = job["spec"]["input"]["webhook"]
    assert told["body"] == {"ref": "main"}
    assert (told["headers"]["x-yes"], told["headers"]["x-latin"]) == ("1", "\ufffdt\ufffd")
    assert "x-secret-token" not in told["headers"]


def test_a_path_that_is_nobodys_is_not_found(served: Facade) -> None:
    assert send(served, "nobody", b"", {}).status == 404
    assert send(served, "No%20name", b"", {}).status == 400


# -- triggers


def test_triggers_are_put_shown_listed_and_deleted(proven: Facade) -> None:
    shown = proven.api("GET", "/triggers/in").json
    assert shown["webhook"]["secrets"] == ["old", "new"]
    assert (shown["kind"], shown["emits"], shown["starts"]) == ("webhook", "got:it", None)
    assert [item["name"] for item in proven.api("GET", "/triggers").json["items"]] == ["in"]
    stale = {"If-Match": '"1"'}
    assert proven.api("DELETE", "/triggers/in", headers=stale).status == 412
    assert proven.api("DELETE", "/triggers/in").status == 204
    assert proven.api("GET", "/triggers/in").status == 404
    assert post(proven).status == 404


@pytest.mark.parametrize(
    ("body", "path"),
    [
        ({}, "$.event"),
        ({"webhook": {"path": "x", "auth": {"scheme": "none"}}}, "$.emit"),
        ({"webhook": {"path": "x", "auth": {"scheme": "github"}}, "emit": "a"}, "secret"),
        ({"webhook": {"path": "x", "auth": {"scheme": "nome"}}, "emit": "a"}, "scheme"),
        ({"webhook": {"path": "x"}, "emit": "a"}, "auth"),
        ({"webhook": {"path": "X", "auth": {"scheme": "none"}}, "emit": "a"}, "path"),
        (
            {"webhook": {"path": "x", "auth": {"scheme": "none"}, "wait": "31s"}, "emit": "a"},
            "wait",
        ),
        ({"webhook": {"path": "x", "auth": {"scheme": "none"}}, "emit": "jobd:a"}, "emit"),
        ({"webhook": {"path": "x", "auth": {"scheme": "none"}}, "emit": "a:${header.b}"}, "emit"),
        ({"webhook": {"path": "x", "auth": {"scheme": "none"}}, "emit": "a:${body}"}, "emit"),
        ({"event": "a", "emit": "b"}, "emit"),
        (
            {"webhook": {"path": "x", "auth": {"scheme": "none"}}, "filter": {"a": 1}, "emit": "a"},
            "filter",
        ),
        (
            {"webhook": {"path": "x", "auth": {"scheme": "bearer", "secret": "no"}}, "emit": "a"},
            "$",
        ),
    ],
)
def test_what_makes_no_trigger_is_told_with_its_place(
    served: Facade, body: dict[str, Any], path: str
) -> None:
    answer = served.api("PUT", "/triggers/t", body)
    assert answer.status == 422, answer.body
    assert any(path in problem["path"] for problem in answer.json["errors"])


def test_a_trigger_has_its_filter_beside_its_event(served: Facade) -> None:
    pipeline = {"name": "p", "jobs": {"a": {"type": "command", "cmd": "x"}}}
    assert served.api("PUT", "/pipelines/p", pipeline).status == 200
    body = {"event": "order:*", "filter": {"country": "de"}, "pipeline": "p"}
    assert served.api("PUT", "/triggers/t", body).status == 200
    shown = served.api("GET", "/triggers/t").json
    assert (shown["event"]["filter"], shown["spec"]) == ({"country": "de"}, body)


# -- hooks


def test_hooks_are_put_shown_listed_and_deleted(served: Facade) -> None:
    text = b"on: [jobd:job:failed, 'order:*']\nwebhook: {url: https://example.com/x}\n"
    yaml = {"Content-Type": "application/yaml"}
    put = served.api("PUT", "/hooks/h", text, headers=yaml)
    assert put.status == 200, put.body
    shown = served.api("GET", "/hooks/h").json
    assert shown["spec"] == HOOK
    assert shown["event"] == {"types": HOOK["on"], "filter": {}}
    assert (shown["format"], shown["disabled"]) == ("cloudevents", None)
    assert served.api("PUT", "/hooks/h", HOOK, headers={"If-None-Match": "*"}).status == 412
    other = served.api("PUT", "/hooks/h", HOOK | {"name": "g"})
    assert (other.status, "jobctl explain hook" in other.json["remedy"]) == (422, True)
    assert [item["name"] for item in served.api("GET", "/hooks").json["items"]] == ["h"]
    assert served.api("DELETE", "/hooks/h").status == 204
    assert served.api("DELETE", "/hooks/h").status == 404


@pytest.mark.parametrize(
    ("change", "path"),
    [
        ({"on": None}, "on"),
        ({"webhook": None}, "webhook"),
        ({"pipeline": "p"}, "pipeline"),
        ({"webhook": {"url": "http://user@example.com"}}, "url"),
        ({"webhook": {"url": "http://127.1/"}}, "url"),
        ({"webhook": {"url": "https://e.com", "body": {"a": "${env.HOME}"}}}, "body"),
        ({"webhook": {"url": "https://e.com", "format": "slack", "body": {}}}, "body"),
        ({"webhook": {"url": "https://e.com", "body": {"${event.type}": 1}}}, "body"),
        ({"webhook": {"url": "https://e.com/${event.type}"}}, "url"),
        ({"webhook": {"url": "https://e.com", "headers": {"X-A": "${event.type}"}}}, "headers"),
        ({"webhook": {"url": "https://e.com", "headers": {"Content-Length": "1"}}}, "headers"),
        ({"webhook": {"url": "https://e.com", "headers": {"webhook-id": "x"}}}, "headers"),
        ({"webhook": {"url": "https://e.com", "headers": {"a": "b\r\nc: d"}}}, "headers"),
        ({"webhook": {"url": "https://e.com", "timeout": "31s"}}, "timeout"),
        ({"webhook": {"url": "https://e.com", "secret": "missing"}}, "$"),
        ({"filter": {"a": {"b": 1}}}, "filter"),
        (
            {
                "webhook": None,
                "job": {"name": "a", "type": "command", "cmd": "a", "args": ["${event.type}"]},
            },
            "job",
        ),
        (
            {
                "webhook": None,
                "job": {"name": "a", "type": "command", "cmd": "a", "args": ["${input.event.id}"]},
            },
            "job",
        ),
    ],
)
def test_what_makes_no_hook_is_told_with_its_place(
    served: Facade, change: dict[str, Any], path: str
) -> None:
    answer = served.api("PUT", "/hooks/h", HOOK | change)
    assert answer.status == 422, answer.body
    assert any(path in problem["path"] for problem in answer.json["errors"])


def test_a_secret_that_there_is_not_is_told_with_what_may_be_meant(proven: Facade) -> None:
    webhook = {"url": "https://e.com", "secret": "odl"}
    (problem,) = proven.api("PUT", "/hooks/h", HOOK | {"webhook": webhook}).json["errors"]
    assert problem["message"] == "there is no secret odl; did you mean old?"


def test_a_hook_that_does_something_else_leaves_nothing_behind(served: Facade) -> None:
    job = {"on": "a", "job": {"name": "x", "type": "command", "cmd": "true"}}
    owed = Delivery(event=Event(7, 1, NOW_MS, "a", ""), state="pending", created_ms=1, due_ms=1)
    state = served.node.state
    for body, templates, deliveries in ((HOOK, 0, 1), (job, 1, 0), (job, 1, 0), (HOOK, 0, 0)):
        assert served.api("PUT", "/hooks/h", body).status == 200
        if deliveries:
            served.node.commit(Txn((), ((keys.delivery("h", 7, 1), encode(owed)),)))
        assert (state.count("template"), state.count("delivery")) == (templates, deliveries)


def test_a_hook_has_bounds(served: Facade, monkeypatch: pytest.MonkeyPatch) -> None:
    long = HOOK | {"webhook": {"url": "https://e.com", "body": "x" * limits.HOOK_BYTES}}
    assert served.api("PUT", "/hooks/h", long).status == 413
    monkeypatch.setattr(limits, "HOOKS", 0)
    assert served.api("PUT", "/hooks/h", HOOK).status == 429


@pytest.mark.limits(HOOK_PENDING=1)
def test_a_hook_says_that_events_wait_for_its_deliveries(served: Facade) -> None:
    def shown(state: str) -> dict[str, Any]:
        owed = Delivery(event=Event(7, 1, NOW_MS, "a", ""), state=state, created_ms=1, due_ms=1)
        served.do(served.node.commit, Txn((), ((keys.delivery("h", 7, 1), encode(owed)),)))
        return served.api("GET", "/hooks/h").json

    served.api("PUT", "/hooks/h", HOOK)
    full = shown("pending")
    assert states("HOOK_PENDING", full["waits"]) and "receiver" in full["waits"]
    assert _pending(full) == f"1 ({full['waits']})"
    assert shown("delivered")["waits"] is None


def test_the_ledger_is_read_and_sent_again_from(served: Facade) -> None:
    served.api("PUT", "/hooks/h", HOOK)
    event = Event(7, 1, NOW_MS, "order:made", "s", {})
    record = Delivery(
        event=event, state="failed", created_ms=NOW_MS, due_ms=0, attempts=8, tries=8, status=500
    )
    served.node.commit(Txn((), ((keys.delivery("h", 7, 1), encode(record)),)))
    (item,) = served.api("GET", "/hooks/h/deliveries").json["items"]
    assert (item["id"], item["webhook_id"]) == ("7-1", "msg_h_7-1")
    assert (item["state"], item["attempts"], item["status"]) == ("failed", 8, 500)
    assert served.api("POST", "/hooks/h/deliveries/7-1/redeliver").status == 202
    (item,) = served.api("GET", "/hooks/h/deliveries").json["items"]
    assert (item["state"], item["attempts"]) == ("pending", 8)
    assert served.api("POST", "/hooks/h/deliveries/8-1/redeliver").status == 404
    assert served.api("POST", "/hooks/h/deliveries/x/redeliver").status == 400
    assert served.api("GET", "/hooks/g/deliveries").status == 404


def test_nothing_of_a_secret_is_shown(proven: Facade) -> None:
    body = HOOK | {
        "webhook": {
            "url": "https://e.com",
            "secret": "old",
            "headers": {"Authorization": {"secret": "new"}},
        }
    }
    proven.api("PUT", "/hooks/h", body)
    for path in ("/hooks/h", "/hooks", "/triggers/in", "/triggers"):
        text = json.dumps(proven.api("GET", path).json)
        assert OLD not in text
        assert NEW not in text


def test_the_url_of_a_hook_may_be_a_secret(proven: Facade) -> None:
    assert (
        proven.api("PUT", "/hooks/h", HOOK | {"webhook": {"url": {"secret": "old"}}}).status == 200
    )
    assert proven.api("GET", "/hooks/h").json["url"] is None
    unknown = proven.api("PUT", "/hooks/h", HOOK | {"webhook": {"url": {"secret": "odl"}}})
    assert unknown.json["errors"][0]["message"] == "there is no secret odl; did you mean old?"
