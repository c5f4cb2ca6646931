"""Adding a machine moves nothing, and saving says where work will run.

The twin plays each story on a lone node, and again while a second node joins. The other oracle
knows only what the saving has shown, which nodes may claim each job, and the alerts.
`tests/sim/cluster/usual_nodes.py` has real schedulers and hand-overs, and
`tests/environments/seeds/test_old_places.py` the definitions of real older releases.
"""

from __future__ import annotations

import json
import re
from contextlib import nullcontext, suppress
from itertools import product
from pathlib import Path
from typing import NamedTuple

import click
import msgspec
import pytest

from actors.core import schedule
from actors.core.job import Ending
from actors.core.scheduling.waiting import WaitingWork
from actors.core.security.job_token import job_token
from actors.core.server.starting import next_step
from actors.core.server.status import server_named
from actors.core.spec.job_types import JOB_TYPES
from actors.core.store.txn import Txn
from actors.core.text.placement_advice import spread_advice
from actors.model import keys
from actors.model.codec import decode
from actors.model.job import Job
from actors.model.usual_node import UsualNode
from tests.support.crossing import covering, crossed
from tests.support.jobctl import InProcess
from tests.unit.http.facade import facade
from tests.unit.memory.topics import topics_of
from tests.unit.rules import starts
from tests.unit.rules.places import (
    ANY,
    FUNCTION,
    HOUR_MS,
    MINUTE_MS,
    NODES,
    REMINDER,
    SAVERS,
    Cluster,
)
from tests.unit.rules.work import change, on_terminal, open_tasks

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
SCRIPT = {"type": "js", "code": "export const run = () => 1"}
MANUAL = {"name": "work", "trigger": "manual"}
SPREAD = {"placement": {"spread": True}}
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
        if self.placement != "none":
            return False
        return self.saved_on == "lone node" or (self.has_sign and self.start != "map")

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
    if (case.saved_on, case.between, case.placement) == ("lone node", "nothing", "none"):
        return False  # the twin plays these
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


# -- the twin


def _saved_fan_out(cluster, more):
    starts.STARTS["start"].play(cluster, more | {"tasks": 3})


def _called_by_name(cluster, more):
    cluster.deploy(more)
    cluster.between()
    for _ in range(3):
        cluster.http("POST /apps/shop/functions/run", {})


def _called_with_code(cluster, more):
    """Such a call has options that a call by name can't have."""
    cluster.deploy(more)
    cluster.between()
    for _ in range(3):
        cluster.http("POST /jobs", FUNCTION | more | {"labels": {"jobd.app": "shop"}})


def _scheduled_by_app(cluster, more):
    cluster.deploy(more, FUNCTION | more | {"name": "shop-work"} | HOURLY)
    cluster.between()
    cluster.http("POST /schedules/shop-work/fire", {})


def _mapped_over_pipeline(cluster, more):
    cluster.save(pipeline(inner=cluster.uploaded(cluster.spec(more))) | {"name": "child"})
    cluster.save(pipeline(a={"pipeline": "child", "map": {"over": [{}, {}, {}]}}))
    cluster.between()
    cluster.http("POST /pipelines/work/trigger", {})


def _served(cluster, more):
    """A server that has stopped starts again for the next request."""
    if cluster.case.type == "python":
        Path("main.py").write_text("class run: ...\n")
    cluster.submit(more, trigger={"serve": {} if cluster.case.type == "python" else {"port": 8000}})
    request = {"awaited": "", "caller": "", "new_id": cluster.node.new_id}
    for _ in range(2):
        assert cluster.decide(
            lambda state, now_ms: next_step(
                state, server_named(state, "work"), now_ms=now_ms, **request
            )
        )
        cluster.run()
        cluster.node.clock.time_ms += 10 * MINUTE_MS  # the backoff of a start that wasn't ready


def _with_children(play_parent):
    def play(cluster, more):
        child = cluster.uploaded(cluster.spec(more))
        cluster.with_descendants(child | {"name": "child"}, child | {"name": "grandchild"})
        play_parent(cluster, {})
        cluster.run()
        assert len(cluster.claims) >= 3

    return play


PARENTS = ("start", "schedule", "event", "webhook", "hook", "consumer", "step", "map")
CHILDREN = {f"child of {start}": _with_children(starts.STARTS[start].play) for start in PARENTS}
STORIES_OF_APPS = {
    "child of a call": _with_children(_called_by_name),
    "call by name": _called_by_name,
    "call with code": _called_with_code,
    "app's schedule": _scheduled_by_app,
}
STORIES = {
    **{start: starts.STARTS[start].play for start in DIMENSIONS["start"]},
    "fan-out": _saved_fan_out,
    "server": _served,
    "map of pipelines": _mapped_over_pipeline,
    **CHILDREN,
    **STORIES_OF_APPS,
}
WITH_SEVERAL_JOBS = ("map", "fan-out", "map of pipelines", "call by name", "call with code")


