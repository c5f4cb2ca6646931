"""Until when a node keeps a folder, which limit counts it, and what its deletion records."""

import pytest
from msgspec.structs import replace

from actors.core.job.kept_files.folder_dates import (
    is_needed,
    job_folder_of,
    kept_until,
    owner_of,
    user_of,
    work_in,
)
from actors.core.job.work import load, load_job
from actors.core.retention.costly import on_nodes
from actors.core.retention.folder_limits import (
    FolderAge,
    before_deletion,
    groups_of,
    resumable_until_ms,
    surplus,
    with_superseded,
)
from actors.core.retention.remaining import possible_files, remaining_files, with_earlier
from actors.core.worth import Worth, worth_of
from actors.errors import Conflict
from actors.model import keys
from actors.model.cause import Cause
from actors.model.leftovers import Leftovers, Unsaved
from actors.model.spec import Placement
from tests.support.tables import table
from tests.unit.retention.records import (
    ATTEMPT,
    CHECKPOINT,
    DAY,
    END,
    HOUR,
    JOB,
    MINUTE,
    OTHER,
    PC,
    RERUN,
    RESUMABLE,
    RUN,
    VOTER,
    WEEK,
    commit,
    custody,
    deleted,
    job,
    keep,
    left,
    left_files,
    marker,
    open_attempt,
    policy,
    ran,
    read,
    resumable_failure,
    run,
    store,
    task,
    workspace,
)

DEFAULT = FolderAge(DAY)
OWN_FOLDER, JOB_FOLDER = marker(), marker(0, used_by=ATTEMPT)
TRAINED = marker(work_ms=HOUR)
FAILURE = resumable_failure()
SUCCESS = job(checkpoint=CHECKPOINT, left=Leftovers(has_state=True))
RETRYING = job("pending", checkpoint=CHECKPOINT, last=(ran(),))
RESUMED = FAILURE | job("pending", OTHER, checkpoint=CHECKPOINT, resumes=JOB)
RESUMED |= custody(OTHER, inherited={PC: (0,)})
TYPO = job("failed", checkpoint=RESUMABLE, left=Leftovers(unsaved=Unsaved(1)))
ENDS_LATE = job(checkpoint=CHECKPOINT, since_ms=END + WEEK)
FAN_OUT = resumable_failure(tasks=2) | task(0, "failed") | task(1, "failed")
NOT_YET = None


@table(
    {
        "a folder has the date of its marker": (job("failed"), OWN_FOLDER, END + DAY),
        "even if its job goes on": (job("pending"), OWN_FOLDER, END + DAY),
        "even if its job has gone": ({}, OWN_FOLDER, END + DAY),
        "a restored cluster doesn't know it": ({}, marker(is_protected=True), NOT_YET),
        "a job with a checkpoint goes on": (RETRYING, OWN_FOLDER, NOT_YET),
        "then the day starts at its end": (ENDS_LATE, OWN_FOLDER, END + WEEK + DAY),
        "the node was off for longer": (ENDS_LATE, marker(until_ms=END + 2 * WEEK), END + 2 * WEEK),
        "an interrupted attempt's files don't wait": (RETRYING, marker(is_left=True), END + DAY),
        "an attempt's folder doesn't await a resume": (FAILURE, OWN_FOLDER, END + DAY),
        "a job folder does": (FAILURE, JOB_FOLDER, NOT_YET),
        "but not after a success": (ENDS_LATE, marker(0, is_left=True), END + WEEK + DAY),
        "the node has given it up": (FAILURE | custody(freed=(PC,)), JOB_FOLDER, 0),
        "that concerns no attempt's folder": (
            FAILURE | custody(freed=(PC,)),
            OWN_FOLDER,
            END + DAY,
        ),
        "another node has given its own up": (
            FAILURE | custody(freed=(VOTER,)),
            JOB_FOLDER,
            NOT_YET,
        ),
        "a task's day starts at its job's end": (
            job(checkpoint=CHECKPOINT, tasks=2, since_ms=END + WEEK) | task(0),
            JOB_FOLDER,
            END + WEEK + DAY,
        ),
    }
)
def test_the_date_of_a_folder(records, folder, until_ms):
    assert kept_until(store(records), PC, folder, DAY) == until_ms


