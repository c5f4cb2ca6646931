"""Alerts reach a real mail server and an HTTP receiver through Apprise."""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from functools import partial
from itertools import count
from pathlib import Path

import pytest

from actors.core.ownership.homes import ranked
from actors.model import keys
from tests.integration.cluster.three import three
from tests.integration.faults.full_disk import fill
from tests.integration.hooks.mail_server import receiving_mail
from tests.integration.hooks.receiver import Answer, receiving
from tests.integration.node_process import NodeProcess, Refused, running, until
from tests.support.jobctl import Jobctl
from tests.support.small_disk import mounted_disk

SCRIPT = 'grep -q broken "$JOBD_INPUT" || exit 0; echo "No space left for $KEY"; exit 11'


def ledger(node: NodeProcess, hook: str) -> list[str]:
    return [each["state"] for each in node.call("GET", f"/hooks/{hook}/deliveries")["items"]]


def emit_orders(node: NodeProcess, numbers: range) -> None:
    def is_emitted(number: int) -> bool:
        state = "broken" if number in (3, 4, 9, 21, 25, 26, 40) else "fine"
        event = {"type": "order", "data": {"state": state}}
        with suppress(Refused):
            return bool(node.call("POST", "/events", event, {"Idempotency-Key": f"order-{number}"}))
        return False

    with ThreadPoolExecutor(16) as pool:
        list(pool.map(lambda number: until(partial(is_emitted, number)), numbers))


@pytest.mark.timeout(400)
def test_seven_failures_among_a_thousand_events_are_all_named_though_a_voter_dies(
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
            "name": "ship",
            "type": "command",
            "shell": SCRIPT,
            "placement": {"node": name},
            "environment": {"KEY": {"secret": "key"}},
            "trigger": {"event": "order"},
        }
        node.call("POST", "/jobs", spec)

        emit_orders(node, range(20))
        until(lambda: set(ledger(node, hook)) == {"delivered"}, 60)
        cluster.nodes[numbers[victim]].kill()
        emit_orders(node, range(20, 1000))
        until(lambda: node.call("GET", "/triggers/ship")["fires"] == 1000, 120)
        for state in ("pending", "running"):
            until(lambda at=state: not node.call("GET", f"/jobs?state={at}&limit=1")["items"], 120)
        until(lambda: set(ledger(node, hook)) == {"delivered"}, 120)
        failed = [each["id"] for each in node.call("GET", "/jobs?state=failed")["items"]]

    assert len(failed) == 7
    posted = [json.loads(came.body) for came in receiver.came]
    for messages in (mailbox.messages, [(each["title"], each["message"]) for each in posted]):
        text = "".join(body for _, body in messages)
        assert sum("ship" in title and "Follow-up" not in title for title, _ in messages) <= 3
        assert [each for each in failed if f"/job?id={each}" not in text] == []
        assert "Trigger ship has recovered" not in text
        for part in (f"on {name}: exit code 11", "No space left for ***"):
            assert part in messages[0][1]


@contextmanager
def alerting(data: Path) -> Iterator[tuple[NodeProcess, Callable[[], str]]]:
    """Yield a node with an alert, and a function that returns the text of all its messages."""
    loopback = {"JOBD_CFG_HOOKS__ALLOWED_NETWORKS": "127.0.0.1/32"}
    with receiving_mail() as mailbox, running(data, environment=loopback) as node:
        Jobctl(data)("alert", "add", "mail", mailbox.url, code=0)
        yield node, lambda: "".join(body for _, body in mailbox.messages)


def test_whole_runs_and_triggered_jobs_are_reported_but_steps_are_not(tmp_path: Path) -> None:
    fails, hangs = ({"type": "command", "shell": each} for each in ("exit 3", "sleep 200"))
    pipelines: dict[str, dict[str, object]] = {
        "tolerant": {"jobs": {"a": fails | {"map": {"over": [1, 2]}, "continue_on_failure": True}}},
        "late": {"timeout": "1s", "jobs": {"a": hangs}},
        "slow": {"warn_after": "1s", "jobs": {"a": hangs}},
        "tells": {"notify": True, "jobs": {"a": {"type": "command", "cmd": "true"}}},
        "asks": {"notify": True, "jobs": {"a": {"gate": {}}}},
    }
    with alerting(tmp_path / "data") as (node, text):
        node.call("POST", "/jobs", fails | {"name": "ship", "trigger": {"event": "order"}})
        node.call("PUT", "/hooks/clean", {"on": "order", "job": fails | {"name": "clean"}})
        node.call("POST", "/events", {"type": "order"})
        for name, spec in pipelines.items():
            node.call("PUT", f"/pipelines/{name}", {"name": name, **spec})
            Jobctl(node.data)("pipeline", "trigger", name)
        news = ("Trigger ship failed", "Pipeline late failed", "Pipeline slow is overdue")
        until(lambda: all(each in text() for each in (*news, "Hook clean failed")), 90)
        until(lambda: "Run asks waits for approval (a)" in text(), 60)
        until(lambda: "Run tells succeeded" in text(), 60)
        assert b" failed" in Jobctl(node.data)("hook", "list").out
        assert node.call("GET", "/pipelines/tolerant")["health"]["state"] == "healthy"
        assert "tolerant" not in text()


