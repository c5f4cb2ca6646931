"""JobD never skips a record without telling you.

A consumer gets three records, and can't process some of them. The oracle knows only the records
that were produced, those that successful jobs had, and the text of `jobctl status` and the alerts:
both count the missing records, and their commands recover every record that still exists. The UI
reads the status through HTTP, and the Python client has no such list.
"""

from __future__ import annotations

import json
import re
import shlex
from datetime import UTC, datetime
from functools import partial
from itertools import product
from pathlib import Path
from typing import NamedTuple, get_args, get_type_hints

import pytest
import yaml

from actors import addresses, limits
from actors.controllers import group_lags
from actors.controllers.consumers import Consumers
from actors.core import job
from actors.core.cluster import node_state
from actors.core.job import Ending
from actors.core.spec.job_types import JOB_TYPES
from actors.core.store.txn import Txn
from actors.core.topic import batch
from actors.core.topic.json_form import cause_header
from actors.core.topic.requests import Produce
from actors.model import keys
from actors.model.cause import Cause
from actors.model.codec import SCHEMA, encode
from actors.model.level import FLOOR
from actors.model.pool import PoolLease
from actors.model.session import Session
from actors.model.trigger import StreamSource
from jobd.node.wiring.actors import PinnedActors
from tests.integration.node_process import until
from tests.support.crossing import covering, pairs_of, values_of
from tests.support.seeds import chosen_seeds
from tests.unit.memory.health import deliver_alerts, record_health
from tests.unit.memory.topics import topics_of
from tests.unit.rules.project import COMMAND, FILES, write_project
from tests.unit.rules.specs import FUNCTION, codes_in
from tests.unit.rules.work import on_terminal, open_tasks, set_level

pytestmark = pytest.mark.slow
DAY_MS = 86_400_000
COMMANDS = re.compile(r"`jobctl ((?:stream|resume) [^`]+)`")
COUNTED = re.compile(r"(\d+) (?:dead letter|skipped record|record)s?( expired)?")

# No trigger can have a workspace, and no deploy saves a consumer.
JOBS = {name: spec for name, (_, spec) in FILES.items()} | {"no files": COMMAND}
DIMENSIONS = {
    "files": JOBS,
    "trouble": ("fails", "is cancelled", "is a loop", "isn't read"),
    "on_failure": get_args(get_type_hints(StreamSource)["on_failure"]),
    "place": ("only node", "worker", "pool"),
    "between": ("nothing", "edit", "week", "drain", "reboot", "prune", "upgrade"),
    "client": ("pipe", "terminal", "HTTP"),
}


class Case(NamedTuple):
    files: str
    trouble: str
    on_failure: str
    place: str
    between: str
    client: str

    @property
    def is_accepted(self):
        return self.place != "pool" or JOBS[self.files]["type"] in ("command", "python")


def cases():
    """CI has each value and each way of passing a record. The stage `seeds` has each pair too."""

    def goals(case):
        ways = {case[1:3], (*case[1:3], case.between if chosen_seeds() else case.between == "week")}
        if chosen_seeds():
            return ways | pairs_of(case)
        is_recoverable = case.trouble != "isn't read" and case.between != "week"
        return ways | (values_of(case) if is_recoverable else set())

    every = [Case(*values) for values in product(*DIMENSIONS.values())]
    return covering([case for case in every if case.is_accepted], goals)


