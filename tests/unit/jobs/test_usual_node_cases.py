"""Where saved work runs: the table, edits, and the records of earlier releases.

The cluster has the voters `a` and `b`, each with a GPU, unless a row changes that.
"""

import hashlib
import zlib

import msgspec

from actors.core.attention.runs_on import runs_on
from actors.core.attention.usual_waits import homes_with_alternative, is_newly_upgraded
from actors.core.dag.definition import define
from actors.core.health.places import refresh_place
from actors.core.health.work_index import SubjectWork
from actors.core.job.usual_node.nodes import absence_of
from actors.core.job.usual_node.part import Part
from actors.core.job.usual_node.ties import tie_of
from actors.core.job.usual_node.waits import settled_by
from actors.core.pipeline_spec.reader import pipeline_from_mapping
from actors.core.placement import DISK_FULL
from actors.core.places.records import record_deployed, record_saved
from actors.core.places.saver import saver_on
from actors.core.places.syntax import syntax_of
from actors.core.places.where import places_of
from actors.core.spec.scripts import scripts_of
from actors.core.store.txn import Committed, Txn
from actors.errors import NodeNeeded
from actors.model import keys
from actors.model.app import App, AppCall, AppCode, Function
from actors.model.cause import Cause
from actors.model.codec import encode
from actors.model.health import HealthFinding, HealthRecord
from actors.model.job import Summary
from actors.model.job_files import FileSource
from actors.model.level import FLOOR, Level
from actors.model.node import NodeProfile
from actors.model.pipeline import Pipeline
from actors.model.recurrence import Recurrence
from actors.model.resources import Resources
from actors.model.run import Run, Step
from actors.model.saved_place import Saver
from actors.model.schedule import Schedule
from actors.model.spec import Placement
from actors.model.target import Target
from actors.model.usual_node import UsualNode
from tests.unit.jobs.scene import CARD, GPU, NOW, Scene, function, job, node
from tests.unit.tables import Fails, cases, outcome

DAY = 86_400_000
SCHEDULE, PIPELINE, APP = keys.schedule("backup"), keys.pipeline("etl"), keys.app("shop")
SIGN, PYTHON = {"cwd": "/srv/www"}, function("f")
SCRIPT = {"type": "js", "backend": {"code": "1"}}
CALL = PYTHON | {"app_call": AppCall("shop", "mail")}
OF_APP = {"labels": {"jobd.app": "shop"}}
FIRED = {"cause": Cause("schedule", "backup@2027-01-15T03:00:00Z")}
STEP = {"cause": Cause("run", "r"), "run": "r", "step": "load"}
NEEDS_GPU, MAP = {"resources": {"gpu": 1}}, {"map": {"over": [1, 2]}}
ALONE, REMOVED, THIRD = dict.fromkeys(node("b")), dict.fromkeys(node("a")), node("c")
NO_GPUS = node("a", cards=()) | node("b", cards=())
AT_A, AT_B, VIA_B = Saver("a", True), Saver("b", True), Saver("b", False)
ANY, FIRST, ASKS = "any", "first", Fails(NodeNeeded, "names /srv/www")
NO_WORK = SubjectWork({}, {}, {})


def schedule(target=None, **fields):
    target = target or Target("job", "backup")
    daily = Recurrence(cron=("0 3 * * *",))
    record = Schedule(recurrence=daily, target=target, created_ms=0, principal="me", cursor_ms=0)
    return {SCHEDULE: record, keys.template("backup"): job("backup", **fields).spec}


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


def cluster(*parts):
    """Return a scene with two nodes. A part can also be a list of operations."""
    scene = Scene(node("b"))
    for part in parts:
        if isinstance(part, list):
            scene.state.apply(Txn((), tuple(part)))
        else:
            scene.add(part)
    return scene


def with_containers(name):
    return node(name, profile=NodeProfile(2, Resources(4000), ("container",), cards=(CARD,)))


