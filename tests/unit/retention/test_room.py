"""Which file sets a node may free when it needs room, and which data would be lost with it."""

import pytest

from actors.core.retention.room import DeletionRules
from actors.core.retention.sole_copies import (
    SoleCopy,
    hand_over,
    may_have_folder,
    of_set,
    of_task,
    of_workspace,
    takers,
    to_evacuate,
    why_unfit,
)
from actors.core.worth import Worth, worth_of
from actors.model import keys
from actors.model.cache import CachedResult
from actors.model.checkpoint import Custody
from actors.model.leftovers import Leftovers
from actors.model.node import NodeProfile
from actors.model.pipeline import Pipeline
from actors.model.resources import Resources
from actors.model.spec import Placement
from actors.model.trigger import ServerJob, ServeSource
from tests.support.tables import table
from tests.unit.retention.records import (
    BACKUP,
    CHECKPOINT,
    COSTLY,
    DAY,
    END,
    HOUR,
    JOB,
    LAPTOP,
    OTHER,
    OUTER,
    PC,
    RERUN,
    RESUMABLE,
    RUN,
    SET,
    THIRD,
    VOTER,
    WEEK,
    artifact_record,
    artifacts,
    commit,
    conflicts,
    custody,
    dataset,
    drained,
    file_set,
    job,
    keep,
    last_success,
    left,
    node,
    policy,
    ran,
    read,
    removed,
    resumable_failure,
    run,
    step,
    store,
    uptime,
    used_by,
    workspace,
    write,
)

SPEC, DEFINITION = keys.spec(JOB), keys.definition("d")
PIPELINE = {keys.pipeline("nightly"): Pipeline(definition="d", steps=1, updated_ms=1)}
IN_RUN, SUB_RUN = job(run=RUN), run(of_run=OUTER)
NEVER = None


@table(
    {
        "a success": (job(), SPEC, HOUR),
        "a failure may be retried": (job("failed"), SPEC, 2 * WEEK),
        "for an admin's age": (job("failed") | policy(finished_ms=DAY), SPEC, DAY),
        "an unfinished job": (job("pending"), SPEC, NEVER),
        "an unknown job": ({}, SPEC, NEVER),
        "a kept job": (job() | keep(), SPEC, NEVER),
        "a checkpoint awaits a resume": (resumable_failure(), SPEC, NEVER),
        "a step goes by its run": (IN_RUN | run("failed"), SPEC, 2 * WEEK),
        "a child goes by its parent": (job(parent=OTHER) | job("running", OTHER), SPEC, NEVER),
        "a run that has succeeded": (run(), keys.run(RUN), HOUR),
        "an unfinished run": (run("running"), keys.run(RUN), NEVER),
        "an unknown run": ({}, keys.run(RUN), NEVER),
        "a sub-run goes by its run": (SUB_RUN | run("failed", OUTER), keys.run(RUN), 2 * WEEK),
        "a sub-run whose run has gone": (SUB_RUN, keys.run(RUN), HOUR),
        "a run that a rerun reuses": (
            run() | run("running", RERUN, reuses=(RUN,)),
            keys.run(RUN),
            NEVER,
        ),
        "a run with a kept step": (run() | IN_RUN | keep(), keys.run(RUN), NEVER),
        "a run that can be resumed": (
            run("failed") | resumable_failure(run=RUN) | step("failed", job=JOB),
            keys.run(RUN),
            NEVER,
        ),
        "an old definition goes by its last run": (
            run() | run("failed", RERUN),
            DEFINITION,
            2 * WEEK,
        ),
        "a pipeline's present definition": (run() | PIPELINE, DEFINITION, NEVER),
        "a schedule": ({}, keys.template("nightly"), NEVER),
    }
)
def test_when_work_can_do_without_its_sent_files(records, owner, age_ms):
    state = store(records | file_set(PC, VOTER, copies="majority") | used_by(owner))
    early = DeletionRules(state, PC, END + (age_ms or 99 * WEEK) - 1)
    assert not early.is_old_input(SET) and early.free(SET, "disk") is None
    if age_ms:
        room = DeletionRules(state, PC, END + age_ms)
        assert room.is_old_input(SET) and room.result(SET) is None
        commit(state, room.free(SET, "disk"))
        assert not state.count("fileref") and all(read(state, key) for key in records)


