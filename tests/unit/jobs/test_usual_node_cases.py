"""The usual node: which work gets one, how its jobs wait and move, and what you are told.

The usual node is `a`. The cluster also has `b`, unless a row removes it.
"""

import hashlib
import zlib

import msgspec
from msgspec.structs import replace

from actors.core.attention.runs_on import runs_on
from actors.core.attention.staying import lone_node_keeping, staying_text
from actors.core.attention.unpinned import find_unpinned, placement_item, syntax_of
from actors.core.attention.usual_waits import wait_item
from actors.core.dag.definition import define
from actors.core.health.usual_nodes import record_deployed, record_saved, refreshed
from actors.core.health.work_index import SubjectWork
from actors.core.job.usual_node import learning
from actors.core.job.usual_node.choice import awaited_worker_of, choice_for
from actors.core.job.usual_node.moving import move_warning, record_claim
from actors.core.job.usual_node.nodes import absence_of, current_node, usual_of
from actors.core.job.usual_node.part import Part, stays
from actors.core.job.usual_node.ties import inherited_tie, may_be_tied, tie_of
from actors.core.pipeline_spec.reader import pipeline_from_mapping
from actors.core.placement import DISK_FULL
from actors.core.places.parts import sign_of_definition
from actors.core.places.saver import saver_on
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.app import App, AppCall, AppCode, Function
from actors.model.cause import Cause
from actors.model.codec import encode
from actors.model.health import HealthFinding, HealthRecord
from actors.model.ids import make_id
from actors.model.job import Summary
from actors.model.node import NodeProfile
from actors.model.pipeline import Pipeline
from actors.model.recurrence import Recurrence
from actors.model.resources import Resources
from actors.model.run import Run, Step
from actors.model.saved_place import Saver, UsualNode
from actors.model.schedule import Schedule
from actors.model.session import Session
from actors.model.spec import Placement
from actors.model.target import Target
from actors.model.topic import Batch
from actors.model.trigger import ServeSource, StreamSource, TriggerRecord
from actors.model.unpinned import Unpinned
from tests.unit.jobs.scene import GPU, NOW, Scene, function, job, node
from tests.unit.tables import Says, cases, written

MINUTE = 60_000
SCHEDULE, TRIGGER = keys.schedule("backup"), keys.trigger("backup")
PIPELINE, APP = keys.pipeline("etl"), keys.app("shop")
ON_A = UsualNode(node="a", name="a", is_settled=True)
HELD = replace(ON_A, was_alone=True, holds_all=True, waits_for_worker=True)
SIGN, PYTHON = {"cwd": "/srv/www"}, function("f")
PINNED, SPREAD = {"placement": Placement(node="b")}, {"placement": Placement(spread=True)}
FIRED = {"cause": Cause("schedule", "backup@2027-01-15T03:00:00Z")}
STEP = {"cause": Cause("run", "r"), "run": "r", "step": "load"}
CHILD = {"cause": Cause("job", "parent")}
HELD_CHILD = CHILD | {"stays_with": SCHEDULE}
CALL = PYTHON | {"app_call": AppCall("shop", "mail")}
BROADCAST = {"cause": Cause("broadcast", "all")}
BATCH = {
    "cause": Cause("stream", "orders/0/0-0", via=(TRIGGER,)),
    "batch": Batch("orders", "backup", "p.0", 0, 1, 1),
}
NO_GPU, CORDONED, AWAY = node("a", cards=()), node("a", cordoned=True), node("a", "lost")
REMOVED = dict.fromkeys(node("a"))
ALONE = dict.fromkeys(node("b"))
FINDING = HealthFinding("moved", NOW - MINUTE, "it has moved", keys.job("earlier"))


def mark(name):
    return zlib.crc32(name.encode())


def usual(record=ON_A, of=SCHEDULE, **changes):
    return {keys.usual_node(of): replace(record, **changes)}


def schedule(target=None, **fields):
    target = target or Target("job", "backup")
    daily = Recurrence(cron=("0 3 * * *",))
    record = Schedule(recurrence=daily, target=target, created_ms=0, principal="me", cursor_ms=0)
    return {SCHEDULE: record, keys.template("backup"): job("backup", **fields).spec}


def consumer(**fields):
    target, stream = Target("job", "backup"), StreamSource(topic="orders")
    record = TriggerRecord(principal="me", created_ms=0, updated_ms=0, target=target, stream=stream)
    return {TRIGGER: record, keys.template("backup"): job("backup", **fields).spec}


def pipeline(**steps):
    """Return the operations that store the pipeline `etl`. A step is a command by default."""
    command = {"type": "command", "cmd": "true"}
    listed = {
        name: own if own.keys() & {"pipeline", "type"} else command | own
        for name, own in steps.items()
    }
    digest, ops = define(pipeline_from_mapping({"name": "etl", "jobs": listed}, now_ms=0).spec)
    return [*ops, (PIPELINE, encode(Pipeline(definition=digest, steps=len(steps), updated_ms=0)))]


def app(definitions=None, **functions):
    """Return the operations that store the app `shop`."""
    base = {"name": "f", "type": "python", "function": "f", "code": "def f(): pass"}
    own = {
        name: each if isinstance(each, Function) else Function(keys=each)
        for name, each in functions.items()
    }
    text = msgspec.json.encode(AppCode([base], own, definitions))
    digest = hashlib.blake2b(text, digest_size=16).hexdigest()
    record = App(version=1, digest=digest, sets=(), deployed_ms=0, principal="", is_checked=True)
    chunk = keys.chunk(keys.content(digest), 0)
    return [(chunk, encode(zlib.compress(text))), (APP, encode(record))]


def run(name="r", state="running", **fields):
    own = {"pipeline": "etl", "definition": "", "pipeline_revision": 0, "created_ms": 0}
    return {keys.run(name): Run(state=state, **{"since_ms": NOW} | own | fields)}


def step(name="load", of="r", **fields):
    return {keys.step(of, name): Step(state="running", since_ms=NOW, **fields)}


def cluster(*parts):
    """Return a scene with two nodes. A part can also be a list of operations."""
    scene = Scene(node("b"))
    for part in parts:
        if isinstance(part, list):
            scene.state.apply(Txn((), tuple(part)))
        else:
            scene.add(part)
    return scene


def changed(scene, change):
    return written(scene.state, Txn(change.checks, change.ops) if change.ops else None)


def part(**fields):
    flags = {key: fields.pop(key) for key in list(fields) if key in Part.__annotations__}
    return Part(job("j", **fields).spec, **flags)