def box(**keys):
    """Return the steps that save a container from the node `b`."""
    saved = schedule(type="container", backend={"image": "alpine"} | keys)
    return [with_containers("a"), with_containers("b"), (saved, AT_B)]


def placed(**placement):
    return {"placement": Placement(**placement)}


def subject_of(work):
    if isinstance(work, dict):
        return SCHEDULE
    return work[-1][0]


def where(scene, subject):
    """Return the node of each part, which is a list unless the work has a single part."""
    places = places_of(scene.state, subject)
    found = [FIRST if place.is_open else place.home or ANY for place in places]
    return found if found[1:] else found[0]


def apply(scene, txn):
    if txn is not None:
        scene.state.apply(Txn((), txn.ops))


def save(*steps):
    """Play savings, as pairs of work and saver, and changes to the cluster. Return the scene."""
    played = []
    for step in steps:
        if isinstance(step, tuple):
            work, saver = step
            key = subject_of(work)
            before, after = cluster(*played).state, cluster(*played, work).state
            if key == APP:
                txn = record_deployed(before, after, key, saver)
            else:
                txn = record_saved(before, after, key, [key], saver)
            played += [work, list(txn.ops) if txn else {}]
        else:
            played.append(step)
    return cluster(*played)


def saved_place(steps):
    work = next(step[0] for step in reversed(steps) if isinstance(step, tuple))
    return outcome(lambda: where(save(*steps), subject_of(work)))


@cases({
    "a script can't see its machine": ([ALONE, (schedule(**SCRIPT), AT_A)], ANY),
    "nor can an isolated command": ([(schedule(isolated=True), AT_B)], ANY),
    "a script with a loopback address can": (
        [(schedule(**SCRIPT, environment={"DB": "localhost"}), AT_B)], "b"
    ),
    "a bare container": (box(), ANY),
    "a sent volume": (box(volumes=["./src:/src"], network="none"), ANY),
    "a named volume": (box(volumes=["db:/db"]), "b"),
    "a network": (box(network="shop"), "b"),
    "the node's address": (box(extra_hosts=["db:host-gateway"]), "b"),
    "a lone node": ([ALONE, (schedule(**SIGN), VIA_B), node("b")], "a"),
    "even its fan-out": ([ALONE, (schedule(tasks=2), AT_A), node("b")], "a"),
    "even if cordoned": ([ALONE, node("a", cordoned=True), (schedule(), AT_A), node("b")], "a"),
    "only one node fits": ([NO_GPUS, THIRD, (schedule(**GPU, **SIGN), AT_B)], "c"),
    "a path": ([THIRD, (schedule(**SIGN), AT_B)], "b"),
    "a path in a fan-out": ([(schedule(tasks=2, **SIGN), AT_B)], "b"),
    "a path from a laptop": ([(schedule(**SIGN), VIA_B)], ASKS),
    "a path from a cordoned node": ([node("b", cordoned=True), (schedule(**SIGN), AT_B)], ASKS),
    "a path from a node that doesn't fit": (
        [node("c", cards=()), (schedule(**GPU, **SIGN), Saver("c", True))], ASKS
    ),
    "an answer may be a cordoned node": (
        [node("b", cordoned=True), (schedule(**SIGN), Saver("b", True, True))], "b"
    ),
    "a placement needs no answer": ([(schedule(**SIGN, **placed(spread=True)), VIA_B)], ANY),
    "an app": ([(app(mail={}), AT_B)], ANY),
    "an app with a path": ([(app(mail=SIGN, sum={}), AT_B)], ["b", ANY]),
    "an app's schedule": ([(schedule(**OF_APP), AT_B)], ANY),
    "a fan-out": ([(schedule(tasks=2), AT_B)], ANY),
    "three voters": ([THIRD, (schedule(), AT_B)], ANY),
    "a worker is no voter": ([node("c", worker=True), (schedule(), AT_B)], "b"),
    "any other work": ([(schedule(**PYTHON), AT_B)], "b"),
    "from a laptop": ([(schedule(), VIA_B)], "b"),
    "through a cordoned node": ([node("b", cordoned=True), (schedule(), AT_B)], "a"),
    "the first that fits": (
        [node("c", cards=(), worker=True), (schedule(**GPU), Saver("c", True))], "a"
    ),
    "it fits nowhere yet": ([NO_GPUS, (schedule(**GPU), AT_B)], FIRST),
    "nor with a path": ([NO_GPUS, (schedule(**GPU, **SIGN), VIA_B)], FIRST),
    "a pipeline": (
        [(pipeline(train=NEEDS_GPU, load={}, each=MAP, mail={"type": "js", "code": "1"}), AT_B)],
        [FIRST, "b", ANY, ANY],
    ),
    "its GPU step doesn't take it along": (
        [node("b", cards=()), (pipeline(train=NEEDS_GPU, load={}), AT_B)], ["a", "b"]
    ),
    "nor does its large step": (
        [node("b", profile=NodeProfile(2, Resources(1000), ("command",))),
         (pipeline(big={"resources": {"cpu": 2}}, load={}), AT_B)],
        ["a", "b"],
    ),
    "a large step that fits several others": (
        [node("c", worker=True), node("b", profile=NodeProfile(2, Resources(1000), ("command",))),
         (pipeline(big={"resources": {"cpu": 2}}, load={}), AT_B)],
        [FIRST, "b"],
    ),
    "one path keeps its steps together": (
        [THIRD, (pipeline(load={}, dump=SIGN, train=NEEDS_GPU | SIGN), AT_B)], ["b", "b", "b"]
    ),
    "an older cluster can't be asked": (
        [{keys.LEVEL: Level(FLOOR)}, (schedule(**PYTHON, **SIGN), VIA_B)], "b"
    ),
})  # fmt: skip
def test_the_first_row_that_applies(steps, expected):
    assert saved_place(steps) == expected