class Shop:
    """Plays the slots and the health of a node whose trigger `ship` reads the topic `orders`."""

    def __init__(self, served, jobctl):
        self.served, self.node, self.jobctl = served, served.node, jobctl
        self.state, self.worker = served.node.state, ""
        set_level(served, SCHEMA)
        self.call("PUT", "/streams/orders", {})
        self.produced, self.processed, self.alerts = set(), set(), []
        self.bad, self.trouble = set(), "fails"
        self.call("PUT", "/secrets/url", b"json://phone.invalid")
        self.call("PUT", "/hooks/phone", {"alert": {"to": {"secret": "url"}}})
        self.served.do(self._boot)

    def _boot(self):
        state, peers, self._actors = self.state, self.node.peers, PinnedActors(self.node.host)
        self._actors.spawn(addresses.CONSUMERS, lambda: Consumers(state, peers))
        self._actors.spawn(addresses.GROUP_LAGS, lambda: group_lags.GroupLags(state, peers))

    def call(self, method, path, body=None):
        headers = {"Content-Type": "application/octet-stream"} if isinstance(body, bytes) else {}
        answer = self.served.api(method, path, body, headers=headers)
        assert answer.status < 300, answer.body
        return answer.json if answer.body else None

    def commit(self, decide):
        self.served.do(lambda: self.node.commit(decide()))

    def write(self, spec=COMMAND, name="ship", **stream):
        stream = {"topic": "orders", "batch_timeout": "0s"} | stream
        own = {"name": name, "retry": {"max_attempts": 1}, "trigger": {"stream": stream}}
        Path("ship.json").write_text(json.dumps(spec | own))

    def apply(self, *flags):
        return self.jobctl("apply", "-f", "ship.json", "--set", "shop", *flags, code=0).err

    def produce(self, *values):
        for value in values:
            is_loop = value in self.bad and self.trouble == "is a loop"
            chain = Cause("job", "j", 3, (keys.trigger("ship"),) * 3)
            headers = (cause_header(chain),) if is_loop else ()
            record = batch.Record(0, self.node.clock.time_ms, None, b"%d" % value, headers)
            partition = self.state.get(keys.topic("orders")).record.partition_id(0)
            request = Produce(partition, batch.with_id(batch.encode([record]), str(value), b""))
            self.served.wait(self.node.gateway.topics.append(request))
            self.produced.add(value)

    # -- the node

    def work(self):
        """Run jobs until the consumer has nothing to do, and then let the node take stock."""
        until(self._is_idle)
        lags = partial(self.served.do, self._lags)
        for _ in range(2):  # the first measurement may have begun too early
            until(partial(lambda before: lags() is not before, lags()))
        self.served.do(record_health, self.node)
        self.alerts += self.served.do(deliver_alerts, self.node)

    def _lags(self):
        return self._actors.get(addresses.GROUP_LAGS, group_lags.GroupLags).lags

    def _is_idle(self):
        for job_id, _ in self.served.do(open_tasks, self.node):
            self._run(job_id)
        cursors = self.served.do(lambda: [each.record for _, each in self.state.scan(keys.CURSORS)])
        group = self.call("GET", "/streams/orders/groups/" + self._group())
        is_read = all(each.offset >= each.until or each.paused for each in cursors)
        is_done = all(each["offset"] == each["end"] for each in group["partitions"])
        return group["state"] == "paused" or (is_done and is_read)

    def _group(self):
        return self.call("GET", "/triggers")["items"][0]["stream"]["group"]

    def _run(self, job_id):
        taken = self.call("GET", f"/jobs/{job_id}")["batch"]
        query = f"offset={taken['offset']}&limit={taken['end'] - taken['offset']}"
        page = self.call("GET", f"/streams/{taken['topic']}/partitions/0/records?{query}")
        values = {each["data"] for each in page["items"]}
        is_bad = values & self.bad and self.trouble != "is a loop"
        if is_bad and self.trouble == "is cancelled":
            self.commit(lambda: job.cancel(self.state, job_id, "by you", self.node.clock.time_ms))
            return
        ending = Ending("failed", "exit", 1) if is_bad else Ending("succeeded", "exit", 0)
        self.served.do(lambda: self.node.end(self.node.start(job_id, worker=self.worker), ending))
        self.processed |= set() if is_bad else values

    def pass_days(self, days):
        self.node.clock.time_ms += int(days * DAY_MS)
        self.node.clock.monotonic_ms += int(days * DAY_MS)

    def await_retention(self):
        until(lambda: not self.call("GET", "/streams/orders")["records"])

    def live_through(self, between):
        node, now_ms = self.node, self.node.clock.time_ms
        match between:
            case "edit":
                spec = json.loads(Path("ship.json").read_text()) | {"timeout": "1h"}
                Path("ship.json").write_text(json.dumps(spec))
                self.apply()
            case "week":
                self.pass_days(7.01)
                self.await_retention()
            case "drain":
                name = self.worker or node.name
                self.commit(
                    lambda: node_state.drain(
                        self.state, name, mode="finish", by_ms=0, now_ms=now_ms
                    )
                )
                self.work()
                self.commit(lambda: node_state.uncordon(self.state, name, now_ms=now_ms))
            case "reboot":
                for address in (addresses.CONSUMERS, addresses.GROUP_LAGS):
                    self.served.do(node.host.stop, address)
                    until(lambda address=address: address not in node.host.cells)
                self.served.do(self._boot)
            case "prune":
                ids = [each["id"] for each in self.call("GET", "/jobs")["items"]]
                gone = tuple((key(id_), None) for id_ in ids for key in (keys.job, keys.spec))
                self.commit(lambda: Txn((), gone))
            case "upgrade":
                set_level(self.served, SCHEMA)
        self.work()

    # -- the user

    def status(self, client="pipe"):
        if client == "HTTP":
            items = self.call("GET", "/attention")["items"]
            rows = [each for each in items if each["kind"] == "trigger"]
            return "\n".join(f"{each['problem']} {each['detail']}" for each in rows)
        if client == "terminal":
            return on_terminal(self.jobctl, "status")
        return self.jobctl("status", code=0).text

    def follow(self, text):
        """Mend the job, and run the commands in a text."""
        self.bad = set()
        for command in COMMANDS.findall(text):
            self.jobctl(*shlex.split(command), code=0)
        self.work()

    @property
    def missing(self):
        return len(self.produced - self.processed)


