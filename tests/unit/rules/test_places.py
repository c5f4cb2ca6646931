"""Saving a definition tells you where it will run. It leaves its usual node only with an alert.

The oracle knows only that rule and its page: what the saving has shown, which nodes may claim each
job, and the alerts. `tests/sim/cluster/usual_nodes.py` has real schedulers and hand-overs, and
`tests/environments/upgrade/test_usual_node.py` the definitions of real older releases.
"""

from __future__ import annotations

import json
from contextlib import nullcontext
from itertools import product
from pathlib import Path
from typing import NamedTuple

import pytest

from actors.core import schedule
from actors.core.job import Ending
from actors.core.server.starting import next_step
from actors.core.server.status import server_named
from actors.core.spec.job_types import JOB_TYPES
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import SCHEMA
from tests.support.crossing import covering, crossed
from tests.unit.memory.topics import topics_of
from tests.unit.rules import starts
from tests.unit.rules.places import ANY, HOUR_MS, MINUTE_MS, NODES, SAVERS, Cluster
from tests.unit.rules.work import on_terminal, open_tasks, set_level

pytestmark = pytest.mark.slow

ONE_OFFS = ("hand", "delay", "sweep", "call", "broadcast", "retry", "resume")
PLACEMENTS = {"none": {}, "pin": {"node": "cloud"}, "spread": {"spread": True}}
DIMENSIONS = {
    "type": starts.TYPES,
    "saver": SAVERS,
    "start": [start for start in starts.STARTS if start not in ONE_OFFS],
    "has_sign": (True, False),
    "placement": (*PLACEMENTS, "pool"),
    "saved_on": ("lone node", *NODES, "laptop"),
    "between": ("nothing", "edit", "drain", "reboot", "absence", "upgrade"),
}
COMMAND = {"type": "command", "cmd": "true"}
BACKUP = COMMAND | {"args": ["/srv/www"]}
LARGE = {"resources": {"cpu": 32}}  # it fits only on the PC
HOURLY = {"trigger": {"cron": "0 * * * *"}}
MOVED = "ran on another node"


class Case(NamedTuple):
    type: str
    saver: str
    start: str
    has_sign: bool
    placement: str
    saved_on: str
    between: str

    @property
    def is_accepted(self):
        files, client = SAVERS[self.saver]
        place = "pool" if self.placement == "pool" else "only node"
        if not starts.Case(self.type, files, self.start, place, client).is_accepted:
            return False
        if self.saver == "deploy":
            return (self.type, self.start) == ("python", "schedule")
        if self.saver == "register":
            is_on_node = self.saved_on != "laptop"
            return self.type == "js" and self.start in ("schedule", "event") and is_on_node
        return True

    @property
    def keys(self):
        address = "host.docker.internal" if "container" in self.type else "localhost"
        sign = {"environment": {"DB": address}} if self.has_sign else {}
        placement = PLACEMENTS.get(self.placement, {"pool": "big"})
        return sign | ({"placement": placement} if placement else {})

    @property
    def has_usual_node(self):
        if self.placement != "none" or self.start == "map":
            return False
        is_command = starts.TYPES[self.type][1]["type"] == "command" and self.start != "consumer"
        return self.has_sign or (is_command and self.saved_on == "lone node")

    @property
    def own_node(self):
        """The node on the saving machine, if a client can state that machine."""
        return self.saved_on if self.saved_on in NODES and self.saver not in ("http", "ui") else ""

    @property
    def place(self):
        if self.has_usual_node:
            return self.own_node or "n1"
        return {"pin": "cloud", "pool": "pool"}.get(self.placement, ANY)


def cases():
    """Most cases have no usual node, so those that have one also cover the values by themselves."""
    accepted = [case for case in map(Case._make, product(*DIMENSIONS.values())) if _counts(case)]
    tied = [case for case in accepted if case.has_usual_node]
    lone = [case for case in tied if not case.has_sign]
    others = [case for case in accepted if not case.has_usual_node]
    return [*crossed(tied), *crossed(lone), *crossed(others), *covering(tied, _node_and_event)]


def _counts(case):
    if case.between == "upgrade" and (case.saved_on != "lone node" or case.start == "hook"):
        return False
    if case.between in ("drain", "reboot", "absence") and not case.has_usual_node:
        return False
    return case.is_accepted


def _node_and_event(case):
    return {(case.saved_on, case.between)}