@cases({
    "a command shares the node": (ON_A, part(), {}, True),
    "the first level that keeps commands": (ON_A, part(), {}, True),
    "python needs a sign": (ON_A, part(**PYTHON), {}, False),
    "python with a sign": (ON_A, part(**PYTHON, **SIGN), {}, True),
    "a sign counts before a node is chosen": (UsualNode(), part(**SIGN), {}, True),
    "a command doesn't": (UsualNode(), part(), {}, False),
    "a placement wins": (HELD, part(may_stay=False, **SIGN), {}, False),
    "a fan-out spreads despite a sign": (ON_A, part(is_fan_out=True, **SIGN), {}, False),
    "a consumer needs a sign": (ON_A, part(is_consumer=True), {}, False),
    "a lone node keeps fan-outs": (HELD, part(is_fan_out=True, **PYTHON), {}, True),
    "what never fitted goes freely": (HELD, part(**GPU), NO_GPU, False),
    "unless it has a sign": (HELD, part(**GPU, **SIGN), NO_GPU, True),
    "a part that once fitted": (replace(HELD, fitted=(mark(""),)), part(**GPU), NO_GPU, True),
    "a child that once fitted": (replace(HELD, children=(mark(""),)), part(**GPU), NO_GPU, True),
    "marks need a node": (UsualNode(fitted=(mark(""),)), part(), {}, False),
    "a removed node holds nothing new": (HELD, part(), REMOVED, False),
    "a step that fits": (ON_A, part(is_step=True), {}, True),
    "a step that doesn't": (ON_A, part(is_step=True, **GPU), NO_GPU, False),
    "a step with a sign that doesn't": (ON_A, part(is_step=True, **GPU, **SIGN), NO_GPU, True),
    "a single command that no longer fits": (ON_A, part(**GPU), NO_GPU, True),
})  # fmt: skip
def test_which_parts_leave_only_with_an_alert(record, work, records, expected):
    assert stays(cluster(records).state, record, work) is expected


IN_PIPELINE = run() | usual(of=PIPELINE)
IN_APP = usual(HELD, APP)
SAVED = schedule(**SIGN) | usual()
BY_NAME = CHILD | {"name": "backup"}


def described(fields):
    _, record, spec, *_ = job(**{"name": "j"} | fields)
    return record, spec


@cases({
    "a one-off job": (SIGN, SAVED, ""),
    "a scheduled command": (FIRED, usual(), SCHEDULE),
    "a pinned one": (FIRED | PINNED, usual(), ""),
    "a sign without a record": (FIRED | SIGN, {}, SCHEDULE),
    "neither a sign nor a record": (FIRED, {}, ""),
    "a lone node leaves no choice": (FIRED, usual() | ALONE, ""),
    "but a sign learns its node there": (FIRED | SIGN, ALONE, SCHEDULE),
    "the last node isn't the usual one": (FIRED, usual() | REMOVED, SCHEDULE),
    "a fan-out": (FIRED | SIGN | {"tasks": 3}, usual(), ""),
    "a step": (STEP, IN_PIPELINE | step(), PIPELINE),
    "a step whose run is gone": (STEP | SIGN, usual(of=PIPELINE), ""),
    "a step that never fitted": (STEP | GPU, IN_PIPELINE | NO_GPU, ""),
    "an item of a map": (STEP | {"step": "load/2"}, IN_PIPELINE | step(members=3), ""),
    "a step of a mapped pipeline": (
        STEP, IN_PIPELINE | run(of_run="o", of_step="all") | run("o") | step("all", "o", members=0),
        "",
    ),
    "a batch with a record": (BATCH | SIGN, usual(of=TRIGGER), TRIGGER),
    "a batch of an older consumer": (BATCH | SIGN, {}, ""),
    "a batch without a sign": (BATCH, usual(of=TRIGGER), ""),
    "a call of a lone node's app": (CALL, IN_APP, APP),
    "a pinned call": (CALL | PINNED, IN_APP, ""),
    "a call of a cluster's app": (CALL | SIGN, usual(UsualNode(), APP), ""),
    "a call of an app without a record": (CALL, {}, ""),
    "a call while the node is alone": (CALL, IN_APP | ALONE, ""),
    "a call that never fitted": (CALL | GPU, IN_APP | NO_GPU, ""),
    "a call that once fitted": (CALL | GPU, usual(HELD, APP, fitted=(mark("mail"),)) | NO_GPU, APP),
    "a call by a cluster's schedule": (CALL | FIRED, IN_APP, APP),
    "a job with the app's label": ({"labels": {"jobd.app": "shop"}}, IN_APP, APP),
    "a broadcast call": (CALL | BROADCAST, IN_APP, ""),
    "a child of held work": (HELD_CHILD, usual(HELD), SCHEDULE),
    "a pinned child": (HELD_CHILD | PINNED, usual(HELD), ""),
    "a child after the record has gone": (HELD_CHILD, {}, ""),
    "a child after the hold has ended": (HELD_CHILD, usual(), ""),
    "a child on a lone node": (HELD_CHILD, usual(HELD) | ALONE, ""),
    "a child that never fitted": (HELD_CHILD | GPU, usual(HELD) | NO_GPU, ""),
    "a child's own app comes first": (HELD_CHILD | CALL, usual(HELD) | IN_APP, APP),
    "saved work that a job starts": (BY_NAME | SIGN, SAVED, SCHEDULE),
    "a sign tells despite other arguments": (BY_NAME | SIGN | {"argv": ("x",)}, SAVED, SCHEDULE),
    "a namesake with another sign": (BY_NAME | {"cwd": "/srv/mail"}, SAVED, ""),
    "the same program without a sign": (BY_NAME, schedule() | usual(), SCHEDULE),
    "another program without a sign": (BY_NAME | {"argv": ("x",)}, schedule() | usual(), ""),
})  # fmt: skip
def test_whose_usual_node_applies_to_a_job(fields, records, subject):
    record, spec = described(fields)
    assert tie_of(cluster(records).state, record, spec) == subject
    assert not subject or may_be_tied(record, spec)


@cases({
    "a lone node's schedule": (FIRED, CHILD, usual(HELD), SCHEDULE),
    "a cluster's schedule": (FIRED, CHILD, usual(), ""),
    "a schedule without a record": (FIRED, CHILD, IN_APP, ""),
    "a one-off parent": ({}, CHILD, usual(HELD), ""),
    "a job without a cause": (FIRED, {}, usual(HELD), ""),
    "a cause that is no job": (FIRED, {"cause": Cause("run", "parent")}, usual(HELD), ""),
    "a parent that is gone": (FIRED, {"cause": Cause("job", "gone")}, usual(HELD), ""),
    "a pinned child": (FIRED, CHILD | PINNED, usual(HELD), ""),
    "a pinned parent": (CALL | PINNED, CHILD, IN_APP, ""),
    "a call has its app's place": (FIRED, CHILD | CALL, usual(HELD), ""),
    "a grandchild": (HELD_CHILD, CHILD, usual(HELD), SCHEDULE),
    "the child of a call": (CALL, CHILD, IN_APP, APP),
    "the child of a cluster's call": (CALL, CHILD, usual(UsualNode(), APP), ""),
    "the child of a broadcast": (CALL | BROADCAST, CHILD, IN_APP, ""),
    "a parent that never fitted": (FIRED | GPU, CHILD, usual(HELD) | NO_GPU, ""),
    "saved work has its own place": (CALL, BY_NAME, IN_APP | schedule(), ""),
    "saved work that starts itself": (FIRED, BY_NAME, usual(HELD) | schedule(), SCHEDULE),
    "a retry": (
        HELD_CHILD, {"cause": Cause("retry", "parent"), "retry_of": "parent"}, {}, SCHEDULE
    ),
})  # fmt: skip
def test_with_which_work_a_new_child_stays(parent, child, records, subject):
    state = cluster(job("parent", **parent), records).state
    assert inherited_tie(state, *described(child)) == subject


