"""The process that sends an alert keeps to its limits."""

from __future__ import annotations

import asyncio
import json
import sys
import time
from pathlib import Path
from typing import Any

import pytest

from actors import limits
from actors.backends.alerts.guard import LOCAL
from actors.backends.alerts.process import AppriseMessage, AppriseOrder, run_apprise
from actors.backends.alerts.silence import UNANSWERED
from actors.core.security.fetch_port import Received
from tests.integration.hooks.mail_server import receiving_mail
from tests.integration.hooks.receiver import Answer, receiving

pytestmark = pytest.mark.usefixtures("forked_helpers")


def message(title: str, to: tuple[str, ...] = ()) -> AppriseMessage:
    return AppriseMessage(
        title=title,
        lines=["cause"],
        logs=[("Log:", ["``` @all"])],
        link="link",
        tone="failure",
        to=to,
    )


def attempt(url: str, **changes: Any) -> Received:
    usual: dict[str, Any] = {
        "allowed_networks": ("127.0.0.1/32",),
        "messages": [message("t")],
        "reached": frozenset(),
        "until_s": time.time() + 600,
    }
    return asyncio.run(run_apprise(AppriseOrder(url=url, **usual | changes)))


def send(url: str, *allowed: str) -> str:
    return attempt(url, allowed_networks=allowed).detail


@pytest.mark.real_starts  # only a real sender loads the plugins while it is guarded
def test_a_network_that_is_not_allowed_gets_no_connection() -> None:
    with receiving() as receiver, receiving_mail() as mailbox:
        for url in (receiver.url.replace("http", "json"), mailbox.url):
            assert "hooks.allowed_networks" in (said := send(url))
            assert "JOBD_CFG_HOOKS__ALLOWED_NETWORKS=" in said
    assert not receiver.came
    assert not mailbox.messages


def test_a_target_on_the_nodes_machine_is_off() -> None:
    assert send("windows://") == LOCAL


@pytest.mark.real_starts
def test_a_sender_that_fails_at_once_has_sent_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "executable", "/bin/false")
    result = attempt("json://127.0.0.1")
    assert "exited with status 1" in result.detail and not result.is_unconfirmed


def test_a_url_cannot_name_a_file_of_the_node(tmp_path: Path) -> None:
    (tmp_path / "card.json").write_text("{}")
    with receiving() as receiver:
        url = (
            f"{receiver.url.replace('http', 'workflow')}/id/signature?template={tmp_path}/card.json"
        )
        assert send(url, "127.0.0.1/32") == LOCAL


def test_a_chat_gets_the_log_as_code_and_its_error_hides_the_token() -> None:
    with receiving() as receiver:
        receiver.answer = lambda _: (503, {})
        failure = send(receiver.url.replace("http", "mmost") + "/t0ps3cret", "127.0.0.1/32")
    assert "503" in failure
    assert "t0ps3cret" not in failure
    text = json.loads(receiver.came[0].body)["text"]
    assert (text.count("```"), "@all" in text) == (2, False)


@pytest.mark.thorough
@pytest.mark.limits("ALERT_SEND_S")
def test_a_message_that_takes_too_long_fails(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(limits, "ALERT_SEND_S", 0)
    with receiving_mail() as mailbox:
        assert "ALERT_SEND_S" in send(mailbox.url)


@pytest.mark.thorough
@pytest.mark.limits("ALERT_ANSWER_S")
@pytest.mark.parametrize(("query", "failure"), [("", ""), ("?rto=0.5", UNANSWERED)])
def test_a_late_response_is_awaited_up_to_the_limit(query: str, failure: str) -> None:
    def late(_: object) -> Answer:
        time.sleep(4.5)  # by itself, Apprise waits for 4 s
        return 200, {}

    with receiving() as receiver:
        receiver.answer = late
        assert send(receiver.url.replace("http", "json") + query, "127.0.0.1/32") == failure


@pytest.mark.thorough
def test_a_mail_without_a_response_is_unconfirmed() -> None:
    with receiving_mail() as mailbox:
        mailbox.delay_s = 3
        assert attempt(mailbox.url + "&rto=1").is_unconfirmed


@pytest.mark.thorough
def test_a_sender_that_has_overslept_sends_nothing() -> None:
    with receiving_mail() as mailbox:
        result = attempt(mailbox.url, until_s=time.time())
    assert (result.status, result.is_unconfirmed, mailbox.messages) == (0, False, [])


def test_a_retry_skips_the_mailbox_that_has_the_message() -> None:
    with receiving_mail() as mailbox:
        url, mailbox.full = mailbox.url + "&cc=you@example.org", {"you@example.org"}
        first = attempt(url)
        mailbox.full = set()
        assert (first.status, attempt(url, reached=frozenset(first.reached)).status) == (0, 200)
    assert mailbox.subjects == {"me@example.org": ["t"], "you@example.org": ["t"]}


def test_each_topic_gets_the_news_that_it_lacks() -> None:
    with receiving() as receiver:
        url = receiver.url.replace("http", "ntfy") + "/good/bad?mode=private"
        receiver.answer = lambda came: (503 if b'"bad"' in came.body else 200, {})
        reached = attempt(url).reached
        receiver.answer = lambda _: (200, {})
        messages = [message("all"), message("rest", reached)]
        assert attempt(url, reached=frozenset(reached), messages=messages).status == 200
    posts = [json.loads(came.body) for came in receiver.came[2:]]
    assert [(each["topic"], each["title"]) for each in posts] == [("bad", "all"), ("good", "rest")]
