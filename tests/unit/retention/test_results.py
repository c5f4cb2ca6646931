"""The worth of artifacts, large outputs and logs, when they go, and what a user is then told."""

import asyncio
from contextlib import nullcontext
from types import SimpleNamespace
from typing import get_args

import pytest
from msgspec.structs import replace

from actors import addresses, limits
from actors.controllers.expiry import ExpiryHome
from actors.core.dag.reuses import Reuses
from actors.core.disk.ports import StoredLog
from actors.core.python.tags import FILE
from actors.core.retention.artifacts import deletion, expire, expiry_of, result_of, trimming
from actors.core.retention.backed_up import lacked_by, lacked_text
from actors.core.retention.costly import CostlyResult
from actors.core.retention.gone import artifacts_gone, output_gone
from actors.core.retention.keep import keep_ends_ms, keep_job
from actors.core.retention.logs import log_result, surplus_logs, with_superseded
from actors.core.retention.new_ages import changed_policy, doomed_by, doomed_on
from actors.core.retention.other_limits import limits_on
from actors.core.retention.outputs import results_of_task
from actors.core.retention.sole_copies import SoleCopy
from actors.core.retention.uptime import add_hours, away_ms, postponed_ms
from actors.core.store.txn import Txn
from actors.core.worth import Result, Worth, worth_of
from actors.errors import Conflict
from actors.model import keys
from actors.model.codec import encode
from actors.model.job import Output
from actors.model.keeping import FOREVER_MS, ResultKind
from actors.model.node import NodeProfile
from actors.model.resources import Resources
from jobd.api.gateway.evacuations import Evacuations
from jobd.api.view_builders.jobs import detail_of
from jobd.api.view_builders.kept import with_kept
from jobd.api.view_builders.result_limits import with_result_limits
from tests.support.tables import table
from tests.support.waiting import eventually
from tests.unit.files.nodes import cluster, on_loop
from tests.unit.retention.records import (
    ATTEMPT,
    BACKUP,
    COSTLY,
    DAY,
    END,
    HOUR,
    JOB,
    MODEL,
    NIGHTLY,
    OTHER,
    OUTER,
    PC,
    RERUN,
    RESULT,
    RESUMABLE,
    RUN,
    THIRD,
    VOTER,
    WEEK,
    artifact_record,
    artifacts,
    commit,
    conflicts,
    deleted,
    file_set,
    job,
    keep,
    large_output,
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
    task,
    uptime,
    write,
)

CHEAP, TRAINED = job() | artifacts(), job(last=COSTLY) | artifacts()
ALWAYS_UP = uptime(15 * 24)
STEP = job(run=RUN) | artifacts()
ON_TIME = policy(artifacts_ms=6 * DAY)
LOST_SET = removed(PC)