def asleep(*, worker=True, has_no_vote=False, wait_ms=60 * MINUTE):
    """Return the node `a`, which went away a minute ago."""
    profile = NodeProfile(
        2, Resources(4000), ("command", "python"), wait_ms=wait_ms, has_no_vote=has_no_vote
    )
    since = {keys.session("a"): Session("lost", 1, NOW - MINUTE, "a")}
    return node("a", profile=profile, worker=worker) | since


PATIENT = usual(waits_for_worker=True)
QUEUED_MS = NOW - 1000


@cases({
    "a node that is up is awaited for ever": (FIRED, usual(), ("a", None), False),
    "a cluster's work moves at once": (FIRED, usual() | asleep(), None, False),
    "a reboot": (FIRED, usual(HELD) | asleep(worker=False), ("a", NOW + 9 * MINUTE), False),
    "a long absence": (FIRED, usual(HELD) | AWAY, None, False),
    "a cordon counts from the job's wait": (
        FIRED, usual(HELD) | CORDONED, ("a", QUEUED_MS + 10 * MINUTE), False
    ),
    "later jobs follow a move": (FIRED, usual(HELD, absent=("a",)) | CORDONED, None, False),
    "a worker's own wait": (FIRED, PATIENT | asleep(), ("a", NOW + 59 * MINUTE), True),
    "a node without a vote": (
        FIRED, PATIENT | asleep(worker=False, has_no_vote=True), ("a", NOW + 59 * MINUTE), True
    ),
    "the longer wait": (FIRED, usual(HELD) | asleep(wait_ms=MINUTE), ("a", NOW + 9 * MINUTE), True),
    "a worker's wait is over": (FIRED, PATIENT | asleep(wait_ms=MINUTE), None, False),
    "a held job awaits no worker": (
        FIRED | {"is_held": True}, PATIENT | asleep(), ("a", NOW + 59 * MINUTE), False
    ),
    "a removed node": (FIRED | SIGN, usual(HELD) | REMOVED, None, False),
    "a node that no longer fits": (FIRED | GPU, usual() | NO_GPU, None, False),
    "no node yet": (FIRED | SIGN, {}, None, False),
    "a step follows its run": (STEP, IN_PIPELINE | run(node="b"), ("b", None), False),
    "only the usual node gets a wait": (
        STEP, run(node="b") | usual(HELD, PIPELINE) | node("b", cordoned=True), ("a", None), False
    ),
    "a sub-pipeline follows its parent": (
        STEP | SIGN, run(of_run="o") | run("o", node="b"), ("b", None), False
    ),
    "until it has a node": (
        STEP, IN_PIPELINE | run(of_run="o") | run("o", node="b"), ("a", None), False
    ),
    "a call stays with its app, not its run": (
        STEP | CALL, run(node="b") | IN_APP, ("a", None), False
    ),
})  # fmt: skip
def test_for_which_node_a_job_waits_and_until_when(fields, records, bound, awaits_worker):
    scene = cluster(job("j", **fields), records)
    assert choice_for(scene.state, scene.work("j"), NOW).bound == bound
    assert bool(awaited_worker_of(scene.state, scene.work("j"), NOW)) is awaits_worker


MOVED_RUN = IN_PIPELINE | run(node="b")
INSTEAD = "ran on node b instead of its usual node a"


@cases({
    "at home": (FIRED, usual(), "a", "", {}, None),
    "the first move of an absence": (
        FIRED, usual() | AWAY, "b", f"the job {INSTEAD}, because that node was away",
        {"absent": ("a",), "is_news": True}, None,
    ),
    "a later move": (FIRED, usual(absent=("a",)) | AWAY, "b", Says(INSTEAD), {}, None),
    "a sign is named": (
        FIRED | SIGN, usual(absent=("a",)) | CORDONED, "b",
        f"the job names /srv/www, but {INSTEAD}, because that node was drained or cordoned",
        {}, None,
    ),
    "the first misfit": (
        FIRED | GPU, usual() | NO_GPU, "b", Says("doesn't fit there"),
        {"unfit": ("j",), "is_news": True}, None,
    ),
    "a later misfit": (FIRED | GPU, usual(unfit=("j",)) | NO_GPU, "b", Says("fit"), {}, None),
    "it fits again": (FIRED, usual(unfit=("j", "other")), "a", "", {"unfit": ("other",)}, None),
    "calls share an alert": (CALL, usual(HELD, APP, unfit=("mail",)), "a", "", {"unfit": ()}, None),
    "so do children": (HELD_CHILD, usual(HELD, unfit=("child j",)), "a", "", {"unfit": ()}, None),
    "a checkpoint": (FIRED, usual(unfit=("j",)), "b", Says("with its checkpoint"), {}, None),
    "a first step notes its node": (STEP, IN_PIPELINE, "a", "", {}, "a"),
    "a second step writes nothing": (STEP, IN_PIPELINE | run(node="a"), "a", "", {}, None),
    "a moved step takes the run along": (
        STEP, IN_PIPELINE | AWAY, "b", Says(INSTEAD), {"absent": ("a",), "is_news": True}, "b"
    ),
    "a step with special needs doesn't": (
        STEP | SIGN | GPU, IN_PIPELINE | NO_GPU, "b", Says(INSTEAD),
        {"unfit": ("load",), "is_news": True}, None,
    ),
    "nor does a call": (STEP | CALL, run() | IN_APP, "a", "", {}, None),
    "a follower of an unreported move": (
        STEP, MOVED_RUN, "b", Says("to stay with the run's earlier steps"), {"is_news": True}, None
    ),
    "a follower of a reported move": (
        STEP, MOVED_RUN | usual(of=PIPELINE, move=FINDING), "b", Says(INSTEAD), {}, None
    ),
    "a step leaves its run's node": (
        STEP, MOVED_RUN | node("b", "lost"), "a", Says("instead of node b with the run's earlier"),
        {"absent": ("b",), "is_news": True}, "a",
    ),
})  # fmt: skip
def test_what_a_claim_says_and_records(fields, records, claimer, warning, changes, run_node):
    scene = cluster(job("j", **fields), records)
    work = scene.work("j")
    choice = choice_for(scene.state, work, NOW)
    assert move_warning(scene.state, work, choice, claimer) == warning
    expected, changes = {}, dict(changes)
    if changes.pop("is_news", False):
        changes["move"] = HealthFinding("moved", NOW, warning, keys.job("j"))
    if changes:
        expected |= usual(choice.usual, choice.subject, **changes)
    if run_node:
        expected |= run(node=run_node)
    assert changed(scene, record_claim(scene.state, work, choice, claimer, NOW)) == expected