class Twin(NamedTuple):
    type: str
    story: str
    has_sign: bool
    joins: str

    @property
    def is_possible(self):
        if self.story in STORIES_OF_APPS and self.type != "python":
            return False
        if self.story in CHILDREN and self.story != "child of start" and self.type != "js":
            return False  # a parent's way of starting is independent of its child's type
        if self.story == "server":
            return JOB_TYPES[starts.TYPES[self.type][1]["type"]].listens
        has_several_jobs = self.story in WITH_SEVERAL_JOBS or self.story.startswith("child")
        return self.joins != "after one job" or has_several_jobs


def twins():
    moments = ("after saving", "while queued", "after one job")
    every = map(Twin._make, product(starts.TYPES, STORIES, (False, True), moments))
    possible = [twin for twin in every if twin.is_possible]
    # A sign could hide that work without one moves.
    unsigned = covering([twin for twin in possible if not twin.has_sign])
    chosen = [*unsigned, *crossed([twin for twin in possible if twin.has_sign])]
    quick = Twin("python", "schedule", False, "after saving")
    return [
        quick,
        *(pytest.param(twin, marks=pytest.mark.slow) for twin in chosen if twin != quick),
    ]


def _seen_in(twin, cluster, *, joins):
    """Play a story, and return what you can see afterwards. Each job leaves a file on its node."""

    def join_at(moment):
        if joins and twin.joins == moment and not cluster.node.workers:
            cluster.join("pc")
        cluster.look()

    cluster.between = lambda: join_at("after saving")
    cluster.before_claim = lambda: join_at("after one job" if cluster.claims else "while queued")
    address = "host.docker.internal" if "container" in twin.type else "localhost"
    STORIES[twin.story](cluster, {"environment": {"DB": address}} if twin.has_sign else {})
    cluster.run()
    assert cluster.claims
    assert bool(cluster.node.workers) == joins
    # On a busy machine, the in-memory node logs its slow steps beside the client's warnings.
    warnings = re.findall(r"warning: (?!.*blocked the event loop).*", "\n".join(cluster.said))
    return {"jobs": cluster.claims, "alerts": cluster.look(), "warnings": warnings}


@pytest.mark.parametrize("twin", twins(), ids=lambda twin: "-".join(map(str, twin)))
def test_a_second_node_changes_nothing_but_one_reminder(
    twin, capfdbinary, caplog, tmp_path, monkeypatch
):
    seen, listed = {}, {}
    for joins in (False, True):
        (project := tmp_path / str(joins) / "project").mkdir(parents=True)
        monkeypatch.chdir(project)
        with facade() as served, _topics_for(served, twin.story):
            monkeypatch.setenv("JOBD_URL", served.url)
            monkeypatch.setenv("JOBD_TOKEN", served.token)
            jobctl = InProcess(capfdbinary)
            cluster = Cluster(served, jobctl, caplog, type_=twin.type, saver="library")
            cluster.add_alert()
            seen[joins], listed[joins] = _seen_in(twin, cluster, joins=joins), cluster.attention()
    assert seen[True] == seen[False]
    (reminder,) = (item for item in listed[True] if item not in listed[False])
    assert reminder.startswith(f"n1 {REMINDER}")
    assert ("shop" if twin.story in STORIES_OF_APPS else "work") in reminder.partition(":")[2]


def _topics_for(served, start):
    has_topic = start.endswith("consumer")
    return topics_of(served, Path("../topics").absolute()) if has_topic else nullcontext()


# -- what the saving says


def _happen(cluster, case):
    if case.between == "upgrade":
        cluster.forget_usual_nodes()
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


@pytest.mark.slow
@pytest.mark.parametrize("case", cases(), ids=lambda case: "-".join(map(str, case)))
def test_a_definition_runs_where_its_saving_said_or_alerts(make, served, case):
    with _topics_for(served, case.start):
        cluster = make(case.saved_on, type_=case.type, saver=case.saver, start=case.start)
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


@pytest.mark.slow
def test_command_steps_stay_with_their_pipeline_where_they_fit(make):
    cluster = make("cloud")
    steps = pipeline(restart=COMMAND, pull=BACKUP, train=COMMAND | LARGE, mail=SCRIPT)
    cluster.told = cluster.save(steps)
    told = {step: cluster.place_told(step) for step in steps["jobs"]}
    assert told == {"restart": "cloud", "pull": "cloud", "train": "pc", "mail": ANY}
    for _ in range(2):
        nodes = start(cluster)
        assert [nodes[step] for step in ("restart", "pull", "train")] == ["cloud", "cloud", "pc"]
        assert not any(ran.notices for ran in cluster.claims)
    assert "[unpinned]" not in cluster.told
    assert not cluster.look()


