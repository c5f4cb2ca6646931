"""The node's list of what needs attention, and the references of definitions."""

from __future__ import annotations

import json
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from itertools import product
from types import SimpleNamespace
from typing import get_args

import pytest
from msgspec.structs import replace

from actors import limits
from actors.core import schedule
from actors.core.attention.failures import PastFailures
from actors.core.store.txn import Txn
from actors.core.text.placement_advice import Syntax, spread_advice
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.event import Event
from actors.model.health import Announced, HealthFinding, HealthRecord, SeparateFailure
from actors.model.hook import Delivery
from actors.model.level import Level
from jobd.cli.cluster.attention import Attention
from jobd.cli.cluster.status_screen import Overview, status_screen
from tests.integration.node_process import until
from tests.unit.memory.health import record_health
from tests.unit.memory.topics import topics_of
from tests.unit.rules.work import open_tasks, settle

JOB = {"name": "train", "type": "command", "cmd": "true"}
DAY_MS = 86_400_000
AFTER_INGEST = {"event": "jobd:pipeline:completed", "filter": {"pipeline": "ingest"}}


class Site:
    def __init__(self, served):
        self.served, self.node = served, served.node
        self.put(keys.LEVEL, Level(SCHEMA))

    def put(self, key, record):
        self.served.do(self.node.commit, Txn((), ((key, encode(record)),)))

    def call(self, method, path, body=None):
        self.node.clock.time_ms += 1000
        headers = {"Content-Type": "application/octet-stream"} if isinstance(body, bytes) else {}
        answer = self.served.api(method, path, body, headers=headers)
        assert answer.status < 300, answer.body
        return answer.json if answer.body else None

    def run(self, code, path="/jobs", body=None, **spec):
        self.call("POST", path, JOB | spec if path == "/jobs" else body)
        job = keys.last(self.node.state.jobs.unfinished()[-1])
        self.served.do(self.node.run, job, code=code)
        return job

    def retry(self, job, code):
        return self.run(code, f"/jobs/{job}/retry")

    def pipeline(self, name, step=None, **more):
        jobs = {"a": step or {"type": "command", "cmd": "true"}}
        return self.call("PUT", f"/pipelines/{name}", {"name": name, "jobs": jobs, **more})

    def items(self):
        self.served.do(record_health, self.node)
        return self.call("GET", "/attention")["items"]

    def listed(self):
        return [(f"{e['kind']}/{e['name']}", e["problem"], e["failures"]) for e in self.items()]


@pytest.fixture
def site(served):
    return Site(served)


@pytest.mark.limits("ATTENTION_S")
def test_a_failure_leaves_after_a_successful_retry_or_a_day(site):
    first, second = site.run(1, args=["a"]), site.run(2, args=["b"])
    again = site.retry(second, 3)
    site.run(0, args=["c"])
    assert site.listed() == [("job/train", "failed", 2)]
    site.retry(again, 0)
    [item] = site.items()
    assert (item["work"], item["detail"], item["failures"]) == (f"job/{first}", "exit code 1", 1)
    site.node.clock.time_ms += DAY_MS
    assert site.listed() == []


def test_a_repaired_run_by_hand_stays_repaired_after_many_runs_of_its_schedule(site):
    site.call("POST", "/jobs", JOB | {"trigger": {"every": "1h"}})
    site.run(1, "/schedules/train/fire")
    assert site.listed() == [("schedule/train", "failed", 1)]
    site.run(0, "/schedules/train/fire")
    assert site.listed() == []
    for _ in range(limits.SCHEDULE_RECENT):
        site.run(0, "/schedules/train/fire")
    assert site.listed() == []


def test_a_node_that_is_not_ready_says_only_that(site, monkeypatch):
    site.run(1)
    monkeypatch.setattr(site.node.gateway, "gate", SimpleNamespace(waits_for="an upgrade"))
    assert [item["problem"] for item in site.items()] == ["not ready"]


def test_a_retry_from_the_history_repairs_a_failure(site):
    failed = site.run(1, args=["a"])
    failures = PastFailures(site.node.state, 0)
    record = site.node.state.get(keys.job(failed)).record
    failures.add_failure(keys.job(failed), record, site.node.state.get(keys.spec(failed)).record)
    assert len(list(failures.items())) == 1
    retry = replace(record, state="succeeded", retry_of=failed, since_ms=record.since_ms + 1)
    failures.add_success(keys.job("gone"), retry)
    assert not list(failures.items())


