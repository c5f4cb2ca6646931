"""The summaries of the API and of jobctl never look healthier than the facts."""

from __future__ import annotations

import pytest

from actors import limits
from actors.core.job import Ending
from actors.core.job.task_set import advance
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import encode
from actors.model.event import Event
from actors.model.hook import Delivery
from tests.unit.cli.contact import lose_contact
from tests.unit.http.members import populate
from tests.unit.memory.node import NOW_MS

JOB = {"name": "nightly", "type": "command", "cmd": "true"}


def test_a_cluster_with_a_dead_voter_has_no_failure_to_spare(served, jobctl):
    served.do(populate, served.node)
    page = jobctl("cluster").text
    assert "0 may fail" in page
    assert "1 of 3 voters is not responding, so the cluster cannot tolerate another failure" in page
    quorums = served.api("GET", "/cluster").json["quorums"]
    assert (quorums["tolerates"], quorums["tolerates_now"]) == (1, 0)


def test_a_silent_voter_is_not_listed_as_up(served, jobctl):
    served.do(populate, served.node)
    lose_contact(served.node)
    rows = [line.split() for line in jobctl("cluster", "members").text.splitlines()]
    assert [row[3] for row in rows if row[0] == "n2"] == ["silent"]
    warning = served.api("GET", "/cluster").json["warning"]
    assert "2 of 3 voters are not responding, which is more than the cluster tolerates" in warning


def test_a_failed_fan_out_names_the_task_that_failed(served):
    node = served.node
    job = served.api("POST", "/jobs", JOB | {"tasks": 3}).json["id"]

    def run_tasks():
        node.commit(advance(node.state, job, NOW_MS))
        for task, outcome in enumerate(("succeeded", "succeeded", "failed")):
            node.end(node.start(job, task), Ending(outcome, "exit", exit_code=task // 2))
        node.commit(advance(node.state, job, NOW_MS))

    assert served.api("GET", f"/jobs/{job}").json["failed_task"] is None
    served.do(run_tasks)
    failed = served.api("GET", f"/jobs/{job}").json
    assert (failed["state"], failed["failed_task"]) == ("failed", 2)


@pytest.mark.slow
def test_a_missed_run_stays_in_the_list_of_schedules_until_it_is_no_longer_recent(served):
    def last_missed_at():
        return served.api("GET", "/schedules").json["items"][0]["last_missed_at"]

    served.api("PUT", "/schedules/nightly", JOB | {"trigger": {"every": "1h"}})
    assert last_missed_at() is None
    served.api("POST", "/schedules/nightly/pause")
    served.node.clock.time_ms += 86_400_000
    missed_at = served.api("POST", "/schedules/nightly/resume").json["last"]["at"]
    for _ in range(limits.SCHEDULE_RECENT):
        assert last_missed_at() == missed_at
        served.api("POST", "/schedules/nightly/fire")
    assert last_missed_at() is None


def test_a_hook_is_failing_until_a_later_delivery_succeeds(served, jobctl):
    def attempt(revision, state, detail):
        event = Event(revision, 1, NOW_MS, "a", "")
        delivery = Delivery(
            event=event, state=state, created_ms=1, due_ms=0, detail=detail, last_ms=revision
        )
        served.node.commit(Txn((), ((keys.delivery("h", revision, 1), encode(delivery)),)))

    served.api("PUT", "/hooks/h", {"on": "a", "webhook": {"url": "https://example.com/x"}})
    attempt(7, "failed", "502 Bad Gateway")
    assert "(failed: 502 Bad Gateway)" in jobctl("hook", "list").text
    attempt(8, "delivered", "")
    assert served.api("GET", "/hooks/h").json["failure"] is None
