"""Saved work runs where its saving has said, whatever happens to the nodes.

The twin plays each story on a lone node, and again while a second node joins. The other oracle
knows only what the saving has shown, which nodes may claim each job, and the alerts.
`tests/sim/cluster/usual_nodes.py` has real schedulers and hand-overs, and
`tests/environments/seeds/test_old_places.py` the definitions of real older releases.
"""

from __future__ import annotations

import json
import re
from contextlib import nullcontext, suppress
from functools import partial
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
from actors.model.resources import Resources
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
    SAVERS,
    Cluster,
)
from tests.unit.rules.work import change, on_terminal, open_tasks

pytestmark = pytest.mark.sampled

ONE_OFFS = ("hand", "delay", "sweep", "call", "broadcast", "retry", "resume")
PLACEMENTS = {"none": {}, "pin": {"node": "cloud"}, "spread": {"spread": True}}
DIMENSIONS = {
    "type": starts.TYPES,
    "saver": SAVERS,
    "start": [start for start in starts.STARTS if start not in ONE_OFFS],
    "has_sign": (True, False),
    "placement": (*PLACEMENTS, "pool"),
    "saved_on": ("lone node", *NODES, "laptop"),
    "between": ("nothing", "edit", "drain", "reboot", "upgrade"),
}
COMMAND = {"type": "command", "cmd": "true"}
BACKUP = COMMAND | {"args": ["/srv/www"]}
LARGE = {"resources": {"cpu": 32}}  # it fits only on the PC
SANDBOXED = {"type": "js", "code": "export const run = () => 1"}
SCRIPT = SANDBOXED | {"environment": {"DB": "localhost"}}
ON_THE_HOST = ("command", "python")
MANUAL = {"name": "work", "trigger": "manual"}
SPREAD = {"placement": {"spread": True}}
HOURLY = {"trigger": {"cron": "0 * * * *"}}
STUCK = "is stuck"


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
        if self.placement != "none" or not (self.has_sign or self.type in ON_THE_HOST):
            return False
        is_many = self.start == "map" or self.saver == "deploy"
        return self.saved_on == "lone node" or self.has_sign or not is_many

    @property
    def needs_answer(self):
        is_in_cluster = self.saved_on != "lone node"
        return self.has_usual_node and self.has_sign and is_in_cluster and not self.own_node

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
    if case.between in ("drain", "reboot") and not case.has_usual_node:
        return False
    return case.is_accepted and not case.needs_answer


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
        play_parent(cluster, more)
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
        if not self.has_sign and self.type not in ON_THE_HOST:
            return False  # it can't see its machine, so it uses the new node
        if self.story in CHILDREN and self.story != "child of start" and self.type != "command":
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
def test_a_second_node_changes_nothing(twin, capfdbinary, caplog, tmp_path, monkeypatch):
    seen = {}
    for joins in (False, True):
        (project := tmp_path / str(joins) / "project").mkdir(parents=True)
        monkeypatch.chdir(project)
        with facade() as served, _topics_for(served, twin.story):
            monkeypatch.setenv("JOBD_URL", served.url)
            monkeypatch.setenv("JOBD_TOKEN", served.token)
            jobctl = InProcess(capfdbinary)
            cluster = Cluster(served, jobctl, caplog, type_=twin.type, saver="library")
            cluster.add_alert()
            seen[joins] = _seen_in(twin, cluster, joins=joins), cluster.attention()
    assert seen[True] == seen[False]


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
    if case.between == "reboot":
        cluster.sleep(case.place)

    def end_after_two_days():
        cluster.node.clock.time_ms += 47 * HOUR_MS
        assert not any(cluster.claimants(*each) for each in cluster.served.do(cluster._queued))
        cluster.uncordon(case.place) if case.between == "drain" else cluster.wake(case.place)

    cluster.while_waiting = end_after_two_days


def _play(cluster, case):
    if case.saver == "deploy":
        cluster.submit(case.keys, trigger={"cron": "0 3 * * *"})
        cluster.command("", None, "POST /schedules/shop-work/fire", {})
    else:
        starts.STARTS[case.start].play(cluster, case.keys)