def test_a_full_disk_is_reported_once(tmp_path: Path) -> None:
    with (
        mounted_disk(tmp_path / "small", 64) as disk,
        alerting(disk / "data") as (_, text),
    ):
        filler = fill(disk)
        until(lambda: "is unhealthy (disk full)" in text(), 60)
        filler.unlink()
        until(lambda: "has recovered (disk full)" in text(), 90)
        assert text().count("is unhealthy") == text().count("has recovered") == 1


def test_a_secret_that_colours_have_split_stays_masked(tmp_path: Path) -> None:
    with alerting(tmp_path / "data") as (node, text):
        binary = {"Content-Type": "application/octet-stream"}
        node.call("PUT", "/secrets/db", b"postgres://me:hunter2@db", binary)
        shell = "echo DB=$DB | grep --color=always postgres"
        node.submit(type="command", shell=shell, environment={"DB": {"secret": "db"}}, notify=True)
        until(lambda: "DB=" in text(), 60)
        assert "DB=***" in text()


def after(delay_s: float) -> Callable[[object], Answer]:
    def respond(_: object) -> Answer:
        time.sleep(delay_s)
        return 200, {}

    return respond


def test_a_restart_during_a_delivery_repeats_nothing(tmp_path: Path) -> None:
    with receiving() as receiver, alerting(tmp_path / "data") as (node, _):
        Jobctl(node.data)("alert", "add", "web", receiver.url.replace("http", "json"))
        receiver.answer = after(12)
        node.call("POST", "/hooks/web/test")
        until(lambda: len(receiver.came) == 2, 60)
        node.stop()
        node.start()
        assert ledger(node, "web") == ["delivered"] * 2
        assert len(receiver.came) == 2


def test_a_restart_waits_for_the_response_to_a_webhook(tmp_path: Path) -> None:
    with receiving() as receiver, alerting(tmp_path / "data") as (node, _):
        receiver.answer = after(3)
        node.call("PUT", "/hooks/web", {"on": "order", "webhook": {"url": receiver.url}})
        node.call("POST", "/events", {"type": "order"})
        until(lambda: receiver.came, 60)
        node.stop()
        node.start()
        until(lambda: ledger(node, "web") == ["delivered"], 60)
        assert len(receiver.came) == 1


def add_alert(node: NodeProcess, name: str, **urls: str) -> None:
    for secret, url in urls.items():
        node.call(
            "PUT", f"/secrets/{secret}", url.encode(), {"Content-Type": "application/octet-stream"}
        )
    node.call("PUT", f"/hooks/{name}", {"alert": {"to": [{"secret": each} for each in urls]}})


def test_a_full_mailbox_makes_no_other_recipient_get_a_message_twice(tmp_path: Path) -> None:
    with receiving_mail() as mailbox, alerting(tmp_path / "data") as (node, _):
        mailbox.full = {"you@example.org"}
        add_alert(node, "both", url=mailbox.url + ",you@example.org")
        node.submit(type="command", name="a", shell="false", notify=True)
        until(lambda: node.call("GET", "/hooks/both")["failure"], 60)
        node.stop()
        node.start()
        until(lambda: node.call("GET", "/hooks/both/deliveries")["items"][0]["attempts"] == 2, 60)
        mailbox.full = set()
        node.submit(type="command", name="b", shell="false", notify=True)
        until(lambda: ledger(node, "both") == ["delivered"] * 2, 60)
    assert mailbox.subjects == {
        "me@example.org": ["Job a failed", "Job b failed"],
        "you@example.org": ["JobD: 2 ended"],
    }


def test_a_service_that_hangs_gets_a_follow_up(tmp_path: Path) -> None:
    with receiving() as receiver, alerting(tmp_path / "data") as (node, _):
        receiver.answer = lambda came: after(5 if len(receiver.came) == 1 else 0)(came)
        add_alert(node, "web", url=receiver.url.replace("http", "json") + "?rto=2")
        node.submit(type="command", name="a", shell="false", notify=True)
        until(lambda: set(ledger(node, "web")) - {"pending"}, 60)
    titles = [json.loads(came.body)["title"] for came in receiver.came]
    assert titles == ["Job a failed", "Follow-up: Job a failed"]


def test_a_destination_that_works_does_not_hide_one_that_fails(tmp_path: Path) -> None:
    with receiving() as receiver, alerting(tmp_path / "data") as (node, _):
        receiver.answer = after(2)
        add_alert(node, "two", bad="nonsense", good=receiver.url.replace("http", "json"))
        node.call("POST", "/hooks/two/test")
        until(lambda: ledger(node, "two") == ["failed", "delivered"], 60)
        assert node.call("GET", "/hooks/two")["failure"]