@pytest.mark.slow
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


@pytest.mark.slow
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


@pytest.mark.slow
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


@pytest.mark.slow
@pytest.mark.parametrize(("type_", "module"), [("js", "poll.js"), ("python", "poll.py")])
@pytest.mark.parametrize("size_bytes", [0, 50_000])
def test_a_script_that_is_too_large_to_keep_its_node_gets_a_warning(
    make, type_, module, size_bytes
):
    cluster = make("pc")
    Path(module).write_text(f"url = 'http://127.0.0.1/'\npadding = '{'x' * size_bytes}'\n")
    told = cluster.save({"name": "work", "type": type_, "module": module} | HOURLY)
    runs_on = cluster.served.api("GET", "/schedules/work").json["runs_on"]
    assert ("[machine_in_script]" in told) == bool(size_bytes) == (not runs_on["usual_node"])


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["job", "pipeline"])
def test_an_older_command_that_has_succeeded_on_several_nodes_keeps_spreading(make, kind):
    cluster = make("lone node")
    cluster.save(pipeline(a=COMMAND) if kind == "pipeline" else {"name": "work"} | COMMAND | HOURLY)
    cluster.forget_usual_nodes()
    path = "/pipelines/work/trigger" if kind == "pipeline" else "/schedules/work/fire"
    start(cluster, path)
    cluster.node.clock.time_ms += MINUTE_MS
    cluster.join(pc := cluster.node.new_id())
    cluster.cordon("n1")
    assert [*start(cluster, path).values()] == [pc]
    cluster.look()
    assert [*start(cluster, path).values()] == [pc]
    assert (cluster.claims[0].waited_ms, cluster.claims[0].notices) == (0, [])
    assert not [item for item in cluster.attention() if "work" in item]


@pytest.mark.slow
def test_an_older_definition_does_not_wait_for_its_worker(make):
    cluster = make("pc")
    cluster.save(spec := {"name": "work"} | BACKUP | HOURLY)
    cluster.put_usual_node(keys.schedule("work"))
    cluster.cordon("cloud")
    assert start(cluster, "/schedules/work/fire") == {"": "pc"}
    cluster.told = cluster.save(spec | {"args": ["/mnt"]})
    assert cluster.place_told() == "pc"
    cluster.sleep("pc")
    assert start(cluster, "/schedules/work/fire") == {"": "n1"}
    assert cluster.claims[0].waited_ms == 0


@pytest.mark.slow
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


@pytest.mark.slow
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


@pytest.mark.slow
@pytest.mark.parametrize("resume", [False, True])
def test_a_retry_or_a_resume_of_a_saved_command_stays(make, resume):
    cluster = make("lone node")
    cluster.save({"name": "work", "trigger": "manual", "checkpoint": {}} | COMMAND)
    cluster.join("cloud", "pc")
    cluster.end = lambda _: Ending("failed", "exit", 1, has_saved=True)
    start(cluster, "/triggers/work/fire")
    again = f"/jobs/{cluster.ran[-1]}/retry?resume={json.dumps(resume)}"
    assert start(cluster, again) == {"": "n1"}


@pytest.mark.slow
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


@pytest.mark.slow
def test_a_sub_pipeline_runs_where_its_own_saving_said(make):
    cluster = make("pc")
    cluster.save(pipeline(inner=BACKUP) | {"name": "child"})
    cluster.use("cloud")
    cluster.told = cluster.save(pipeline(a=BACKUP, b={"pipeline": "child", "needs": ["a"]}))
    assert "where the pipeline child runs (step b)" in cluster.told
    assert start(cluster) == {"a": "cloud", "inner": "pc"}
    assert not any(ran.notices for ran in cluster.claims)


@pytest.mark.slow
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


@pytest.mark.slow
def test_a_lone_node_shows_no_usual_node_for_an_ordinary_command(make, jobctl):
    cluster = make("lone node")
    cluster.save({"name": "work"} | COMMAND | HOURLY)
    start(cluster, "/schedules/work/fire")
    cluster.look()
    assert "usual_node" not in jobctl("get", "schedule/work", code=0).text
    cluster.join("pc")
    assert "usual_node" in jobctl("get", "schedule/work", code=0).text


@pytest.mark.slow
def test_scripts_get_the_released_output(make, jobctl):
    make("pc")
    made = jobctl("job", "create", "work", "--every", "1h", "-o", "json", "--", "true", code=0)
    assert json.loads(made.text).keys() == {"id", "idempotency_key", "defined"}
    assert "--node" in made.both
    assert "runs_on" not in jobctl("get", "schedule/work", code=0).text


