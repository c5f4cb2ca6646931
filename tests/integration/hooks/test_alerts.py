"""The process that sends an alert keeps to its limits."""

from __future__ import annotations

import asyncio
import json
import time
from pathlib import Path

import pytest

from actors import limits
from actors.backends.alerts.guard import LOCAL
from actors.backends.alerts.process import AppriseOrder, run_apprise
from actors.model.hook import UNANSWERED
from tests.integration.hooks.mail_server import receiving_mail
from tests.integration.hooks.receiver import Answer, receiving

pytestmark = pytest.mark.slow


def send(url: str, *allowed: str) -> str:
    order = AppriseOrder(
        url=url,
        allowed_networks=allowed,
        title="t",
        lines=["cause"],
        log=["``` @all"],
        link="link",
        tone="failure",
    )
    return asyncio.run(run_apprise(order))


def test_a_network_that_is_not_allowed_gets_no_connection() -> None:
    with receiving() as receiver, receiving_mail() as mailbox:
        for url in (receiver.url.replace("http", "json"), mailbox.url):
            assert "hooks.allowed_networks" in send(url)
    assert not receiver.came
    assert not mailbox.messages


def test_a_target_on_the_nodes_machine_is_off() -> None:
    assert send("windows://") == LOCAL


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


@pytest.mark.limits("ALERT_SEND_S")
def test_a_message_that_takes_too_long_fails(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(limits, "ALERT_SEND_S", 0)
    with receiving_mail() as mailbox:
        assert "ALERT_SEND_S" in send(mailbox.url)


@pytest.mark.limits("ALERT_ANSWER_S")
@pytest.mark.parametrize(("query", "failure"), [("", ""), ("?rto=0.5", UNANSWERED)])
def test_a_late_response_is_no_reason_to_send_again(query: str, failure: str) -> None:
    def late(_: object) -> Answer:
        time.sleep(4.5)  # by itself, Apprise waits for 4 s
        return 200, {}

    with receiving() as receiver:
        receiver.answer = late
        assert send(receiver.url.replace("http", "json") + query, "127.0.0.1/32") == failure