ON_A = schedule(), AT_A


@cases({
    "an edit": ([ON_A, (schedule(**SIGN), AT_B)], "a"),
    "from a laptop": ([ON_A, (schedule(**SIGN), VIA_B)], "a"),
    "after a cordon": ([ON_A, node("a", cordoned=True), (schedule(**PYTHON), AT_B)], "a"),
    "after a removal": ([ON_A, REMOVED, (schedule(**PYTHON), AT_B)], "a"),
    "after a third voter": ([ON_A, THIRD, (schedule(**PYTHON), AT_B)], "a"),
    "the node has lost its GPU": (
        [(schedule(**GPU), AT_A), node("a", cards=()), (schedule(**GPU, **PYTHON), AT_B)], "a"
    ),
    "the work now needs one": ([node("a", cards=()), ON_A, (schedule(**GPU), AT_A)], "b"),
    "a pin is taken off": ([(schedule(**placed(node="a")), AT_B), (schedule(**SIGN), VIA_B)], "a"),
    "labels are taken off": (
        [ON_A, (schedule(**placed(labels={"a": "b"})), AT_B), (schedule(), AT_B)], "a"
    ),
    "spread is taken off": (
        [ON_A, (schedule(**placed(spread=True)), AT_A), (schedule(), AT_B)], "a"
    ),
    "work keeps spreading": ([THIRD, ON_A, dict.fromkeys(THIRD), (schedule(**PYTHON), AT_B)], ANY),
    "until it names a path": ([THIRD, ON_A, (schedule(**SIGN), AT_B)], "b"),
    "or sees its machine": ([(schedule(**SCRIPT), AT_A), (schedule(), AT_B)], "b"),
    "a node fits by now": (
        [NO_GPUS, (schedule(**GPU), AT_A), node("b"), (schedule(**GPU), AT_A)], "b"
    ),
    "a renamed step": ([(pipeline(load={}), AT_A), (pipeline(fetch={}), AT_B)], "a"),
    "a new map": ([(pipeline(load={}), AT_A), (pipeline(load={}, each=MAP), AT_B)], ["a", ANY]),
    "a new function of a lone node": (
        [ALONE, (app(mail={}), AT_A), node("b"), (app(mail={}, sum={}), AT_B)], ["a", "a"]
    ),
    "a successor with its name": (
        [ON_A, REMOVED, {keys.node("z"): node("a")[keys.node("a")]}], "z"
    ),
})  # fmt: skip
def test_what_saving_again_changes(steps, expected):
    assert saved_place(steps) == expected