# -- the work of a lone node


def call(cluster, function="run"):
    cluster.claims.clear()
    cluster.http(f"POST /apps/shop/functions/{function}", {})
    cluster.run()
    return cluster.claims[0]


# How to save each kind of work with some keys, and the request that starts it.
# The record with which a lone node of 0.8.0 has kept the commands of a definition.
OF_COMMANDS = {"node": "n1", "name": "n1", "is_settled": True, "was_alone": True}
KINDS = {
    "job": (lambda cluster, more: cluster.save(MANUAL | SCRIPT | more), "/triggers/work/fire"),
    "fan-out": (
        lambda cluster, more: cluster.save(MANUAL | COMMAND | {"tasks": 2} | more),
        "/triggers/work/fire",
    ),
    "map": (
        lambda cluster, more: cluster.save(pipeline(a=COMMAND | {"map": {"over": [1, 2]}} | more)),
        "/pipelines/work/trigger",
    ),
    "app": (Cluster.deploy, "/apps/shop/functions/run"),
}


def run_once(cluster, kind):
    """Return the nodes, the longest wait, whether the last job has a warning, and the alerts."""
    start(cluster, KINDS[kind][1])
    alerts = [text for text in cluster.look() if MOVED in text]
    has_warning = "left_usual_node" in cluster.claims[-1].notices
    waited_ms = max(ran.waited_ms for ran in cluster.claims)
    return {ran.node for ran in cluster.claims}, waited_ms, has_warning, len(alerts)


def is_free(cluster, kind):
    cluster.http(f"POST {KINDS[kind][1]}", {})
    claimants = cluster.claimants(*cluster.served.do(open_tasks, cluster.node)[0])
    cluster.run()
    return claimants == ["n1", *cluster.node.workers]


def restore(cluster):
    """Leave one node, and the sessions of the others."""
    gone = tuple((keys.node(name), None) for name in cluster.node.workers)
    cluster.served.do(cluster.node.commit, Txn((), gone))
    cluster.node.workers = ()
    cluster.look()


@pytest.mark.slow
@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("has_fitted", [False, True])
def test_work_that_does_not_fit_alerts_only_if_it_has_fitted(make, kind, has_fitted):
    cluster, (save, _) = make("lone node"), KINDS[kind]
    save(cluster, {} if has_fitted else LARGE)
    cluster.join("cloud", "pc")
    cluster.look()
    told = save(cluster, LARGE | {"description": "large"})
    assert "runs on pc, the only node that fits" in told
    assert ("doesn't fit on its usual node n1" in told) == has_fitted
    assert run_once(cluster, kind) == ({"pc"}, 0, has_fitted, has_fitted)
    assert run_once(cluster, kind) == ({"pc"}, 0, has_fitted, 0)
    assert bool(cluster.attention()) == has_fitted
    save(cluster, LARGE | {"placement": {"node": "pc"}})  # as the warning advises
    assert run_once(cluster, kind) == ({"pc"}, 0, False, 0)


@pytest.mark.slow
@pytest.mark.parametrize("kind", KINDS)
def test_work_waits_ten_minutes_for_its_node_and_returns(make, kind):
    cluster = make("lone node")
    KINDS[kind][0](cluster, {})
    cluster.join("pc")
    cluster.look()
    cluster.cordon("n1")
    assert run_once(cluster, kind) == ({"pc"}, 10 * MINUTE_MS, True, 1)
    assert run_once(cluster, kind) == ({"pc"}, 0, True, 0)
    cluster.served.do(lambda: change(cluster.node, keys.node("n1"), cordoned=False))
    assert run_once(cluster, kind) == ({"n1"}, 0, False, 0)


@pytest.mark.slow
@pytest.mark.parametrize("kind", KINDS)
def test_work_leaves_a_removed_node_with_one_alert(make, kind):
    cluster = make("lone node")
    KINDS[kind][0](cluster, {})
    cluster.join("pc")
    cluster.look()
    gone = (keys.node("n1"), None), (keys.session("n1"), None)
    cluster.http(f"POST {KINDS[kind][1]}", {})
    cluster.served.do(open_tasks, cluster.node)
    cluster.served.do(cluster.node.commit, Txn((), gone))
    cluster.run()
    assert len([text for text in cluster.look() if "had been removed" in text]) == 1
    assert run_once(cluster, kind) == ({"pc"}, 0, False, 0)


