"""A success hides no failure of work that has its own input, or that a person started."""

from __future__ import annotations

import pytest
from msgspec.structs import replace

from actors import limits
from actors.core import schedule
from actors.core.alert.body import write_alert
from actors.core.attention.standing import standing_problem
from actors.core.store.txn import Txn
from actors.core.trigger import Sent, sent
from actors.model import keys
from actors.model.cause import Cause
from actors.model.codec import encode
from actors.model.spec import Retry
from actors.model.target import Target
from actors.model.topic import Batch
from jobd.api.view_builders.health import health_view
from tests.unit.health.orders import SHIP, Orders
from tests.unit.health.watched import HOUR_MS
from tests.unit.schedule.scheduled import KEY, NAME

DAY = "2026-05-03T00:00:00Z"


def test_an_order_that_fails_between_two_successes_is_reported_once() -> None:
    world = Orders()
    [failed] = world.orders(0, 0, 3, 0, 0)
    [message] = world.deliver()
    assert (message.title, message.page) == ("Trigger ship failed", f"/job?id={failed}")
    assert message.lines == ["Trigger ship failed for event 2-0 on pc: exit code 3."]
    world.orders(0)
    assert not world.deliver()
    shown = health_view(world.state, SHIP)
    assert shown is not None
    assert [each.work for each in shown.failed_work] == [keys.job(failed)]


def test_a_success_hides_no_failure_of_a_trigger_that_was_run_by_hand() -> None:
    world = Orders()
    for code in (3, 0):
        world.end_with(world.start(Cause("request", SHIP)), code)
    world.look(SHIP)
    assert world.text() == "Trigger ship failed on pc: exit code 3."


def test_a_saved_job_is_not_called_a_trigger() -> None:
    world = Orders()
    saved = replace(world.state.get(SHIP).record, events=None, target=Target("job", "ship"))
    world.commit(Txn((), ((SHIP, encode(saved)),)))
    world.end_with(world.start(Cause("request", SHIP)), 3)
    world.look(SHIP)
    assert world.text() == "Saved job ship failed on pc: exit code 3."


def test_failures_add_up_until_the_message_is_sent() -> None:
    world = Orders()
    first, second = world.orders(3) + world.orders(0, 4) + world.orders(0)
    assert world.text().splitlines() == [
        "Trigger ship: 2 runs failed since the last message.",
        f"- Failed for event 0-0 on pc: exit code 3. ui/job?id={first}",
        f"- Failed for event 2-0 on pc: exit code 4. ui/job?id={second}",
    ]


def test_seven_failures_spread_over_a_minute_make_three_messages() -> None:
    world, failed, texts = Orders(), [], []
    for second in range(400):
        if second in (0, 3, 8, 20, 30, 45, 60):
            failed += world.orders(0, 1, 0)
        texts += filter(None, [str(world.deliver(1000) or "")])
    assert len(texts) == 3
    assert [sum(each in text for text in texts) for each in failed] == [1] * 7


@pytest.mark.limits("HEALTH_FAILED_RUNS")
def test_a_full_list_of_long_failures_fits_into_a_message() -> None:
    world = Orders()
    failed = [world.end_with(world.order(), 1, detail="x" * 999) for _ in range(25)]
    world.look(SHIP)
    [message] = world.deliver()
    lines = message.linked_lines("https://jobd.example.org")
    body = write_alert(lines, [("Log:", ["log"] * 20)], "link", most_bytes=9999, is_fenced=False)
    assert "25 runs failed since the last message. These are the last 10." in body
    assert [each for each in failed if each in body] == failed[-limits.HEALTH_FAILED_RUNS :]