def test_a_stream_trigger_shows_the_failure_of_a_run_by_hand(site, tmp_path):
    with topics_of(site.served, tmp_path):
        site.call("PUT", "/streams/orders", {})
        site.call(
            "POST", "/jobs", JOB | {"trigger": {"stream": {"topic": "orders"}}, "stdin": "input"}
        )
        finding = HealthFinding("failed", site.node.clock.time_ms, work=keys.job("gone"))
        failures = PastFailures(site.node.state, 0)
        health = HealthRecord(separate=(SeparateFailure(finding, "", 1),))
        failures.add_recorded(keys.trigger("train"), health)
        assert [item.problem for item in failures.items()] == ["failed"]


def test_an_earlier_success_repairs_no_failure(site):
    site.run(0)
    site.run(1)
    assert site.listed() == [("job/train", "failed", 1)]


def test_a_long_job_counts_from_its_end_and_the_same_command_repairs_it(site):
    job = site.call("POST", "/jobs", JOB)["id"]
    site.node.clock.time_ms += 3 * DAY_MS
    site.served.do(site.node.run, job, code=1)
    assert site.listed() == [("job/train", "failed", 1)]
    site.run(0)
    assert site.listed() == []


@pytest.mark.slow
def test_failed_orders_stay_although_later_orders_succeed(site):
    hook = {"webhook": {"path": "orders", "auth": {"scheme": "none"}}}
    site.call("POST", "/jobs", JOB | {"name": "ship", "trigger": hook})
    count = limits.HEALTH_FAILED_RUNS + 2
    failed = [site.run(1, "/webhooks/orders", {"n": n}) for n in range(count)]
    site.run(0, "/webhooks/orders", {})
    [item] = site.items()
    assert (item["id"], item["failures"], item["work"]) == ("ship", count, f"job/{failed[-1]}")
    for job in failed[1:]:
        site.retry(job, 0)
    assert [(each["failures"], each["work"]) for each in site.items()] == [(1, f"job/{failed[0]}")]


def test_a_job_that_was_seen_is_listed_only_if_it_notifies(site):
    for spec in ({}, {"name": "loud", "notify": True}):
        site.call("POST", f"/jobs/{site.run(1, **spec)}/seen")
    assert site.listed() == [("job/loud", "failed", 1)]


def failing_in_front_of_you(site, jobctl, *words):
    """Run a command that waits, and let its job fail."""

    def fail():
        [(job, _)] = until(lambda: site.served.do(open_tasks, site.node))
        site.served.do(site.node.run, job, code=3)
        site.served.do(settle, site.node)

    with ThreadPoolExecutor() as pool:
        failing = pool.submit(fail)
        assert jobctl(*words).code in (1, 3)
        failing.result()


@pytest.mark.slow
@pytest.mark.parametrize("flag", ["--follow", "--wait"])
@pytest.mark.parametrize("kind", ["trigger", "schedule", "pipeline"])
def test_a_start_that_you_saw_fail_is_not_listed(site, jobctl, kind, flag):
    start = define(site, kind)
    failing_in_front_of_you(site, jobctl, "start", "train", flag)
    assert site.listed() == []
    fail_once(site, start)
    assert site.listed() == [(f"{kind}/train", "failed", 1)]


def define(site, kind):
    """Save a definition, and return the path that starts it."""
    if kind == "pipeline":
        site.pipeline("train", schedule={"every": "1h"})
        return "/pipelines/train/trigger"
    site.call(
        "POST", "/jobs", JOB | {"trigger": "manual" if kind == "trigger" else {"every": "1h"}}
    )
    return f"/{kind}s/train/fire"


