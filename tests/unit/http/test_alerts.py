"""Defining and testing alerts."""

from __future__ import annotations

from typing import Any

import pytest

from actors import limits
from tests.unit.http.facade import Answer, Facade


def put(served: Facade, name: str, settings: dict[str, Any], **more: Any) -> Answer:
    served.api(
        "PUT",
        "/secrets/url",
        b"json://example.com",
        headers={"Content-Type": "application/octet-stream"},
    )
    return served.api(
        "PUT", f"/hooks/{name}", {"alert": {"to": {"secret": "url"}} | settings}, **more
    )


def test_log_lines_need_the_scope_read(served: Facade) -> None:
    token = served.do(served.node.mint, "write", "run")
    assert put(served, "a", {}, token=token).status == 403
    assert put(served, "a", {"log_lines": 0}, token=token).status == 200


@pytest.mark.limits("ALERT_DESTINATIONS", "ALERT_LOG_LINES")
def test_the_limits_of_alerts(served: Facade, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(limits, "ALERT_DESTINATIONS", 1)
    assert [put(served, name, {}).status for name in "aab"] == [200, 200, 429]
    assert put(served, "a", {"log_lines": limits.ALERT_LOG_LINES + 1}).status == 422


def test_an_alert_takes_no_events(served: Facade) -> None:
    answer = served.api("PUT", "/hooks/a", {"on": "a", "alert": {"to": {"secret": "url"}}})
    assert "remove `on`" in answer.json["errors"][0]["message"]


def test_only_a_hook_that_sends_can_be_tested(served: Facade) -> None:
    served.api("PUT", "/hooks/web", {"on": "a", "webhook": {"url": "https://example.com"}})
    ids = served.api("POST", "/hooks/web/test").json["deliveries"]
    assert [each["id"] for each in served.api("GET", "/hooks/web/deliveries").json["items"]] == ids
    served.api(
        "PUT", "/hooks/job", {"on": "a", "job": {"name": "j", "type": "command", "cmd": "a"}}
    )
    assert served.api("POST", "/hooks/job/test").status == 409


def test_notify_warns_while_there_is_no_alert(served: Facade) -> None:
    job = {"name": "j", "type": "command", "cmd": "true", "notify": True}
    assert "jobctl alert add" in served.api("POST", "/jobs", job).json["warnings"][0]["message"]
    put(served, "a", {})
    assert not served.api("POST", "/jobs", job).json.get("warnings")


def test_a_pipeline_that_notifies_warns_while_there_is_no_alert(served: Facade) -> None:
    pipeline = {"name": "p", "notify": True, "jobs": {"a": {"gate": {}}}}
    assert "alert add" in served.api("PUT", "/pipelines/p", pipeline).json["warnings"][0]["message"]
    put(served, "a", {})
    assert not served.api("PUT", "/pipelines/p", pipeline).json["warnings"]