def counted_in(text, *, expired):
    return sum(int(number) for number, word in COUNTED.findall(text) if bool(word) == expired)


@pytest.fixture
def shop(served, jobctl, tmp_path, monkeypatch):
    monkeypatch.setattr(group_lags, "_PAUSE_S", 0.02)
    monkeypatch.setattr(limits, "TOPIC_UPKEEP_S", 0.05)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    (project := tmp_path / "project").mkdir()
    write_project(project)
    monkeypatch.chdir(project)
    with topics_of(served, tmp_path / "topics"):
        yield Shop(served, jobctl)
        for address in (addresses.CONSUMERS, addresses.GROUP_LAGS):
            served.do(served.node.host.stop, address)


def test_every_job_type_has_cases():
    assert {spec["type"] for spec in JOBS.values()} == JOB_TYPES.keys()


@pytest.mark.sampled
@pytest.mark.parametrize("case", cases(), ids="-".join)
def test_each_record_is_processed_or_counted_with_its_recovery(shop, case):
    if case.place == "worker":
        shop.worker = "pc"
        shop.commit(lambda: Txn((), ((keys.session("pc"), encode(Session("up", 1, 1, "pc"))),)))
    if case.place == "pool":
        shop.commit(lambda: Txn((), ((keys.pool("big"), encode(PoolLease("n1", "ray", 0))),)))
    pool = {"placement": {"pool": "big"}} if case.place == "pool" else {}
    shop.write(JOBS[case.files] | pool, on_failure=case.on_failure)
    shop.apply()
    if case.between == "upgrade":
        set_level(shop.served, FLOOR)
    if is_unread := case.trouble == "isn't read":
        shop.jobctl("pause", "ship", code=0)
        shop.call("PUT", "/streams/orders", {"retention": "1h"})
    shop.bad, shop.trouble = {2, 3}, case.trouble
    last_day = datetime.fromtimestamp((shop.node.clock.time_ms + 7 * DAY_MS) / 1000, UTC)
    shop.produce(1, 2, 3)
    if is_unread:
        shop.pass_days(0.1)
        shop.await_retention()
    shop.work()
    told_at_once = len(shop.alerts)
    if is_unread and case.between == "week":
        assert counted_in(shop.status(case.client), expired=True) == 3
        shop.pass_days(-0.1)  # the week ends just before the records leave the list
    shop.live_through(case.between)

    status, alert, missing = shop.status(case.client), shop.alerts[-1], shop.missing
    has_letters = case.on_failure == "dead_letter" and not is_unread
    is_lost = is_unread or (case.between == "week" and not has_letters)
    assert missing == (3 if is_unread else 2)
    assert told_at_once == 1
    assert len(shop.alerts) == told_at_once or case.between == "week"
    assert shop.call("GET", "/triggers/ship")["health"]["state"] != "healthy"
    for text in (status, alert):
        assert counted_in(text, expired=True) == missing * is_lost, text
        if is_lost or case.on_failure == "pause":
            assert is_lost or "1 partition paused" in text
            continue
        assert counted_in(text, expired=False) == missing, text
        assert (f"before {last_day:%Y-%m-%d}" in text) != has_letters
        reason = {"fails": "exit code 1", "is cancelled": "by you", "is a loop": "--allow-loops"}
        assert reason[case.trouble] in text
    assert COMMANDS.findall(status) == COMMANDS.findall(alert)

    if is_unread:
        shop.jobctl("resume", "ship", code=0)
    shop.follow(status)
    assert shop.missing == missing * is_lost == counted_in(shop.status(), expired=True)
    if is_lost:
        shop.pass_days(7)
        shop.work()
    assert "trigger/ship" not in shop.status()
    assert shop.call("GET", "/triggers/ship")["health"]["state"] != "unprocessed"


