"""A deploy warns about the definitions that still wait for a schedule that it has deleted."""

from __future__ import annotations

import jobd
from tests.unit.http.facade import facade

JOB = {"type": "command", "cmd": "true"}


def test_a_pruned_schedule_is_still_needed_by_a_trigger(monkeypatch, caplog):
    schedule = {"name": "shop-report", "labels": {"jobd.app": "shop"}, "trigger": {"every": "1h"}}
    event = {"event": "jobd:schedule:*", "filter": {"schedule": "shop-report"}}
    with facade() as served:
        monkeypatch.setenv("JOBD_URL", served.url)
        monkeypatch.setenv("JOBD_TOKEN", served.token)
        for spec in (schedule, {"name": "mail", "trigger": event}):
            answer = served.api("POST", "/jobs", JOB | spec)
            assert answer.status < 300, answer.body
        assert jobd.App("shop").deploy(prune=True) == [("deleted", "schedule", "shop-report")]
    assert "schedule/shop-report is still needed by trigger/mail" in caplog.text