@pytest.mark.slow
@pytest.mark.parametrize("case", cases(), ids=lambda case: "-".join(map(str, case)))
def test_a_definition_runs_where_its_saving_said(make, served, case):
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
    assert cluster.claims
    assert cluster.place_told() == ("" if case.saved_on == "lone node" else case.place), (
        cluster.told
    )
    if case.has_usual_node:
        assert {ran.node for ran in cluster.claims} == {case.place}
        assert ("To allow any node, add" in cluster.told) == (case.saved_on != "lone node")
    else:
        assert offered[0] == {ANY: [*NODES], "pool": ["n1"]}.get(case.place, [case.place])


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
    steps = pipeline(restart=COMMAND, pull=BACKUP, train=COMMAND | LARGE, mail=SANDBOXED)
    cluster.told = cluster.save(steps)
    told = {step: cluster.place_told(step) for step in steps["jobs"]}
    assert told == {"restart": "cloud", "pull": "cloud", "train": "pc", "mail": ANY}
    for _ in range(2):
        nodes = start(cluster)
        assert [nodes[step] for step in ("restart", "pull", "train")] == ["cloud", "cloud", "pc"]
        assert not any(ran.notices for ran in cluster.claims)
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


SENT = {
    "backup.sh": ({"cmd": "./backup.sh", "files": ["backup.sh"]}, "rsync -a /srv/www nas:"),
    "bin/backup": ({"shell": "cd . && bin/backup -v", "files": ["."]}, "#!/bin/sh\nls /srv/www"),
    "tools/copy.py": ({"shell": "python tools/copy.py", "files": ["tools"]}, "open('/srv/www')"),
    "poll.py": ({"type": "python", "module": "poll.py"}, "get('http://localhost:11434')"),
    "poll.js": ({"type": "js", "module": "poll.js"}, "fetch('http://localhost:11434')"),
}


@pytest.mark.parametrize(
    ("name", "kind", "padding"),
    [
        ("backup.sh", "job", 0),
        *(
            pytest.param(*row, marks=pytest.mark.slow)
            for row in product(SENT, ("job", "hook", "step"), (1, 50_000))
        ),
    ],
)
def test_a_path_or_an_address_in_a_sent_script_needs_a_node(make, jobctl, name, kind, padding):
    cluster, (keys_, text) = make("laptop"), SENT[name]
    Path(name).parent.mkdir(exist_ok=True)
    Path(name).write_text(f"{text}\n'{'x' * padding}'\n")
    job = {"name": "work", "type": "command"} | keys_
    spec = {
        "job": job | HOURLY,
        "hook": {"name": "work", "on": "tick", "job": job},
        "step": pipeline(a={"type": "command"} | keys_),
    }[kind]
    Path("work.json").write_text(json.dumps(spec))
    refusal = jobctl("apply", "-f", "work.json", code=76).err
    assert re.search("work names (/srv/www|localhost), and JobD can't tell", refusal)
    assert re.findall(r"(?m)^  To run it on (\w+), add `placement: {node: \1}`", refusal) == sorted(
        NODES
    )
    assert not cluster.node.state.count("place")
    cluster.use("pc")
    cluster.told = cluster.save(spec)
    assert cluster.place_told() == "pc"


@pytest.mark.slow
def test_a_stored_module_with_an_address_keeps_its_job_on_a_lone_node(make, jobctl):
    cluster = make("lone node")
    Path("../poll.js").write_text("export const run = () => fetch('http://localhost:11434')")
    jobctl("module", "put", "../poll.js", code=0)
    cluster.http("POST /jobs", MANUAL | {"type": "js", "module": "poll.js"})
    cluster.join("pc")
    assert not is_free(cluster, "job")