def fail_once(site, start=""):
    """Let a run fail: one by hand, or else the schedule's next."""
    if start:
        site.call("POST", start, {})
    else:
        site.node.clock.time_ms += 3_600_000
        due = schedule.due(site.node.state, "schedule/train", now_ms=site.node.clock.time_ms)
        site.served.do(site.node.commit, due)
    [(job, _)] = site.served.do(open_tasks, site.node)
    site.served.do(site.node.run, job, code=3)
    site.served.do(settle, site.node)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kind", "by_hand"), [("trigger", True), *product(["schedule", "pipeline"], [True, False])]
)
def test_a_pause_takes_a_definition_off_the_list(site, jobctl, kind, by_hand):
    start, failed = define(site, kind), [(f"{kind}/train", "failed", 1)]
    fail_once(site, start if by_hand else "")
    assert site.listed() == failed
    jobctl("pause", "train", code=0)
    assert site.listed() == []
    assert "train" not in jobctl("status", code=0).text
    jobctl("resume", "train", code=0)
    assert site.listed() == failed


@pytest.mark.parametrize("kind", ["trigger", "schedule", "pipeline"])
def test_a_deletion_takes_a_definition_off_the_list(site, kind):
    fail_once(site, define(site, kind))
    assert site.listed() == [(f"{kind}/train", "failed", 1)]
    site.call("DELETE", f"/{kind}s/train")
    assert site.listed() == []


def test_a_deletion_takes_the_failed_requests_of_a_webhook_off_the_list(site):
    hook = {"webhook": {"path": "orders", "auth": {"scheme": "none"}}}
    site.call("POST", "/jobs", JOB | {"trigger": hook})
    site.run(1, "/webhooks/orders", {})
    assert len(site.listed()) == 1
    site.call("DELETE", "/triggers/train")
    assert site.listed() == []


@pytest.mark.parametrize("kind", ["schedule", "pipeline"])
def test_a_run_by_hand_that_fails_during_a_pause_is_listed(site, jobctl, kind):
    start = define(site, kind)
    fail_once(site)
    jobctl("pause", "train", code=0)
    fail_once(site, start)
    assert site.listed() == [(f"{kind}/train", "failed", 1)]


def test_a_failing_schedule_has_the_time_of_its_latest_failure(site):
    define(site, "schedule")
    for _ in range(2):
        fail_once(site)
        [item] = site.items()
        assert item["since"] == site.call("GET", f"/jobs/{keys.last(item['work'])}")["finished_at"]


@pytest.mark.limits("ATTENTION_JOBS")
def test_too_many_failures_make_the_list_partial(site, jobctl, monkeypatch):
    monkeypatch.setattr(limits, "ATTENTION_JOBS", 2)
    for name in "abc":
        site.call("POST", f"/jobs/{site.run(1, name=name)}/seen")
    assert len(site.node.state.get(keys.SEEN_JOBS).record.ids) == 2
    assert jobctl("status", code=0).text.startswith("Some failures may be missing")


def test_every_health_record_with_an_alert_has_its_item(site, jobctl):
    old = HealthFinding("failed", 1, "exit code 3")
    past = {"problem": old, "separate": (SeparateFailure(old, "", 1),)}
    records = {
        "node/n2/lost": HealthRecord(problem=HealthFinding("lost", 1, "this voter is offline")),
        "node/n2/disk_short": HealthRecord(problem=HealthFinding("disk_short", 2, "no room")),
        "schedule/weekly": HealthRecord(problem=old, last=old, failures=2),
        "pipeline/reminded": HealthRecord(**past, announced={"a/b": Announced("broken", 1, 1)}),
        "pipeline/forgotten": HealthRecord(**past),
    }
    for subject, health in records.items():
        site.put(keys.health(subject), health)
    table = jobctl("status", code=0).text.partition("\n\n")[0].splitlines()
    assert [line.split()[:2] for line in table] == [
        ["NEEDS", "ATTENTION"],
        ["node/n2", "disk"],
        ["node/n2", "lost"],
        ["pipeline/reminded", "failed"],
        ["schedule/weekly", "failed"],
    ]
    assert "(2 failures)" in table[-1]
    assert "exit code 3" in table[-1]