@table(
    {
        "its job will continue": (RETRYING, JOB_FOLDER, True),
        "a resume will continue": (RESUMED, JOB_FOLDER, True),
        "nobody has resumed it yet": (FAILURE, JOB_FOLDER, False),
        "its job starts afresh": (job("pending"), OWN_FOLDER, False),
        "its job has gone": ({}, JOB_FOLDER, False),
        "a user may delete a protected folder": (RETRYING, marker(0, is_protected=True), False),
    }
)
def test_which_folders_unfinished_work_needs(records, folder, expected):
    assert is_needed(store(records), PC, folder) is expected


@table(
    {
        "a job folder has its creator": (FAILURE, marker(0), JOB),
        "a resume takes it over": (RESUMED, JOB_FOLDER, OTHER),
        "but not the folders of attempts": (RESUMED, OWN_FOLDER, JOB),
        "the marker remembers an evicted resume": (
            {},
            marker(0, used_by=keys.attempt(OTHER, 0, 1)),
            OTHER,
        ),
        "a workspace is its last run's": (workspace(owner=OTHER), marker(0, "workspace-w"), OTHER),
    }
)
def test_the_owner_of_a_folder(records, folder, owner):
    assert owner_of(store(records), folder) == owner


RESUME_ATTEMPT = keys.attempt(OTHER, 0, 1)
RESUMING = RESUMED | job("running", OTHER, resumes=JOB) | open_attempt(id_=OTHER)


@table(
    {
        "an open attempt uses its own": (open_attempt(), OWN_FOLDER, ATTEMPT),
        "a later attempt doesn't": (job("running", n=2) | open_attempt(n=2), OWN_FOLDER, ""),
        "a resume uses the job folder": (RESUMING, JOB_FOLDER, RESUME_ATTEMPT),
        "but not from another node": (RESUMING | open_attempt(VOTER, OTHER), JOB_FOLDER, ""),
        "nor while it waits": (RESUMED, JOB_FOLDER, ""),
        "the job has gone": ({}, JOB_FOLDER, ""),
    }
)
def test_the_user_of_a_folder(records, folder, user):
    assert user_of(store(records), PC, folder.attempt) == user


def test_a_resume_works_in_the_job_folder_of_its_creator():
    assert job_folder_of(store(RESUMED), RESUME_ATTEMPT) == JOB_FOLDER.attempt
    assert job_folder_of(store(), ATTEMPT) == JOB_FOLDER.attempt


TWO_MINUTES = job(last=(ran(MINUTE), ran(MINUTE, n=2)))


@table(
    {
        "the marker knows": (TWO_MINUTES, marker(work_ms=7, is_uncollected=True), 7),
        "the marker says that it was cheap": (TWO_MINUTES, OWN_FOLDER, 0),
        "a crash has left it": (TWO_MINUTES, marker(is_uncollected=True), MINUTE),
        "a job folder's marker knows": (TWO_MINUTES, marker(0, work_ms=7), 7),
        "that marker says that it was cheap": (TWO_MINUTES, JOB_FOLDER, 0),
        "a checkpoint of 0.4.0": (TWO_MINUTES, marker(0), 2 * MINUTE),
        "whose job has gone": ({}, marker(0), 0),
    }
)
def test_the_work_in_a_folder(records, folder, work_ms):
    assert work_in(store(records), folder) == work_ms


# -- worth and limits


def group_of(state, *folders, age=DEFAULT):
    (group,) = groups_of(state, PC, folders, age)
    return group


def worths_around(group, date_ms):
    return worth_of(group.result, date_ms - 1), worth_of(group.result, date_ms)


CHEAP, COSTLY_RESULT = (Worth.CHEAP, Worth.EXPIRED), (Worth.PROMISED, Worth.OVERDUE)
ON_TIME, NEEDED = (Worth.PROMISED, Worth.EXPIRED), (Worth.NEEDED, Worth.NEEDED)
USED = replace(JOB_FOLDER, work_ms=HOUR)