def with_dead_letter(shop):
    shop.write()
    shop.apply()
    shop.bad = set(range(100))
    shop.produce(1)
    shop.work()


def test_a_consumer_that_keeps_failing_keeps_alerting(shop):
    with_dead_letter(shop)
    for value in (2, 3):
        shop.produce(value)
        shop.work()
    assert [counted_in(alert, expired=False) for alert in shop.alerts] == [1, 2, 3]
    shop.jobctl("stream", "redrive", "orders", "ship", code=0)
    shop.work()
    assert len(shop.alerts) == 4 and counted_in(shop.alerts[-1], expired=False) == 3


@pytest.mark.parametrize("has_dead_letter", [False, True])
def test_a_consumer_alerts_if_it_keeps_failing_after_its_commits(shop, has_dead_letter):
    shop.write()
    shop.apply()
    shop.bad = {1} if has_dead_letter else set()
    for value in (1, 2):
        shop.produce(value)
        shop.work()
        shop.pass_days(1)
    shop.alerts.clear()
    for value in (3, 4):
        shop.produce(value)
        [(job_id, _)] = until(lambda: shop.served.do(open_tasks, shop.node))
        attempt = shop.served.do(shop.node.start, job_id)
        shop.call("POST", f"/jobs/{job_id}/commit", {"token": f"{job_id}:1"})
        shop.served.do(shop.node.end, attempt, Ending("failed", "exit", 1))
        shop.work()
    [alert] = shop.alerts
    assert "exit code 1" in alert and "failed for record 3" in shop.status()


def test_a_pause_hides_no_dead_letter(shop):
    with_dead_letter(shop)
    shop.jobctl("pause", "ship", code=0)
    shop.follow(shop.status())
    assert not shop.missing


def test_a_late_redrive_hides_no_expired_dead_letter(shop):
    with_dead_letter(shop)
    shop.call("PUT", "/streams/orders.dlq.ship", {"retention": "7d"})
    shop.pass_days(4)
    shop.produce(2)
    shop.work()
    shop.served.do(shop.node.host.stop, addresses.GROUP_LAGS)
    shop.pass_days(4)
    until(lambda: shop.call("GET", "/streams/orders.dlq.ship")["records"] == 1)
    shop.jobctl("stream", "redrive", "orders", "ship", code=0)
    assert "1 dead letter expired" in shop.status()


