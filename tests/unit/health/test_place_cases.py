"""The usual node that saved work gets and keeps, and what you are told about its place."""

from msgspec.structs import replace

from actors.core.attention.runs_on import runs_on
from actors.core.attention.staying import lone_node_keeping, staying_text
from actors.core.attention.unpinned import find_unpinned, placement_item, syntax_of
from actors.core.health.usual_nodes import record_deployed, record_saved, refreshed
from actors.core.health.work_index import SubjectWork
from actors.core.places.saving import saver_on
from actors.model import keys
from actors.model.app import Function
from actors.model.node import NodeProfile
from actors.model.resources import Resources
from actors.model.spec import Placement
from actors.model.target import Target
from actors.model.unpinned import Unpinned
from actors.model.usual_node import Saver, UsualNode
from tests.unit.jobs.scene import GPU, NOW, job, node
from tests.unit.jobs.test_usual_node_cases import (
    ALONE,
    APP,
    AWAY,
    CALL,
    CORDONED,
    FINDING,
    FIRED,
    HELD,
    NO_GPU,
    ON_A,
    ON_B,
    PINNED,
    PIPELINE,
    PYTHON,
    REMOVED,
    SCHEDULE,
    SIGN,
    SPREAD,
    TRIGGER,
    UNSETTLED,
    X,
    Y,
    app,
    cluster,
    consumer,
    ended,
    history,
    level,
    mark,
    pipeline,
    schedule,
    usual,
)
from tests.unit.tables import Says, cases, written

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
    "an older lone node keeps commands": (
        [ALONE, level(11)], {}, AT_B, replace(HELD, holds_all=False)
    ),
    "and nothing else": ([ALONE, level(11)], PYTHON, AT_B, None),
    "nor commands that don't fit": ([ALONE, level(11), NO_GPU], GPU, AT_B, None),
    "a command in a cluster is free": ([], {}, AT_B, replace(FREE, waits_for_worker=True)),
    "so is python": ([], PYTHON, AT_B, replace(FREE, waits_for_worker=True)),
    "a sign gets the saver's node": ([], SIGN, AT_B, CHOSEN),
    "since level 11": ([level(11)], SIGN, AT_B, replace(CHOSEN, fitted=())),
    "before that a success chooses": ([level(10)], SIGN, AT_B, FREE),
    "and before that nothing": ([level(9)], SIGN, AT_B, None),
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
    "beside an older node": ([ALONE, level(11)], SHOP, False, None),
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
    "older nodes": ([SIGNED, usual(), level(9)], None),
    "the first level": ([SIGNED, usual(), level(10)], ON_A),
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
    "at level 11": ([SIGNED, ALONE, level(11)], replace(ON_A, was_alone=True)),
    "at level 10": ([SIGNED, ALONE, level(10)], replace(UNSETTLED, was_alone=True)),
    "that doesn't fit": (
        [schedule(**SIGN, **GPU), ALONE, NO_GPU], replace(UNSETTLED, was_alone=True)
    ),
    "older python on a lone node": ([schedule(**PYTHON), ALONE], HELD),
    "older python after a restore": ([schedule(**PYTHON), RESTORED], FREE),
    "older python beside an older node": ([schedule(**PYTHON), level(11)], None),
    "an older command in a cluster": ([schedule(), level(11)], FREE),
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
    "older nodes": ([SHOP, usual(HELD, APP), level(11)], None),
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