@pytest.fixture
def make(served, jobctl, caplog, tmp_path, monkeypatch):
    """Return a function that makes the cluster, and says from which machine you work."""
    (project := tmp_path / "project").mkdir()
    monkeypatch.chdir(project)

    def make(saved_on, **options):
        cluster = Cluster(served, jobctl, caplog, **options)
        cluster.use = lambda name: monkeypatch.setattr(
            "jobd.client.endpoints.this_machine", lambda: f"machine-of-{name}", raising=False
        )
        cluster.use("n1" if saved_on == "lone node" else saved_on)
        cluster.script_node = saved_on if saved_on in NODES else "n1"
        cluster.add_alert()
        if saved_on != "lone node":
            cluster.join("cloud", "pc")
        return cluster

    return make


def test_the_cases_have_every_job_type():
    assert {keys["type"] for _, keys in starts.TYPES.values()} == set(JOB_TYPES)


def _happen(cluster, case):
    if case.between == "upgrade":
        set_level(cluster.served, SCHEMA)
        cluster.look()
    if case.saved_on == "lone node":
        cluster.join("cloud", "pc")
    if case.between == "edit":
        cluster.use("cloud")
        cluster.script_node = "cloud"
        Path("main.py").write_text("def run(): return 2\n")
        cluster.save_again()
    cluster.look()
    if case.between == "drain":
        cluster.cordon(case.place)
    if case.between in ("reboot", "absence"):
        if case.start in ("schedule", "backfill"):  # it goes away just before the run
            name = "shop-work" if case.saver == "deploy" else "work"
            cluster.node.clock.time_ms = cluster.node.state.get(keys.schedule(name)).record.next_ms
        cluster.sleep(case.place)
    if case.between == "reboot":
        cluster.while_waiting = lambda: cluster.wake(case.place)


def _play(cluster, case):
    if case.saver == "deploy":
        cluster.submit(case.keys, trigger={"cron": "0 3 * * *"})
        cluster.command("", None, "POST /schedules/shop-work/fire", {})
    else:
        starts.STARTS[case.start].play(cluster, case.keys)


@pytest.mark.parametrize("case", cases(), ids=lambda case: "-".join(map(str, case)))
def test_a_definition_runs_where_its_saving_said_or_alerts(make, served, case):
    with (
        topics_of(served, Path("../topics").absolute())
        if case.start == "consumer"
        else nullcontext()
    ):
        cluster = make(case.saved_on, type_=case.type, saver=case.saver, start=case.start)
        if case.between == "upgrade":
            set_level(served, 10)
        cluster.between = lambda: _happen(cluster, case)
        offered, run = [], cluster.run

        def note_claimants_and_run():
            offered.extend(cluster.claimants(*each) for each in served.do(open_tasks, cluster.node))
            run()

        cluster.run = note_claimants_and_run
        _play(cluster, case)
        cluster.run()
        alerts = [text for text in cluster.look() if MOVED in text]
    assert cluster.claims
    _check_runs(cluster, case, offered, alerts)
    _check_saving(cluster, case)


def _check_saving(cluster, case):
    if case.saved_on == "lone node":
        assert not cluster.place_told()
    else:
        assert cluster.place_told() == case.place, cluster.told
        assert (
            case.placement != "none" or "To pin it, add" in cluster.told or "[unp" in cluster.told
        )
    is_guess = case.has_usual_node and case.saved_on != "lone node" and not case.own_node
    assert ("[unpinned]" in cluster.told) == is_guess, cluster.told


def _check_runs(cluster, case, offered, alerts):
    if not case.has_usual_node:
        assert offered[0] == {ANY: [*NODES], "pool": ["n1"]}.get(case.place, [case.place])
    wait_ms = 10 * MINUTE_MS if case.saved_on == "lone node" else 0
    wait_ms = 24 * HOUR_MS if case.place == "pc" else wait_ms
    moves = case.between in ("drain", "absence") or (case.between == "reboot" and not wait_ms)
    assert len(alerts) == moves
    for ran in cluster.claims:
        assert ("left_usual_node" in ran.notices) == moves
        assert not case.has_usual_node or (ran.node != case.place) == moves
    assert cluster.claims[0].waited_ms == (wait_ms if moves else 0)


# -- the features that meet the usual node


def start(cluster, path="/pipelines/work/trigger"):
    cluster.claims.clear()
    cluster.command("", None, f"POST {path}", {})
    cluster.run()
    return {ran.step: ran.node for ran in cluster.claims}


def pipeline(**steps):
    return {"name": "work", "jobs": steps}