@pytest.mark.slow
@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("past", ["nothing", "a run", "a sign", "a later cordon"])
def test_a_cordoned_node_keeps_only_work_that_has_run_there_or_has_a_sign(make, kind, past):
    cluster = make("lone node")
    KINDS[kind][0](cluster, {"environment": {"DB": "localhost"}} if past == "a sign" else {})
    if past == "a run":
        run_once(cluster, kind)
    if past != "a later cordon":
        cluster.cordon("n1")
    cluster.look()
    cluster.join("pc")
    cluster.cordon("n1")
    cluster.look()
    is_kept = past != "nothing"
    assert run_once(cluster, kind) == ({"pc"}, 10 * MINUTE_MS if is_kept else 0, is_kept, is_kept)


@pytest.mark.slow
@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize(
    "steps", ["upgrade, join", "join, upgrade", "join, restore, upgrade, join"]
)
def test_an_upgrade_changes_the_place_of_nothing(make, kind, steps):
    cluster = make("lone node")
    KINDS[kind][0](cluster, {})
    actions = {
        "upgrade": cluster.forget_usual_nodes,
        "join": lambda: cluster.join("pc"),
        "restore": lambda: restore(cluster),
    }
    for step in steps.split(", "):
        actions[step]()
        cluster.look()
    assert is_free(cluster, kind) == steps.startswith("join")


@pytest.mark.slow
def test_the_commands_of_0_8_0_keep_their_usual_node_and_its_other_steps_stay_free(make):
    cluster = make("lone node")
    cluster.save(steps := pipeline(a=COMMAND, b=SCRIPT))
    cluster.put_usual_node(keys.pipeline("work"), **OF_COMMANDS)
    cluster.join("pc")
    cluster.look()
    cluster.told = cluster.save(steps | {"description": "edited"})
    assert [cluster.place_told(step) for step in "ab"] == ["n1", ANY]
    cluster.told = ""  # so each job runs away from n1 if it may
    assert start(cluster) == {"a": "n1", "b": "pc"}
    assert "stays there: work (in part)." in cluster.attention()[0]


def test_a_usual_node_of_0_8_0_opens():
    fields = ["n", "box", True, True, 0, [], None, [], [], False, True, ""]
    assert decode("usual", bytes([11]) + msgspec.msgpack.encode(fields)) == UsualNode(
        node="n", name="box", is_settled=True, was_alone=True, waits_for_worker=True
    )


@pytest.mark.slow
@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("is_saved_again", [False, True])
def test_the_work_of_a_cluster_stays_free_through_a_restore(make, kind, is_saved_again):
    cluster = make("cloud")
    KINDS[kind][0](cluster, {})
    restore(cluster)
    if is_saved_again:  # while the other nodes have yet to be adopted
        KINDS[kind][0](cluster, {"description": "edited"})
    cluster.join("new")
    assert is_free(cluster, kind)


@pytest.mark.slow
@pytest.mark.parametrize("is_restored", [False, True])
def test_an_app_that_has_spread_stays_spread_through_a_rollback(make, is_restored):
    cluster, nightly = make("lone node"), FUNCTION | {"name": "shop-work"} | HOURLY
    cluster.deploy({}, nightly)
    cluster.join("pc")
    cluster.deploy(SPREAD, nightly | SPREAD)
    if is_restored:
        restore(cluster)
    cluster.http("POST /apps/shop/rollback", {"version": 1})
    cluster.finish_deploy()
    if is_restored:
        cluster.join("pc")
    cluster.look()
    assert call(cluster).node == "pc"
    assert start(cluster, "/schedules/shop-work/fire") == {"": "pc"}


@pytest.mark.slow
def test_later_functions_schedules_and_callers_stay_with_their_app(make):
    cluster = make("lone node")
    cluster.deploy({})
    cluster.join("cloud", "pc")
    cluster.use("pc")
    nightly = FUNCTION | {"name": "shop-work", "cwd": "/srv"} | HOURLY
    told = cluster.deploy({}, nightly, new={}, train=LARGE)
    assert "shop runs on its usual node n1 (run, new, shop-work) and on pc, the only" in told
    assert [call(cluster, name)[1:] for name in ("new", "train")] == [("n1", 0, []), ("pc", 0, [])]
    assert start(cluster, "/schedules/shop-work/fire") == {"": "n1"}
    cluster.told = cluster.save(pipeline(a={"type": "python", "deployed": "shop/new"}))
    assert cluster.place_told() == "n1"
    assert start(cluster) == {"a": "n1"}
    assert not cluster.look()


@pytest.mark.slow
def test_a_queue_from_before_the_join_is_offered_only_to_its_node(make):
    cluster = make("lone node")
    cluster.deploy({})
    job_id = cluster.http("POST /apps/shop/functions/run", {})["id"]
    state = cluster.node.state
    waiting = WaitingWork(state, cluster.node.clock.now_ms, claiming=(), lending=())
    waiting.fill(state)
    cluster.join("pc")
    waiting.nodes_changed()
    waiting.revisit()
    assert waiting.wanted(job_id, 0).placement.node == "n1"