@pytest.mark.slow
def test_flags_answer_the_question_of_a_job_without_a_file(make, jobctl):
    make("laptop")
    create = "job", "create", "work", "--every", "1h"
    refusal = jobctl(*create, "--", "du", "/srv", code=76).err
    pin, *_, spread = re.findall(r"(?m)^  To .*, add `(.+)`", refusal)
    assert "runs on node cloud" in jobctl(*create, *pin.split(), "--", "du", "/srv", code=0).err
    jobctl("delete", "work", code=0)
    assert "runs on any node" in jobctl(*create, *spread.split(), "--", "du", "/srv", code=0).err


@pytest.mark.slow
@pytest.mark.parametrize("path", ["/apps/shop", "/apps/shop/deploy"])
def test_an_app_with_a_path_needs_a_node_before_anything_is_stored(make, served, path):
    cluster = make("laptop")
    body = {"bases": [FUNCTION | {"environment": {"MEDIA": "/srv/media"}}], "functions": {"f": {}}}
    refusal = served.api("PUT", path, body).json
    assert (refusal["status"], refusal["nodes"]) == (409, sorted(NODES))
    assert 'add `placement={"node": "pc"}` to `jobd.App`' in refusal["remedy"]
    assert not cluster.node.state.count("deploy")
    cluster.http(
        f"PUT {path}",
        body | ({"now": True} if "deploy" in path else {}),
        headers={"JobD-Node": "pc"},
    )
    cluster.finish_deploy()
    assert call(cluster, "f").node == "pc"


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
    assert "its node pc is away" in item
    assert "3 runs" in item
    assert "`placement: {spread: true}`" in item
    assert "3 runs" in on_terminal(jobctl, "status")
    cluster.wake("pc")
    assert not [text for text in cluster.look() if "work" in text]
    cluster.run()
    assert {ran.node for ran in cluster.claims} == {"pc"}
    assert not [item for item in cluster.attention() if item.startswith("work")]


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["job", "pipeline"])
@pytest.mark.parametrize(
    ("placement", "claimants"),
    [({"spread": True}, ["n1", "cloud"]), ({"node": "cloud"}, ["cloud"]), ({"node": "pc"}, [])],
)
def test_a_new_placement_holds_for_the_waiting_job_too(make, kind, placement, claimants):
    cluster = make("pc")

    def save(job):
        cluster.save(pipeline(a=job) if kind == "pipeline" else MANUAL | job)

    save(BACKUP)
    cluster.sleep("pc")
    cluster.http(f"POST {KINDS['map' if kind == 'pipeline' else 'job'][1]}", {})
    ((job_id, _),) = cluster.served.do(open_tasks, cluster.node)
    assert not cluster.served.do(cluster.claimants, job_id)
    save(BACKUP | {"placement": placement})
    cluster.look()
    assert cluster.served.do(cluster.claimants, job_id) == claimants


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
def test_a_step_with_special_hardware_keeps_the_first_node_that_starts_it(make):
    cluster = make("cloud")
    cluster.told = cluster.save(pipeline(a=COMMAND, train=COMMAND | {"resources": {"cpu": 99}}))
    assert [cluster.place_told(step) for step in ("a", "train")] == ["cloud", "first"]
    for name in ("n1", "pc"):
        profile = cluster.node.state.get(keys.node(name)).record.profile
        profile = msgspec.structs.replace(profile, resources=Resources(99_000, 2**34))
        cluster.served.do(partial(change, cluster.node, keys.node(name), profile=profile))
    first = start(cluster)
    cluster.http("POST /pipelines/work/trigger", {})
    offered = [cluster.claimants(*each) for each in cluster.served.do(open_tasks, cluster.node)]
    assert sorted(offered) == [["cloud"], [first["train"]]]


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
    assert "--set placement.spread=true" in made.both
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
    """Return the nodes that the jobs of one start have used."""
    start(cluster, KINDS[kind][1])
    return {ran.node for ran in cluster.claims}


def queue(cluster, kind):
    """Start the work, and return a function that lists the nodes which may claim it."""
    cluster.http(f"POST {KINDS[kind][1]}", {})
    return partial(cluster.claimants, *cluster.served.do(open_tasks, cluster.node)[0])


