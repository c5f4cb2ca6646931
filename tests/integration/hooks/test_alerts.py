"""Alerts reach a real mail server and an HTTP receiver through Apprise."""

from __future__ import annotations

import asyncio
import json
from itertools import count
from pathlib import Path

import pytest

from actors import limits
from actors.backends.alerts.guard import LOCAL
from actors.backends.alerts.process import AppriseOrder, run_apprise
from actors.core.ownership.homes import ranked
from actors.model import keys
from tests.integration.cluster.three import three
from tests.integration.hooks.mail_server import receiving_mail
from tests.integration.hooks.receiver import receiving
from tests.integration.node_process import NodeProcess, until

pytestmark = pytest.mark.slow

SCRIPT = 'grep -q fixed "$JOBD_INPUT" || { echo "No space left for $KEY"; exit 11; }'


def run_sync(node: NodeProcess, given: str) -> None:
    job = node.call("POST", "/schedules/sync/fire", {"input": given})["id"]
    until(lambda: node.call("GET", f"/jobs/{job}")["state"] in ("failed", "succeeded"), 60)


def ledger(node: NodeProcess, hook: str) -> list[str]:
    return [each["state"] for each in node.call("GET", f"/hooks/{hook}/deliveries")["items"]]


def test_ten_failures_and_a_recovery_make_two_messages_though_a_voter_dies(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("JOBD_CFG_HOOKS__ALLOWED_NETWORKS", "127.0.0.1/32")
    monkeypatch.setenv("JOBD_CFG_CLUSTER__FAILURE_TIMEOUT_MS", "3000")
    monkeypatch.setenv("JOBD_CFG_CLUSTER__HEARTBEAT_INTERVAL_MS", "400")
    with receiving() as receiver, receiving_mail() as mailbox, three(tmp_path) as cluster:
        numbers = {cluster.id_of(n): n for n in (1, 2, 3)}
        victim, _, survivor = ranked(tuple(numbers), keys.HEALTH)
        # The victim both records the health and sends the messages.
        hook = next(f"a{i}" for i in count() if ranked(tuple(numbers), f"hook/a{i}")[0] == victim)
        node, name = cluster.nodes[numbers[survivor]], f"n{numbers[survivor]}"
        secrets = {
            "web": receiver.url.replace("http", "json"),
            "mail": mailbox.url,
            "key": "hunter2hunter2",
        }
        for secret, value in secrets.items():
            node.call(
                "PUT",
                f"/secrets/{secret}",
                value.encode(),
                {"Content-Type": "application/octet-stream"},
            )
        node.call(
            "PUT", f"/hooks/{hook}", {"alert": {"to": [{"secret": "web"}, {"secret": "mail"}]}}
        )
        spec = {
            "name": "sync",
            "type": "command",
            "shell": SCRIPT,
            "placement": {"node": name},
            "environment": {"KEY": {"secret": "key"}},
            "trigger": {"cron": "0 0 29 2 *"},
        }
        node.call("POST", "/jobs", spec)

        for number in range(10):
            if number == 5:
                until(lambda: ledger(node, hook) == ["delivered"] * 2, 60)
                cluster.nodes[numbers[victim]].kill()
            run_sync(node, "broken")
        until(lambda: node.call("GET", "/schedules/sync")["health"]["failures"] == 10, 60)
        run_sync(node, "fixed")
        until(lambda: ledger(node, hook) == ["delivered"] * 4, 60)

    posted = [json.loads(came.body) for came in receiver.came]
    for messages in (mailbox.messages, [(each["title"], each["message"]) for each in posted]):
        assert [title for title, _ in messages] == [
            "Schedule sync failed",
            "Schedule sync has recovered",
        ]
        for part in (f"on {name}: exit code 11", "No space left for ***", "/job?id="):
            assert part in messages[0][1]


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