@table(
    {
        "cheap work": (CHEAP, WEEK, Worth.CHEAP, Worth.AGED),
        "it left no files": (CHEAP | artifacts(files=0), WEEK, Worth.CHEAP, Worth.EXPIRED),
        "it has an admin's age": (
            CHEAP | policy(artifacts_ms=DAY),
            DAY,
            Worth.CHEAP,
            Worth.EXPIRED,
        ),
        "the last backup": (BACKUP, WEEK, Worth.PROMISED_CHEAP, Worth.PROMISED_CHEAP),
        "it has a successor": (BACKUP | last_success(END + 1), WEEK, Worth.CHEAP, Worth.AGED),
        "it has failed": (BACKUP | job("failed", cause=NIGHTLY), WEEK, Worth.CHEAP, Worth.AGED),
        "its schedule is gone": (job(cause=NIGHTLY) | artifacts(), WEEK, Worth.CHEAP, Worth.AGED),
        "its record is gone": (artifacts() | last_success(), WEEK, Worth.CHEAP, Worth.AGED),
        "it is costly": (
            BACKUP | job(cause=NIGHTLY, last=COSTLY),
            WEEK,
            Worth.PROMISED,
            Worth.OVERDUE,
        ),
        "an admin's age ends the last backup": (
            BACKUP | policy(artifacts_ms=DAY),
            DAY,
            Worth.CHEAP,
            Worth.EXPIRED,
        ),
        "the last success of a pipeline": (
            STEP
            | run(of_run=OUTER, pipeline="inner")
            | run(id_=OUTER, since_ms=END + 1)
            | last_success(END + 1, keys.pipeline("nightly")),
            WEEK,
            Worth.PROMISED_CHEAP,
            Worth.PROMISED_CHEAP,
        ),
        "its run failed at the same time": (
            STEP | run("failed") | last_success(END, keys.pipeline("nightly")),
            2 * WEEK,
            Worth.PROMISED_CHEAP,
            Worth.AGED,
        ),
        "costly work": (TRAINED, WEEK, Worth.PROMISED, Worth.OVERDUE),
        "its job has gone": (artifacts(is_costly=True), WEEK, Worth.PROMISED, Worth.OVERDUE),
        "a cheap keep": (artifacts(keep_ms=DAY), DAY, Worth.PROMISED_CHEAP, Worth.EXPIRED),
        "a costly keep": (TRAINED | artifacts(keep_ms=DAY), DAY, Worth.PROMISED, Worth.EXPIRED),
        "an admin's age": (TRAINED | policy(artifacts_ms=DAY), DAY, Worth.PROMISED, Worth.EXPIRED),
        "an age that was raised later": (
            TRAINED | policy(artifacts_ms=3 * WEEK, raised={"artifacts_ms": END}),
            3 * WEEK,
            Worth.PROMISED,
            Worth.OVERDUE,
        ),
        "its only node was removed": (TRAINED | LOST_SET, WEEK, Worth.PROMISED, Worth.EXPIRED),
        "a user keeps the job": (CHEAP | keep(END + 3 * WEEK), 3 * WEEK, Worth.KEPT, Worth.AGED),
        "its run has succeeded": (STEP | run(), WEEK, Worth.CHEAP, Worth.AGED),
        "its run goes on": (STEP | run("running"), 9 * WEEK, Worth.NEEDED, Worth.NEEDED),
        "the run around its run goes on": (
            STEP | run(of_run=OUTER) | run("running", OUTER),
            9 * WEEK,
            Worth.NEEDED,
            Worth.NEEDED,
        ),
        "a rerun reuses it": (
            STEP | run("failed") | run("running", RERUN, reuses=(RUN,)),
            9 * WEEK,
            Worth.NEEDED,
            Worth.NEEDED,
        ),
        "its parent goes on": (
            CHEAP | job(parent=OTHER) | job("running", OTHER),
            9 * WEEK,
            Worth.NEEDED,
            Worth.NEEDED,
        ),
        "a rerun may want it": (
            STEP | run("failed"),
            2 * WEEK,
            Worth.PROMISED_CHEAP,
            Worth.AGED,
        ),
        "the last failure counts": (
            STEP | run("failed") | run("failed", RERUN, reuses=(RUN,), since_ms=END + WEEK),
            3 * WEEK,
            Worth.PROMISED_CHEAP,
            Worth.AGED,
        ),
        "a keep ends it all the same": (
            STEP | run("failed") | artifacts(keep_ms=DAY),
            DAY,
            Worth.PROMISED_CHEAP,
            Worth.EXPIRED,
        ),
    }
)
def test_the_worth_of_artifacts_before_and_after_their_date(records, age_ms, before, after):
    state = store(ALWAYS_UP | records)

    def worth(now_ms):
        result = result_of(state, RESULT, read(state, RESULT), Reuses.of(state), now_ms)
        return worth_of(result, now_ms)

    assert (worth(END + age_ms - 1), worth(END + age_ms)) == (before, after)


@table(
    {
        "the default age of costly work waits": (TRAINED, Worth.PROMISED),
        "that of cheap work doesn't": (CHEAP, Worth.AGED),
        "nor does a keep": (TRAINED | artifacts(keep_ms=DAY), Worth.EXPIRED),
        "a voter had a copy all the time": (
            TRAINED | file_set(PC, VOTER) | uptime(200, VOTER),
            Worth.OVERDUE,
        ),
    }
)
def test_artifacts_whose_node_was_off(records, worth):
    (result,) = results_of_task(store(records), JOB, 0, END + 9 * WEEK)
    assert worth_of(result, END + 9 * WEEK) == worth