def test_command_steps_stay_with_their_pipeline_where_they_fit(make):
    cluster = make("cloud")
    script = {"type": "js", "code": "export const run = () => 1"}
    steps = pipeline(restart=COMMAND, pull=BACKUP, train=COMMAND | LARGE, mail=script)
    cluster.told = cluster.save(steps)
    told = {step: cluster.place_told(step) for step in steps["jobs"]}
    assert told == {"restart": "cloud", "pull": "cloud", "train": ANY, "mail": ANY}
    for _ in range(2):
        nodes = start(cluster)
        assert [nodes[step] for step in ("restart", "pull", "train")] == ["cloud", "cloud", "pc"]
        assert not any(ran.notices for ran in cluster.claims)
    assert "[unpinned]" not in cluster.told
    assert not cluster.look()


def test_work_that_does_not_fit_the_saving_machine_gets_a_notice_with_its_node(make):
    cluster = make("cloud")
    cluster.told = cluster.save({"name": "work", "trigger": "manual"} | BACKUP | LARGE)
    assert cluster.place_told() == "pc"
    assert "doesn't fit on cloud" in cluster.told
    assert "[unpinned]" in cluster.told


def test_a_command_that_never_fitted_its_lone_node_has_no_usual_node(make):
    cluster = make("lone node")
    cluster.save({"name": "work", "trigger": "manual"} | COMMAND | LARGE)
    cluster.look()
    cluster.join("cloud", "pc")
    assert start(cluster, "/triggers/work/fire") == {"": "pc"}
    assert (cluster.claims[0].notices, cluster.look(), cluster.attention()) == ([], [], [])


@pytest.mark.parametrize("edit", [COMMAND, BACKUP | HOURLY, BACKUP | {"args": ["/mnt"]}])
def test_saving_again_never_changes_the_node(make, edit):
    cluster = make("cloud")
    cluster.save({"name": "work", "trigger": "manual"} | BACKUP)
    cluster.use("pc")
    cluster.told = cluster.save({"name": "work", "trigger": "manual"} | edit)
    cluster.look()
    assert cluster.place_told() == "cloud"
    kind = "schedules" if "trigger" in edit else "triggers"
    assert start(cluster, f"/{kind}/work/fire") == {"": "cloud"}


def test_a_first_success_elsewhere_does_not_change_the_node(make):
    cluster = make("cloud")
    cluster.told = cluster.save({"name": "work", "trigger": "manual"} | BACKUP)
    cluster.sleep("cloud")
    cluster.command("", None, "POST /triggers/work/fire", {})
    ((job_id, _),) = cluster.served.do(open_tasks, cluster.node)
    attempt = cluster.served.do(cluster.node.start, job_id)
    cluster.wake("cloud")
    cluster.look()
    cluster.served.do(cluster.node.end, attempt, Ending("succeeded", "exit", 0))
    assert start(cluster, "/triggers/work/fire") == {"": "cloud"}


@pytest.mark.parametrize("saved_on", ["lone node", "pc"])
@pytest.mark.parametrize("is_hook", [False, True])
def test_a_path_in_a_sent_script_gets_a_warning_unless_the_work_stays(make, saved_on, is_hook):
    cluster = make(saved_on)
    Path("backup.sh").write_text("rsync -a /srv/www nas:")
    job = {"name": "work", "type": "command", "cmd": "./backup.sh", "files": ["backup.sh"]}
    spec = {"name": "work", "on": "tick", "job": job} if is_hook else job | HOURLY
    told = [cluster.save(spec)]
    cluster.join(cluster.node.new_id())
    told.append(cluster.save(spec))
    assert ["[machine_in_script]" in each for each in told] == [saved_on == "pc"] * 2


def test_the_reminder_prints_the_line_that_spreads_a_command(make):
    cluster = make("lone node")
    cluster.save({"name": "work"} | COMMAND | HOURLY)
    cluster.join("pc")
    cluster.look()
    (item,) = cluster.attention()
    assert "`placement: {spread: true}`" in item
    cluster.save({"name": "work", "placement": {"spread": True}} | COMMAND | HOURLY)
    cluster.look()
    assert not cluster.attention()
    assert start(cluster, "/schedules/work/fire") == {"": "pc"}


@pytest.mark.parametrize("kind", ["job", "pipeline"])
def test_an_older_command_that_has_succeeded_on_several_nodes_keeps_spreading(make, kind):
    cluster = make("lone node")
    set_level(cluster.served, 10)
    cluster.save(pipeline(a=COMMAND) if kind == "pipeline" else {"name": "work"} | COMMAND | HOURLY)
    path = "/pipelines/work/trigger" if kind == "pipeline" else "/schedules/work/fire"
    start(cluster, path)
    cluster.node.clock.time_ms += MINUTE_MS
    cluster.join(pc := cluster.node.new_id())
    cluster.cordon("n1")
    assert [*start(cluster, path).values()] == [pc]
    cluster.look()
    set_level(cluster.served, SCHEMA)
    cluster.look()
    assert [*start(cluster, path).values()] == [pc]
    assert (cluster.claims[0].waited_ms, cluster.claims[0].notices) == (0, [])
    assert not [item for item in cluster.attention() if "work" in item]


