"""Webhooks as GitHub, Bitbucket, GitLab, Slack and others send them, with what they expect back."""

from __future__ import annotations

import base64
import gzip
import hashlib
import hmac
import json
import time
from threading import get_ident
from typing import Any
from urllib.parse import urlencode

import pytest

from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import encode
from actors.model.spec import JobSpec
from actors.model.target import Target
from actors.model.trigger import TriggerRecord, WebhookSource
from jobd.api.gateway import webhooks
from tests.integration.node_process import until
from tests.unit.http.facade import Answer, Facade
from tests.unit.memory.node import NOW_MS

SECRET = "hush"
FORM = {"Content-Type": "application/x-www-form-urlencoded"}
PARTS = (  # of which the picture is left out
    b'----x\r\nContent-Disposition: form-data; name="payload"\r\n\r\n{"event": "play"}\r\n'
    b'----x\r\nContent-Disposition: form-data; name="thumb"; filename="a.jpg"\r\n\r\n\xff\xd8\r\n'
    b"----x--\r\n"
)
JSON = {"Content-Type": "application/json"}


def starts_a_job(served: Facade, scheme: str, wait_ms: int = 0) -> None:
    """Put a webhook `in` of this scheme that starts the job `deploy`."""
    bytes_ = {"Content-Type": "application/octet-stream"}
    assert served.api("PUT", "/secrets/key", SECRET.encode(), headers=bytes_).status == 200
    record = TriggerRecord(
        principal="t",
        created_ms=1,
        updated_ms=1,
        target=Target("job", "deploy"),
        webhook=WebhookSource("in", scheme, ("key",) if scheme != "none" else (), wait_ms),
    )
    spec = JobSpec(name="deploy", type="command", argv=("true",))
    ops = (
        (keys.template("deploy"), encode(spec)),
        (keys.trigger("deploy"), encode(record)),
        (keys.webhook("in"), encode("deploy")),
    )
    served.node.commit(Txn((), ops))


def send(served: Facade, body: bytes, headers: dict[str, str], query: str = "") -> Answer:
    return served.api("POST", f"/webhooks/in{query}", body, headers=headers, token=None)


def told(served: Facade, answer: Answer) -> dict[str, Any]:
    """Return what the job got of the request."""
    assert answer.status in (200, 202), answer.body
    job = served.api("GET", f"/jobs/{answer.json['job_id']}").json
    given: dict[str, Any] = job["spec"]["input"]["webhook"]
    return given


def hub(body: bytes, name: str = "X-Hub-Signature-256") -> dict[str, str]:
    return {name: "sha256=" + hmac.new(SECRET.encode(), body, hashlib.sha256).hexdigest()}