ON_B = UsualNode(node="b", name="b", is_settled=True)
UNSETTLED = replace(ON_A, is_settled=False)
NO_STEPS = {PIPELINE: Pipeline(definition="", steps=0, updated_ms=0)}
SIGNED_JOB, FULL = FIRED | SIGN, tuple(range(64))


@cases({
    "the first success chooses": (SIGNED_JOB, {}, "b", ON_B),
    "at the first level that has records": (SIGNED_JOB, {}, "b", ON_B),
    "not for a deleted definition": (SIGNED_JOB, {SCHEDULE: None}, "b", None),
    "not for work that is free": (FIRED, {}, "b", None),
    "not for a single step": (STEP | SIGN, run() | NO_STEPS, "b", None),
    "a success at home settles": (SIGNED_JOB, usual(UNSETTLED), "a", ON_A),
    "and writes only once": (SIGNED_JOB, usual(), "a", None),
    "a settled node stays": (SIGNED_JOB, usual(), "b", None),
    "an unsettled node is replaced": (SIGNED_JOB, usual(UNSETTLED), "b", ON_B),
    "unless it was away": (SIGNED_JOB, usual(UNSETTLED) | AWAY, "b", None),
    "or has just returned": (SIGNED_JOB, usual(UNSETTLED, absent=("a",)), "b", None),
    "or has fitted": (SIGNED_JOB, usual(UNSETTLED, fitted=(1,)), "b", None),
    "a removed node is replaced": (
        SIGNED_JOB, usual(HELD, move=FINDING) | REMOVED, "b",
        replace(ON_B, move=FINDING, holds_all=True, waits_for_worker=True),
    ),
    "spread work stays spread": (SIGNED_JOB, usual(UsualNode(rivals=("a", "b"))), "b", None),
    "a retired record learns nothing": (SIGNED_JOB, usual(UNSETTLED, is_retired=True), "b", None),
    "a child is remembered": (
        HELD_CHILD, usual(HELD, children=FULL[1:]), "a",
        replace(HELD, children=(*FULL[1:], mark("child j"))),
    ),
    "only once": (HELD_CHILD, usual(HELD, children=(mark("child j"),)), "a", None),
    "only at home": (HELD_CHILD, usual(HELD), "b", None),
    "only up to a limit": (HELD_CHILD, usual(HELD, children=FULL), "a", None),
    "only with a record": (HELD_CHILD, {}, "a", None),
})  # fmt: skip
def test_what_a_success_teaches(fields, records, on, record):
    scene = cluster(job("j", **fields), schedule(**SIGN), records)
    change = learning.record_job_success(scene.state, scene.work("j"), on)
    assert changed(scene, change) == (usual(record) if record else {})


def ended(name, on, state="succeeded", **fields):
    return job(name, state, last=(Summary(1, state, "exit", on, 0, NOW),), **fields)


def history(*work, of=SCHEDULE, state="succeeded", **fields):
    recent = tuple(HealthFinding(state, NOW, work=key) for key in work)
    return {keys.health(of): HealthRecord(recent=recent, **fields)}


X, Y = keys.job("x"), keys.job("y")
X_ON_B = ended("x", "b", **SIGNED_JOB)


@cases({
    "no success yet": ([], UsualNode()),
    "a lone node": ([ALONE], replace(UNSETTLED, was_alone=True)),
    "successes on one node": ([X_ON_B, history(X, Y)], ON_B),
    "on two": (
        [X_ON_B, ended("y", "a", **SIGNED_JOB), history(X, Y)], UsualNode(rivals=("a", "b"))
    ),
    "one of them is gone": ([X_ON_B, ended("y", "c", **SIGNED_JOB), history(X, Y)], ON_B),
    "a failure says nothing": ([X_ON_B, history(X, state="failed")], UsualNode()),
    "nor a deleted namesake": ([X_ON_B, history(X, created_ms=5)], UsualNode()),
    "nor a job without a sign": ([ended("x", "b", **FIRED), history(X)], UsualNode()),
    "nor a cached result": ([job("x", "succeeded", **SIGNED_JOB), history(X)], UsualNode()),
    "a former pin does": ([ended("x", "b", **SIGNED_JOB, **PINNED), history(X)], ON_B),
    "a run's steps do": (
        [ended("x", "b", **STEP, **SIGN), run(), step(job="x"), history(keys.run("r"))], ON_B
    ),
})  # fmt: skip
def test_what_an_older_definitions_past_says(parts, record):
    assert learning.first_record(cluster(schedule(**SIGN), *parts).state, SCHEDULE) == record


@cases({
    "a step with a sign": ([ended("x", "b", **STEP, **SIGN)], "b"),
    "a command beside it": ([ended("x", "b", **STEP), usual(of=PIPELINE)], "b"),
    "a free step": ([ended("x", "b", **STEP)], ""),
    "a failed step": ([ended("x", "b", "failed", **STEP, **SIGN)], ""),
    "a pinned step": ([ended("x", "b", **STEP, **SIGN, **PINNED)], ""),
    "a fan-out": ([ended("x", "b", **STEP, **SIGN, tasks=2)], ""),
    "a lone node's fan-out": ([ended("x", "b", **STEP, tasks=2), usual(HELD, PIPELINE)], "b"),
    "the first level": ([ended("x", "b", **STEP, **SIGN)], "b"),
    "where the run had moved": (
        [ended("x", "b", **STEP, **SIGN), ended("y", "a", **STEP, **SIGN), run(node="b")], "b"
    ),
})  # fmt: skip
def test_a_rerun_stays_with_the_steps_that_it_reuses(parts, expected):
    rerun = run("again", parent_run="r")[keys.run("again")]
    reused = [Step(state="succeeded", since_ms=NOW, job=name) for name in "xy"]
    state = cluster(run(), *parts).state
    assert learning.beside_reused_steps(state, rerun, reused).node == expected


REBOOTS = asleep(worker=False)


