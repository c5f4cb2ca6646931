"""JobD never skips a scheduled day without telling you.

A daily schedule lives through three bad days. The oracle knows only the calendar, the dates of the
jobs that ran, and the text of `jobctl status` and the alerts: each day has either run, or both name
it in a command that runs it. Each client shows the same. The UI reads that through HTTP, and the
Python client has no such list. A job's files don't matter: a schedule decides without them.
"""

from __future__ import annotations

import re
import shlex
from datetime import UTC, date, datetime, timedelta
from functools import partial
from itertools import product
from typing import get_args, get_type_hints
from zoneinfo import ZoneInfo

import pytest
from prometheus_client import CollectorRegistry

from actors.controllers.deploys import DeployHome
from actors.core import job, schedule
from actors.core.cluster import node_state
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.recurrence import Catchup, Overlap
from actors.model.session import Session
from jobd.node.telemetry.schedule_metrics import ScheduleMetrics
from tests.support.crossing import covering
from tests.support.seeds import chosen_seeds
from tests.unit.memory.health import deliver_alerts, record_health
from tests.unit.rules.work import JOB, on_terminal, open_tasks, set_level, settle

pytestmark = [pytest.mark.slow, pytest.mark.sampled]
ZONE = "Pacific/Auckland"  # where the run's day isn't that of UTC
HOUR_MS = 3_600_000
COMMAND = re.compile(r"`jobctl (schedule backfill etl --from (\S+) --to (\S+))`")

KINDS = ("job", "pipeline", "function", "deployed function")
FUNCTION = {"name": "etl", "type": "python", "code": "def f(): ...", "function": "f"}
CATCHUPS = get_args(get_type_hints(Catchup)["mode"])
# Whether the controllers decide, whether jobs run, and whether the node counts as up.
TROUBLES = {
    "worker away": (True, False, False),
    "worker's disk full": (True, False, True),
    "worker drained": (True, False, True),
    "voter down, or its disk full": (False, False, True),
}
CLIENTS = ("pipe", "terminal", "HTTP")