def alerts_after(cluster, wait_ms):
    cluster.node.clock.time_ms += wait_ms
    return [text for text in cluster.look() if STUCK in text]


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
def test_an_edit_that_no_longer_fits_chooses_anew_and_says_so(make, kind):
    cluster, (save, _) = make("lone node"), KINDS[kind]
    save(cluster, {})
    cluster.join("cloud", "pc")
    assert "runs on pc, the only node that fits" in save(cluster, LARGE)
    assert run_once(cluster, kind) == {"pc"}
    assert "runs only on node pc" in save(cluster, {})


def _shrink(cluster, name):
    profile = cluster.node.state.get(keys.node(name)).record.profile
    profile = msgspec.structs.replace(profile, job_types=("wasm",))
    cluster.served.do(lambda: change(cluster.node, keys.node(name), profile=profile))


TROUBLES = {
    "is drained or cordoned": Cluster.cordon,
    "is away": Cluster.sleep,
    "has been removed": Cluster.remove,
    "no longer fits it": _shrink,
}


@pytest.mark.parametrize(
    ("kind", "trouble"),
    [
        pytest.param(*row, marks=[pytest.mark.slow] * bool(number))
        for number, row in enumerate(product(KINDS, TROUBLES))
    ],
)
def test_work_never_leaves_its_node_and_alerts_after_ten_minutes(make, kind, trouble):
    cluster, (save, _) = make("lone node"), KINDS[kind]
    save(cluster, {})
    cluster.join("pc")
    TROUBLES[trouble](cluster, "n1")
    save(cluster, {"description": "edited"})
    claimants = queue(cluster, kind)
    assert not alerts_after(cluster, 9 * MINUTE_MS)
    (alert,) = alerts_after(cluster, MINUTE_MS + 1000)
    assert f"because its node n1 {trouble}" in alert
    assert re.search(r"To move it, add `placement.*\bpc\b", alert)
    cluster.node.clock.time_ms += 400 * 24 * HOUR_MS
    assert not claimants()


@pytest.mark.slow
def test_an_alert_offers_no_move_without_another_node_and_a_pc_may_sleep_for_a_day(make):
    cluster = make("cloud")
    cluster.save(MANUAL | COMMAND | LARGE)
    cluster.sleep("pc")
    queue(cluster, "job")
    assert not alerts_after(cluster, 23 * HOUR_MS)
    (alert,) = alerts_after(cluster, HOUR_MS + 1000)
    assert "its node pc is away. No other node could run it" in alert


@pytest.mark.slow
@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize(
    "steps", ["upgrade, join", "join, upgrade", "join, restore, upgrade, join"]
)
def test_work_from_before_usual_nodes_spreads_unless_its_node_is_alone(make, kind, steps):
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
    cluster.save(steps := pipeline(a=COMMAND, b=FUNCTION))
    cluster.put_usual_node(keys.pipeline("work"), **OF_COMMANDS)
    cluster.join("pc")
    cluster.look()
    (item,) = cluster.attention()
    assert "no longer fails over: since the upgrade, this work waits for its node: work." in item
    assert "`placement: {spread: true}` to its steps" in item
    cluster.told = cluster.save(steps | {"description": "edited"})
    assert not cluster.attention()
    assert [cluster.place_told(step) for step in "ab"] == ["n1", ANY]
    cluster.told = ""  # so each job runs away from n1 if it may
    assert start(cluster) == {"a": "n1", "b": "pc"}


def test_a_usual_node_of_0_8_0_opens():
    fields = ["n", "box", True, True, 0, [], None, [], [], False, True, ""]
    assert decode("usual", bytes([11]) + msgspec.msgpack.encode(fields)) == UsualNode(
        node="n", name="box", is_settled=True, was_alone=True, waits_for_worker=True
    )


@pytest.mark.slow
@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("is_saved_again", [False, True])
def test_the_work_of_a_cluster_stays_free_through_a_restore(make, kind, is_saved_again):
    cluster, free = make("cloud"), {"environment": {}}
    KINDS[kind][0](cluster, free)
    restore(cluster)
    if is_saved_again:  # while the other nodes have yet to be adopted
        KINDS[kind][0](cluster, free | {"description": "edited"})
    cluster.join("new")
    assert is_free(cluster, kind)