@table(
    {
        "cheap work stays while there is room": (CHEAP, None),
        "an admin's age": (CHEAP | ON_TIME, END + 6 * DAY),
        "costly work stays while there is room": (TRAINED, None),
        "a keep that ends early": (CHEAP | ON_TIME | keep(END + DAY), END + 6 * DAY),
        "a keep that ends late": (CHEAP | ON_TIME | keep(END + 3 * WEEK), END + 3 * WEEK),
        "a keep without an end": (CHEAP | ON_TIME | keep(), None),
        "a run that has succeeded": (
            STEP | ON_TIME | run("succeeded_with_warnings"),
            END + 6 * DAY,
        ),
        "a failed run holds them": (STEP | ON_TIME | run("failed"), None),
        "unless they have a keep": (STEP | run("failed") | artifacts(keep_ms=DAY), END + DAY),
        "an unfinished run holds even those": (
            STEP | run("running") | artifacts(keep_ms=DAY),
            None,
        ),
        "they have gone": (job(), None),
    }
)
def test_when_artifacts_expire(records, due_ms):
    state = store(records)

    def expired(now_ms):
        return expire(state, RESULT, Reuses(), state.revision, now_ms)

    assert expiry_of(state, RESULT, Reuses()) == due_ms
    assert expired((due_ms or END + 99 * WEEK) - 1) is None
    if due_ms:
        commit(state, expired(due_ms))
        assert read(state, RESULT) is None


def test_artifacts_stay_if_one_of_their_runs_has_changed_since_the_reruns_were_read():
    state = store(STEP | ON_TIME | run(of_run=OUTER))
    as_of = state.revision
    write(state, run(id_=OUTER))
    assert expire(state, RESULT, Reuses(), as_of, END + WEEK) is None


@pytest.mark.parametrize("change", [run(), policy(), keep()], ids=["rerun", "policy", "keep"])
def test_the_deletion_of_artifacts_loses_against_a_change(change):
    state = store(TRAINED | job(run=RUN, last=COSTLY) | run())
    txn = deletion(state, RESULT, END, "disk")
    write(state, change)
    assert conflicts(state, txn)


@table(
    {
        "cheap artifacts go in silence": (CHEAP, DAY, None),
        "so do aged ones": (CHEAP, WEEK, None),
        "but not the last backup": (BACKUP, WEEK, ("disk", True)),
        "nor those whose keep hasn't ended": (artifacts(keep_ms=2 * DAY), DAY, ("disk", True)),
        "it has ended": (artifacts(keep_ms=DAY), DAY, None),
        "promised artifacts": (TRAINED, DAY, ("disk", True)),
        "overdue artifacts": (TRAINED, WEEK, ("disk", False)),
        "they had expired anyway": (TRAINED | artifacts(keep_ms=DAY), DAY, ("age", False)),
        "their node was removed": (TRAINED | LOST_SET, WEEK, ("pruned", False)),
    }
)
def test_which_deletions_of_artifacts_are_recorded(records, age_ms, expected):
    state = store(ALWAYS_UP | records)
    commit(state, deletion(state, RESULT, END + age_ms, "disk"))
    gone = read(state, keys.deletion(JOB, "artifacts"))
    assert (gone and (gone.reason, gone.was_promised)) == expected
    assert deletion(state, RESULT, END + age_ms, "disk") is None


def many(worths):
    """A job with artifacts for each letter: cheap, promised, kept, needed, or both (`b`)."""
    records = run("running")
    for n, letter in enumerate(worths):
        id_ = f"{n:03}"
        records |= artifacts(keys.artifacts(id_, 0), created_ms=END + n, is_costly=letter == "p")
        records |= keep(id_=id_) if letter in "kb" else {}
        records |= job(id_=id_, run=RUN) if letter in "nb" else {}
    return store(records)


def trimmed(state, age_ms=HOUR):
    """Apply the limit, and return the places of the records that went."""
    before = [key for key, _ in state.scan(keys.ARTIFACTS)]
    for txn in filter(None, trimming(state, Reuses(), END + age_ms)):
        commit(state, txn)
    return [n for n, key in enumerate(before) if read(state, key) is None]


@pytest.mark.limits(RESULTS=2)
@table(
    {
        "they just fit": ("cc", []),
        "there is room": ("c", []),
        "the oldest goes": ("ccc", [0]),
        "cheap work goes first": ("pcp", [1]),
        "promised before needed": ("npn", [1]),
        "the limit holds even for needed records": ("bnk", [1]),
        "but never for kept ones": ("kbk", []),
    }
)
def test_which_artifacts_go_at_the_limit(worths, going):
    assert trimmed(many(worths)) == going