# -- the children of that work

CHILD = FUNCTION | {"name": "child", "function": "part"}


def family(cluster, *descendants, kind="job"):
    """Start saved work, and return the claims of its last descendant and the alerts of moves."""
    cluster.with_descendants(*descendants)
    start(cluster, KINDS[kind][1])
    return cluster.claims[-1][1:], len([text for text in cluster.look() if MOVED in text])


STAYED, FREE = (("n1", 0, []), 0), (("pc", 0, []), 0)


@pytest.fixture
def joined(make):
    """Return a cluster whose saved job is from its lone node."""
    cluster = make("lone node")
    cluster.save(MANUAL | SCRIPT)
    cluster.join("pc")
    cluster.look()
    return cluster


@pytest.mark.slow
@pytest.mark.parametrize("kind", KINDS)
def test_the_line_that_spreads_work_spreads_its_children(make, kind):
    cluster = make("lone node")
    KINDS[kind][0](cluster, {})
    cluster.join("pc")
    undeployed = CHILD | {"labels": {"jobd.app": "undeployed"}}
    family(cluster, undeployed, kind=kind)
    assert {ran.node for ran in cluster.claims} == {"n1"}
    KINDS[kind][0](cluster, SPREAD)
    cluster.http(f"POST {KINDS[kind][1]}", {})
    attempt = cluster.served.do(cluster.node.start, *cluster.served.do(open_tasks, cluster.node)[0])
    assert cluster.claimants(cluster.submit_from(attempt, undeployed)) == ["n1", "pc"]


@pytest.mark.slow
def test_a_child_s_own_placement_holds_for_its_children(joined):
    assert family(joined, CHILD | {"placement": {"node": "pc"}}) == FREE
    joined.with_descendants(CHILD | {"placement": {"node": "n1"}}, CHILD)
    seen = []
    joined.before_claim = lambda: seen.append(joined.claimants(*joined._queued()[-1]))
    start(joined, KINDS["job"][1])
    assert seen[-1] == ["n1", "pc"]


@pytest.mark.slow
@pytest.mark.parametrize("has_fitted", [False, True])
def test_a_child_that_does_not_fit_alerts_only_if_it_has_fitted(make, has_fitted):
    cluster = make("lone node")
    cluster.save(MANUAL | SCRIPT)
    family(cluster, CHILD if has_fitted else CHILD | {"function": "other"})
    cluster.join("pc")
    warnings = ["left_usual_node"] * has_fitted
    assert family(cluster, CHILD | LARGE) == (("pc", 0, warnings), has_fitted)
    assert family(cluster, CHILD | LARGE) == (("pc", 0, warnings), 0)
    assert family(cluster, CHILD | LARGE, CHILD | {"function": "small"}) == STAYED


@pytest.mark.slow
def test_a_child_waits_ten_minutes_for_its_node_but_a_busy_node_is_no_problem(joined):
    joined.http("POST /triggers/work/fire", {})
    parent = joined.served.do(joined.node.start, *joined.served.do(open_tasks, joined.node)[0])
    joined.submit_from(parent, CHILD | {"warn_after": "1d"})
    joined.served.do(joined.node.end, parent, Ending("succeeded", "exit", 0))
    joined.node.clock.time_ms += HOUR_MS
    assert not joined.look()
    joined.run()
    joined.before_claim = lambda: joined.claims and joined.cordon("n1")
    assert family(joined, CHILD) == (("pc", 10 * MINUTE_MS, ["left_usual_node"]), 1)


@pytest.mark.slow
def test_the_retry_of_a_child_stays_when_its_parent_is_gone(joined):
    family(joined, CHILD)
    parent, child = joined.ran
    gone = (keys.job(parent), None), (keys.spec(parent), None)
    joined.served.do(joined.node.commit, Txn((), gone))
    assert joined.claimants(joined.http(f"POST /jobs/{child}/retry", {})["id"]) == ["n1"]


@pytest.mark.slow
def test_the_child_of_a_durable_function_stays(make):
    cluster = make("lone node")
    cluster.save(FUNCTION | MANUAL | {"durable": True})
    cluster.join("pc")
    cluster.http("POST /triggers/work/fire", {})
    ((parent, _),) = cluster.served.do(open_tasks, cluster.node)
    token = job_token(cluster.node.state, cluster.served.do(cluster.node.start, parent))
    body = {"attempt": 1, "number": 1, "digest": "1", "action": CHILD}
    cluster.http(f"POST /jobs/{parent}/calls", body, token=token)
    assert cluster.claimants(cluster.node.state.get(keys.call(parent, 1)).record.job) == ["n1"]