@pytest.mark.slow
def test_an_app_that_has_spread_stays_spread_through_a_rollback(make):
    cluster, nightly = make("lone node"), FUNCTION | {"name": "shop-work"} | HOURLY
    cluster.deploy({}, nightly)
    cluster.join("pc")
    cluster.deploy(SPREAD, nightly | SPREAD)
    cluster.http("POST /apps/shop/rollback", {"version": 1})
    cluster.finish_deploy()
    assert is_free(cluster, "app")
    assert start(cluster, "/schedules/shop-work/fire") == {"": "pc"}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("first", "second", "node"),
    [
        ({"cwd": "/srv"}, {"cwd": "/srv"} | SPREAD, "cloud"),
        (LARGE, {"placement": {"node": "n1"}}, "pc"),
    ],
)
def test_a_rollback_returns_to_the_node_of_its_version(make, first, second, node):
    cluster = make("cloud")
    cluster.deploy(first)
    cluster.deploy(second)
    cluster.http("POST /apps/shop/rollback", {"version": 1})
    cluster.finish_deploy()
    assert queue(cluster, "app")() == [node]


@pytest.mark.parametrize("change_", ["an edit", pytest.param("a deletion", marks=pytest.mark.slow)])
def test_earlier_jobs_and_their_retries_keep_their_node(make, change_):
    cluster = make("cloud")
    cluster.save(MANUAL | BACKUP)
    claimants = queue(cluster, "job")
    if change_ == "an edit":
        assert "runs on pc" in cluster.save(MANUAL | COMMAND | LARGE)
    else:
        cluster.command("", None, "DELETE /triggers/work")
    assert claimants() == ["cloud"]
    cluster.run()
    cluster.look()
    retry = f"POST /jobs/{cluster.ran[0]}/retry"
    assert cluster.claimants(cluster.http(retry, {})["id"]) == ["cloud"]
    if change_ == "an edit":
        assert cluster.claimants(cluster.http(f"{retry}?latest=true", {})["id"]) == ["pc"]


@pytest.mark.slow
def test_later_functions_schedules_and_callers_stay_with_their_app(make):
    cluster = make("lone node")
    cluster.deploy({})
    cluster.join("cloud", "pc")
    cluster.use("pc")
    nightly = FUNCTION | {"name": "shop-work", "cwd": "/srv"} | HOURLY
    told = cluster.deploy({}, nightly, new={}, train=LARGE)
    assert "runs only on node n1 (run, new, shop-work) and on pc, the only" in told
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
    """Start saved work, and return the node of its last descendant."""
    cluster.with_descendants(*descendants)
    start(cluster, KINDS[kind][1])
    return cluster.claims[-1].node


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
    assert family(joined, CHILD | {"placement": {"node": "pc"}}) == "pc"
    joined.with_descendants(CHILD | {"placement": {"node": "n1"}}, CHILD)
    seen = []
    joined.before_claim = lambda: seen.append(joined.claimants(*joined._queued()[-1]))
    start(joined, KINDS["job"][1])
    assert seen[-1] == ["n1", "pc"]


@pytest.mark.slow
def test_a_child_that_does_not_fit_runs_elsewhere_and_its_own_child_returns(joined):
    assert family(joined, CHILD | LARGE) == "pc"
    assert family(joined, CHILD | LARGE, CHILD | {"function": "small"}) == "n1"


@pytest.mark.slow
def test_the_command_that_a_sandboxed_job_submits_stays_on_the_lone_node(make):
    cluster = make("lone node")
    cluster.save(MANUAL | SANDBOXED)
    cluster.join("pc")
    cluster.http("POST /triggers/work/fire", {})
    (task,) = cluster.served.do(open_tasks, cluster.node)
    parent = cluster.served.do(cluster.node.start, *task, "pc")
    assert cluster.claimants(cluster.submit_from(parent, COMMAND | {"name": "child"})) == ["n1"]
    assert cluster.claimants(cluster.submit_from(parent, SANDBOXED | {"name": "js"})) == [
        "n1",
        "pc",
    ]