@pytest.mark.parametrize("is_saved_again", [False, True])
def test_a_command_of_a_cluster_stays_free_through_a_restore(make, is_saved_again):
    cluster = make("cloud")
    cluster.save(spec := {"name": "work", "trigger": "manual"} | COMMAND)
    gone = tuple((keys.node(name), None) for name in ("cloud", "pc"))
    cluster.served.do(cluster.node.commit, Txn((), gone))
    cluster.node.workers = ()
    cluster.look()
    if is_saved_again:  # on a lone node
        cluster.save(spec | {"args": ["-v"]})
    cluster.join("new")
    assert start(cluster, "/triggers/work/fire") == {"": "n1" if is_saved_again else "new"}


def test_before_all_nodes_are_upgraded_the_saving_promises_nothing(make):
    cluster = make("pc")
    set_level(cluster.served, 10)
    cluster.told = cluster.save({"name": "work"} | BACKUP | HOURLY)
    assert cluster.place_told() == ANY
    assert "[unpinned]" in cluster.told


def test_an_older_definition_does_not_wait_for_its_worker(make):
    cluster = make("pc")
    set_level(cluster.served, 10)
    cluster.save(spec := {"name": "work"} | BACKUP | HOURLY)
    cluster.cordon("cloud")
    assert start(cluster, "/schedules/work/fire") == {"": "pc"}
    set_level(cluster.served, SCHEMA)
    cluster.told = cluster.save(spec | {"args": ["/mnt"]})
    assert cluster.place_told() == "pc"
    cluster.sleep("pc")
    assert start(cluster, "/schedules/work/fire") == {"": "n1"}
    assert cluster.claims[0].waited_ms == 0


@pytest.mark.parametrize("kind", ["job", "pipeline"])
def test_status_shows_the_night_of_a_worker_and_nobody_is_alerted(make, jobctl, kind):
    cluster = make("pc")
    steps = pipeline(a=BACKUP, b=COMMAND) | {"schedule": HOURLY["trigger"]}
    cluster.told = cluster.save(steps if kind == "pipeline" else {"name": "work"} | BACKUP | HOURLY)
    cluster.sleep("pc")
    for _ in range(4):
        cluster.node.clock.time_ms = cluster.node.state.get(keys.schedule("work")).record.next_ms
        while cluster.decide(
            lambda state, now_ms: schedule.due(state, keys.schedule("work"), now_ms=now_ms)
        ):
            pass
        cluster.served.do(open_tasks, cluster.node)
        assert not [text for text in cluster.look() if "work" in text]
    (item,) = [item for item in cluster.attention() if item.startswith("work")]
    assert "usual node pc" in item
    assert "3 runs" in item
    assert "`placement: {spread: true}`" in item
    assert "3 runs" in on_terminal(jobctl, "status")
    cluster.node.clock.time_ms += MINUTE_MS
    assert [item for item in cluster.attention() if "19h 59m" in item]
    cluster.wake("pc")
    assert not [text for text in cluster.look() if "work" in text]
    cluster.run()
    assert {ran.node for ran in cluster.claims} == {"pc"}
    assert not [item for item in cluster.attention() if item.startswith("work")]


@pytest.mark.parametrize("kind", ["job", "pipeline"])
@pytest.mark.parametrize("edits", ["spread", "pin", "pin, spread", "spread, undo"])
def test_spread_ends_the_wait_for_a_worker_with_an_alert(make, kind, edits):
    cluster = make("pc")
    placements = {"spread": {"spread": True}, "pin": {"node": "pc"}}

    def save(edit):
        job = BACKUP | ({"placement": placements[edit]} if edit in placements else {})
        saved = {"name": "work", "trigger": "manual"} | job
        cluster.save(pipeline(a=job) if kind == "pipeline" else saved)

    save("")
    cluster.sleep("pc")
    path = "/pipelines/work/trigger" if kind == "pipeline" else "/triggers/work/fire"
    cluster.http(f"POST {path}", {})
    ((job_id, _),) = cluster.served.do(open_tasks, cluster.node)
    for edit in edits.split(", "):
        save(edit)
        cluster.look()
    is_free = edits.endswith("spread")
    assert bool(cluster.served.do(cluster.claimants, job_id)) == is_free
    assert any("is unavailable" in item for item in cluster.attention()) != is_free
    if is_free:
        cluster.run()
        assert [text for text in cluster.look() if "instead of its usual node pc" in text]