@pytest.mark.slow
@pytest.mark.parametrize(
    "parent", ["one-off", "broadcast", "saved in a cluster", "command of 0.8.0"]
)
def test_the_children_of_other_work_run_on_any_node(make, parent):
    cluster = make("n1" if parent == "saved in a cluster" else "lone node")
    cluster.save(MANUAL | BACKUP)
    cluster.deploy({})
    if "0.8.0" in parent:
        cluster.forget_usual_nodes()
        cluster.put_usual_node(keys.trigger("work"), **OF_COMMANDS)
    if not cluster.node.workers:
        cluster.join("pc")
    cluster.look()
    if parent == "broadcast":
        cluster.http("POST /broadcast?wait=1ms", FUNCTION | {"labels": {"jobd.app": "shop"}})
    elif parent == "one-off":
        cluster.http("POST /jobs", COMMAND | {"name": "work"})
    else:
        cluster.http("POST /triggers/work/fire", {})
    attempt = cluster.served.do(cluster.node.start, *cluster.served.do(open_tasks, cluster.node)[0])
    assert cluster.claimants(cluster.submit_from(attempt, CHILD)) == ["n1", *cluster.node.workers]


@pytest.mark.slow
@pytest.mark.parametrize("request_", ["/triggers/other/fire", "/apps/shop/functions/run"])
def test_saved_work_that_a_job_starts_runs_where_its_own_saving_said(joined, request_):
    joined.save(MANUAL | COMMAND | {"name": "other"})
    joined.deploy({})
    joined.http("POST /triggers/work/fire", {})
    ((parent, _),) = joined.served.do(open_tasks, joined.node)
    joined.http(f"POST {request_}", {}, headers={"JobD-Job": parent})
    (started,) = (id_ for id_, _ in joined.served.do(open_tasks, joined.node) if id_ != parent)
    assert joined.claimants(started) == ["n1", "pc"]


def test_a_job_of_0_8_0_opens_without_a_usual_node():
    job = Job(state="pending", since_ms=1, name="child", type="js", submitted_ms=1)
    fields = msgspec.to_builtins(job)[: Job.__struct_fields__.index("replaces") + 1]
    assert decode("job", bytes([11]) + msgspec.msgpack.encode(fields)) == job


# -- what you are told


def test_the_advice_for_several_kinds_says_where_each_takes_the_setting():
    kinds = [("trigger", "yaml"), ("pipeline", "yaml"), ("hook", "yaml"), ("app", "decorator")]
    assert spread_advice(kinds) == (
        "To allow any node, add `placement: {spread: true}` to a hook's job, to a job or to a "
        'pipeline\'s `defaults`, or `placement={"spread": True}` to `jobd.App`'
    )


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["job", "pipeline"])
def test_spread_ends_the_wait_for_a_cordoned_lone_node(make, kind):
    cluster, path = make("lone node"), "/triggers/work/fire"
    if kind == "pipeline":
        path = "/pipelines/work/trigger"

    def save(job):
        cluster.save(pipeline(a=job) if kind == "pipeline" else MANUAL | job)
        cluster.look()

    save(SCRIPT)
    cluster.join("pc")
    cluster.look()
    cluster.cordon("n1")
    cluster.http(f"POST {path}", {})
    ((job_id, _),) = cluster.served.do(open_tasks, cluster.node)
    assert not cluster.served.do(cluster.claimants, job_id)
    save(SCRIPT | SPREAD)
    assert cluster.served.do(cluster.claimants, job_id)


@pytest.mark.slow
def test_one_reminder_lists_the_work_until_it_is_placed(make, jobctl):
    cluster = make("lone node")
    cluster.save(MANUAL | SCRIPT)
    cluster.deploy({}, FUNCTION | {"name": "shop-work"} | HOURLY)
    cluster.save(MANUAL | SCRIPT | LARGE | {"name": "large"})
    cluster.join("pc")
    assert "Usual node n1" in click.unstyle(on_terminal(jobctl, "get", "work"))  # before any run
    cluster.look()
    (item,) = cluster.attention()
    told = "stays there: shop, work. If n1 is away, drained or cordoned, calls and jobs wait 10m"
    lines = '`placement={"spread": True}` to `jobd.App`, or `placement: {spread: true}`'
    for shown in (item, *(jobctl("node", verb, "n1", code=0).err for verb in ("cordon", "drain"))):
        assert told in shown
        assert lines in shown
    assert told in on_terminal(jobctl, "status")
    assert "stays there" not in jobctl("node", "uncordon", "n1", code=0).both
    assert "calls wait 10m" in cluster.deploy({})
    assert "on its usual node n1" in jobctl("app", "get", "shop", code=0).text
    cluster.save(MANUAL | SCRIPT | SPREAD)
    cluster.deploy(SPREAD, FUNCTION | {"name": "shop-work"} | HOURLY | SPREAD)
    cluster.look()
    assert not cluster.attention()
    assert is_free(cluster, "job")
    assert is_free(cluster, "app")