class Cluster:
    """Plays the controllers and the slots of a node that has the schedule `etl` and an alert."""

    def __init__(self, served, jobctl, kind="job", **policies):
        self.served, self.node, self.jobctl = served, served.node, jobctl
        self.alerts, self.ran, self.exit_code = [], [], 0
        set_level(served, SCHEMA)
        self.call("PUT", "/secrets/url", b"json://phone.invalid")
        self.call("PUT", "/hooks/phone", {"alert": {"to": {"secret": "url"}}})
        self._kind, self._when = kind, {"cron": "0 3 * * *", "timezone": ZONE} | policies
        self.define("1")
        self.node.clock.time_ms = self.node.state.get(keys.schedule("etl")).record.next_ms
        self.first = self.today
        self.pass_hours(12)

    def define(self, version):
        own, saved = {"environment": {"VERSION": version}}, {"name": "etl", "trigger": self._when}
        match self._kind:
            case "pipeline":
                pipeline = {"name": "etl", "schedule": self._when, "jobs": {"a": JOB | own}}
                self.call("PUT", "/pipelines/etl", pipeline)
            case "deployed function":
                call = {"type": "python", "deployed": "shop/f", "labels": {"jobd.app": "shop"}}
                app = {"bases": [FUNCTION | own], "functions": {"f": {}}, "now": True}
                self.call("PUT", "/apps/shop/deploy", app | {"definitions": [call | saved]})
                self.served.do(self._activate)
            case kind:
                self.call("POST", "/jobs", (JOB if kind == "job" else FUNCTION) | own | saved)

    def _activate(self):
        node = self.node
        home = DeployHome(node.state, node.peers, node.gateway.rooms)
        while txn := home.due(keys.deploy("shop"), node.clock.time_ms):
            node.commit(txn)
        for key, _ in list(node.state.scan(keys.JOBS)):  # queued calls get the new version
            if txn := job.due(
                node.state, key, now_ms=node.clock.time_ms, rand=0, describe_call=str
            ):
                node.commit(txn)

    def call(self, method, path, body=None):
        headers = {"Content-Type": "application/octet-stream"} if isinstance(body, bytes) else {}
        answer = self.served.api(method, path, body, headers=headers)
        assert answer.status < 300, answer.body
        return answer.json if answer.body else None

    @property
    def today(self):
        return (
            datetime.fromtimestamp(self.node.clock.time_ms / 1000, UTC)
            .astimezone(ZoneInfo(ZONE))
            .date()
        )

    def pass_hours(self, hours, *, decides=True, runs=True):
        for _ in range(hours // 12):
            if decides:
                self.look(runs=runs)
            self.node.clock.time_ms += 12 * HOUR_MS

    def suffer(self, trouble, days=3):
        decides, runs, is_up = TROUBLES[trouble]
        if not is_up:
            lost = Session("lost", 1, self.node.clock.time_ms, self.node.name)
            put = keys.session(self.node.name), encode(lost)
            self.served.do(self.node.commit, Txn((), (put,)))
        if is_drained := trouble == "worker drained":
            self._change_node(partial(node_state.drain, mode="finish", by_ms=0))
        self.pass_hours(24 * days, decides=decides, runs=runs)
        if is_drained:
            self._change_node(node_state.uncordon)
        self.served.do(self.node.open_session)

    def _change_node(self, change):
        txn = change(self.node.state, self.node.name, now_ms=self.node.clock.time_ms)
        self.served.do(self.node.commit, txn)

    def look(self, *, runs=True):
        while True:
            tasks = self.served.do(self._decide)
            if not (runs and tasks):
                break
            job_id = tasks[0][0]
            self.served.do(partial(self.node.run, job_id, code=self.exit_code))
            if not self.exit_code:
                self.ran.append(date.fromisoformat(self.call("GET", f"/jobs/{job_id}")["date"]))
        self.alerts += self.served.do(deliver_alerts, self.node)

    def _decide(self):
        node = self.node
        settle(node)
        while txn := schedule.due(node.state, keys.schedule("etl"), now_ms=node.clock.time_ms):
            node.commit(txn)
            settle(node)
        record_health(node)
        return open_tasks(node)

    def status(self, client="pipe"):
        match client:
            case "terminal":
                return on_terminal(self.jobctl, "status", "-o", "wide")
            case "HTTP":
                return str(self.call("GET", "/attention")["items"])
        return self.jobctl("status", "-o", "wide", code=0).text

    def without_a_run(self):
        return days_between(self.first, self.today) - set(self.ran)

    def counted_as_missed(self):
        metrics = ScheduleMetrics(registry := CollectorRegistry())
        for event in self.node._events:
            metrics.observe_event(event)
        samples = (sample for family in registry.collect() for sample in family.samples)
        return sum(each.value for each in samples if each.name == "jobd_schedule_missed_total")


def days_between(first, last):
    return {first + timedelta(days) for days in range((last - first).days + 1)}


def named_in(text):
    ranges = [map(date.fromisoformat, found[1:]) for found in COMMAND.findall(text)]
    return {day for ends in ranges for day in days_between(*ends)}


def cases():
    """Every pair of values, or with `JOBD_TEST_SEEDS` every combination."""
    every = list(product(KINDS, get_args(Overlap), CATCHUPS, TROUBLES, (False, True)))
    return every if chosen_seeds() else covering(every)


@pytest.mark.parametrize(("kind", "overlap", "catchup", "trouble", "is_edited"), cases())
def test_each_day_runs_or_is_named_with_its_backfill(
    served, jobctl, kind, overlap, catchup, trouble, is_edited
):
    cluster = Cluster(served, jobctl, kind, overlap=overlap, catchup={"mode": catchup})
    cluster.suffer(trouble)
    if is_edited:
        cluster.look(runs=False)
        cluster.define("2")
    cluster.look()
    skipped, status = cluster.without_a_run(), cluster.status()

    assert {each: named_in(cluster.status(each)) for each in CLIENTS} == dict.fromkeys(
        CLIENTS, skipped
    )
    assert status.count("/etl ") == bool(skipped), "one cause has one row"
    told = [named_in(alert) for alert in cluster.alerts if named_in(alert)]
    assert told == [skipped] * bool(skipped)
    if overlap != "cancel_previous":  # its jobs were created, and count as cancelled
        assert cluster.counted_as_missed() == len(skipped)

    for command, *_ in COMMAND.findall(status):
        jobctl(*shlex.split(command), code=0)
    cluster.look()
    assert sorted(cluster.ran) == sorted(days_between(cluster.first, cluster.today))
    assert "etl" not in cluster.status().partition("\n\n")[0]


@pytest.mark.limits("LISTED_DAYS_S")
def test_the_recovery_names_the_days_and_status_keeps_them_for_a_week(served, jobctl):
    cluster = Cluster(served, jobctl)
    cluster.suffer("worker away")
    assert f"its node {cluster.node.name} is away" in cluster.alerts[0]
    cluster.look()
    skipped = cluster.without_a_run()
    cluster.pass_hours(12)
    [recovery] = [alert for alert in cluster.alerts if "has recovered" in alert]
    assert named_in(recovery) == named_in(cluster.status()) == skipped != set()
    cluster.pass_hours(6 * 24)
    assert named_in(cluster.status()) == skipped
    cluster.pass_hours(12)
    assert not named_in(cluster.status())


def test_a_machine_that_is_off_every_week_lists_only_the_last_days(served, jobctl):
    cluster = Cluster(served, jobctl)
    for _ in range(6):
        before = cluster.without_a_run()
        cluster.suffer("voter down, or its disk full")
        cluster.pass_hours(5 * 24)
        assert named_in(cluster.status()) == cluster.without_a_run() - before != set()


@pytest.mark.parametrize("kind", KINDS)
def test_the_recovery_and_get_name_the_days_that_failed(served, jobctl, kind):
    cluster = Cluster(served, jobctl, kind)
    cluster.exit_code = 1
    cluster.pass_hours(72)
    cluster.exit_code = 0
    cluster.pass_hours(24)
    cluster.look()
    failed = cluster.without_a_run()
    [recovery] = [alert for alert in cluster.alerts if "has recovered" in alert]
    assert len(failed) == 3 and "if each day needs its own run" in recovery
    definition = "pipeline/etl" if kind == "pipeline" else "schedule/etl"
    shown = jobctl("get", definition, code=0).text, on_terminal(jobctl, "get", "etl")
    assert [named_in(text) for text in (recovery, *shown)] == [failed] * 3
    assert not named_in(cluster.status())

    [(command, *_)] = COMMAND.findall(recovery)
    jobctl(*shlex.split(command), code=0)
    cluster.look()
    assert not cluster.without_a_run()
    assert not named_in(jobctl("get", definition, code=0).text)


@pytest.mark.parametrize("trouble", TROUBLES)
def test_a_long_absence_forgets_no_day(served, jobctl, trouble):
    cluster = Cluster(served, jobctl)
    cluster.suffer(trouble, days=20)
    cluster.look()
    assert named_in(cluster.status()) == cluster.without_a_run() == named_in(cluster.alerts[-1])


@pytest.mark.limits("SKIPPED_DAYS")
def test_only_the_last_year_is_listed(served, jobctl):
    cluster = Cluster(served, jobctl)
    cluster.suffer("voter down, or its disk full", days=400)
    cluster.look()
    assert sorted(named_in(cluster.status())) == sorted(cluster.without_a_run())[-366:]


def test_a_partial_backfill_leaves_the_other_days(served, jobctl):
    cluster = Cluster(served, jobctl)
    cluster.suffer("voter down, or its disk full", days=4)
    cluster.look()
    middle = str(sorted(cluster.without_a_run())[1])
    jobctl("schedule", "backfill", "etl", "--from", middle, "--to", middle, code=0)
    cluster.look()
    status = cluster.status()
    assert len(COMMAND.findall(status)) == 2
    assert named_in(status) == cluster.without_a_run()


@pytest.mark.parametrize("kind", KINDS)
def test_the_days_of_a_pause_are_your_choice_unlike_those_before(served, jobctl, kind):
    cluster = Cluster(served, jobctl, kind)
    cluster.suffer("voter down, or its disk full")
    cluster.look()
    before = cluster.without_a_run()
    jobctl("pause", "etl", code=0)
    cluster.pass_hours(72)
    jobctl("resume", "etl", code=0)
    cluster.pass_hours(24)
    assert named_in(" ".join(cluster.alerts)) == before < cluster.without_a_run()
    assert named_in(cluster.status()) == before


def test_a_frequent_schedule_has_no_days(served, jobctl):
    cluster = Cluster(served, jobctl, cron="0 3,15 * * *")
    cluster.suffer("voter down, or its disk full")
    cluster.look()
    assert cluster.counted_as_missed()
    assert not named_in(" ".join([cluster.status(), *cluster.alerts]))
