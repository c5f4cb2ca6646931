"""Which messages an alert sends."""

from __future__ import annotations

from typing import Any

import pytest

from actors import limits
from actors.core.alert.announce import announce
from actors.core.alert.body import write_alert
from actors.core.alert.message import messages_by_recipients
from actors.core.cluster.peers import Peers
from actors.core.health.nodes import assess_node, node_problems
from actors.core.trigger.deliveries import RETRIES_MS
from actors.model import keys
from actors.model.codec import decode, encode
from actors.model.event import Event
from actors.model.health import HealthFinding, HealthRecord
from tests.unit.health.watched import Alerted
from tests.unit.jobs.given import NODE

BROKEN, RECOVERED = "Schedule nightly failed", "Schedule nightly has recovered"
BOTH = "Schedule nightly failed and has recovered. The problem was: exit code 11."


def test_after_ignores_a_single_failure_and_its_recovery() -> None:
    assert Alerted(after=2).titles(1, 0, 1, 1, 1, 0) == [BROKEN, RECOVERED]


def test_remind_repeats_the_message() -> None:
    assert Alerted(remind_ms=4 * 3_600_000).titles(*[1] * 10) == [BROKEN] * 3


def test_a_pause_ends_the_reminders() -> None:
    world = Alerted(remind_ms=3_600_000)
    assert world.titles(1) == [BROKEN]
    world.define(paused=True)
    world.wait(7_200_000)
    assert not world.deliver()


def test_the_alert_of_a_low_disk_neither_hides_nor_repeats_that_of_a_full_disk() -> None:
    low, full = {"disk_stays_low": "low"}, {"disk_full": "full"}
    for story, states in (((low, full), ["stays low", "full"]), ((low | full,), ["full"])):
        world, titles = Alerted(), []
        for own in story:
            problems = node_problems(world.state, Peers(NODE), own, world.now)
            found = {s: assess_node(world.state, s, p, world.now) for s, p in problems.items()}
            world.commit(announce(world.state, found, world.now))
            titles += [message.title for message in world.deliver()]
        assert titles == [f"Node pc is unhealthy (disk {state})" for state in states]
        assert len(problems) == len(states)


def test_a_disk_that_fills_up_breaks_and_recovers_once() -> None:
    world, peers, titles, states = Alerted(), Peers(NODE), [], []
    short = {"disk_short": "you could delete a model"}
    full = short | {"disk_full": "it needs more to start jobs"}
    for own in short, full, full | {"read_only": "no space left"}, full, short, {}:
        problems = node_problems(world.state, peers, own, world.now)
        stored = (key.removeprefix(keys.HEALTH) for key, _ in world.state.scan("health/node/"))
        [subject] = {*problems, *stored}
        health = assess_node(world.state, subject, problems.get(subject), world.now)
        if txn := announce(world.state, {subject: health}, world.now):
            world.commit(txn)
        states.append(health.problem and (health.problem.state, health.problem.detail))
        titles += [message.title for message in world.deliver()]
    assert titles == ["Node pc is unhealthy (disk short)", "Node pc has recovered (disk short)"]
    assert states[2] == ("disk_full", "you could delete a model")


@pytest.mark.slow
def test_flapping_work_is_quiet_until_it_has_settled() -> None:
    world = Alerted()
    assert world.titles(*[1, 0] * 10) == [BROKEN, RECOVERED, BROKEN, RECOVERED, BROKEN]
    assert world.titles(0, 0, 0, 1, 0) == [RECOVERED, BROKEN, RECOVERED]


def test_a_recovery_reports_a_failure_that_was_not_delivered() -> None:
    world = Alerted()
    world.run(11, 0)
    [message] = world.deliver()
    assert message.lines == [BOTH]
    assert message.page == f"/job?id={world.jobs[0]}"
    assert [(heading, of.job) for heading, of in message.logs] == [("The log ends:", world.jobs[0])]
    assert not world.deliver()


@pytest.mark.parametrize("codes", [(11, 0, 12), (11, 0, 12, 0)])
def test_a_second_break_hides_no_failure_that_was_not_delivered(codes: tuple[int, ...]) -> None:
    world = Alerted()
    world.run(*codes)
    [message] = world.deliver()
    assert set(message.pages.values()) == {f"/job?id={world.jobs[i]}" for i in (0, 2)}
    assert ("has recovered" in message.lines[-1]) == (codes[-1] == 0)