@table(
    {
        "a cheap failure": (job("failed"), OWN_FOLDER, DAY, CHEAP, "failed"),
        "costly work": (job(), TRAINED, DAY, COSTLY_RESULT, "left"),
        "costly work in a pool": (
            job(placement=Placement(pool="big")),
            TRAINED,
            DAY,
            (Worth.OVERDUE, Worth.OVERDUE),
            "left",
        ),
        "left files don't displace failures": (job(), marker(is_left=True), DAY, CHEAP, "quick"),
        "a job folder without work": (
            SUCCESS,
            replace(JOB_FOLDER, used_by=ATTEMPT, is_left=True),
            DAY,
            CHEAP,
            "left",
        ),
        "its record has gone": ({}, TRAINED, DAY, ON_TIME, "left"),
        "the only copy of cheap artifacts": (
            job("failed"),
            marker(is_uncollected=True),
            DAY,
            (Worth.PROMISED_CHEAP, Worth.EXPIRED),
            "",
        ),
        "the checkpoint of a success": (SUCCESS, USED, DAY, COSTLY_RESULT, "left"),
        "the checkpoint of a failure": (FAILURE, JOB_FOLDER, 2 * WEEK, COSTLY_RESULT, ""),
        "it was cancelled a week after its attempt": (
            resumable_failure(since_ms=END + WEEK),
            JOB_FOLDER,
            3 * WEEK,
            COSTLY_RESULT,
            "",
        ),
        "a typo has left only the sent files": (TYPO, USED, 2 * WEEK, CHEAP, "failed"),
        "so has a success": (
            job(checkpoint=RESUMABLE, left=Leftovers(unsaved=Unsaved(1))),
            USED,
            DAY,
            CHEAP,
            "failed",
        ),
        "an unfinished job needs it": (RETRYING, JOB_FOLDER, 9 * WEEK, NEEDED, ""),
        "even if it has only sent files": (
            job("pending", checkpoint=RESUMABLE, last=(ran(),), left=Leftovers(unsaved=Unsaved(1))),
            JOB_FOLDER,
            9 * WEEK,
            NEEDED,
            "",
        ),
        "a protected checkpoint": ({}, marker(0, is_protected=True), 9 * WEEK, NEEDED, ""),
        "a protected folder": ({}, marker(is_protected=True), 9 * WEEK, NEEDED, "failed"),
        "a user keeps its job": (
            job() | keep(END + WEEK),
            OWN_FOLDER,
            WEEK,
            (Worth.KEPT, Worth.EXPIRED),
            "failed",
        ),
        "a user keeps the job that it resumes": (
            job(resumes=OTHER) | keep(END + WEEK, OTHER),
            TRAINED,
            WEEK,
            (Worth.KEPT, Worth.OVERDUE),
            "left",
        ),
    }
)
def test_the_worth_of_a_folder_before_and_after_its_date(records, folder, age_ms, worths, limit):
    group = group_of(store(records), folder)
    assert (worths_around(group, END + age_ms), group.limit) == (worths, limit)


def test_a_folder_with_only_sent_files_is_not_listed_as_a_checkpoint():
    assert group_of(store(FAILURE), JOB_FOLDER).listed_kind == "checkpoint"
    assert group_of(store(TYPO), JOB_FOLDER).listed_kind == "folder"


def test_the_job_folders_of_a_fan_out_have_the_best_worth_of_any():
    state = store(job(tasks=2))
    early, late = marker(0, work_ms=HOUR, size_bytes=1), marker(0, index=1, until_ms=END + WEEK)
    group = group_of(state, early, replace(late, size_bytes=2))
    assert worths_around(group, END + WEEK) == COSTLY_RESULT
    assert (group.result.size_bytes, group.result.ended_ms) == (3, END + WEEK - DAY)
    assert group_of(state, early, replace(late, is_uncollected=True)).result.is_promised


@table(
    {
        "the default": (job(), DEFAULT, Worth.OVERDUE),
        "a shorter age": (job(left=left()), FolderAge(DAY - 1, True), Worth.EXPIRED),
        "a day was set after the job": (job(left=left()), FolderAge(DAY, True), Worth.OVERDUE),
        "a day was set before the job": (
            job(left=left(stays_longer=False)),
            FolderAge(DAY, True),
            Worth.EXPIRED,
        ),
        "an age was set between its attempts": (
            job(left=left(left_files(2, stays_longer=False))),
            FolderAge(WEEK, True),
            Worth.OVERDUE,
        ),
        "its record names no folder": (job(), FolderAge(WEEK, True), Worth.EXPIRED),
        "its task has gone": (job(tasks=2), FolderAge(WEEK, True), Worth.EXPIRED),
    }
)
def test_an_admins_age_ends_a_costly_folder_on_time(records, age, worth):
    assert worth_of(group_of(store(records), TRAINED, age=age).result, END + WEEK) == worth


def test_a_folder_that_its_node_has_given_up_does_not_become_overdue():
    group = group_of(store(FAILURE | custody(freed=(PC,))), USED)
    assert worth_of(group.result, END) == Worth.EXPIRED