def test_records_that_are_skipped_in_a_redrive_are_recovered_there(shop):
    with_dead_letter(shop)
    shop.write(on_failure="skip")
    shop.apply()
    shop.jobctl("stream", "redrive", "orders", "ship", code=0)
    shop.work()
    status = shop.status()
    assert counted_in(status, expired=False) == 1
    shop.follow(status)
    assert not shop.missing and "trigger/ship" not in shop.status()


def test_a_busy_node_hides_no_dead_letter(shop, monkeypatch):
    with_dead_letter(shop)
    monkeypatch.setattr(limits, "TOPIC_DESCRIBE_S", 0)
    status = shop.status()
    assert "1 dead letter" in status and "unavailable" not in status
    assert status.count("didn't answer") == 1


def test_a_group_shows_a_batch_that_waits_and_records_that_have_expired(shop):
    shop.write()
    shop.apply()
    shop.jobctl("pause", "ship", code=0)
    shop.produce(1, 2)
    shop.live_through("week")
    shop.jobctl("resume", "ship", code=0)
    shop.produce(3)
    until(lambda: shop.served.do(open_tasks, shop.node))
    group = shop.call("GET", "/streams/orders/groups/ship")
    assert (group["state"], group["expired"]) == ("waiting", 2)


# -- saving and deleting


@pytest.mark.parametrize("route", ["POST /jobs", "PUT /triggers/ship", "PUT /definitions/ship"])
def test_a_new_group_on_a_topic_with_records_needs_a_start(shop, route):
    shop.produce(1, 2, 3)
    shop.write()
    refusal = shop.served.api(*route.split(), json.loads(Path("ship.json").read_text()))
    assert refusal.status == 422 and "skip 3 records" in refusal.json["detail"]
    assert not shop.call("GET", "/streams/orders/groups")["items"]
    shop.write(start_from="latest")
    assert not codes_in(shop.apply())
    shop.write()
    assert not codes_in(shop.apply())


def test_so_does_a_new_group_of_clients(shop):
    shop.call("PUT", "/streams/orders/groups/early/members/a", {})
    shop.produce(1)
    assert shop.served.api("PUT", "/streams/orders/groups/late/members/a", {}).status == 409
    shop.call("PUT", "/streams/orders/groups/late/members/a", {"start_from": "latest"})
    shop.call("PUT", "/streams/orders/groups/early/members/b", {})


def test_a_dead_letter_has_no_age_limit(shop):
    with_dead_letter(shop)
    assert shop.call("GET", "/streams/orders.dlq.ship")["retention_ms"] is None


def test_a_new_group_that_skips_nothing_has_no_warning(shop):
    shop.produce(1)
    shop.write(start_from="earliest")
    assert not codes_in(shop.apply())
    shop.work()
    assert not codes_in(shop.jobctl("delete", "ship", code=0).err)


def test_a_consumer_of_a_new_topic_has_a_warning_only_for_a_likely_typo(shop):
    shop.write(topic="invoices")
    assert not codes_in(shop.apply())
    shop.write(topic="ordrs")
    assert "ship waits" in shop.apply()


@pytest.mark.parametrize("way", ["delete", "trigger delete", "prune", "another group"])
def test_a_trigger_counts_the_records_that_it_leaves(shop, way):
    with_dead_letter(shop)
    shop.jobctl("pause", "ship", code=0)
    shop.produce(2, 3)
    if way == "prune":
        shop.write(name="send", start_from="latest")
        said = shop.apply("--prune", "--yes")
    elif way == "another group":
        shop.write(group="send", start_from="latest")
        said = shop.apply()
    else:
        said = shop.jobctl(*way.split(), "ship", code=0).err
        shop.write(name="send")
        renamed = shop.jobctl("apply", "-f", "ship.json", code=78).err
        assert "the unused group ship has 2 records left" in renamed
        assert "`group: ship`" in renamed and not COMMANDS.search(
            renamed
        )  # a reset repeats records
    [warning] = [line for line in said.splitlines() if "2 waiting records and 1 dead" in line]

    [group] = re.findall(r"`group: (\w+)`", warning)
    shop.write(name="mail", group=group)
    shop.apply("--prune", "--yes")
    shop.follow(warning)
    assert not shop.missing