def test_sent_files_stay_while_any_job_needs_them():
    both = job() | job("failed", OTHER) | used_by(SPEC) | used_by(keys.spec(OTHER))
    room = DeletionRules(store(both | file_set(PC)), PC, END + WEEK)
    assert not room.is_old_input(SET) and room.free(SET, "disk") is None


@pytest.mark.parametrize(("jobs", "is_freed"), [(2, True), (3, False)])
def test_a_set_with_too_many_users_is_spared(jobs, is_freed, monkeypatch):
    monkeypatch.setattr("actors.core.retention.room._MOST_OWNERS", 2)
    state = store(file_set(PC))
    for id_ in (JOB, OTHER, THIRD)[:jobs]:
        write(state, job(id_=id_) | used_by(keys.spec(id_)))
    room = DeletionRules(state, PC, END + WEEK)
    assert room.is_old_input(SET) is is_freed and bool(room.free(SET, "disk")) is is_freed


CACHED = keys.cached("c")
CACHED_RESULT = CachedResult(
    job=JOB, name="", parts={}, created_ms=1, expires_ms=1, artifacts=artifact_record()
)
IN_CACHE = {CACHED: CACHED_RESULT} | file_set(PC) | used_by(CACHED)
CHEAP, TRAINED = job() | artifacts(), job(last=COSTLY) | artifacts()
STEP = IN_RUN | artifacts()


@table(
    {
        "cheap artifacts": (CHEAP, HOUR),
        "artifacts with a keep go by age": (artifacts(keep_ms=DAY), NEVER),
        "costly artifacts": (TRAINED, WEEK),
        "so do costly ones": (TRAINED | artifacts(keep_ms=DAY), NEVER),
        "the last backup": (BACKUP, NEVER),
        "the last success of a pipeline": (
            STEP | run() | last_success(END, keys.pipeline("nightly")),
            NEVER,
        ),
        "a kept job": (CHEAP | keep(), NEVER),
        "a kept step of a failed run": (STEP | run("failed") | keep(), NEVER),
        "a rerun can repeat a failed run's step": (STEP | run("failed"), WEEK),
        "a rerun is using them": (
            STEP | run("failed") | run("running", RERUN, reuses=(RUN,)),
            NEVER,
        ),
        "their run goes on": (STEP | run("running"), NEVER),
        "a later job needs them": (
            CHEAP | job("pending", OTHER) | used_by(keys.spec(OTHER)),
            NEVER,
        ),
        "a later job has used them": (CHEAP | job(id_=OTHER) | used_by(keys.spec(OTHER)), HOUR),
        "they are a dataset": (CHEAP | dataset(), NEVER),
        "they are a cached result too": (CHEAP | IN_CACHE, HOUR),
    }
)
def test_when_the_last_copy_of_artifacts_may_make_room(records, age_ms):
    state = store(records | uptime(15 * 24))
    early = DeletionRules(state, PC, END + (age_ms or 99 * WEEK) - 1)
    assert early.result(SET) is None and early.free(SET, "disk") is None
    assert early.release(SET, [VOTER]) is None
    if age_ms:
        assert DeletionRules(state, PC, END + age_ms).result(SET).size_bytes == 9
        while txn := DeletionRules(state, PC, END + age_ms).free(SET, "disk"):
            commit(state, txn)
        commit(state, DeletionRules(state, PC, END + age_ms).release(SET, [VOTER]))
        assert not any(state.count(kind) for kind in ("result", "cache", "fileset"))


@table(
    {
        "the only copy": (file_set(VOTER), VOTER, False),
        "the original beside a copy": (file_set(PC, VOTER), PC, False),
        "a copy while the original is away": (file_set(PC, VOTER) | node(PC, "lost"), VOTER, True),
    }
)
def test_which_copy_goes_first(records, on, is_second_copy):
    room = DeletionRules(store(CHEAP | records), on, END + DAY)
    assert room.result(SET).is_second_copy is is_second_copy


@table(
    {
        "a cache goes without a reason": (CHEAP | file_set(PC, VOTER), VOTER),
        "a set that has gone": (CHEAP | {keys.file_set(SET): None}, PC),
        "a set without references": (file_set(PC), PC),
    }
)
def test_which_sets_are_no_results(records, on):
    room = DeletionRules(store(records), on, END + DAY)
    assert room.result(SET) is None and not room.is_old_input(SET)