@cases({
    "a sleeping worker": (FIRED, [PATIENT, asleep()], Says("elsewhere in 59m")),
    "a held job": (CALL | {"is_held": True}, [usual(HELD, APP), REBOOTS], None),
    "a busy node": (CALL, [usual(HELD, APP)], None),
    "a schedule during a reboot": (FIRED, [usual(HELD), REBOOTS], None),
    "a caller feels a reboot": (CALL, [usual(HELD, APP), REBOOTS], Says("elsewhere in 9m")),
    "a pipeline": (STEP, [run(), usual(HELD, PIPELINE), asleep()], Says("to all its steps")),
    "a one-off job": ({}, [asleep()], None),
})  # fmt: skip
def test_which_waits_for_an_absent_node_are_listed(fields, parts, detail):
    scene = cluster(job("j", **fields), *parts)
    item = wait_item(scene.state, scene.work("j"), NOW)
    assert (item and item.detail) == detail


FREE, RIVALS = UsualNode(), UsualNode(rivals=("a", "b"))
FITTED, MAIL = (mark(""),), (mark("mail"),)
KEPT = replace(HELD, fitted=FITTED)
CHOSEN = replace(ON_B, waits_for_worker=True, fitted=FITTED)
RESTORED = {keys.node("b"): None, keys.session("b"): node("b", "lost")[keys.session("b")]}
B_WITHOUT_GPU = node("b", cards=())
AT_B, VIA_B = Saver("b", is_on_machine=True), Saver("b", is_on_machine=False)
OF_APP = {"labels": {"jobd.app": "shop"}}
NEEDS_GPU, SPREADS = {"resources": {"gpu": 1}}, {"placement": {"spread": True}}
PINS = {"placement": {"node": "a"}}
SIGNED = schedule(**SIGN)


def record_after(state, subject, txn):
    written(state, txn)
    entry = state.get(keys.usual_node(subject))
    return entry and entry.record


@cases({
    "a lone node keeps everything": ([ALONE], PYTHON, AT_B, KEPT),
    "but no placed work": ([ALONE], SPREAD, AT_B, None),
    "a lone worker keeps nothing": ([ALONE, node("a", worker=True)], {}, AT_B, None),
    "what doesn't fit isn't settled": ([ALONE, NO_GPU], GPU, AT_B, replace(HELD, is_settled=False)),
    "a cordon is noted": ([ALONE, CORDONED], {}, AT_B, replace(KEPT, was_cordoned=True)),
    "a command in a cluster is free": ([], {}, AT_B, replace(FREE, waits_for_worker=True)),
    "so is python": ([], PYTHON, AT_B, replace(FREE, waits_for_worker=True)),
    "a sign gets the saver's node": ([], SIGN, AT_B, CHOSEN),
    "a laptop gets the receiver": (
        [], SIGN, VIA_B, replace(CHOSEN, doubt=Says("the node that received the request"))
    ),
    "without a saver the oldest node": (
        [], SIGN, None, replace(CHOSEN, node="a", name="a", doubt=Says("the oldest node"))
    ),
    "the saver's node doesn't fit": (
        [B_WITHOUT_GPU, node("c")], SIGN | GPU, AT_B,
        replace(CHOSEN, node="a", name="a", doubt=Says("doesn't fit on b")),
    ),
    "the only fitting node leaves no doubt": ([NO_GPU], SIGN | GPU, Saver("a", True), CHOSEN),
    "not even from a laptop": ([NO_GPU], SIGN | GPU, VIA_B, CHOSEN),
    "no node fits yet": (
        [NO_GPU, B_WITHOUT_GPU], SIGN | GPU, AT_B, replace(FREE, waits_for_worker=True)
    ),
    "saving again changes nothing": (
        [SIGNED, usual(unfit=("backup",))], SIGN, AT_B, replace(ON_A, fitted=FITTED)
    ),
    "but settles an open choice": (
        [SIGNED, usual(UNSETTLED)], SIGN, AT_B, replace(ON_A, fitted=FITTED)
    ),
    "and replaces a removed node": (
        [SIGNED, usual(waits_for_worker=True), REMOVED, node("c")], SIGN, AT_B, CHOSEN
    ),
    "spread work stays spread": ([SIGNED, usual(RIVALS)], SIGN, AT_B, RIVALS),
    "a new sign ties free work": ([schedule(), usual(FREE)], SIGN, AT_B, CHOSEN),
    "a deleted namesake leaves nothing": ([usual()], SIGN, AT_B, CHOSEN),
    "a pin retires the record": (
        [SIGNED, usual(HELD)], PINNED, AT_B, replace(HELD, is_retired=True)
    ),
    "another edit keeps it retired": (
        [schedule(**PINNED), usual(is_retired=True)], PINNED, AT_B, replace(ON_A, is_retired=True)
    ),
    "spread also ends the waits": (
        [SIGNED, usual(HELD)], SPREAD, AT_B, replace(ON_A, holds_all=True, is_retired=True)
    ),
    "taking a pin back": (
        [schedule(**PINNED), usual(ON_B, is_retired=True)], SIGN, AT_B, CHOSEN
    ),
    "paths that come from inputs": ([schedule(**PYTHON), usual()], PYTHON, AT_B, ON_A),
    "an edit after a restore ties nothing": ([schedule(), usual(FREE), RESTORED], {}, AT_B, FREE),
    "new work after a restore stays": ([RESTORED], {}, AT_B, KEPT),
    "an edit on a lone node holds all": ([SIGNED, usual(FREE), ALONE], {}, AT_B, KEPT),
    "an app's schedule goes with the app": (
        [usual(HELD, APP, joined_ms=7)], OF_APP, AT_B, replace(KEPT, joined_ms=7)
    ),
    "unless it has its own node": (
        [SIGNED, usual(CHOSEN), usual(HELD, APP)], OF_APP | SIGN, AT_B, CHOSEN
    ),
    "or has spread": ([SIGNED, usual(RIVALS), usual(HELD, APP)], OF_APP | SIGN, AT_B, RIVALS),
    "a rollback doesn't undo a spread": (
        [schedule(**SPREAD), usual(HELD, is_retired=True), usual(FREE, APP)], OF_APP, AT_B,
        replace(FREE, waits_for_worker=True),
    ),
})  # fmt: skip
def test_which_record_a_saved_schedule_gets(parts, fields, saver, record):
    before, after = cluster(*parts).state, cluster(*parts, schedule(**fields)).state
    txn = record_saved(before, after, SCHEDULE, (SCHEDULE, TRIGGER), saver)
    assert record_after(before, SCHEDULE, txn) == record


SHOP, HELD_APP = app(mail={}), replace(HELD, fitted=MAIL)