def test_uncollected_artifacts_stay_for_a_day_whatever_the_nodes_age():
    assert [FolderAge(HOUR).lifetime_ms(each) for each in (False, True)] == [HOUR, DAY]
    assert FolderAge(WEEK).lifetime_ms(True) == WEEK


def test_a_finished_job_can_be_resumed_for_the_age_of_records():
    dates = [resumable_until_ms(store(records), JOB) for records in (FAILURE, RETRYING, {})]
    assert dates == [END + 2 * WEEK, 0, 0]


@pytest.mark.limits(KEPT_FOLDERS=1)
def test_a_kept_folder_takes_no_place_under_the_limit():
    state = store(job("failed") | keep() | job("failed", OTHER))
    groups = groups_of(state, PC, [OWN_FOLDER, marker(1, OTHER)], DEFAULT)
    assert surplus(state, groups, END) == []


@table(
    {
        "its job is in the store": (job(), DAY, "age"),
        "the budget has evicted its job": ({}, DAY, "record"),
        "the default age of records promises more": ({}, 9 * WEEK, "record"),
        "an admin's age has ended its job": (policy(finished_ms=3 * DAY), 2 * DAY, "age"),
        "that age hasn't passed": (policy(finished_ms=3 * DAY), 2 * DAY - 1, "record"),
    }
)
def test_why_a_folder_has_expired(records, age_ms, reason):
    state = store(records)
    group = group_of(state, OWN_FOLDER)
    assert surplus(state, [group], END + age_ms) == [(group, reason)]


# -- later runs

NIGHTLY = Cause("schedule", "nightly@0")
EARLIER = job(cause=NIGHTLY)


def later(state="running", *, on=PC, ms=MINUTE, **fields):
    fields = {"cause": NIGHTLY, "submitted_ms": END} | fields
    return job(state, OTHER, **fields) | open_attempt(on, OTHER, started_ms=END + HOUR - ms)


@table(
    {
        "the next run has worked for a minute": (EARLIER | later(), True),
        "it may still fail on a typo": (EARLIER | later(ms=MINUTE - 1), False),
        "it runs on another node": (EARLIER | later(on=VOTER), False),
        "it has another name": (EARLIER | later(name="test"), False),
        "it began before the first had ended": (EARLIER | later(submitted_ms=END - 1), False),
        "the first is unfinished": (job("pending", cause=NIGHTLY) | later(), False),
        "a job doesn't displace itself": (job(cause=NIGHTLY, submitted_ms=END), False),
        "no definition has started them": (job() | later(cause=None), False),
        "the first has left the store": (later(), False),
        "steps of one run": (run() | job(run=RUN) | later(run=RUN), False),
        "steps of two runs": (run() | run(id_=RERUN) | job(run=RUN) | later(run=RERUN), True),
    }
)
def test_which_run_supersedes_a_folder(records, is_superseded):
    state = store(records)
    (group,) = with_superseded(state, PC, [group_of(state, TRAINED)], END + HOUR)
    assert group.result.is_superseded is is_superseded


# -- deleting

BOTH_FOLDERS = [marker(0, index=index, work_ms=HOUR) for index in (0, 1)]
GIVEN_UP, DELETED = "jobd:job:checkpoint_deleted", "jobd:job:result_deleted"