@table(
    {
        "after their date": (CHEAP, WEEK, True),
        "before it": (CHEAP, DAY, False),
        "a later job has left the same files": (
            CHEAP | artifacts(keys.artifacts(OTHER, 0), created_ms=END + DAY),
            WEEK,
            False,
        ),
        "they are a cached result too": (CHEAP | IN_CACHE, WEEK, False),
        "the last backup": (BACKUP, WEEK, False),
    }
)
def test_which_sets_are_aged(records, age_ms, is_aged):
    assert DeletionRules(store(records), PC, END + age_ms).is_aged(SET) is is_aged


def test_a_set_has_the_worth_of_its_newest_costly_job():
    records = uptime(15 * 24)
    for name, age_ms in (("old", 0), ("new", 1), ("", 10 * DAY)):
        key = keys.artifacts(f"job{age_ms}", 0)
        records |= artifacts(key, created_ms=END + age_ms, is_costly=bool(name), name=name)
    result = DeletionRules(store(records), PC, END + 2 * WEEK).result(SET)
    assert (result.name, worth_of(result, END + 2 * WEEK)) == ("new", Worth.OVERDUE)


@pytest.mark.parametrize(
    "records", [job() | file_set(PC) | used_by(SPEC), IN_CACHE, CHEAP | file_set(PC, VOTER)]
)
def test_making_room_loses_against_a_keep(records):
    room = DeletionRules(state := store(records), PC, END + DAY)
    txn = room.free(SET, "disk") or room.release(SET, [VOTER])
    write(state, policy())
    assert conflicts(state, txn)


# -- removing a node

COPIED = CHEAP | file_set(PC, VOTER)
SENT_SET = job() | used_by(SPEC) | file_set(PC, copies="majority")


@table(
    {
        "the only copy of artifacts": (CHEAP, ["artifacts"], ["artifacts"]),
        "a voter has a cache": (COPIED, [], ["artifacts"]),
        "that voter is being drained too": (COPIED | drained(VOTER), ["artifacts"], ["artifacts"]),
        "that voter has been removed": (COPIED | removed(VOTER), ["artifacts"], ["artifacts"]),
        "one of two other nodes stays": (
            SENT_SET | file_set(PC, VOTER, LAPTOP) | drained(VOTER),
            [],
            [],
        ),
        "the voter has the original": (artifacts(node=VOTER) | file_set(PC, VOTER), [], []),
        "only a drained voter has them": (CHEAP | file_set(VOTER) | drained(VOTER), [], []),
        "a dataset": (CHEAP | dataset(), ["dataset"], ["dataset"]),
        "sent files": (SENT_SET, ["files"], ["files"]),
        "an unused set": (file_set(PC), [], []),
        "a set that has gone": (used_by(SPEC), [], []),
    }
)
def test_which_sets_would_be_lost_with_a_node_and_which_move(records, lost, moving):
    state = store(records)
    assert [item.kind for item in of_set(state, PC, SET)] == lost
    assert [item.kind for item in to_evacuate(state, PC, SET)] == moving


def test_a_large_output_is_named_as_such():
    (item,) = of_set(store(artifacts(keys.stored_output(JOB, 0))), PC, SET)
    assert (item.name, item.is_output) == (JOB, True)


STATE = Leftovers(has_state=True)
FAILURE, SAVED = resumable_failure(), job(checkpoint=CHECKPOINT, left=STATE)
SERVER = ServerJob(ServeSource(), 1)


def uncollected(ago_ms):
    return job("failed", last=(ran(reason="artifacts", ended_ms=END - ago_ms),))