@cases({
    "on a lone node": ([ALONE], SHOP, False, HELD_APP),
    "in a cluster": ([], SHOP, False, FREE),
    "a deleted namesake leaves nothing": ([usual(HELD, APP)], SHOP, False, FREE),
    "a deletion": ([SHOP, usual(HELD, APP)], {APP: None}, False, None),
    "a new version may alert again": (
        [SHOP, usual(HELD, APP, unfit=("f",))], SHOP, False, HELD_APP
    ),
    "an older release's app": ([SHOP, ALONE], SHOP, False, replace(HELD_APP, has_run=True)),
    "an older cluster's app": ([SHOP], SHOP, False, FREE),
    "a rollback ties nothing": ([SHOP, usual(FREE, APP), ALONE], SHOP, True, FREE),
    "nor does a restore": ([SHOP, usual(FREE, APP), RESTORED], SHOP, False, FREE),
    "spread frees the app": ([SHOP, usual(HELD, APP)], app(mail=SPREADS), False, FREE),
    "not while it is alone": ([SHOP, usual(HELD, APP), ALONE], app(mail=SPREADS), False, HELD),
    "not for one function": ([SHOP, usual(HELD, APP)], app(mail={}, f=SPREADS), False, HELD_APP),
    "a pin doesn't": ([SHOP, usual(HELD, APP)], app(mail=PINS), False, HELD),
    "only fitting functions are marked": (
        [ALONE, NO_GPU], app(mail={}, embed=NEEDS_GPU, own=Function(private=True)), False, HELD_APP
    ),
})  # fmt: skip
def test_which_record_a_deployed_app_gets(parts, version, is_rollback, record):
    before, after = cluster(*parts).state, cluster(*parts, version).state
    txn = record_deployed(before, after, APP, is_rollback=is_rollback)
    assert record_after(before, APP, txn) == record


IDLE_CORDON = [CORDONED, usual(KEPT, was_cordoned=True)]
JOINED = replace(KEPT, joined_ms=NOW)
JOINED_CORDONED = replace(JOINED, was_cordoned=True)
STARTED = job("j", "running", started_ms=1)
TWO_NODES = [ended("x", "a", **FIRED, **SIGN), ended("y", "b", **FIRED, **SIGN), history(X, Y)]


@cases({
    "still alone": ([schedule(), usual(HELD), ALONE], KEPT),
    "an upgraded lone node holds all": ([schedule(), usual(HELD, holds_all=False), ALONE], KEPT),
    "a join is noted": ([schedule(), usual(HELD)], JOINED),
    "only once": ([schedule(), usual(KEPT, joined_ms=7)], replace(KEPT, joined_ms=7)),
    "a cordoned node frees unused work": ([schedule(), *IDLE_CORDON], FREE),
    "but no sign": ([SIGNED, *IDLE_CORDON], JOINED_CORDONED),
    "and nothing that runs": (
        [schedule(), *IDLE_CORDON, STARTED], replace(JOINED_CORDONED, has_run=True)
    ),
    "or has run": (
        [schedule(), *IDLE_CORDON, history(X, state="failed")],
        replace(JOINED_CORDONED, has_run=True),
    ),
    "a waiting job hasn't run": ([schedule(), *IDLE_CORDON, job("j")], FREE),
    "a cordon after the join": ([schedule(), usual(KEPT), CORDONED], JOINED),
    "a cordon that has ended": ([schedule(), usual(KEPT, was_cordoned=True)], JOINED_CORDONED),
    "a retired record goes": ([SIGNED, usual(is_retired=True)], None),
    "so does that of placed work": ([schedule(**PINNED), usual()], None),
    "after its open work": ([schedule(**PINNED), usual(), STARTED], replace(ON_A, is_retired=True)),
    "a new name": ([SIGNED, usual(CHOSEN, name="old")], CHOSEN),
    "a removed node keeps its name": (
        [SIGNED, usual(name="pc"), REMOVED], replace(ON_A, name="pc")
    ),
    "a return ends an absence": ([SIGNED, usual(CHOSEN, absent=("b",))], CHOSEN),
    "an absence that lasts": (
        [SIGNED, usual(CHOSEN, absent=("a",)), AWAY], replace(CHOSEN, absent=("a",))
    ),
    "what has fitted stays marked": ([schedule(**GPU), usual(JOINED), NO_GPU], JOINED),
    "two rivals": ([SIGNED, usual(RIVALS)], RIVALS),
    "the last rival": ([SIGNED, usual(RIVALS), *TWO_NODES, REMOVED, node("c")], ON_B),
    "an older sign on two nodes": ([SIGNED, *TWO_NODES], RIVALS),
    "an older sign on a lone node": ([SIGNED, ALONE], replace(ON_A, was_alone=True)),
    "that doesn't fit": (
        [schedule(**SIGN, **GPU), ALONE, NO_GPU], replace(UNSETTLED, was_alone=True)
    ),
    "older python on a lone node": ([schedule(**PYTHON), ALONE], HELD),
    "older python after a restore": ([schedule(**PYTHON), RESTORED], FREE),
    "an older command in a cluster": ([schedule()], FREE),
    "older placed work": ([schedule(**SPREAD), ALONE], None),
})  # fmt: skip
def test_how_a_schedules_record_follows_the_cluster(parts, record):
    scene = cluster(*parts)
    unfinished = {name: each.job for name, each in scene.jobs.items() if not each.job.last}
    health = scene.state.get(keys.health(SCHEDULE))
    work = SubjectWork(unfinished, {}, {})
    assert refreshed(scene.state, SCHEDULE, NOW, work, health and health.record) == record


@cases({
    "a deleted app": ([usual(HELD, APP)], None),
    "an older cluster's app": ([SHOP], FREE),
    "a lone worker": ([SHOP, ALONE, node("a", worker=True)], None),
    "a join": ([SHOP, usual(HELD, APP)], replace(HELD_APP, joined_ms=NOW)),
    "a pinned app keeps its record": ([app(mail=PINS), usual(HELD, APP), ALONE], HELD),
})  # fmt: skip
def test_how_an_apps_record_follows_the_cluster(parts, record):
    assert refreshed(cluster(*parts).state, APP, NOW, SubjectWork({}, {}, {})) == record


def on_machine(name, machine):
    return node(name, profile=NodeProfile(1, Resources(), (), machine=machine))


@cases({
    "a node on the client's machine": ("pc", on_machine("a", "pc"), Saver("a", True)),
    "two of them": ("pc", on_machine("a", "pc") | on_machine("b", "pc"), AT_B),
    "a laptop": ("laptop", on_machine("a", "pc"), VIA_B),
    "an older client": ("", {}, VIA_B),
    "an older node": ("pc", node("a", profile=None), VIA_B),
})  # fmt: skip
def test_which_node_counts_as_the_savers(machine, records, saver):
    assert saver_on(cluster(records).state, machine, "b") == saver


