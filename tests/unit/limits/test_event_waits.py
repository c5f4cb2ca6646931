"""The limit on steps that wait for events."""

from __future__ import annotations

import pytest

from tests.unit.pipelines.shop import PAID, Shop


@pytest.mark.limits(EVENT_WAITS=2)
def test_event_waits(node):
    shop = Shop(node)
    shop.define({"b": {"trigger": PAID}})
    steps = [shop.step(shop.start(order)) for order in range(3)]
    assert [step["state"] for step in steps] == ["waiting", "waiting", "failed"]
    assert "2 steps already wait for events (EVENT_WAITS)" in steps[2]["detail"]
    shop.emit(0)
    assert shop.step(shop.start(3))["state"] == "waiting"