def run(**fields):
    own = {"pipeline": "etl", "definition": "", "pipeline_revision": 0, "created_ms": 0}
    return {keys.run("r"): Run(state="running", since_ms=NOW, **own | fields)}


def tie(scene, **fields):
    queued = job("j", **fields)
    return tie_of(scene.state, queued.job, queued.spec)


ETL = pipeline(load={}), AT_A
LONE_APP = [ALONE, (app(mail={}), AT_A), node("b")]


@cases({
    "a scheduled job": ([ON_A], FIRED, "a"),
    "with a pin of its own": ([ON_A], FIRED | placed(node="b"), None),
    "a one-off job": ([ON_A], {}, None),
    "a step": ([ETL, run()], STEP, "a"),
    "a step that an edit has deleted": ([ETL, run()], STEP | {"step": "old"}, "a"),
    "an item of such a step": (
        [ETL, run(), {keys.step("r", "old"): Step(state="running", since_ms=0, members=2)}],
        STEP | {"step": "old/1"}, "",
    ),
    "a run that an earlier release has moved": ([ETL, run(node="b")], STEP, "b"),
    "a fan-out that an edit has deleted": ([ETL, run()], STEP | {"step": "old", "tasks": 2}, ""),
    "a script that an edit has deleted": ([ETL, run()], STEP | SCRIPT | {"step": "old"}, ""),
    "a pin by name": (
        [{keys.node("b"): node("pc")[keys.node("pc")]}, (schedule(**placed(node="pc")), AT_A),
         {keys.node("b"): node("desk")[keys.node("desk")]}],
        FIRED, "b",
    ),
    "a call": (LONE_APP, CALL, "a"),
    "a scheduled call": ([*LONE_APP, (schedule(**CALL), AT_B)], CALL | FIRED, "a"),
    "a call with its code": (LONE_APP, PYTHON | OF_APP, "a"),
    "a broadcast": (LONE_APP, PYTHON | OF_APP | {"cause": Cause("broadcast", "all")}, None),
})  # fmt: skip
def test_for_which_node_a_job_waits(steps, fields, expected):
    found = tie(save(*steps), **fields)
    assert (found and found.node) == expected


def test_the_first_claim_chooses_the_node_of_a_part_and_of_later_steps():
    large = {"resources": {"cpu": 8}}
    scene = save((pipeline(load=large, train=NEEDS_GPU), AT_A), run())
    for step, claimant in (("train", "a"), ("load", "b"), ("load", "a")):
        own = GPU if step == "train" else {}
        change = settled_by(scene.state, tie(scene, **STEP | own | {"step": step}), claimant)
        apply(scene, Txn(*change))
    assert where(scene, PIPELINE) == ["b", "a"]
    assert tie(scene, **STEP | {"step": "new"}).node == "b"


def test_steps_that_fit_nowhere_yet_stay_together_even_if_two_nodes_claim_them_at_once():
    large = {"resources": {"cpu": 8}}
    big = [node(name, profile=NodeProfile(2, Resources(8000), ("command",))) for name in "ab"]
    scene = save((pipeline(load=large, sum=large), AT_A), run(), *big)
    ties = [tie(scene, **STEP | {"step": step}) for step in ("load", "sum")]
    first, late = (Txn(*settled_by(scene.state, *each)) for each in zip(ties, "ba", strict=True))
    assert isinstance(scene.state.apply(first), Committed)
    assert not isinstance(scene.state.apply(late), Committed)
    assert where(scene, PIPELINE) == ["b", "b"]