def placed(**placement):
    return schedule(placement=Placement(**placement))


def with_volume(source, **fields):
    backend = {"image": "app", "volumes": [{"source": source, "target": "/data"}]}
    return schedule(backend=backend, **fields)


ANYWHERE, AT_HOME = "on any node", "on its usual node a"
HELD_STEPS = usual(HELD, PIPELINE)


@cases({
    "free work": ([schedule()], SCHEDULE, ANYWHERE, "a"),
    "a usual node": ([SIGNED, usual(ON_B)], SCHEDULE, "on its usual node b", "b"),
    "a warning has the settings": ([SIGNED, usual(doubt="?")], SCHEDULE, AT_HOME, None),
    "spread": ([schedule(**SPREAD)], SCHEDULE, ANYWHERE, None),
    "a pin": ([placed(node="b")], SCHEDULE, "on node b", None),
    "a pool": ([placed(pool="cloud")], SCHEDULE, "in the pool cloud", None),
    "labels": ([placed(labels={"os": "mac"})], SCHEDULE, f"{ANYWHERE} that has its labels", None),
    "one fitting node": (
        [schedule(**GPU), NO_GPU], SCHEDULE, "on b, the only node that fits", None
    ),
    "some nodes": ([schedule(**GPU), NO_GPU, node("c")], SCHEDULE, f"{ANYWHERE} that fits", "b"),
    "a retired record": ([SIGNED, usual(is_retired=True)], SCHEDULE, ANYWHERE, None),
    "a named volume": (
        [with_volume("db")], SCHEDULE, f"{ANYWHERE}, so its volume db differs from node to node",
        "a",
    ),
    "a named volume at home": ([with_volume("db"), usual(HELD)], SCHEDULE, AT_HOME, "a"),
    "a pinned volume": ([with_volume("db", **PINNED)], SCHEDULE, "on node b", None),
    "a folder is no named volume": ([with_volume("/srv", **SPREAD)], SCHEDULE, ANYWHERE, None),
    "a call of a held app": ([SHOP, usual(HELD, APP), schedule(**CALL)], SCHEDULE, AT_HOME, "a"),
    "an app with a sign": (
        [app(mail=SIGN)], APP, f"{ANYWHERE}, although it names /srv/www", "a"
    ),
    "an app's schedule": (
        [app([{"name": "backup"}], mail={}), placed(node="b")], APP,
        f"{ANYWHERE} (mail) and on node b (backup)", "a",
    ),
    "steps in two places": (
        [pipeline(x={}, y={}, z=SPREADS), HELD_STEPS], PIPELINE,
        f"{AT_HOME} (steps x, y) and {ANYWHERE} (step z)", "a",
    ),
    "many steps": (
        [pipeline(**{name: {} for name in "abcdefghij"}, z=PINS), HELD_STEPS], PIPELINE,
        f"{AT_HOME} (steps a, b, c, d, e, f, g, h and 2 more) and on node a (step z)", "a",
    ),
    "no pin to a node that a step doesn't fit": (
        [pipeline(x={}, y=NEEDS_GPU), HELD_STEPS, NO_GPU], PIPELINE,
        f"{AT_HOME} (step x) and on b, the only node that fits (step y)", None,
    ),
    "a fan-out spreads": (
        [pipeline(x=SIGN, y={"tasks": 2}), usual(of=PIPELINE)], PIPELINE,
        f"{AT_HOME} (step x) and {ANYWHERE} (step y)", "a",
    ),
    "a sub-pipeline": (
        [pipeline(x={"pipeline": "sub"})], PIPELINE, "where the pipeline sub runs", None
    ),
})  # fmt: skip
def test_where_work_is_said_to_run_and_which_pin_is_offered(parts, subject, where, pin):
    said = runs_on(cluster(*parts).state, subject)
    assert said.text == f"{keys.last(subject)} runs {where}"
    assert (said.unpinned and said.unpinned.node) == pin


@cases({
    "a lone node": ([schedule(), ALONE], SCHEDULE, None),
    "a deleted schedule": ([], SCHEDULE, None),
    "an app without functions": ([app()], APP, None),
    "a pipeline's schedule": (
        [schedule(Target("pipeline", "etl")), pipeline(x={})], SCHEDULE, Says("etl runs")
    ),
    "calls wait for a lone node": ([SHOP, usual(HELD, APP)], APP, Says("calls wait")),
})  # fmt: skip
def test_what_a_saving_says(parts, subject, message):
    said = runs_on(cluster(*parts).state, subject)
    assert (said and said.message) == message


def example(words, pin, kind="schedule"):
    return Unpinned(Says(words), kind, pin, is_example=True)


@cases({
    "no sign": ([schedule()], SCHEDULE, None),
    "a lone node": ([SIGNED, ALONE], SCHEDULE, None),
    "a certain node": ([SIGNED, usual()], SCHEDULE, None),
    "only one node fits": ([schedule(**SIGN, **GPU), NO_GPU], SCHEDULE, None),
    "a doubt": ([SIGNED, usual(ON_B, doubt="it got")], SCHEDULE, example("but it got, b", "b")),
    "no node yet": ([SIGNED], SCHEDULE, example("first run on any node (a, b)", "a")),
    "a rival is the example": (
        [SIGNED, node("c"), usual(FREE, rivals=("b", "c"))], SCHEDULE,
        example("has succeeded on several nodes (b, c)", "b"),
    ),
    "a consumer's rivals": (
        [consumer(**SIGN), usual(RIVALS, TRIGGER)], TRIGGER,
        example("the choice of", "a", "trigger"),
    ),
    "a job that no longer fits": (
        [schedule(**GPU), usual(), NO_GPU], SCHEDULE,
        Unpinned(Says("backup doesn't fit on its usual node a"), "schedule", "b", is_example=False),
    ),
    "a job that fits nowhere": ([schedule(**GPU), usual(), NO_GPU, B_WITHOUT_GPU], SCHEDULE, None),
    "a step gets its own pin": (
        [pipeline(x=SIGN | NEEDS_GPU), usual(of=PIPELINE), NO_GPU, node("c")], PIPELINE,
        example("the step x of etl doesn't fit", "b", "step"),
    ),
})  # fmt: skip
def test_which_work_should_get_a_pin(parts, subject, expected):
    assert find_unpinned(cluster(*parts).state, subject) == expected