@pytest.mark.limits(AGED_RESULTS=2)
@table(
    {
        "young ones don't count": ("ccc", HOUR, []),
        "nor do costly or kept ones": ("cpkc", 2 * WEEK, []),
        "the oldest goes": ("pccc", 2 * WEEK, [1]),
        "the oldest goes at the date of the third": ("ccc", WEEK + 2, [0]),
    }
)
def test_which_aged_artifacts_go_at_their_limit(worths, age_ms, going):
    assert trimmed(many(worths), age_ms) == going


@pytest.mark.limits(RESULTS=3, AGED_RESULTS=2)
def test_the_limit_on_aged_artifacts_holds_when_all_artifacts_just_fit():
    assert trimmed(many("ccc"), 2 * WEEK) == [0]


@pytest.mark.limits(RESULTS=100)
@table(
    {
        "cheap ones make some room in advance": ("c" * 101, [0, 1]),
        "but take no better one along": ("p" * 100 + "c", [100]),
        "promised ones go one by one": ("p" * 101, [0]),
        "so do needed ones": ("n" * 101, [0]),
    }
)
def test_how_many_artifacts_go_at_the_limit(worths, going):
    assert trimmed(many(worths)) == going


@pytest.mark.limits(RESULTS=64)
@pytest.mark.parametrize("change", [keep(id_="000"), {keys.artifacts("000", 0): None}])
def test_the_limit_spares_a_record_that_has_changed_during_the_search(change):
    state = many("c" * 65)
    steps = trimming(state, Reuses(), END + HOUR)
    assert next(steps) is None
    write(state, change)
    assert list(steps) == [None]


@pytest.mark.parametrize(
    "count",
    [
        pytest.param(65, marks=pytest.mark.limits(RESULTS=64), id="in several pages"),
        pytest.param(3, marks=pytest.mark.limits(AGED_RESULTS=2), id="aged"),
    ],
)
@on_loop
async def test_a_node_enforces_the_limits_on_artifacts_by_itself(count):
    records = node(PC)
    for n in range(count):
        records |= artifacts(keys.artifacts(f"{n:03}", 0), created_ms=END + n)
    async with cluster(1) as (home,):
        home.commit(Txn((), tuple((key, encode(record)) for key, record in records.items())))
        home.host.spawn(lambda: ExpiryHome(home.state, home.peers), addresses.EXPIRY)
        await eventually(lambda: home.state.count("result") < count)
        assert home.state.count("result") == count - 1


def test_an_evacuation_takes_aged_artifacts_last():
    aged, young = "a" * 64, "b" * 64
    records = artifacts(set=aged) | artifacts(
        keys.artifacts(OTHER, 0), set=young, created_ms=END + WEEK
    )
    host = SimpleNamespace(clock=SimpleNamespace(now_ms=lambda: END + WEEK))
    evacuations = Evacuations(host, store(records), None, None, None)
    found = asyncio.run(evacuations._find(PC, with_originals=True))
    assert [item.digest for item in found] == [young, aged]


@table(
    {
        "its node has it": ({}, PC, None),
        "it has already left that node": ({}, VOTER, ""),
        "it is in the job's own directory": ({"cwd": "/srv"}, PC, "in its own `cwd`"),
    }
)
def test_which_saved_state_an_evacuation_moves(fields, drained, expected):
    state = store(job("pending", checkpoint=RESUMABLE, last=(ran(outcome="failed"),), **fields))
    asked = Evacuations(None, state, None, None, None)._request(
        drained, SoleCopy("checkpoint", JOB)
    )
    if expected is None:
        assert asked.move.source == PC
    else:
        assert asked.endswith(expected) and bool(asked) is bool(expected)


# -- large outputs

OUTPUT = job(last=COSTLY) | large_output()
STORED_OUTPUT = artifacts(keys.stored_output(JOB, 0), is_output=True, is_costly=True)


@table(
    {
        "a file that awaits its record": (OUTPUT, 1),
        "that record": (OUTPUT | STORED_OUTPUT, 1),
        "artifacts too": (OUTPUT | artifacts(), 2),
        "a file that has expired": (OUTPUT | policy(artifacts_ms=DAY), 0),
        "the file of cheap work": (job() | large_output(), 0),
    }
)
def test_a_large_output_of_costly_work_is_a_result(records, count):
    assert len(list(results_of_task(store(records), JOB, 0, END + DAY))) == count


# -- explanations

WANTED = job(artifacts=MODEL)
WITH_VALUES = {keys.output(JOB, 0): Output(f'{{"{FILE}":"a"}}'.encode(), 9)}
CALL = job(backend={"function": "train"})