@pytest.mark.slow
def test_the_reminder_ends_after_a_day_and_a_third_node_does_not_renew_it(make):
    cluster = make("lone node")
    cluster.save(MANUAL | SCRIPT)
    cluster.join("pc")
    cluster.look()
    cluster.node.clock.time_ms += 24 * HOUR_MS
    cluster.join("cloud")
    cluster.look()
    assert not cluster.attention()


@pytest.mark.slow
def test_status_shows_calls_that_wait_for_their_node(make):
    cluster = make("lone node")
    cluster.deploy({})
    cluster.join("pc")
    cluster.look()
    cluster.cordon("n1")
    cluster.http("POST /apps/shop/functions/run", {})
    (item,) = (item for item in cluster.attention() if item.startswith("shop is waiting"))
    assert "runs elsewhere in 10m" in item
    assert '`placement={"spread": True}`' in item


@pytest.mark.slow
@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize(("leave", "state"), [("cordon", "drained or cordoned"), ("sleep", "away")])
def test_ps_names_the_absent_node_for_which_work_waits(make, jobctl, kind, leave, state):
    cluster = make("lone node")
    KINDS[kind][0](cluster, {})
    cluster.http(f"POST {KINDS[kind][1]}", {})
    cluster.served.do(open_tasks, cluster.node)
    cluster.join("pc")
    assert "usual node n1 is" not in jobctl("ps", code=0).text
    getattr(cluster, leave)("n1")
    assert "usual node n1" in on_terminal(jobctl, "ps")
    assert f"usual node n1 is {state}" in jobctl("ps", code=0).text


@pytest.mark.slow
def test_an_app_that_was_stored_without_a_deploy_shows_its_place(make, jobctl):
    cluster = make("lone node")
    cluster.http("PUT /apps/shop", {"bases": [FUNCTION], "functions": {"run": {}}})
    assert "runs on" not in jobctl("app", "get", "shop", code=0).text
    cluster.join("pc")
    assert call(cluster).node == "n1"
    assert "shop runs on its usual node n1" in jobctl("app", "get", "shop", code=0).text


@pytest.mark.slow
@pytest.mark.parametrize("story", ["start", "consumer", "map", "fan-out", "call by name"])
def test_a_busy_node_makes_only_a_single_job_stuck(make, served, story):
    class QueuedError(Exception):
        pass

    def stop():
        raise QueuedError

    with _topics_for(served, story):
        cluster = make("lone node", type_="python", saver="library")
        cluster.between, cluster.before_claim = lambda: cluster.join("pc"), stop
        with suppress(QueuedError):
            STORIES[story](cluster, {"warn_after": "1d"})  # so that a call has health too
            cluster.run()
        cluster.node.clock.time_ms += HOUR_MS
        assert any("for its usual node" in text for text in cluster.look()) == (story == "start")


@pytest.mark.slow
@pytest.mark.parametrize("sign", [{}, {"cwd": "/srv/models"}])
def test_saving_offers_only_nodes_that_fit_and_nothing_if_one_does(make, sign):
    cluster = make("cloud")
    told = cluster.save(MANUAL | COMMAND | LARGE | sign)
    assert "work runs on pc, the only node that fits" in told
    assert "placement: " not in told
    profile = cluster.node.state.get(keys.node("pc")).record.profile
    cluster.join("server")
    cluster.served.do(lambda: change(cluster.node, keys.node("server"), profile=profile))
    told = cluster.save(MANUAL | COMMAND | LARGE | sign | {"name": "other"})
    assert set(re.findall(r"\{node: (\w+)", told)) == {"pc"}
    assert ("doesn't fit on cloud" in told) == bool(sign)


@pytest.mark.slow
@pytest.mark.parametrize("saved_on", ["lone node", "cloud"])
def test_saving_says_if_a_named_volume_differs_from_node_to_node(make, saved_on):
    cluster = make(saved_on)
    job = MANUAL | {"type": "container", "image": "alpine", "volumes": ["state:/data"]}
    cluster.save(job)
    cluster.join("new")
    assert ("its volume state differs" in cluster.save(job)) == (saved_on == "cloud")


@pytest.mark.slow
def test_an_app_of_a_cluster_runs_anywhere_and_its_one_line_names_the_sign(make):
    cluster = make("cloud")
    assert cluster.deploy({"environment": {"MEDIA": "/srv/media"}}) == (
        "shop runs on any node, although it names /srv/media. To pin it, add a setting like "
        '`placement={"node": "cloud"}` to `jobd.App`'
    )
    assert is_free(cluster, "app")