def test_a_later_claim_leaves_the_pipeline_s_node_alone():
    scene = save((pipeline(load={}, big={"resources": {"cpu": 8}}), AT_A), run())
    big = tie(scene, **STEP | {"step": "big", "resources": Resources(8000)})
    apply(scene, Txn(*settled_by(scene.state, big, "b")))
    assert where(scene, PIPELINE) == ["a", "b"]
    assert tie(scene, **STEP | {"step": "new"}).node == "a"


@cases({
    "it waits although another node fits": ([ON_A], {"a"}),
    "it spreads": ([THIRD, ON_A], set()),
    "only its node fits": ([node("b", cards=()), (schedule(**GPU), AT_A)], set()),
    "its app stands for it": ([*LONE_APP, (schedule(**OF_APP), AT_A)], set()),
})  # fmt: skip
def test_which_work_could_move(steps, homes):
    scene = save(*steps)
    assert homes_with_alternative(scene.state, SCHEDULE) == homes
    is_advised = "To allow any node" in runs_on(scene.state, SCHEDULE).message
    assert is_advised == (bool(homes) or bool(scene.state.get(APP)))


def test_a_server_s_own_address_names_no_machine():
    spec = job("ollama", environment={"HOST": "127.0.0.1"}).spec
    assert [Part(spec, is_server=is_server).sign for is_server in (True, False)] == [
        "",
        "127.0.0.1",
    ]


def test_only_the_words_below_a_sent_folder_may_be_its_scripts():
    files = FileSource(set="tools", target="tools"), FileSource(set="out", job="earlier")
    spec = job("j", argv=("python", "tools/copy.py", "tools/list.csv"), files=files).spec
    assert [script[:2] for script in scripts_of(spec, is_server=False)] == [("tools", "copy.py")]


def usual(of=SCHEDULE, **fields):
    return {keys.usual_node(of): UsualNode(**{"node": "a", "name": "a"} | fields)}


def succeeded_on(name):
    done = job("j", "succeeded", last=(Summary(1, "succeeded", "exit", name, 0, 0),))
    recent = (HealthFinding("succeeded", 1, work=keys.job("j")), HealthFinding("failed", 2))
    return {keys.job("j"): done.job, keys.health(SCHEDULE): HealthRecord(recent=recent)}


CORDONED, NO_NODE = node("a", cordoned=True), {"node": "", "name": ""}
EVICTED = {keys.health(SCHEDULE): HealthRecord(last=HealthFinding("succeeded", 1, node="b"))}


@cases({
    "a usual node": (schedule(**SIGN), [usual()], "a"),
    "a lone node's script": (schedule(**SCRIPT), [usual(holds_all=True)], "a"),
    "no usual node": (schedule(), [usual(**NO_NODE)], ANY),
    "no record": (schedule(**SIGN), [], ANY),
    "no record on a lone node": (schedule(), [ALONE], "a"),
    "it had succeeded on several": (schedule(**SIGN), [usual(**NO_NODE, rivals=("a", "b"))], ANY),
    "it was still to get one": (schedule(**SIGN), [usual(**NO_NODE)], FIRST),
    "it has never fitted": (schedule(**GPU), [usual(holds_all=True), node("a", cards=())], ANY),
    "it has fitted": (schedule(**GPU), [usual(fitted=(0,)), node("a", cards=())], "a"),
    "only commands shared it": (
        pipeline(dump=SIGN, load={}, each=MAP, sum={"type": "python", "code": "1"}),
        [usual(PIPELINE)], ["a", "a", ANY, ANY],
    ),
    "a cordon has sent it away": (schedule(), [usual(), CORDONED, succeeded_on("b")], "b"),
    "long ago": (schedule(), [usual(), CORDONED, EVICTED], "b"),
    "but not a path": (schedule(**SIGN), [usual(), CORDONED, succeeded_on("b")], "a"),
    "nor to a node that doesn't fit": (
        schedule(**GPU), [usual(), CORDONED, node("b", cards=()), succeeded_on("b")], "a"
    ),
    "nor to one that is gone": (schedule(), [usual(), CORDONED, succeeded_on("c")], "a"),
    "the cordon is over": (schedule(), [usual(), succeeded_on("b")], "a"),
    "a cordon without a move": (schedule(), [usual(), CORDONED, succeeded_on("a")], "a"),
})  # fmt: skip
def test_what_the_upgrade_makes_of_a_usual_node(work, parts, expected):
    scene, subject = cluster(work, *parts), subject_of(work)
    apply(scene, refresh_place(scene.state, subject, NO_WORK, NOW))
    assert where(scene, subject) == expected
    assert not scene.state.count("usual")
    assert refresh_place(scene.state, subject, NO_WORK, NOW) is None