@pytest.mark.parametrize("waiting", [(), (1, 2)])
def test_deleting_a_topic_counts_the_records_that_wait_for_a_trigger(shop, waiting):
    shop.write()
    shop.apply()
    shop.jobctl("pause", "ship", code=0)
    if waiting:
        shop.produce(*waiting)
    said = shop.jobctl("stream", "delete", "orders", code=0).err
    assert ("2 records that the trigger ship" in said) if waiting else not codes_in(said)


def test_deleting_a_trigger_brings_back_no_failure_of_a_redriven_record(shop):
    with_dead_letter(shop)
    shop.follow(shop.status())
    assert not shop.missing and not shop.status("HTTP")
    shop.jobctl("delete", "ship", code=0)
    shop.served.do(record_health, shop.node)
    assert not shop.status("HTTP")


def test_deleting_a_group_counts_the_records_that_it_had_not_processed(shop):
    with_dead_letter(shop)
    shop.jobctl("pause", "ship", code=0)
    shop.produce(2, 3)
    shop.jobctl("delete", "ship", code=0)
    said = shop.jobctl("stream", "delete-group", "orders", "ship", code=0).err
    assert "2 waiting records and 1 dead letter" in said


@pytest.mark.parametrize(
    "spec",
    [
        COMMAND | {"trigger": {"every": "1h"}},
        {"webhook": {"path": "ship", "auth": {"scheme": "none"}}, "emit": "shipped"},
        {"jobs": {"pack": COMMAND}},
    ],
    ids=["schedule", "webhook", "pipeline"],
)
def test_a_definition_of_another_kind_counts_the_records_of_the_trigger_it_replaces(shop, spec):
    shop.write()
    shop.apply()
    shop.jobctl("pause", "ship", code=0)
    shop.produce(1, 2)
    Path("ship.json").write_text(json.dumps(spec | {"name": "ship"}))
    assert shop.apply().count("leaves 2 waiting records") == 1


def stdin_of(shop):
    return shop.state.get(keys.template("ship")).record.stdin


@pytest.mark.parametrize(
    ("spec", "stdin"),
    [
        ({"shell": "cat >> billed"}, "input"),
        ({"shell": "cat $JOBD_INPUT", "stdin": "null"}, "null"),
        ({"type": "container", "image": "alpine", "command": ["cat"]}, "input"),
        ({"type": "container", "image": "alpine", "placement": {"pool": "big"}}, "null"),
        (FUNCTION, "null"),
    ],
)
def test_a_job_gets_its_records_on_standard_input_if_it_can(shop, spec, stdin):
    shop.write(spec)
    assert "unread_batch" not in shop.apply() and stdin_of(shop) == stdin
    Path("ship.json").write_text(shop.jobctl("get", "ship", "--spec", code=0).text)
    shop.call("PUT", "/triggers/ship", yaml.safe_load(Path("ship.json").read_text()))
    assert stdin_of(shop) == stdin


@pytest.mark.parametrize("way", ["its own key", "new-defaults"])
def test_a_job_from_before_the_upgrade_keeps_its_empty_standard_input(shop, way):
    set_level(shop.served, FLOOR)
    shop.write()
    shop.apply()
    set_level(shop.served, SCHEMA)
    shop.write(COMMAND | {"timeout": "1h"})
    shop.apply()
    printed = yaml.safe_load(shop.jobctl("get", "ship", "--spec", code=0).text)
    assert stdin_of(shop) == printed["stdin"] == "null"
    if way == "new-defaults":
        shop.jobctl("new-defaults", "trigger/ship", code=0)
    else:
        shop.write(COMMAND | {"stdin": "input"})
        shop.apply()
    assert stdin_of(shop) == "input"