def slack(body: bytes) -> dict[str, str]:
    stamp = str(NOW_MS // 1000)
    signed = f"v0:{stamp}:".encode() + body
    made = hmac.new(SECRET.encode(), signed, hashlib.sha256).hexdigest()
    return {"X-Slack-Request-Timestamp": stamp, "X-Slack-Signature": f"v0={made}"}


# -- GitHub and its like


def test_two_equal_dispatches_of_github_are_two(served: Facade) -> None:
    starts_a_job(served, "github")
    body = b'{"action": "deploy", "client_payload": {}}'
    headers = JSON | hub(body) | {"X-GitHub-Event": "repository_dispatch"}
    first, other, again = [
        send(served, body, headers | {"X-GitHub-Delivery": id_}) for id_ in ("a", "b", "a")
    ]
    assert [answer.status for answer in (first, other, again)] == [202, 202, 200]
    assert first.json["job_id"] == again.json["job_id"] != other.json["job_id"]


@pytest.mark.parametrize("event", [{"X-GitHub-Event": "ping"}, {"X-Event-Key": "diagnostics:ping"}])
def test_a_ping_starts_nothing(served: Facade, event: dict[str, str]) -> None:
    starts_a_job(served, "github")
    body = b'{"zen": "Keep it logically awesome."}'
    answer = send(served, body, JSON | hub(body) | event)
    assert (answer.status, answer.json["result"]) == (200, "ignored")
    assert not served.api("GET", "/jobs").json["items"]


def test_githubs_form_says_the_same_as_its_json(served: Facade) -> None:
    starts_a_job(served, "github")
    event = {"ref": "refs/heads/main", "commits": [{"message": "a&b=c"}]}
    body = urlencode({"payload": json.dumps(event)}).encode()
    assert told(served, send(served, body, FORM | hub(body)))["body"] == event


def test_bitbucket_signs_under_the_older_name(served: Facade) -> None:
    starts_a_job(served, "github")
    body = b'{"push": {}}'
    named = JSON | hub(body, "X-Hub-Signature") | {"X-Event-Key": "repo:push"}
    ids = [{"X-Request-UUID": "1"}, {"X-Request-UUID": "1"}, {"X-Request-Id": "2"}]  # its server's
    assert [send(served, body, named | id_).status for id_ in ids] == [202, 200, 202]
    assert send(served, body + b" ", named).status == 401


def test_gitlab_shows_its_token(served: Facade) -> None:
    starts_a_job(served, "bearer")
    headers = JSON | {"X-Gitlab-Event": "Push Hook", "Idempotency-Key": "7"}
    assert send(served, b"{}", headers | {"X-Gitlab-Token": "guess"}).status == 401
    sent = [send(served, b"{}", headers | {"X-Gitlab-Token": SECRET}) for _ in range(2)]
    assert [answer.status for answer in sent] == [202, 200]
    assert "x-gitlab-token" not in told(served, sent[0])["headers"]


def test_a_secret_in_the_url_comes_as_a_password(served: Facade) -> None:
    starts_a_job(served, "bearer")
    shown = base64.b64encode(f"hook:{SECRET}".encode()).decode()
    assert send(served, b"", {"Authorization": f"Basic {shown}"}).status == 202


# -- Slack


def test_a_slash_command_is_answered_with_a_text(served: Facade) -> None:
    starts_a_job(served, "slack")
    body = urlencode({"command": "/deploy", "text": "main now", "trigger_id": "1.2"}).encode()
    answer = send(served, body, FORM | slack(body))
    assert (answer.status, answer.json["response_type"]) == (200, "ephemeral")
    assert answer.json["text"].startswith("deploy started (")


def test_an_interaction_of_slack_is_answered_with_nothing(served: Facade) -> None:
    """It would take a body for what it is to show next."""
    starts_a_job(served, "slack")
    body = urlencode({"payload": json.dumps({"type": "block_actions", "actions": []})}).encode()
    answer = send(served, body, FORM | slack(body))
    assert (answer.status, answer.body) == (200, b"")
    (job,) = served.api("GET", "/jobs").json["items"]
    detail = served.api("GET", f"/jobs/{job['id']}").json
    assert detail["spec"]["input"]["webhook"]["body"]["type"] == "block_actions"


def test_slacks_check_of_the_certificate_starts_nothing(served: Facade) -> None:
    starts_a_job(served, "slack")
    body = b"ssl_check=1&token=x"
    assert send(served, body, FORM | slack(body)).status == 200
    assert not served.api("GET", "/jobs").json["items"]


@pytest.mark.slow
def test_slack_is_answered_while_it_waits(served: Facade) -> None:
    starts_a_job(served, "slack", wait_ms=20_000)
    body, began_s = b'{"event_id": "Ev1"}', time.monotonic()
    answer = send(served, body, JSON | slack(body))
    assert (answer.status, answer.json["result"]) == (200, "started")
    assert 1 < time.monotonic() - began_s < 10  # 2 s, on a slow machine


# -- others


def test_a_cloud_event_is_known_by_its_source_and_id(served: Facade) -> None:
    starts_a_job(served, "none")
    cloud = {"specversion": "1.0", "type": "order.made", "source": "/shop"}
    binary = JSON | {f"ce-{name}": value for name, value in cloud.items()}
    structured = {"Content-Type": "application/cloudevents+json; charset=UTF-8"}
    for id_, status in (("1", 202), ("1", 200), ("2", 202)):
        answer = send(served, b'{"total": 3}', binary | {"ce-id": id_})
        assert answer.status == status
        whole = json.dumps(cloud | {"id": id_, "data": {"total": 3}}).encode()
        assert send(served, whole, structured).status == 200  # one event, however it is written
    request = told(served, answer)
    assert request["headers"]["ce-type"] == "order.made"
    assert request["body"] == {"total": 3}


@pytest.mark.parametrize(
    ("body", "headers", "read"),
    [
        (b'{"a": "\xc3\xa9"}', {}, {"a": "é"}),
        (b'\xef\xbb\xbf{"a": 1}', JSON, {"a": 1}),
        (b'{"ref": "main"}', FORM, {"ref": "main"}),  # curl -d
        (b"[a]=1", FORM, {"[a]": "1"}),
        (PARTS, {"Content-Type": "multipart/form-data; boundary=--x"}, {"event": "play"}),
        (b"tag=a&tag=b&n=1", FORM, {"tag": ["a", "b"], "n": "1"}),
        (b"caf\xe9", {"Content-Type": "text/plain; charset=ISO-8859-1"}, "café"),
        (b"\x80", {"Content-Type": 'text/plain; a="charset=latin1"; charset="Windows-1252"'}, "€"),
        (b"caf-dma", {"Content-Type": "text/plain; charset=punycode"}, "caf-dma"),
        ('{"a": "é"}'.encode("utf-16"), JSON, {"a": "é"}),
        (gzip.compress(b'{"a": 1}', mtime=0), JSON | {"Content-Encoding": "gzip"}, {"a": 1}),
        (b'{"a": 1}', JSON | {"Content-Encoding": "utf-8"}, {"a": 1}),
        (b'{"a": 1}\n{}\n', {"Content-Type": "application/x-ndjson"}, '{"a": 1}\n{}\n'),
        (b'{"Type": "Notification"}', {"Content-Type": "text/plain"}, {"Type": "Notification"}),
    ],
)
def test_a_body_is_read_as_it_is_meant(
    served: Facade, body: bytes, headers: dict[str, str], read: Any
) -> None:
    starts_a_job(served, "none")
    assert told(served, send(served, body, headers))["body"] == read


@pytest.mark.slow
def test_an_inflated_body_is_bounded(served: Facade) -> None:
    starts_a_job(served, "none")
    packed = gzip.compress(bytes(50_000_000))
    assert send(served, packed, {"Content-Encoding": "gzip"}).status == 413
    assert send(served, b"no gzip", {"Content-Encoding": "gzip"}).status == 400


def test_a_body_that_may_be_large_is_parsed_beside_the_event_loop(
    served: Facade, monkeypatch: pytest.MonkeyPatch
) -> None:
    threads, parse = [], webhooks.payload_of
    monkeypatch.setattr(webhooks, "payload_of", lambda *a: threads.append(get_ident()) or parse(*a))
    starts_a_job(served, "none")
    assert send(served, b"a=1", FORM).status == 202
    assert send(served, b"a=" + b"%61" * 20_000, FORM).status == 202
    assert send(served, gzip.compress(b"a=2"), FORM | {"Content-Encoding": "gzip"}).status == 202
    assert threads[0] not in threads[1:]


def test_the_url_and_the_headers_are_the_senders_affair(served: Facade) -> None:
    starts_a_job(served, "none")
    headers = {"Idempotency-Key": "x" * 300, "If-Match": "W/x", "Linear-Event": "Issue"}
    request = told(served, send(served, b"", headers, "?env=prod&token=x&a=1&a=2"))
    assert request["query"] == {"env": "prod", "a": ["1", "2"]}
    assert request["headers"]["linear-event"] == "Issue"


@pytest.mark.slow
def test_what_is_refused_is_shown_to_the_owner(served: Facade) -> None:
    starts_a_job(served, "github")
    body = b"{}"
    assert send(served, body, JSON | hub(b"other")).status == 401
    assert send(served, b"{", JSON | hub(b"{")).status == 400
    assert send(served, body, JSON | hub(body)).status == 202
    (shown,) = served.api("GET", "/triggers").json["items"]
    assert (shown["fires"], shown["refused"]) == (1, 2)
    assert shown["refusal"].startswith("the body is not JSON")
    assert shown["refused_at"]
    # Written a second later, so that other nodes have it, and this one after a restart.
    until(lambda: _record(served).fires == 1)
    assert (_record(served).refused, _record(served).refusal) == (2, shown["refusal"])
    (written,) = served.api("GET", "/triggers").json["items"]
    assert written | {"revision": 0} == shown | {"revision": 0}


def test_a_refusal_counts_once_though_it_is_decided_twice(
    served: Facade, monkeypatch: pytest.MonkeyPatch
) -> None:
    starts_a_job(served, "github")

    async def catches_up() -> None:
        served.node.commit(
            Txn((), ((keys.template("new"), encode(JobSpec(name="new", type="command"))),))
        )

    monkeypatch.setattr(served.node.gateway, "strangers_barrier", catches_up)
    assert send(served, b"{}", JSON | hub(b"other")).status == 401
    assert served.api("GET", "/triggers").json["items"][0]["refused"] == 1


def _record(served: Facade) -> TriggerRecord:
    entry = served.node.state.get(keys.trigger("deploy"))
    assert entry is not None
    record: TriggerRecord = entry.record
    return record


def test_headers_are_named_as_their_sender_writes_them(served: Facade) -> None:
    source = {"path": "in", "auth": {"scheme": "none"}, "filter": {"headers.X-Event": "push"}}
    trigger = {"webhook": source, "emit": "got:${headers.X-Event}"}
    assert served.api("PUT", "/triggers/t", trigger).status == 200
    for event, result in (("push", "emitted"), ("pull", "ignored")):
        assert send(served, b"", {"X-Event": event}).json["result"] == result
    (made,) = served.api("GET", "/events?types=got:*").json["items"]
    assert made["type"] == "got:push"
    source["filter"] = {"ref": "main"}
    (problem,) = served.api("PUT", "/triggers/t", trigger).json["errors"]
    assert "use body.ref or headers.ref or query.ref" in problem["message"]