@table(
    {
        "a quick job": (job(), []),
        "an unknown job": ({}, []),
        "a job that runs again from the start": (job("pending", last=(ran(),)), []),
        "costly files": (job(left=left()), ["folder"]),
        "uncollected artifacts": (uncollected(DAY - 1), ["folder"]),
        "their day has passed": (uncollected(DAY), []),
        "the checkpoint of a failure": (
            resumable_failure(left=left(place="checkpoint")),
            ["checkpoint"],
        ),
        "a resumable folder is named once": (
            job("failed", checkpoint=RESUMABLE, left=left()),
            ["checkpoint"],
        ),
        "the checkpoint of a success": (SAVED, ["checkpoint"]),
        "that node has freed it": (SAVED | custody(freed=(PC,)), []),
        "a resume has taken it over": (SAVED | custody(OTHER), []),
        "it has moved": (FAILURE | custody(elsewhere={VOTER: (0,)}), []),
        "nobody continues a server's job": (
            job(checkpoint=CHECKPOINT, left=STATE, server=SERVER),
            [],
        ),
        "nor a failed one": (resumable_failure(server=SERVER), []),
        "a task that is yet to be resumed": (
            job("pending", checkpoint=CHECKPOINT, tasks=2, resumes=OTHER)
            | {keys.custody(OTHER): Custody(JOB, {PC: (0,)})},
            ["checkpoint"],
        ),
        "the job has gone on without it": (
            FAILURE | custody(elsewhere={VOTER: (0,)}, abandoned={PC: (0,)}),
            ["abandoned"],
        ),
        "a workspace is named by itself": (
            job("failed", checkpoint=RESUMABLE, workspace="w") | workspace(owner=JOB),
            [],
        ),
    }
)
def test_which_files_of_a_task_would_be_lost_with_a_node(records, kinds):
    assert [item.kind for item in of_task(store(records), PC, JOB, 0, END)] == kinds


def test_a_workspace_would_be_lost_with_its_own_node():
    state = store(workspace())
    assert [item.name for item in of_workspace(state, PC, "w")] == ["w"]
    assert not [*of_workspace(state, VOTER, "w"), *of_workspace(state, PC, "unknown")]


@table(
    {
        "an overdue folder": (job(left=left(until_ms=END)), True),
        "a folder before its date": (job(left=left(until_ms=END + 1, stays_longer=False)), True),
        "a folder that has expired": (job(left=left(until_ms=END, stays_longer=False)), False),
        "a folder that has moved": (job(left=left(on=VOTER)), False),
        "its attempt ran there": (job(last=(ran(), ran(n=2, on=VOTER))), True),
        "only another attempt did": (job(last=(ran(on=VOTER), ran(n=2))), False),
        "its job has gone": ({}, False),
    }
)
def test_whether_a_node_that_is_off_probably_has_a_folder(records, expected):
    assert may_have_folder(store(records), PC, SoleCopy("folder", JOB, n=1), END) is expected


def test_an_original_is_handed_over_once_and_only_while_the_taker_holds_it():
    state = store(COPIED)
    assert hand_over(state, SET, PC, [PC], END) is None
    txn = hand_over(state, SET, VOTER, [PC], END)
    write(state, file_set(PC))
    assert conflicts(state, txn)


def able(id_, types=("command",), **fields):
    return node(id_, profile=NodeProfile(1, Resources(), types), **fields)


NODES = able("a", ("js",)) | able("b", cordoned=True) | able("c")
WORKSPACE = workspace(owner=JOB) | job(placement=Placement(node=PC))


@table(
    {
        "sent files go to the voters": ({}, SoleCopy("files", digest=SET), "bac"),
        "a folder goes anywhere": (job(), SoleCopy("folder", JOB), "abc"),
        "a checkpoint goes where its job can run": (FAILURE, SoleCopy("checkpoint", JOB), "cba"),
        "not to a node that has given it up": (
            FAILURE | custody(freed=("c",)),
            SoleCopy("abandoned", JOB),
            "ba",
        ),
        "its job has gone": ({}, SoleCopy("checkpoint", JOB), "abc"),
        "a workspace goes where its runs can run": (WORKSPACE, SoleCopy("workspace", "w"), "cba"),
        "its next run counts": (
            WORKSPACE | workspace(owner=JOB, line=(OTHER,)) | job("pending", OTHER, type="js"),
            SoleCopy("workspace", "w"),
            "abc",
        ),
        "without runs, it needs commands": (workspace(), SoleCopy("workspace", "w"), "cba"),
    }
)
def test_which_nodes_an_evacuation_tries_first(records, item, order):
    assert takers(store(NODES | records), item, "abc", voters={"b"}) == list(order)


def test_a_workspace_that_moves_to_an_unfit_node_is_told_why():
    state = store(NODES | WORKSPACE)
    assert [bool(why_unfit(state, "w", each)) for each in ("a", "b", "c", VOTER)] == [
        True,
        False,
        False,
        False,
    ]