def told(gone):
    return gone and (gone.reason, gone.at_ms - END)


@table(
    {
        "they are there": (WANTED | artifacts() | deleted("artifacts"), WEEK, None, ""),
        "a recorded deletion": (deleted("artifacts"), WEEK, ("disk", HOUR), "short of disk space"),
        "the job is unknown": ({}, WEEK, None, ""),
        "it wanted none": (job(), WEEK, None, ""),
        "it will run again": (job("pending", artifacts=MODEL, last=(ran(),)), WEEK, None, ""),
        "it never ran": (job("cancelled", artifacts=MODEL, last=()), WEEK, None, ""),
        "its task is unknown": (job(artifacts=MODEL, tasks=2), WEEK, None, ""),
        "it was lost": (job(artifacts=MODEL, last=(ran(reason="node_lost"),)), WEEK, None, ""),
        "before their date": (WANTED, WEEK - 1, ("disk", WEEK - 1), "deleted early"),
        "at their date": (WANTED, WEEK, ("disk", WEEK), "deleted after"),
        "an admin's age for cheap work": (
            WANTED | ON_TIME,
            WEEK,
            ("age", 6 * DAY),
            "cluster's age",
        ),
        "costly work": (job(artifacts=MODEL, last=COSTLY), WEEK, ("age", WEEK), "cluster's age"),
        "an admin's age": (
            job(artifacts=MODEL, last=COSTLY) | policy(artifacts_ms=DAY),
            WEEK,
            ("age", DAY),
            "cluster's age",
        ),
        "their keep": (job(artifacts=replace(MODEL, keep_ms=DAY)), WEEK, ("age", DAY), "its spec"),
        "a keep of a week": (
            job(artifacts=replace(MODEL, keeps_a_week=True)) | policy(artifacts_ms=DAY),
            WEEK,
            ("age", WEEK),
            "its spec",
        ),
        "large values last as long as the job": (
            CALL | WITH_VALUES | ON_TIME,
            9 * WEEK,
            ("age", 2 * WEEK),
            "",
        ),
        "a command's output names no files": (job() | WITH_VALUES, 9 * WEEK, None, ""),
        "a function without large values": (CALL | large_output(), 9 * WEEK, None, ""),
        "a function without a result": (CALL, 9 * WEEK, None, ""),
    }
)
def test_why_artifacts_are_gone(records, age_ms, expected, words):
    state = store(records)
    gone = artifacts_gone(state, state, JOB, 0, END + age_ms)
    assert told(gone) == expected
    assert not words or words in gone.detail


CHEAP_OUTPUT = job() | large_output()


@table(
    {
        "before its date": (CHEAP_OUTPUT, WEEK - 1, None),
        "at its date": (CHEAP_OUTPUT, WEEK, ("age", WEEK)),
        "a user keeps the job": (CHEAP_OUTPUT | keep(), WEEK, None),
        "a recorded deletion": (OUTPUT | deleted("output"), DAY, ("disk", HOUR)),
        "it has a record": (OUTPUT | STORED_OUTPUT, WEEK, None),
        "it is in the store": (job() | WITH_VALUES, WEEK, None),
        "its job will run again": (job("pending", last=(ran(),)) | large_output(), WEEK, None),
        "costly work without a record": (OUTPUT, WEEK, ("age", WEEK)),
        "cheap work never gets one": (CHEAP_OUTPUT, WEEK, ("age", WEEK)),
    }
)
def test_why_a_large_output_is_gone(records, age_ms, expected):
    state = store(records)
    assert told(output_gone(state, state, JOB, 0, END + age_ms)) == expected


# -- logs


@table(
    {
        "cheap work": (job(), ATTEMPT, WEEK, Worth.EXPIRED),
        "young cheap work": (job(), ATTEMPT, WEEK - 1, Worth.CHEAP),
        "young costly work": (job(last=COSTLY), ATTEMPT, WEEK - 1, Worth.PROMISED),
        "costly work": (job(last=COSTLY) | ALWAYS_UP, ATTEMPT, WEEK, Worth.OVERDUE),
        "its node was off": (job(last=COSTLY), ATTEMPT, WEEK, Worth.PROMISED),
        "an admin's age": (job(last=COSTLY) | policy(logs_ms=DAY), ATTEMPT, DAY, Worth.EXPIRED),
        "a user keeps the job": (job() | keep(), ATTEMPT, WEEK, Worth.KEPT),
        "its job has gone": ({}, ATTEMPT, WEEK, Worth.EXPIRED),
        "a segment of small logs": ({}, "7", DAY, Worth.CHEAP),
    }
)
def test_the_worth_of_a_log(records, key, age_ms, worth):
    result = log_result(store(records), StoredLog(key, END, 9), END + age_ms)
    assert worth_of(result, END + age_ms) == worth