def test_a_flood_leaves_room_for_other_news_and_is_counted_in_full(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(limits, "HOOK_PENDING", 6)
    world = Orders()
    for _ in range(9):
        world.orders(1)
    assert len(world.ledger()) == 3
    assert "3 runs failed" in world.text()
    world.look(SHIP)
    assert "6 runs failed" in world.text()


def test_an_explicit_after_holds() -> None:
    world = Orders(after=2)
    world.orders(0, 1, 0)
    assert not world.deliver()
    world.orders(1, 1, 0)
    assert "3 runs failed" in world.text()


def test_remind_repeats_a_failure_that_no_success_has_followed() -> None:
    world = Orders(remind_ms=HOUR_MS)
    world.orders(1)
    assert world.text(HOUR_MS)
    world.look(SHIP)
    assert world.text().startswith("Trigger ship failed")


def test_an_attempt_that_is_retried_is_no_failure() -> None:
    world = Orders()
    world.end_with(world.order(retry=Retry(max_attempts=2)), 1)
    world.look(SHIP)
    assert not world.deliver()


def test_a_record_fails_only_in_a_batch_of_its_own() -> None:
    world = Orders()
    for offset, end, code in ((0, 4, 1), (0, 2, 0), (2, 4, 1), (2, 3, 1), (3, 4, 0)):
        cause = Cause("stream", f"orders/0/{offset}-{end - 1}", via=(SHIP,))
        world.end_with(world.start(cause, batch=Batch("orders", "g", "p", offset, end, 1)), code)
        world.look(SHIP)
    assert world.text() == "Trigger ship failed for record 2 of orders/0 on pc: exit code 1."


def test_a_backfill_names_its_failed_day_and_repairs_no_regular_run() -> None:
    world = Orders()
    assert world.titles(1) == ["Schedule nightly failed"]
    for code in (2, 0):
        world.end_with(world.start(Cause("backfill", f"{NAME}@{DAY}")), code)
    problem = world.look().problem
    assert problem is not None
    assert problem.detail == "exit code 1"
    assert world.text() == f"Schedule nightly failed for {DAY} on pc: exit code 2."
    assert world.titles(0) == ["Schedule nightly has recovered"]


def test_a_backfilled_day_is_named_in_the_zone_of_its_schedule() -> None:
    world = Orders()
    berlin = replace(world.schedule.recurrence, timezone="Europe/Berlin")
    world.commit(Txn((), ((KEY, encode(replace(world.schedule, recurrence=berlin))),)))
    world.end_with(world.start(Cause("backfill", f"{NAME}@2026-12-01T23:30:00Z")), 1)
    assert world.look().separate[0].input == "2026-12-02T00:30:00+01:00"


@pytest.mark.parametrize("is_retry", [True, False])
def test_a_person_hears_of_another_error_and_can_repair_a_schedule(is_retry: bool) -> None:
    world = Orders()
    world.titles(1)
    for code, text in ((2, "failed on pc: exit code 2"), (0, "has recovered")):
        if is_retry:
            world.end_with(world.start(Cause("retry", world.jobs[0])), code)
            world.look(KEY)
        else:
            run_by_hand(world, code)
        assert text in world.text()


def test_a_failure_counts_once_though_newer_results_were_committed_first() -> None:
    world = Orders()
    late = world.order()
    world.now += 500
    world.orders(*[0] * limits.SCHEDULE_RECENT)
    world.now -= 100
    world.end_with(late, 1)
    world.now += 200
    world.orders(*[0] * limits.SCHEDULE_RECENT)
    world.put_job(late, priority=1)
    assert world.look(SHIP).separate_count == 1


def test_a_job_that_also_notifies_is_named_once() -> None:
    world = Orders()
    failed = world.end_with(world.order(notify=True), 1)
    world.look(keys.job(failed))
    world.look(SHIP)
    assert [each.title for each in world.deliver()] == ["Trigger ship failed"]


def test_a_new_alert_does_not_hear_of_earlier_failures() -> None:
    world, key = Orders(), keys.hook("phone")
    alert = world.state.get(key)
    assert alert is not None
    world.commit(Txn((), ((key, None),)))
    world.orders(1, 0)
    world.commit(Txn((), ((key, encode(replace(alert.record, created_ms=world.now))),)))
    world.orders(0)
    assert not world.deliver()


def test_a_follow_up_keeps_the_failures_of_the_unconfirmed_message() -> None:
    world = Orders()
    world.orders(1)
    key, _ = next(world.state.scan(keys.DELIVERIES))
    world.commit(sent(world.state, key, Sent(0, "", 1, is_unconfirmed=True), now_ms=world.now))
    world.orders(1)
    assert world.deliver()[0].title == "Follow-up: Trigger ship: 2 runs failed"


def run_by_hand(world: Orders, code: int) -> None:
    new_id = world.new_id()
    fired = schedule.fire_now(world.state, NAME, new_id=new_id, now_ms=world.now, principal="t")
    assert isinstance(fired, Txn)
    world.commit(fired)
    world.end_with(new_id, code)
    world.look()


def test_a_schedule_recovers_once_from_a_failed_run_by_hand() -> None:
    world, titles = Orders(), []
    for code in (1, 0, 0):
        run_by_hand(world, code)
        titles += [each.title for each in world.deliver()]
    assert titles == ["Schedule nightly failed", "Schedule nightly has recovered"]


def test_a_failed_run_by_hand_hides_no_scheduled_failure() -> None:
    world = Orders()
    run_by_hand(world, 1)
    assert world.text()
    assert standing_problem(world.state, KEY, world.state.get(keys.health(KEY)).record) is None
    assert world.titles(2, 2, 0) == ["Schedule nightly failed", "Schedule nightly has recovered"]


def test_a_failure_that_was_not_reported_has_no_recovery() -> None:
    world = Orders(after=2)
    run_by_hand(world, 1)
    run_by_hand(world, 0)
    assert not world.deliver()


def test_a_failed_run_by_hand_replaces_a_recovery_that_is_not_sent_yet() -> None:
    world = Orders()
    world.titles(1)
    run_by_hand(world, 0)
    run_by_hand(world, 2)
    assert world.text() == "Schedule nightly failed on pc: exit code 2."
    assert world.titles(0) == ["Schedule nightly has recovered"]