@table(
    {
        "a cheap folder goes in silence": (job("failed"), [OWN_FOLDER], "disk", [], None),
        "a costly folder": (job(left=left()), [TRAINED], "disk", [DELETED], "disk"),
        "its job's record doesn't name it": (job(), [TRAINED], "limit", [DELETED], "limit"),
        "it had expired anyway": (
            {},
            [replace(TRAINED, until_ms=END)],
            "disk",
            [DELETED],
            "record",
        ),
        "but a prune is a prune": (
            {},
            [replace(TRAINED, until_ms=END)],
            "pruned",
            [DELETED],
            "pruned",
        ),
        "a user has deleted its job": ({}, [replace(TRAINED, until_ms=0)], "age", [], None),
        "an evacuation has moved it": (job(left=left(on=VOTER)), [TRAINED], "disk", [], None),
        "a prune ends even a kept job's folder": (
            job() | keep(),
            [TRAINED],
            "pruned",
            [DELETED],
            "pruned",
        ),
        "a keep has just ended": (job() | keep(END), [TRAINED], "disk", [DELETED], "disk"),
        "an attempt's folder isn't the checkpoint": (FAILURE, [TRAINED], "disk", [DELETED], "disk"),
        "a checkpoint": (FAILURE, [USED], "disk", [GIVEN_UP, DELETED], "disk"),
        "a checkpoint at a limit": (FAILURE, [USED], "limit", [DELETED], "limit"),
        "the node has given it up before a crash": (
            FAILURE | custody(freed=(PC,)),
            [USED],
            "disk",
            [],
            None,
        ),
        "one task of a fan-out has moved": (
            FAN_OUT | custody(elsewhere={VOTER: (0,)}),
            BOTH_FOLDERS,
            "disk",
            [GIVEN_UP, DELETED],
            "disk",
        ),
        "all tasks have moved": (
            FAN_OUT | custody(elsewhere={VOTER: (0, 1)}),
            BOTH_FOLDERS,
            "disk",
            [GIVEN_UP],
            None,
        ),
        "only one task can be resumed": (
            FAN_OUT | task(1),
            BOTH_FOLDERS,
            "disk",
            [GIVEN_UP, DELETED],
            "disk",
        ),
    }
)
def test_what_the_deletion_of_a_folder_reports(records, folders, reason, events, recorded):
    state = store(records)
    group = group_of(state, *folders)
    if txn := before_deletion(state, PC, group, reason, END):
        commit(state, txn)
    assert [event.type for event in state.take_events()] == events
    gone = read(state, keys.deletion(JOB, group.kind))
    assert (gone and gone.reason) == recorded


def test_a_checkpoint_stays_if_it_has_been_resumed_since_it_was_chosen():
    group = group_of(store(FAILURE), JOB_FOLDER)
    with pytest.raises(Conflict, match="has just been resumed"):
        before_deletion(store(RESUMED), PC, group, "disk", END)


@pytest.mark.limits(LEFT_FOLDERS=2)
@table(
    {
        "the first": ({}, ((0, 2),)),
        "it joins the earlier one": (deleted("folder", folders=((0, 1),)), ((0, 1), (0, 2))),
        "an older node hasn't named the earlier one": (deleted("folder"), ()),
        "they are too many to name": (deleted("folder", folders=((0, 1), (0, 3))), ()),
    }
)
def test_a_deletion_names_all_lost_folders_or_none(records, named):
    assert with_earlier(store(records), JOB, "folder", [(0, 2)]) == named


# -- what remains

ONE = job(left=left())
TWO = job(left=left(left_files(2)), last=(ran(), ran(n=2, ended_ms=END + DAY)))
ONE_TASK = job(tasks=2) | task(0, left=left())
SAVED = resumable_failure(left=left(place="checkpoint"))


@table(
    {
        "it has left nothing": (job(), [], []),
        "nothing was deleted": (TWO, [1, 2], [1, 2]),
        "the deletion names one": (TWO | deleted("folder", folders=((0, 1),)), [2], [2]),
        "an older node has deleted the only one": (ONE | deleted("folder", at_ms=END), [], []),
        "it has deleted one before the second attempt": (TWO | deleted("folder"), [2], [1, 2]),
        "it has deleted that of some task": (ONE_TASK | deleted("folder"), [], [1]),
        "another node has deleted its own": (ONE | deleted("folder", on=VOTER), [1], [1]),
        "a checkpoint": (SAVED | deleted("folder"), [1], [1]),
        "a deleted checkpoint": (SAVED | deleted("checkpoint"), [], []),
        "a checkpoint that was given up": (SAVED | custody(freed=(PC,)), [], []),
        "it had moved before": (SAVED | custody(freed=(PC,), elsewhere={VOTER: (0,)}), [1], [1]),
        "a resume has taken it over": (SAVED | custody(OTHER), [], []),
        "an attempt is writing it": (job("running", left=left(place="checkpoint")), [], []),
    }
)
def test_which_folders_remain(records, certain, possible):
    state = store(records)
    work = load(state, JOB, 0)
    assert [files.attempt for files, _ in remaining_files(state, work)] == certain
    assert [files.attempt for files in possible_files(state, work)] == possible


@table(
    {
        "a folder": (ONE, [("folder", 9)]),
        "two folders": (TWO, [("folder", 18)]),
        "a folder that expires on time": (job(left=left(stays_longer=False)), []),
        "a checkpoint is listed once": (SAVED, [("checkpoint", 0)]),
        "a folder with only sent files": (TYPO, []),
    }
)
def test_the_costly_files_that_go_with_a_record(records, listed):
    state = store(records)
    assert [(e.kind, e.size_bytes) for e in on_nodes(state, load_job(state, JOB))] == listed