def test_a_combined_message_links_to_each_job_and_quotes_its_log() -> None:
    world = Alerted()
    world.run(11)
    jobs = [*world.jobs, report := world.accept(notify=True)]
    world.finish(world.claim(report), "succeeded")
    world.look(keys.job(report))
    [message] = world.deliver()
    assert [line.partition(" ui/job?id=")[2] for line in message.linked_lines("ui")] == jobs
    assert [of.job for _, of in message.logs] == jobs
    assert message.logs[1][0] == f"The log of work ({report}) ends:"


@pytest.mark.parametrize("most_bytes", [160, 500, 4000])
def test_logs_share_the_room_of_a_message(most_bytes: int) -> None:
    logs = [(f"Log {i}:", ["x" * 40] * 99 + [f"end {i}"]) for i in range(6)]
    body = write_alert(["a", "b"], logs, "link", most_bytes=most_bytes, is_fenced=True)
    assert len(body.encode()) <= most_bytes
    assert most_bytes == 160 or all(f"end {i}" in body for i in range(6))


def test_fifty_schedules_that_break_within_a_minute_make_a_few_messages() -> None:
    world, messages = Alerted(), []
    broken = HealthRecord(problem=HealthFinding("failed", 1), failures=1)
    for number in range(50):
        world.commit(announce(world.state, {f"schedule/s{number}": broken}, world.now))
        messages += world.deliver(1200)
    messages += world.deliver()
    assert (len(messages), sum(len(each.lines) for each in messages)) == (4, 50)


@pytest.mark.parametrize(("notify", "titles"), [(True, ["Job work failed"]), (False, [])])
def test_the_end_of_a_job_is_reported_once_if_it_asks(notify: bool, titles: list[str]) -> None:
    world = Alerted()
    job_id = world.accept(notify=notify, warn_after_ms=60_000)
    world.finish(world.claim(job_id), "failed", exit_code=1)
    for expected in (titles, []):
        world.look(keys.job(job_id))
        assert [message.title for message in world.deliver()] == expected


@pytest.mark.parametrize("text", ["@everyone", "<!channel>", "<@U1>", "<b>", "[a](b)", "```", "\r"])
def test_a_log_cannot_mention_people_or_add_markup(text: str) -> None:
    logs = [(text, [text])]
    assert text not in write_alert([text], logs, "link", most_bytes=2000, is_fenced=False)


@pytest.mark.limits("ALERT_BODY_BYTES")
def test_a_long_message_keeps_its_cause_its_last_line_and_its_link() -> None:
    logs = [("The log ends:", ["ü" * 99] * 99 + ["last"])]
    body = write_alert(["cause"] * 900, logs, "link", most_bytes=9999, is_fenced=True)
    assert len(body.encode()) <= limits.ALERT_BODY_BYTES
    assert body.startswith("```\ncause\n")
    assert body.endswith("last\n```\nlink")


def test_a_hook_of_an_earlier_release_opens() -> None:
    old = ("t", 1, 1, (("a",), ()), ("https://e.com",), None, (0, 0), "", 0, 0, "", 0, {})
    hook = decode("hook", encode(old))
    assert (hook.alert, hook.delivers) == (None, True)


def test_a_delivery_of_an_earlier_release_opens() -> None:
    event = Event(1, 0, 1, "a", "s", {})
    delivery = decode("delivery", encode((event, "pending", 1, 1, 0, 0, 0, "", 0, 0, False)))
    assert (delivery.reached, delivery.is_unconfirmed) == ((), False)


def test_a_recipient_gets_only_the_news_that_it_lacks() -> None:
    world = Alerted()
    world.run(11)
    world.fail_delivery(reached=("me",), is_counted=False)
    assert list(messages_by_recipients(world.ledger())) == [()]
    world.run(0)
    assert {to: each.lines for to, each in messages_by_recipients(world.ledger()).items()} == {
        (): [BOTH],
        ("me",): [f"{RECOVERED}."],
    }


@pytest.mark.limits("ALERT_RECIPIENTS")
def test_a_delivery_remembers_a_bounded_number_of_recipients() -> None:
    world = Alerted()
    world.run(1)
    world.fail_delivery(reached=tuple(map(str, range(limits.ALERT_RECIPIENTS + 1))))
    assert len(world.ledger()[0].reached) == limits.ALERT_RECIPIENTS


@pytest.mark.parametrize(
    ("result", "state"),
    [({}, "pending"), ({"reached": ("me",)}, "failed"), ({"is_unconfirmed": True}, "failed")],
)
def test_news_that_has_reached_nobody_outlasts_the_retries(
    result: dict[str, Any], state: str
) -> None:
    world = Alerted()
    world.run(1)
    for _ in range(len(RETRIES_MS) + 1):
        world.fail_delivery(**result)
    assert world.ledger()[0].state == state