def log(key, until_ms=FOREVER_MS, **fields):
    return Result(key=key, name="", ended_ms=1, until_ms=until_ms, **{"size_bytes": 2**40} | fields)


LOGS = [
    log("expired", 0),
    log("cheap"),
    log("overdue", 0, is_costly=True),
    log("promised", is_costly=True),
    log("kept", kept_until_ms=FOREVER_MS),
]


@table(
    {
        "the default spares promised logs": (limits.LOG_KEEP_BYTES, ["cheap", "overdue"]),
        "an admin's size doesn't": (1, ["cheap", "overdue", "promised"]),
        "expired and kept logs take no room": (3 * 2**40, []),
    }
)
def test_which_logs_exceed_the_size_limit(size_bytes, beyond_it):
    going = {
        why: [e.key for e in logs] for why, logs in surplus_logs(LOGS, size_bytes, END).items()
    }
    assert going == {"age": ["expired"], "limit": beyond_it}


def test_only_promised_logs_beyond_the_size_limit_give_way_on_a_low_disk():
    assert [log.key for log in with_superseded(LOGS, 1, END) if log.is_superseded] == ["promised"]
    assert not any(log.is_superseded for log in with_superseded(LOGS, 2**40, END))


# -- uptime


@table(
    {
        "a node was up all the time": (uptime(7 * 24), [PC], WEEK, WEEK),
        "an hour is missing": (uptime(7 * 24 - 1), [PC], WEEK, WEEK + 1),
        "it was off all the time": ({}, [PC], 3 * WEEK, 4 * WEEK - 2 * HOUR),
        "one of two nodes is enough": (uptime(7 * 24), [VOTER, PC], 3 * WEEK, WEEK),
        "the date never moves forward": (uptime(100), [PC], DAY, WEEK),
        "no node has the files": ({}, [], 3 * WEEK, WEEK),
    }
)
def test_only_the_hours_of_a_node_use_up_a_week(records, nodes, age_ms, due_ms):
    assert postponed_ms(store(records), nodes, END, END + WEEK, END + age_ms) == END + due_ms


@table(
    {
        "they were up all the time": (uptime(48), 2 * DAY, 0),
        "they were off for a day": (uptime(24), 2 * DAY, DAY - 2 * HOUR),
        "the best node counts": (uptime(1) | uptime(48, VOTER), 2 * DAY, 0),
        "the promise has been used up": (uptime(7 * 24), 9 * WEEK, 0),
    }
)
def test_the_absence_that_an_evacuation_notes(records, age_ms, expected):
    assert away_ms(store(records), artifact_record(), [PC, VOTER], END + age_ms) == expected


def test_a_node_remembers_two_weeks_of_hours_and_none_in_the_future():
    state = store(uptime(2))
    commit(state, add_hours(state, PC, 2, END))
    assert read(state, keys.uptime(PC)).hours == (END - HOUR, END, END, END, END)
    commit(state, add_hours(state, PC, 1000, END + 99 * WEEK))
    assert len(read(state, keys.uptime(PC)).hours) == 14 * 24 + 1


# -- `jobctl job keep`


def kept_job(id_, tasks=1):
    return job(id_=id_) | keep(id_=id_, tasks=tasks)


@pytest.mark.limits(KEEPS=2, KEEP_TASKS=4)
@table(
    {
        "a job": (job(), ""),
        "only its artifacts are left": (artifacts(), ""),
        "nothing is left": ({}, "has no artifacts"),
        "a keep is changed at the limit": (job() | keep() | kept_job(OTHER, tasks=3), ""),
        "one job too many": (job() | kept_job(OTHER) | kept_job(THIRD), "KEEPS"),
        "deleted jobs don't count": (job() | keep(id_=OTHER) | keep(id_=THIRD), ""),
        "one task too many": (job(tasks=2) | kept_job(OTHER, tasks=3), "KEEP_TASKS"),
        "its run's steps count": (job(tasks=4, run=RUN) | run() | step(), "KEEP_TASKS"),
    }
)
def test_which_jobs_can_be_kept(records, refusal):
    state = store(records)
    with pytest.raises(Conflict, match=refusal) if refusal else nullcontext():
        commit(state, keep_job(state, JOB, END + DAY, END))
        assert read(state, keys.keep(JOB)).until_ms == END + DAY


