"""A start, a prune and a registration that would repeat or break work, and a rejected approval."""

from __future__ import annotations

import pytest

from actors.core import schedule
from tests.unit.cli.applied_folder import CRON, Folder, job
from tests.unit.memory.health import deliver_alerts, record_health
from tests.unit.rules.work import on_terminal, settle

PRUNE = ("--prune", "--yes")


@pytest.fixture
def folder(served, jobctl, tmp_path):
    return Folder(served, jobctl, tmp_path)


@pytest.mark.parametrize(("overlap", "code"), [("skip", 76), ("queue_one", 76), ("allow", 0)])
def test_a_start_does_not_overlap_a_scheduled_job(folder, served, jobctl, overlap, code):
    node = served.node
    folder.apply(a=job("a", {"every": "1h", "overlap": overlap}))
    now_ms = node.clock.time_ms = node.clock.time_ms + 3_600_000
    served.do(lambda: node.commit(schedule.due(node.state, "schedule/a", now_ms=now_ms)))
    (scheduled,) = folder.jobs()
    assert (scheduled in jobctl("start", "a", code=code).err) == bool(code)
    served.do(node.run, scheduled)
    for _ in range(2):  # you know of the jobs that you have started yourself
        jobctl("start", "a", code=0)


def test_a_definition_that_another_one_waits_for_is_not_pruned(folder):
    after = {"event": "jobd:job:completed", "filter": {"name": "a"}}
    folder.apply(a=job("a", CRON), b=job("b", after), c=job("c", CRON))
    assert "trigger/b" in folder.apply(*PRUNE, a=None, code=76).err
    assert len(folder.there()) == 3
    folder.apply(*PRUNE, b=None)
    assert folder.there() == {"schedule/c"}


def test_a_renamed_registration_names_the_old_one(served):
    def register(script, name, **more):
        spec = {"name": script, "type": "js", "code": "function bill() {}"}
        job_id = served.api("POST", "/jobs", spec).json["id"]
        body = {"job": job_id, "function": "bill", "events": "order:made"} | more
        return " ".join(served.api("PUT", f"/registrations/{name}", body).json["warnings"])

    assert not register("shop", "old") + register("blog", "other")
    assert not register("shop", "eu", context="eu")
    assert "the earlier registration old makes" in register("shop", "new")


def test_an_unchanged_definition_gets_no_line_about_its_node(folder, monkeypatch):
    line = {"message": "it runs on its usual node", "unpinned": None}
    monkeypatch.setattr("jobd.api.define.effect.runs_on", lambda *_: line)
    folder.write(a=job("a", CRON))
    said = [on_terminal(folder.jobctl, "apply", "-f", str(folder.path)) for _ in range(2)]
    assert ["usual node" in each for each in said] == [True, False]


def test_a_rejected_approval_is_no_failure(folder, served, jobctl):
    served.api("PUT", "/secrets/url", b"u", headers={"Content-Type": "application/octet-stream"})
    served.api("PUT", "/hooks/phone", {"alert": {"to": {"secret": "url"}}})
    folder.apply(a={"name": "a", "trigger": {"event": "push"}, "jobs": {"ok": {"gate": {}}}})
    served.node.clock.time_ms += 1000
    run_id = jobctl("start", "a", code=0).text.strip()
    served.do(settle, served.node)
    jobctl("runs", "approve", run_id, "--reject", code=0)
    served.do(settle, served.node)
    served.do(record_health, served.node)
    assert served.api("GET", f"/runs/{run_id}").json["state"] == "failed"
    assert served.api("GET", "/attention").json["items"] == []
    assert served.do(deliver_alerts, served.node) == []