def test_the_loss_of_failover_is_news_for_a_week():
    scene = cluster(schedule(), usual())
    apply(scene, refresh_place(scene.state, SCHEDULE, NO_WORK, NOW))
    place = scene.state.get(keys.place(SCHEDULE)).record
    assert [is_newly_upgraded(place, NOW + days * DAY) for days in (6, 7)] == [True, False]


def test_an_older_cluster_keeps_the_record_that_its_nodes_read():
    older = {keys.LEVEL: Level(FLOOR)}
    scene = save(older, schedule(**SIGN), usual(), (schedule(), AT_B))
    assert refresh_place(scene.state, SCHEDULE, NO_WORK, NOW) is None
    assert [(key, entry.record) for key, entry in scene.state.scan("usual/")] == [*usual().items()]
    scene = save(older, schedule(), usual(), (schedule(**placed(spread=True)), AT_B))
    assert tie(scene, **FIRED).node == ""


def test_a_record_follows_a_new_name_and_outlasts_its_unfinished_work():
    scene = save(ON_A, {keys.node("a"): node("server")[keys.node("server")]})
    apply(scene, refresh_place(scene.state, SCHEDULE, NO_WORK, NOW))
    scene.add(REMOVED)
    assert runs_on(scene.state, SCHEDULE).text == "backup runs only on node server"
    scene.add({SCHEDULE: None})
    unfinished = SubjectWork({keys.job("j"): job("j").job}, {}, {})
    assert refresh_place(scene.state, SCHEDULE, unfinished, NOW) is None
    apply(scene, refresh_place(scene.state, SCHEDULE, NO_WORK, NOW))
    assert not scene.state.count("place")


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


@cases({
    "a spec file": ([schedule(**PYTHON)], SCHEDULE, "yaml"),
    "a deleted schedule": ([], SCHEDULE, "yaml"),
    "a pipeline with a schedule's name": ([schedule(**CALL)], keys.pipeline("backup"), "yaml"),
    "an app": ([app(mail={})], APP, "decorator"),
    "an app with tasks": ([app(mail={}, sync=Function(task=True))], APP, "mapping"),
    "a scheduled call": ([schedule(**CALL)], SCHEDULE, "decorator"),
    "an app's function": ([schedule(**PYTHON, **OF_APP)], SCHEDULE, "decorator"),
    "an app's command": ([schedule(**OF_APP)], SCHEDULE, "mapping"),
})  # fmt: skip
def test_advice_has_the_syntax_of_the_owner(parts, subject, syntax):
    assert syntax_of(cluster(*parts).state, subject) == syntax


def disk(problem):
    return {keys.health(f"{keys.node('a')}/{DISK_FULL}"): HealthRecord(problem=problem)}


@cases({
    "up": ({}, ""),
    "removed": (REMOVED, "has been removed"),
    "never seen": ({keys.session("a"): None}, "is away"),
    "a full disk": (disk(HealthFinding("disk_full", NOW)), "can't write to its disk"),
    "a disk that has recovered": (disk(None), ""),
})  # fmt: skip
def test_why_a_node_takes_no_work(records, why):
    assert absence_of(cluster(records).state, "a") == why
