"""Which jobs stay on a usual node, how long they wait for it, and what a move or a success records.

The usual node is `a`. The cluster also has `b`, unless a row removes it.
"""

import hashlib
import zlib

import msgspec
from msgspec.structs import replace

from actors.core.dag.definition import define
from actors.core.job.usual_node import learning
from actors.core.job.usual_node.choice import awaited_worker_of, choice_for
from actors.core.job.usual_node.moving import move_warning, record_claim
from actors.core.job.usual_node.part import Part, stays
from actors.core.job.usual_node.ties import inherited_tie, may_be_tied, tie_of
from actors.core.pipeline_spec.reader import pipeline_from_mapping
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.app import App, AppCall, AppCode, Function
from actors.model.cause import Cause
from actors.model.codec import encode
from actors.model.health import HealthFinding, HealthRecord
from actors.model.job import Summary
from actors.model.level import Level
from actors.model.node import NodeProfile
from actors.model.pipeline import Pipeline
from actors.model.recurrence import Recurrence
from actors.model.resources import Resources
from actors.model.run import Run, Step
from actors.model.schedule import Schedule
from actors.model.session import Session
from actors.model.spec import Placement
from actors.model.target import Target
from actors.model.topic import Batch
from actors.model.trigger import StreamSource, TriggerRecord
from actors.model.usual_node import UsualNode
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


def level(schema):
    return {keys.LEVEL: Level(schema)}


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
    listed = {name: own if "pipeline" in own else command | own for name, own in steps.items()}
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
    "but not beside older nodes": (ON_A, part(), level(10), False),
    "the first level that keeps commands": (ON_A, part(), level(11), True),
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
    "a namesake with another sign": (BY_NAME | {"cwd": "/home/me"}, SAVED, ""),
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
    "older nodes get no record": (
        FIRED | SIGN, usual() | AWAY | level(9), "b", Says("a"), {}, None
    ),
    "the first level with one": (
        FIRED | SIGN, usual() | AWAY | level(10), "b", Says(INSTEAD),
        {"absent": ("a",), "is_news": True}, None,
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
SIGNED, FULL = FIRED | SIGN, tuple(range(64))


@cases({
    "the first success chooses": (SIGNED, {}, "b", ON_B),
    "at the first level that has records": (SIGNED, level(10), "b", ON_B),
    "not beside older nodes": (SIGNED, level(9), "b", None),
    "not for a deleted definition": (SIGNED, {SCHEDULE: None}, "b", None),
    "not for work that is free": (FIRED, {}, "b", None),
    "not for a single step": (STEP | SIGN, run() | NO_STEPS, "b", None),
    "a success at home settles": (SIGNED, usual(UNSETTLED), "a", ON_A),
    "and writes only once": (SIGNED, usual(), "a", None),
    "a settled node stays": (SIGNED, usual(), "b", None),
    "an unsettled node is replaced": (SIGNED, usual(UNSETTLED), "b", ON_B),
    "unless it was away": (SIGNED, usual(UNSETTLED) | AWAY, "b", None),
    "or has just returned": (SIGNED, usual(UNSETTLED, absent=("a",)), "b", None),
    "or has fitted": (SIGNED, usual(UNSETTLED, fitted=(1,)), "b", None),
    "a removed node is replaced": (
        SIGNED, usual(HELD, move=FINDING) | REMOVED, "b",
        replace(ON_B, move=FINDING, holds_all=True, waits_for_worker=True),
    ),
    "spread work stays spread": (SIGNED, usual(UsualNode(rivals=("a", "b"))), "b", None),
    "a retired record learns nothing": (SIGNED, usual(UNSETTLED, is_retired=True), "b", None),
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
X_ON_B = ended("x", "b", **SIGNED)


@cases({
    "no success yet": ([], UsualNode()),
    "a lone node": ([ALONE], replace(UNSETTLED, was_alone=True)),
    "successes on one node": ([X_ON_B, history(X, Y)], ON_B),
    "on two": ([X_ON_B, ended("y", "a", **SIGNED), history(X, Y)], UsualNode(rivals=("a", "b"))),
    "one of them is gone": ([X_ON_B, ended("y", "c", **SIGNED), history(X, Y)], ON_B),
    "a failure says nothing": ([X_ON_B, history(X, state="failed")], UsualNode()),
    "nor a deleted namesake": ([X_ON_B, history(X, created_ms=5)], UsualNode()),
    "nor a job without a sign": ([ended("x", "b", **FIRED), history(X)], UsualNode()),
    "nor a cached result": ([job("x", "succeeded", **SIGNED), history(X)], UsualNode()),
    "a former pin does": ([ended("x", "b", **SIGNED, **PINNED), history(X)], ON_B),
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
    "older nodes": ([ended("x", "b", **STEP, **SIGN), level(9)], ""),
    "the first level": ([ended("x", "b", **STEP, **SIGN), level(10)], "b"),
    "where the run had moved": (
        [ended("x", "b", **STEP, **SIGN), ended("y", "a", **STEP, **SIGN), run(node="b")], "b"
    ),
})  # fmt: skip
def test_a_rerun_stays_with_the_steps_that_it_reuses(parts, expected):
    rerun = run("again", parent_run="r")[keys.run("again")]
    reused = [Step(state="succeeded", since_ms=NOW, job=name) for name in "xy"]
    state = cluster(run(), *parts).state
    assert learning.beside_reused_steps(state, rerun, reused).node == expected