@table(
    {
        "at its date": (job() | keep(END), END),
        "never": (job() | keep(), None),
        "its artifacts outlive the job": (artifacts() | keep(), None),
        "the job has been deleted": (keep(), 0),
        "there is none": (job(), None),
    }
)
def test_when_a_keep_ends(records, end_ms):
    assert keep_ends_ms(store(records), JOB) == end_ms


# -- new ages

RAISED = policy(logs_ms=2 * WEEK, raised={"logs_ms": 5})


@table(
    {
        "the default is raised": ({}, 2 * WEEK, {"logs_ms": END}),
        "it is raised further": (RAISED, 3 * WEEK, {"logs_ms": 5}),
        "it is restored": (RAISED, WEEK, {}),
        "a lowered age is raised": (policy(logs_ms=DAY), 2 * WEEK, {}),
    }
)
def test_the_policy_notes_when_a_default_age_was_raised(records, logs_ms, raised):
    changed = changed_policy(store(records), {"logs_ms": logs_ms}, END)
    assert changed.raised == raised


WITH_FOLDER = job(left=left())
IN_RUN = job(left=left(), run=RUN)


@table(
    {
        "artifacts of just that age": (TRAINED, {"artifacts_ms": DAY}, ["artifacts"]),
        "younger artifacts": (TRAINED, {"artifacts_ms": DAY + 1}, []),
        "cheap artifacts": (CHEAP, {"artifacts_ms": DAY}, []),
        "a log of just that age": (TRAINED, {"logs_ms": DAY}, ["logs"]),
        "a younger log": (TRAINED, {"logs_ms": DAY + 1}, []),
        "a cheap log": (CHEAP, {"logs_ms": DAY}, []),
        "a log that has gone": (TRAINED | deleted("logs"), {"logs_ms": DAY}, []),
        "one costly task": (
            job(tasks=2) | task(0) | task(1, last=COSTLY),
            {"logs_ms": DAY},
            ["logs"],
        ),
        "an unfinished job": (job("pending", last=COSTLY), {"logs_ms": DAY}, []),
        "a kept job": (TRAINED | keep(), {"logs_ms": DAY}, []),
        "the age doesn't change": (TRAINED | policy(logs_ms=DAY), {"logs_ms": DAY}, []),
        "the default returns": (job(last=COSTLY, since_ms=1) | policy(logs_ms=2 * WEEK), {}, []),
        "a folder goes with its record": (WITH_FOLDER, {"finished_ms": DAY}, ["folder"]),
        "and with its run": (IN_RUN | run(), {"finished_ms": DAY}, ["folder"]),
        "its run has ended later": (IN_RUN | run(since_ms=END + 1), {"finished_ms": DAY}, []),
        "its run goes on": (IN_RUN | run("running"), {"finished_ms": DAY}, []),
    }
)
def test_which_costly_results_a_new_age_would_delete(records, ages, kinds):
    doomed = doomed_by(store(records), policy(**ages)[keys.RETENTION], END + DAY)
    assert [result.kind for result in doomed if result] == kinds


@table(
    {
        "an overdue folder": (WITH_FOLDER, HOUR, True),
        "a folder before its date": (job(left=left(until_ms=END + DAY + 1)), HOUR, False),
        "the default age": (WITH_FOLDER, DAY, False),
        "a folder on another node": (job(left=left(on=VOTER)), HOUR, False),
        "a kept job": (WITH_FOLDER | keep(), HOUR, False),
        "a keep that has just ended": (WITH_FOLDER | keep(END + DAY), HOUR, True),
        "a checkpoint that awaits a resume": (
            resumable_failure(left=left(place="checkpoint")),
            HOUR,
            False,
        ),
    }
)
def test_which_folders_a_nodes_new_age_would_delete(records, keep_ms, is_doomed):
    assert any(doomed_on(store(records), PC, keep_ms, END + DAY)) is is_doomed


# -- other limits, and backups