def test_a_rejected_signature_and_a_retried_delivery_are_only_listed(site):
    site.call("PUT", "/secrets/key", b"whsec_c2VjcmV0")
    site.call("PUT", "/hooks/phone", {"alert": {"to": {"secret": "key"}}})
    auth = {"scheme": "github", "secret": "key"}
    site.call("PUT", "/triggers/push", {"webhook": {"path": "push", "auth": auth}, "emit": "a"})
    assert site.served.api("POST", "/webhooks/push", {}, token=None).status == 401
    site.call("PUT", "/hooks/pager", {"on": "b", "webhook": {"url": "https://example.com/x"}})
    event = Event(7, 1, 1, "b", "")
    retried = Delivery(event=event, state="pending", created_ms=1, due_ms=0, detail="404 Not Found")
    site.put(keys.delivery("pager", 7, 1), retried)
    assert site.listed() == [
        ("trigger/push", "rejected a request", 0),
        ("hook/pager", "can't deliver", 0),
    ]
    assert site.call("GET", "/hooks/phone/deliveries")["items"] == []
    site.node.clock.time_ms += DAY_MS
    assert site.listed() == [("hook/pager", "can't deliver", 0)]


def test_a_filter_for_a_missing_pipeline_warns_and_is_unhealthy(site, jobctl):
    [warning] = site.pipeline("report", trigger=AFTER_INGEST)["warnings"]
    assert warning["text"] == "there is no pipeline ingest"
    assert site.listed() == [("pipeline/report", "incomplete", 0)]
    site.pipeline("ingest")
    assert site.listed() == []
    said = jobctl("pipeline", "delete", "ingest", code=0).err
    assert "pipeline/ingest is still needed by pipeline/report;" in said
    assert site.items()[0]["detail"] == "there is no pipeline ingest"
    assert site.call("GET", "/pipelines/report")["health"]["state"] == "incomplete"


@pytest.mark.parametrize(
    ("method", "path", "spec", "missing"),
    [
        ("POST", "/jobs", JOB | {"trigger": AFTER_INGEST}, "pipeline ingest"),
        (
            "PUT",
            "/schedules/a",
            {"name": "a", "type": "js", "module": "tidy", "trigger": {"every": "1h"}},
            "module tidy",
        ),
        (
            "PUT",
            "/hooks/a",
            {"on": "jobd:schedule:missed", "filter": {"schedule": "nightly"}}
            | {"webhook": {"url": "https://example.com/x"}},
            "schedule nightly",
        ),
        (
            "PUT",
            "/pipelines/a",
            {"name": "a", "jobs": {"b": JOB | {"files": [{"dataset": "cats"}]}}},
            "dataset cats",
        ),
        (
            "PUT",
            "/pipelines/a",
            {"name": "a", "jobs": {"b": JOB | {"trigger": AFTER_INGEST}}},
            "pipeline ingest",
        ),
    ],
)
def test_saving_warns_about_each_kind_of_name(site, method, path, spec, missing):
    warnings = site.call(method, path, spec)["warnings"]
    assert f"there is no {missing}" in [each["text"] for each in warnings]
    assert [each["detail"] for each in site.items()] == [f"there is no {missing}"]


@pytest.mark.limits("HEALTH_SETUP_S")
def test_deleting_a_secret_names_its_users_and_alerts_after_a_while(site, jobctl):
    for name in ("key", "url"):
        site.call("PUT", f"/secrets/{name}", b"value")
    site.call("PUT", "/hooks/phone", {"alert": {"to": {"secret": "url"}}})
    job = JOB | {"environment": {"KEY": {"secret": "key"}}}
    site.call("POST", "/jobs", job | {"trigger": {"every": "1h"}})
    site.pipeline("build", job)
    said = jobctl("secret", "delete", "key", code=0).err
    assert "secret/key is still needed by schedule/train, pipeline/build;" in said
    assert "[still_needed]" in said
    for pause_s, deliveries in ((0, 0), (limits.HEALTH_SETUP_S, 1)):
        site.node.clock.time_ms += pause_s * 1000
        assert [each["problem"] for each in site.items()] == ["incomplete"] * 2
        assert len(site.call("GET", "/hooks/phone/deliveries")["items"]) == deliveries
    site.call("POST", "/schedules/train/pause")
    assert site.listed() == [("pipeline/build", "incomplete", 0)]