@pytest.mark.parametrize("resume", [False, True])
def test_a_retry_or_a_resume_of_a_saved_command_stays(make, resume):
    cluster = make("lone node")
    cluster.save({"name": "work", "trigger": "manual", "checkpoint": {}} | COMMAND)
    cluster.join("cloud", "pc")
    cluster.end = lambda _: Ending("failed", "exit", 1, has_saved=True)
    start(cluster, "/triggers/work/fire")
    again = f"/jobs/{cluster.ran[-1]}/retry?resume={json.dumps(resume)}"
    assert start(cluster, again) == {"": "n1"}


def test_a_rerun_stays_with_the_steps_that_have_moved(make):
    cluster = make("cloud")
    cluster.told = cluster.save(pipeline(a=COMMAND, b=BACKUP | {"needs": ["a"]}))
    cluster.sleep("cloud")
    endings = iter([Ending("succeeded", "exit", 0), Ending("failed", "exit", 1)])
    cluster.end = lambda _: next(endings, Ending("succeeded", "exit", 0))
    moved = start(cluster)
    assert moved["a"] == moved["b"]
    cluster.wake("cloud")
    run = cluster.node.state.get(keys.job(cluster.ran[-1])).record.run
    assert start(cluster, f"/runs/{run}/rerun") == {"b": moved["a"]}
    assert start(cluster) == {"a": "cloud", "b": "cloud"}


def test_a_sub_pipeline_runs_where_its_own_saving_said(make):
    cluster = make("pc")
    cluster.save(pipeline(inner=BACKUP) | {"name": "child"})
    cluster.use("cloud")
    cluster.told = cluster.save(pipeline(a=BACKUP, b={"pipeline": "child", "needs": ["a"]}))
    assert "where the pipeline child runs (step b)" in cluster.told
    assert start(cluster) == {"a": "cloud", "inner": "pc"}
    assert not any(ran.notices for ran in cluster.claims)


def test_a_saved_server_stays_on_its_lone_node(make):
    cluster = make("lone node")
    cluster.save({"name": "work", "trigger": {"serve": {"port": 8000}}} | COMMAND)
    cluster.join("cloud", "pc")
    request = {"awaited": "", "caller": "", "new_id": cluster.node.new_id}
    cluster.decide(
        lambda state, now_ms: next_step(
            state, server_named(state, "work"), now_ms=now_ms, **request
        )
    )
    ((job_id, _),) = cluster.served.do(open_tasks, cluster.node)
    assert cluster.claimants(job_id) == ["n1"]


@pytest.mark.parametrize("files", [(), ("--workspace", ".")])
def test_one_off_work_with_a_saved_command_s_name_has_no_usual_node(make, files):
    cluster = make("lone node")
    cluster.save({"name": "work", "trigger": "manual"} | COMMAND)
    cluster.join("cloud", "pc")
    cluster.jobctl("job", "create", "work", *files, "--", "false")
    cluster.end = lambda _: Ending("failed", "exit", 1)
    cluster.run()
    start(cluster, f"/jobs/{cluster.ran[-1]}/retry")
    assert "n1" not in {ran.node for ran in cluster.claims}
    assert not any("left_usual_node" in ran.notices for ran in cluster.claims)


def test_a_saved_fan_out_uses_a_new_node(make):
    cluster = make("lone node")
    cluster.save({"name": "work", "trigger": "manual", "tasks": 2} | BACKUP)
    cluster.join("cloud", "pc")
    cluster.command("", None, "POST /triggers/work/fire", {})
    tasks = cluster.served.do(open_tasks, cluster.node)
    assert [cluster.claimants(*task) for task in tasks] == [[*NODES]] * 2


def test_a_lone_node_shows_no_usual_node_for_an_ordinary_command(make, jobctl):
    cluster = make("lone node")
    cluster.save({"name": "work"} | COMMAND | HOURLY)
    start(cluster, "/schedules/work/fire")
    cluster.look()
    assert "usual_node" not in jobctl("get", "schedule/work", code=0).text
    cluster.join("pc")
    assert "usual_node" in jobctl("get", "schedule/work", code=0).text


def test_scripts_get_the_released_output(make, jobctl):
    make("pc")
    made = jobctl("job", "create", "work", "--every", "1h", "-o", "json", "--", "true", code=0)
    assert json.loads(made.text).keys() == {"id", "idempotency_key", "defined"}
    assert "--node" in made.both
    assert "runs_on" not in jobctl("get", "schedule/work", code=0).text