PROFILE = NodeProfile(1, Resources(), ())
UNDER_WSL = node(PC, profile=replace(PROFILE, is_on_windows_drive=True))
LIMITS = (
    "share for files",
    "Windows drive",
    "older version",
    "overdue results",
    "artifacts of",
    "folders on",
)


@table(
    {
        "artifacts with a keep": (UNDER_WSL, "artifacts", False, ["artifacts of"]),
        "artifacts that stay longer": (
            {},
            "artifacts",
            True,
            ["share for files", "overdue results", "artifacts of"],
        ),
        "a folder": (node(PC, profile=PROFILE), "folder", True, ["overdue results", "folders on"]),
        "its node was removed": (removed(PC), "folder", True, ["overdue results", "folders on"]),
        "under WSL": (
            UNDER_WSL,
            "folder",
            True,
            ["Windows drive", "overdue results", "folders on"],
        ),
    }
)
def test_which_limits_a_job_names(records, kind, stays_longer, named):
    text = "; ".join(
        limits_on(store(records), kind, [PC], stays_longer=stays_longer, is_costly=True)
    )
    assert [words for words in LIMITS if words in text] == named


OF_QUICK_JOB, OF_TRAINING = job(artifacts=MODEL), job(artifacts=MODEL, last=COSTLY)


@table(
    {
        "cheap work": (OF_QUICK_JOB | artifacts(), ["artifacts", "record"], "aged artifacts"),
        "cheap work with a keep": (OF_QUICK_JOB | artifacts(keep_ms=DAY), [], ""),
        "costly work": (
            job(artifacts=MODEL, last=COSTLY, started_ms=1) | artifacts(),
            ["artifacts", "logs", "record"],
            "overdue results",
        ),
        "the log of cheap work": (
            job(artifacts=MODEL, started_ms=1) | artifacts(),
            ["artifacts", "record"],
            "aged artifacts",
        ),
        "costly work with a keep": (OF_TRAINING | artifacts(keep_ms=DAY), [], "the artifacts of"),
        "an admin's age for records": (
            OF_QUICK_JOB | artifacts() | policy(finished_ms=DAY),
            ["artifacts"],
            "aged artifacts",
        ),
    }
)
def test_a_job_shows_what_stays_after_its_date_and_which_limit_ends_that(records, lasting, words):
    state = store(records)
    detail = with_kept(state, state, detail_of(state, JOB, state.get(keys.job(JOB))), END)
    assert {"artifacts", "record"} <= {part.kind for part in detail.kept}
    assert [part.kind for part in detail.kept if part.stays_longer] == lasting
    named = "; ".join(with_result_limits(state, detail).result_limits)
    assert words in named if words else not named


def test_a_kept_job_without_files_shows_that_its_record_stays():
    state = store(job() | keep())
    detail = with_kept(state, state, detail_of(state, JOB, state.get(keys.job(JOB))), END)
    assert detail.is_kept and [(part.kind, part.until) for part in detail.kept] == [
        ("record", None)
    ]


def test_cheap_artifacts_have_their_own_limit():
    text = "; ".join(limits_on(store(), "artifacts", [PC], stays_longer=True, is_costly=False))
    assert "aged artifacts" in text and "overdue results" not in text


@table(
    {
        "costly artifacts": (TRAINED, ["artifacts"]),
        "it has a copy": (TRAINED | file_set(PC, VOTER), []),
        "nobody has them": (TRAINED | LOST_SET, []),
        "cheap artifacts": (CHEAP, []),
        "kept artifacts": (CHEAP | keep(), ["artifacts"]),
        "a keep that has just ended": (CHEAP | keep(END), []),
        "kept artifacts without files": (CHEAP | artifacts(files=0) | keep(), []),
        "even its own folders": (job(left=left(on=VOTER)), ["folder"]),
        "the folder of an unfinished job": (job("pending", left=left()), []),
    }
)
def test_what_the_backup_of_a_voter_lacks(records, kinds):
    assert [result.kind for result in lacked_by(store(records), VOTER, END) if result] == kinds


def test_the_sentence_about_a_backup_names_the_three_largest_results():
    lacked = [CostlyResult(JOB, "", kind, size) for size, kind in enumerate(get_args(ResultKind))]
    text = lacked_text(store(), lacked)
    assert "5 costly or kept results (at least 10 B): the output of" in text
    assert text.endswith("and 2 more") and "folder" not in text
    assert "1 costly or kept result (4 B): " in lacked_text(store(), lacked[-1:])
    assert lacked_text(store(), []) == ""
