"""A backfill can be cancelled while its controller is starting jobs as fast as it can."""

import pytest

pytestmark = pytest.mark.thorough


def test_a_cancel_stops_a_backfill_that_starts_all_of_its_jobs_at_once(node):
    spec = {"name": "mail", "type": "command", "shell": "sleep 60"}
    node.call("POST", "/jobs", spec | {"trigger": {"cron": "0 2 * * *"}})
    days = {"from": "2025-01-01", "to": "2025-04-10", "at_once": True}
    made = node.call("POST", "/schedules/mail/backfill", days)
    node.call("POST", f"/backfills/{made['id']}/cancel")
    assert node.call("GET", "/schedules/mail")["backfills"] == []
    jobs = node.call("GET", "/jobs?name=mail&limit=100")["items"]
    assert all(node.ended(job["id"])["state"] == "cancelled" for job in jobs)