@pytest.mark.slow
def test_a_child_s_wait_for_a_busy_node_is_no_problem(joined):
    joined.http("POST /triggers/work/fire", {})
    parent = joined.served.do(joined.node.start, *joined.served.do(open_tasks, joined.node)[0])
    joined.submit_from(parent, CHILD | {"warn_after": "1d"})
    joined.served.do(joined.node.end, parent, Ending("succeeded", "exit", 0))
    joined.node.clock.time_ms += HOUR_MS
    assert not joined.look()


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
    joined.save(MANUAL | SANDBOXED | {"name": "other"})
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
def test_a_cordon_names_the_work_that_is_going_to_wait(make, jobctl):
    cluster = make("lone node")
    cluster.save(MANUAL | SCRIPT)
    cluster.deploy({}, FUNCTION | {"name": "shop-work"} | HOURLY)
    cluster.save(MANUAL | SCRIPT | LARGE | {"name": "large"})
    cluster.join("pc")
    assert "work runs only on node n1" in click.unstyle(
        on_terminal(jobctl, "get", "work")
    )  # before any run
    cluster.look()
    assert not cluster.attention()
    told = "work waits for n1: shop, work."
    lines = '`placement={"spread": True}` to `jobd.App`, or `placement: {spread: true}`'
    for shown in (jobctl("node", verb, "n1", code=0).err for verb in ("cordon", "drain")):
        assert told in shown
        assert lines in shown
    assert "waits for" not in jobctl("node", "uncordon", "n1", code=0).both
    assert "only on node n1" in jobctl("app", "get", "shop", code=0).text
    cluster.save(MANUAL | SCRIPT | SPREAD)
    cluster.deploy(SPREAD, FUNCTION | {"name": "shop-work"} | HOURLY | SPREAD)
    cluster.look()
    assert not cluster.attention()
    assert is_free(cluster, "job")
    assert is_free(cluster, "app")


@pytest.mark.slow
def test_status_shows_calls_that_wait_for_their_node(make):
    cluster = make("lone node")
    cluster.deploy({})
    cluster.join("pc")
    cluster.look()
    cluster.cordon("n1")
    cluster.http("POST /apps/shop/functions/run", {})
    (item,) = (item for item in cluster.attention() if item.startswith("shop is waiting"))
    assert "its node n1 is drained or cordoned" in item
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
    assert "its node n1 is" not in jobctl("ps", code=0).text
    getattr(cluster, leave)("n1")
    assert "its node n1" in on_terminal(jobctl, "ps")
    assert f"its node n1 is {state}" in jobctl("ps", code=0).text


@pytest.mark.slow
def test_an_app_that_was_stored_without_a_deploy_shows_its_place(make, jobctl):
    cluster = make("lone node")
    cluster.http("PUT /apps/shop", {"bases": [FUNCTION], "functions": {"run": {}}})
    assert "runs on" not in jobctl("app", "get", "shop", code=0).text
    cluster.join("pc")
    assert call(cluster).node == "n1"
    assert "shop runs only on node n1" in jobctl("app", "get", "shop", code=0).text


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
        assert any("its node n1 is busy" in text for text in cluster.look()) == (story == "start")


@pytest.mark.slow
def test_saving_gives_no_advice_if_only_one_node_fits(make):
    told = make("cloud").save(MANUAL | BACKUP | LARGE)
    assert "work runs on pc, the only node that fits" in told
    assert "placement: " not in told


@pytest.mark.slow
def test_saving_says_if_a_named_volume_differs_from_node_to_node(make):
    cluster = make("cloud")
    job = MANUAL | {"type": "container", "image": "alpine", "volumes": ["state:/data"]}
    assert "runs only on node cloud" in cluster.save(job)
    assert "its volume state differs" in cluster.save(job | SPREAD)