@cases({
    "a recent move": (replace(ON_A, move=FINDING), FINDING.at_ms - 1, "ran elsewhere"),
    "an old move": (replace(ON_A, move=FINDING), FINDING.at_ms, None),
    "a move that lasts": (replace(ON_A, move=FINDING, absent=("a",)), NOW, "ran elsewhere"),
    "retired work": (replace(ON_A, move=FINDING, is_retired=True), 0, None),
    "rivals": (RIVALS, NOW, "isn't pinned"),
    "a recent join": (replace(FREE, joined_ms=NOW), NOW - 1, "isn't pinned"),
    "an old join": (replace(FREE, joined_ms=NOW), NOW, None),
    "no join": (FREE, -1, None),
})  # fmt: skip
def test_which_places_need_attention(record, from_ms, problem):
    item = placement_item(cluster(SIGNED, usual(record)).state, SCHEDULE, record, from_ms)
    assert (item and item.problem) == problem


@cases({
    "a spec file": ([schedule(**PYTHON)], SCHEDULE, "yaml"),
    "a deleted schedule": ([], SCHEDULE, "yaml"),
    "a pipeline with a schedule's name": ([schedule(**CALL)], keys.pipeline("backup"), "yaml"),
    "an app": ([SHOP], APP, "decorator"),
    "an app with tasks": ([app(mail={}, sync=Function(task=True))], APP, "mapping"),
    "a scheduled call": ([schedule(**CALL)], SCHEDULE, "decorator"),
    "an app's function": ([schedule(**PYTHON, **OF_APP)], SCHEDULE, "decorator"),
    "an app's command": ([schedule(**OF_APP)], SCHEDULE, "mapping"),
})  # fmt: skip
def test_advice_has_the_syntax_of_the_owner(parts, subject, syntax):
    assert syntax_of(cluster(*parts).state, subject) == syntax


@cases({
    "after a join": ([schedule()], HELD, "a"),
    "still alone": ([schedule(), ALONE], HELD, ""),
    "saved in a cluster": ([SIGNED], ON_A, ""),
    "no other node fits": ([schedule(**GPU), B_WITHOUT_GPU], HELD, ""),
    "the app stands for its schedule": ([schedule(**OF_APP), usual(HELD, APP)], HELD, ""),
    "a spread app doesn't": ([schedule(**OF_APP), usual(FREE, APP)], HELD, "a"),
})  # fmt: skip
def test_which_work_is_listed_as_staying(parts, record, keeper):
    assert lone_node_keeping(cluster(*parts, usual(record)).state, SCHEDULE, record) == keeper


@cases({
    "all steps stay": ({"y": {}}, "there: etl."),
    "a placed step doesn't count": ({"y": SPREADS}, "there: etl."),
    "nor one without a choice": ({"y": NEEDS_GPU}, "there: etl."),
    "a fan-out has spread": ({"y": {"tasks": 2}}, "there: etl (in part)."),
})  # fmt: skip
def test_an_older_pipeline_may_stay_in_part(steps, words):
    state = cluster(pipeline(x={}, **steps), usual(of=PIPELINE), NO_GPU).state
    assert words in staying_text(state, "a", [PIPELINE])


def trigger(**source):
    record = consumer()[TRIGGER]
    return {TRIGGER: replace(record, **{"stream": None} | source)}


LISTENS = {"environment": {"HOST": "localhost"}}
CALLS = {"type": "python", "deployed": "shop/mail"}


@cases({
    "a consumer": ([consumer(**SIGN)], TRIGGER, "/srv/www"),
    "another trigger beside them": ([consumer(**LISTENS), trigger()], TRIGGER, "localhost"),
    "a server names its own address": (
        [consumer(**LISTENS), trigger(serve=ServeSource(80))], TRIGGER, ""
    ),
    "a trigger that only emits": ([consumer(**SIGN), trigger(target=None)], TRIGGER, ""),
    "a pipeline's schedule": ([schedule(Target("pipeline", "backup"), **SIGN)], SCHEDULE, ""),
    "a deleted definition": ([], SCHEDULE, ""),
    "a later step": ([pipeline(x={}, y=SIGN)], PIPELINE, "/srv/www"),
    "a fan-out": ([pipeline(x=SIGN | {"tasks": 2})], PIPELINE, ""),
    "a call has its function's sign": ([app(mail=SIGN), schedule(**CALL)], SCHEDULE, "/srv/www"),
    "so does a step's call": ([app(mail=SIGN), pipeline(x=CALLS)], PIPELINE, "/srv/www"),
    "an app has none": ([app(mail=SIGN)], APP, ""),
})  # fmt: skip
def test_which_definitions_have_a_sign(parts, subject, sign):
    assert sign_of_definition(cluster(*parts).state, subject) == sign


def disk(problem):
    return {keys.health(f"{keys.node('a')}/{DISK_FULL}"): HealthRecord(problem=problem)}


@cases({
    "up": ({}, ""),
    "removed": (REMOVED, "had been removed"),
    "never seen": ({keys.session("a"): None}, "was away"),
    "a full disk": (disk(FINDING), "couldn't write to its disk"),
    "a disk that has recovered": (disk(None), ""),
})  # fmt: skip
def test_why_a_node_takes_no_work(records, why):
    assert absence_of(cluster(records).state, "a") == why


@cases({
    "a member keeps its work": (replace(ON_A, name="b"), {}, "a"),
    "a namesake takes a removed node's place": (replace(ON_B, node="old"), {}, "b"),
    "a removed node without one": (ON_A, REMOVED, ""),
})  # fmt: skip
def test_a_usual_node_follows_its_name(record, records, expected):
    state = cluster(usual(record), records).state
    assert current_node(state, usual_of(state, SCHEDULE)) == expected


LATER_ID = make_id(1, 1)
GROWN = [ALONE, node(LATER_ID)]
WAS_ALONE = replace(ON_A, was_alone=True)


def ran(*nodes, **fields):
    jobs = [ended(name, on, **FIRED, **fields) for name, on in zip("xy", nodes, strict=False)]
    return [schedule(**fields), *jobs, history(X, Y)]


@cases({
    "a command that was saved alone": (ran("a"), WAS_ALONE),
    "one that has run elsewhere": (ran(LATER_ID), FREE),
    "one that has run on both": (ran("a", LATER_ID), FREE),
    "python stays free": (ran("a", **PYTHON), FREE),
    "a sign that never ran": (ran(**SIGN), WAS_ALONE),
    "a sign that ran at home": (ran("a", **SIGN), WAS_ALONE),
    "a sign that ran elsewhere": (
        ran(LATER_ID, **SIGN), replace(ON_A, node=LATER_ID, name=LATER_ID)
    ),
    "a sign that ran on both": (ran("a", LATER_ID, **SIGN), UsualNode(rivals=(LATER_ID, "a"))),
    "a command that was saved after the join": (
        [schedule(), {SCHEDULE: replace(schedule()[SCHEDULE], created_ms=1)}], FREE
    ),
})  # fmt: skip
def test_what_stays_if_a_node_joined_before_the_upgrade(parts, record):
    assert (
        refreshed(cluster(*GROWN, *parts).state, SCHEDULE, NOW, SubjectWork({}, {}, {})) == record
    )