def test_a_cursor_in_the_future_names_the_clock_and_hides_no_failure(site):
    site.call("POST", "/jobs", JOB | {"trigger": {"cron": "* * * * *"}})
    site.node.clock.time_ms -= 7_200_000
    site.run(1, "/schedules/train/fire")
    site.items()
    health = site.call("GET", "/schedules/train")["health"]
    assert (health["state"], health["failures"]) == ("clock", 1)
    assert health["problem"].startswith("the clock has been set back")
    site.node.clock.time_ms += 7_200_000
    assert site.listed() == [("schedule/train", "failed", 1)]


@pytest.mark.slow
def test_apply_warns_only_about_the_names_that_its_files_lack(site, jobctl, tmp_path):
    def apply(code=0, **specs):
        for old in tmp_path.glob("*.json"):
            old.unlink()
        for name, spec in specs.items():
            (tmp_path / f"{name}.json").write_text(json.dumps(spec | {"name": name}))
        return jobctl("apply", "-f", str(tmp_path), "--prune", "--yes", code=code).err

    plain, job = {"jobs": {"a": JOB}}, JOB | {"trigger": AFTER_INGEST}
    followers = {"audit": job, "chart": plain | {"trigger": AFTER_INGEST}}
    assert "warning" not in apply(**followers, ingest=plain)
    said = apply(76, **followers, load=plain)
    assert "pipeline/ingest is still needed by pipeline/chart, trigger/audit" in said
    jobctl("delete", "ingest", code=0)
    assert "there is no pipeline ingest" in apply(mail=job)


AFTER_BACKUP = {"event": "jobd:job:completed", "filter": {"name": "backup"}}
BACKUP = JOB | {"name": "backup"}


@pytest.mark.slow
@pytest.mark.parametrize("how", ["delete", "prune"])
@pytest.mark.parametrize(
    ("id_", "spec"),
    [
        ("schedule/backup", BACKUP | {"trigger": {"cron": "0 3 * * *"}}),
        ("trigger/backup", BACKUP | {"trigger": "manual"}),
        ("hook/nightly", {"name": "nightly", "on": "night", "job": BACKUP}),
    ],
)
def test_a_deletion_names_what_follows_its_jobs(site, jobctl, tmp_path, how, id_, spec):
    apply = partial(jobctl, "apply", "-f", str(tmp_path), "--prune", "--yes", code=0)
    follower = JOB | {"name": "offsite", "trigger": AFTER_BACKUP}
    (tmp_path / "offsite.json").write_text(json.dumps(follower))
    assert "warning" not in apply().err
    (tmp_path / "backup.json").write_text(json.dumps(spec))
    apply()
    (tmp_path / "backup.json").unlink()
    said = apply(code=76).err if how == "prune" else jobctl("delete", id_, code=0).err
    assert said.count("/backup is still needed by trigger/offsite") == 1
    assert site.listed() == []


@pytest.mark.parametrize("variable", ["CUSTOMER", "JOBD_DATE"])
def test_only_the_same_variables_repair_a_plain_job(site, variable):
    site.run(1, environment={variable: "beta", "JOBD_PROJECT": "shop==1"})
    for other in {variable: "acme"}, {}:
        site.run(0, environment=other)
        assert site.listed() == [("job/train", "failed", 1)]
    site.run(0, environment={variable: "beta", "JOBD_PROJECT": "shop==2"})
    assert site.listed() == []


def test_status_shows_a_message_of_several_lines_in_one():
    failed = {"kind": "job", "name": "train", "problem": "failed", "detail": "invalid:\n  no price"}
    failed |= {"work": "job/a", "failures": 1, "since": None}
    overview = Overview("host", Attention([failed], 1), "", [], [], [])
    assert "invalid: no price" in "".join(status_screen({"jobs": {}, "version": "1"}, overview))


@pytest.mark.parametrize("syntax", get_args(Syntax))
def test_status_leads_to_the_advice_on_placement_that_a_row_cuts_off(syntax):
    failed = {"kind": "job", "name": "train", "problem": "failed", "detail": "exit code 1"}
    failed |= {"work": "job/a", "failures": 1, "since": None}
    waiting = failed | {"detail": "long " * 50 + spread_advice([("app", syntax)])}
    overview = Overview("host", Attention([failed, waiting], 2), "", [], [], [])
    screen = "".join(status_screen({"jobs": {}, "version": "1"}, overview))
    assert "jobctl get job/a" in screen and "jobctl status -o wide" in screen
