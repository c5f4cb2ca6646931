"""The calls of an app's functions are separate failures of that app."""

from __future__ import annotations

from typing import Any

import pytest

from actors import limits
from actors.core.health.work_index import WorkIndex
from actors.core.python.groups import summary
from actors.model import keys
from actors.model.cause import Cause
from actors.model.ids import make_id
from actors.model.spec import Concurrency, Retry
from actors.model.wait import Wait
from tests.unit.health.orders import SHIP, Orders
from tests.unit.health.watched import HOUR_MS

SHOP = "app/shop"


class Shop(Orders):
    def call(self, cause: Cause | None = None, items: str = "", **spec: Any) -> str:
        labels = {"jobd.app": "shop"}
        if items:
            labels |= {"map": make_id(self.now, 0), "map.items": items}
        usual = {"name": "shop-pay", "type": "python", "backend": {"function": "pay"}}
        return self.start(cause, **usual | {"labels": labels} | spec)

    def calls(self, *codes: int) -> list[str]:
        jobs = [self.end_with(self.call(), code) for code in codes]
        self.look(SHOP)
        return jobs

    def is_stored(self) -> bool:
        self.look(SHOP)
        return self.state.get(keys.health(SHOP)) is not None


def test_a_call_that_fails_between_two_successes_is_reported_once() -> None:
    world = Shop()
    _, failed, _ = world.calls(0, 3, 0)
    [message] = world.deliver()
    assert message.lines == ["App shop failed for a call of shop-pay on pc: exit code 3."]
    assert message.page == f"/job?id={failed}"
    world.calls(0)
    assert not world.deliver()
    world.calls(1, 1)
    [message] = world.deliver()
    assert message.title == "App shop: 2 runs failed"
    assert message.page == "/jobs?label=jobd.app%3Dshop&state=failed"


@pytest.mark.limits("HEALTH_APP_S")
def test_an_app_has_a_record_only_for_a_while_after_a_failure() -> None:
    world = Shop()
    world.calls(0)
    assert not world.is_stored()
    world.calls(1)
    assert world.deliver(limits.HEALTH_APP_S * 1000 - HOUR_MS)
    assert world.is_stored()
    world.now += HOUR_MS
    assert (world.is_stored(), world.is_stored(), world.deliver()) == (False, False, [])


def test_a_call_counts_for_whatever_has_started_it_instead() -> None:
    world = Shop()
    read = WorkIndex(world.state).read
    assert read(keys.job(world.call(Cause("event", "1-0", via=(SHIP,))))) == (SHIP,)
    child = world.call()
    world.put_job(child, parent=world.call())
    assert read(keys.job(child)) == ()
    assert read(keys.job(world.call(labels={"jobd.app": "no/name"}))) == ()


def test_a_slow_call_is_reported_only_by_itself() -> None:
    world = Shop()
    world.calls(1, 0)
    slow = world.call(warn_after_ms=1000)
    world.now += 2000
    assert world.look(SHOP).problem is None
    assert world.look(keys.job(slow)).problem is not None


@pytest.mark.parametrize(
    ("attempts", "items", "code", "is_final"),
    [
        (1, "0-3", 0, True),
        (1, "0-3", 1, True),
        (1, "2-2", 0, True),
        (2, "0-3", 0, False),
        (2, "0-3", 1, False),
        (2, "2-2", 0, False),
    ],
)
def test_the_items_of_a_map_count_unless_they_run_again(
    attempts: int, items: str, code: int, is_final: bool
) -> None:
    world = Shop()
    job_id = world.end_with(world.call(items=items, retry=Retry(max_attempts=attempts)), 0)
    failure = {"state": "failed", "reason": "exit"} if code else {}
    world.put_job(job_id, detail=summary(4, [2], 0), **failure)
    world.look(SHOP)
    assert ("1 of 4 items failed: 2" in world.text()) == is_final


def test_a_call_that_is_stuck_behind_a_waiting_call_is_reported_and_recovers() -> None:
    world, key = Shop(), (Concurrency("db", 1),)
    parent = world.claim(world.call(concurrency=key))
    world.waits = (Wait(parent, "shop:pay", (world.call(concurrency=key),)),)
    assert not world.is_stored()
    world.now += limits.HEALTH_UNPLACED_S * 1000
    world.look(SHOP)
    assert [message.title for message in world.deliver()] == ["App shop is stuck"]
    world.finish(parent)
    world.look(SHOP)
    assert [message.tone for message in world.deliver()] == ["success"]
    assert not world.is_stored()
