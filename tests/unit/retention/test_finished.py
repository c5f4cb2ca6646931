"""When finished jobs, runs and broadcasts leave the store, and what they cost until then."""

import pytest
from msgspec.structs import replace

from actors import limits
from actors.core.records.buckets import buckets_of
from actors.core.records.retention_policy import default_policy
from actors.core.retention.finished import KINDS, PREFIXES, Finished
from actors.core.retention.kept import Kept
from actors.core.retention.unit import Unit, measure_job, measure_run
from actors.core.worth import Worth
from actors.model import keys
from actors.model.broadcast import Broadcast, Policy, Reduce
from actors.model.cause import Cause
from actors.model.gpu import GpuRequest
from actors.model.job import Output
from actors.model.run import Wait
from actors.model.topic import Batch
from actors.model.trigger import ServerJob, ServeSource
from tests.support.tables import table
from tests.unit.retention.records import (
    BACKUP,
    COSTLY,
    DAY,
    DEFINED,
    DEFINITION,
    END,
    HOUR,
    JOB,
    MINUTE,
    OTHER,
    OUTER,
    RERUN,
    RESULT,
    RUN,
    SENT,
    WEEK,
    artifacts,
    conflicts,
    custody,
    deleted,
    job,
    keep,
    last_success,
    left,
    left_files,
    policy,
    resumable_failure,
    run,
    step,
    store,
    task,
    uptime,
    write,
)

JOB_KEY, OTHER_KEY, RUN_KEY, RERUN_KEY = (
    keys.job(JOB),
    keys.job(OTHER),
    keys.run(RUN),
    keys.run(RERUN),
)
CAST, CAST_KEY = Cause("broadcast", OUTER), keys.broadcast(OUTER)
BATCH = Batch("topic", "group", "topic.0", 0, 1, 1)
CLOSED = dict.fromkeys(buckets_of(JOB), True)  # the first step of an eviction
NEVER = None


def broadcast(state="succeeded", **fields):
    same = {"name": "", "type": "", "policy": Policy(), "reduce": Reduce(), "principal": ""}
    fields = {"members": ()} | fields
    return {CAST_KEY: Broadcast(state=state, since_ms=END, created_ms=1, **same, **fields)}


class Index:
    """A store whose index follows each change, as on a node."""

    def __init__(self, records):
        self.state = store(uptime(15 * 24) | records)
        self.finished = Finished(self.state)

    def leaving(self, age_ms):
        for _ in range(50):
            if not self.finished.advance(END + age_ms, 3):
                return [key for kind in KINDS for key in self.finished.leaving(kind, 9)]
        raise AssertionError("the index finds no end")

    def write(self, records):
        write(self.state, records)
        for key in records:
            if key.startswith(PREFIXES):
                self.finished.update(key)


@table(
    {
        "a job": (job(), JOB_KEY, 2 * WEEK),
        "a run": (run("failed"), RUN_KEY, 2 * WEEK),
        "a broadcast": (broadcast(), CAST_KEY, HOUR),
        "an admin's age": (job() | policy(finished_ms=DAY), JOB_KEY, DAY),
        "an age of an hour": (job(left=left()) | policy(finished_ms=HOUR), JOB_KEY, HOUR),
        "an unfinished job": (job("pending"), JOB_KEY, NEVER),
        "an unfinished run": (run("running"), RUN_KEY, NEVER),
        "an unfinished broadcast": (broadcast("running"), CAST_KEY, NEVER),
        "a kept job": (job() | keep(), JOB_KEY, NEVER),
        "the run of a kept job": (job(run=RUN) | run() | keep(), RUN_KEY, NEVER),
        "aged artifacts": (job() | artifacts(), JOB_KEY, NEVER),
        "artifacts with a keep": (job() | artifacts(keep_ms=5 * WEEK), JOB_KEY, 2 * WEEK),
        "the last backup and an admin's age": (BACKUP | policy(finished_ms=DAY), JOB_KEY, DAY),
        "a costly folder": (job(left=left()), JOB_KEY, NEVER),
        "a costly folder and an admin's age": (
            job(left=left()) | policy(finished_ms=DAY),
            JOB_KEY,
            DAY,
        ),
        "a checkpoint": (resumable_failure(), JOB_KEY, NEVER),
        "the checkpoint of a step": (
            run("failed") | step("failed", job=JOB) | resumable_failure(run=RUN),
            RUN_KEY,
            NEVER,
        ),
        "a step waits for its run": (job(run=RUN) | run("running"), JOB_KEY, NEVER),
        "a sub-run waits for its run": (run(of_run=OUTER) | run("running", OUTER), RUN_KEY, NEVER),
        "a child waits for its parent": (job(parent=OTHER) | job("running", OTHER), JOB_KEY, NEVER),
        "a step without its run": (job(run=RUN, left=left()), JOB_KEY, HOUR),
        "a sub-run without its run": (run(of_run=OUTER), RUN_KEY, HOUR),
        "a half-evicted fan-out": (
            job(tasks=2, started_ms=1) | task(1) | CLOSED,
            JOB_KEY,
            HOUR,
        ),
        "a half-evicted run": (
            run(started_ms=1, definition=DEFINED) | DEFINITION | CLOSED,
            RUN_KEY,
            HOUR,
        ),
        "a batch": (job(batch=BATCH), JOB_KEY, 5 * MINUTE),
        "a failed batch": (job("failed", batch=BATCH), JOB_KEY, HOUR),
        "a batch with a costly folder": (job(batch=BATCH, left=left()), JOB_KEY, NEVER),
        "a server's job": (job(server=ServerJob(ServeSource(), 1)), JOB_KEY, HOUR),
        "a broadcast's job": (job(cause=CAST), JOB_KEY, HOUR),
        "one of its tasks has a costly folder": (
            job(cause=CAST, tasks=2) | task(0) | task(1, left=left()),
            JOB_KEY,
            NEVER,
        ),
        "it has a checkpoint that no record names": (resumable_failure(cause=CAST), JOB_KEY, NEVER),
        "a job that needs most of the budget": (job() | policy(budget_bytes=2500), JOB_KEY, HOUR),
    }
)
def test_when_a_record_leaves(records, key, age_ms):
    index = Index(records)
    if age_ms is NEVER:
        assert key not in index.leaving(HOUR) + index.leaving(99 * WEEK)
        return
    assert index.leaving(age_ms - 1) == []
    assert index.finished.next_ms() == END + age_ms
    assert index.leaving(age_ms) == [key]


def test_an_overdue_record_leaves_within_a_day_of_its_result():
    index = Index(job(left=left()))
    assert index.leaving(3 * WEEK) == []
    index.write(deleted("folder"))
    assert index.leaving(3 * WEEK + DAY) == [JOB_KEY]


def test_an_overdue_failure_leaves_when_a_resume_takes_its_checkpoint():
    index = Index(resumable_failure())
    assert index.leaving(3 * WEEK) == []
    index.write(job("pending", OTHER, resumes=JOB, retry_of=JOB) | custody(OTHER))
    assert index.leaving(3 * WEEK) == index.leaving(4 * WEEK) == [JOB_KEY]


def test_a_young_failure_stays_when_it_is_resumed():
    index = Index(job("failed"))
    index.leaving(HOUR)
    index.write(job("pending", OTHER, resumes=JOB, retry_of=JOB))
    assert index.leaving(HOUR) == []


def test_a_failed_call_leaves_no_later_than_its_retry():
    failure = job("failed", caller="token", left=left())
    index = Index(failure | job(id_=OTHER, caller="token", retry_of=JOB))
    assert index.leaving(HOUR) == []
    assert index.leaving(2 * WEEK) == [JOB_KEY, OTHER_KEY]
    assert index.finished.used_bytes == 0


@table(
    {
        "a step": (job(run=RUN) | run("running"), {RUN_KEY: None}, JOB_KEY),
        "a sub-run": (run(of_run=OUTER) | run("running", OUTER), {keys.run(OUTER): None}, RUN_KEY),
        "a child": (
            job(parent=OTHER) | job("running", OTHER),
            job(id_=OTHER, since_ms=END + WEEK),
            JOB_KEY,
        ),
        "a run whose rerun succeeds": (
            run() | run("running", RERUN, reuses=(RUN,)),
            run(id_=RERUN, since_ms=END + WEEK),
            RUN_KEY,
        ),
        "a run whose rerun is deleted": (
            run() | run("running", RERUN, reuses=(RUN,)),
            {RERUN_KEY: None},
            RUN_KEY,
        ),
    }
)
def test_a_held_record_leaves_when_its_holder_lets_go(records, change, key):
    index = Index(records)
    assert index.leaving(2 * WEEK) == []
    index.write(change)
    assert index.leaving(2 * WEEK) == [key]


def test_a_rerun_holds_a_run_that_was_about_to_leave_and_pays_for_it():
    index = Index(run("failed"))
    assert index.leaving(2 * WEEK) == [RUN_KEY] and index.finished.used_bytes == 0
    index.write(run("running", RERUN, reuses=(RUN,)))
    assert index.leaving(2 * WEEK) == [] and index.finished.used_bytes > 0
    index.write({RUN_KEY: None})
    assert index.finished.used_bytes == 0


def test_a_rerun_changes_nothing_for_a_young_run():
    index = Index(run("failed"))
    index.leaving(HOUR)
    index.write(run("running", RERUN, reuses=(RUN,)))
    index.write(run(id_=RERUN))
    assert index.leaving(HOUR) == []


@pytest.mark.parametrize(("work", "budget_bytes"), [(job, 4000), (run, 2000)])
def test_a_success_makes_room_before_an_older_failure(work, budget_bytes):
    records = work("failed", RUN, since_ms=END - 1) | work("succeeded", RERUN)
    index = Index(records | policy(budget_bytes=budget_bytes))
    assert list(map(keys.last, index.leaving(HOUR))) == [RERUN]


@table(
    {
        "recent": (0, job()),
        "kept": (HOUR, job()),
        "leaving": (2 * WEEK, job()),
        "held": (2 * WEEK, run() | run("running", RERUN, reuses=(RUN,))),
    }
)
def test_a_record_is_counted_once_and_forgotten_with_its_deletion(age_ms, records):
    index, key = Index(records), next(iter(records))

    def figures():
        return index.finished.used_bytes, index.finished.next_ms(), index.finished.overflow("job")

    index.leaving(age_ms)
    before = figures()
    index.write({key: records[key]})
    assert figures() == before
    index.write({key: None})
    assert figures() == (0, None, -limits.HISTORY_WAIT_JOBS)


def test_a_job_that_is_deleted_while_it_is_measured_is_forgotten():
    index = Index(job(tasks=9))
    assert index.finished.advance(END + HOUR, 3)
    write(index.state, dict.fromkeys(job()))
    assert index.leaving(HOUR) == [] and index.finished.used_bytes == 0


def test_the_rest_of_an_evicted_run_leaves_first():
    index = Index(runs(2) | run(of_run=OUTER, since_ms=END + 2) | policy(finished_ms=HOUR))
    assert index.leaving(DAY) == [RUN_KEY, "run/r0", "run/r1"]


def runs(count, steps=0):
    """Finished runs, from the oldest to the newest."""
    records = {}
    for n in range(count):
        records |= run(id_=f"r{n}", since_ms=END + n)
        for k in range(steps):
            records |= step(of=f"r{n}", name=f"s{k}")
    return records


@pytest.mark.limits(TERMINAL_KEEP_RUNS=3, TERMINAL_KEEP_STEPS=4)
@table(
    {
        "the runs just fit": (runs(3) | run("running"), 0),
        "one run too many": (runs(4), 1),
        "sub-runs count": (runs(3) | run(of_run="r0") | step(of="r0", run=RUN), 1),
        "the steps just fit": (runs(2, steps=2), 0),
        "too many steps": (runs(3, steps=2), 1),
        "only unfinished runs have them": (runs(1, steps=5) | run("running", "r0"), 0),
    }
)
def test_the_first_hour_ends_early_if_there_are_too_many_runs(records, count):
    index = Index(records | policy(finished_ms=HOUR))
    assert index.leaving(MINUTE) == [keys.run(f"r{n}") for n in range(count)]


@pytest.mark.limits(TERMINAL_KEEP_STEPS=2)
def test_a_run_that_has_finished_or_gone_leaves_no_trace_in_the_counts():
    index = Index(runs(1, steps=2) | policy(finished_ms=HOUR))
    assert index.leaving(HOUR) == ["run/r0"]
    index.write(dict.fromkeys(runs(1, steps=2)))
    index.write(run(since_ms=END + HOUR) | step(name="a") | step(name="b") | step(name="c"))
    assert index.leaving(HOUR) == [RUN_KEY]


@pytest.mark.limits(
    HISTORY_WAIT_RUNS=2, HISTORY_WAIT_STEPS=4, HISTORY_WAIT_JOBS=1, TERMINAL_KEEP_BROADCASTS=0
)
@table(
    {
        "the runs just fit": (runs(2), "run", 0),
        "two runs too many": (runs(4), "run", 2),
        "the steps just fit": (runs(2, steps=2), "run", 0),
        "too many steps": (runs(1, steps=5), "run", 1),
        "the jobs just fit": (job(), "job", 0),
        "a recent job takes the place": (job() | job(id_=OTHER, since_ms=END + 3 * WEEK), "job", 1),
        "one broadcast too many": (broadcast(), "broadcast", 1),
    }
)
def test_how_many_records_cannot_wait_for_the_history(records, kind, count):
    index = Index(records)
    index.leaving(3 * WEEK)
    assert index.finished.overflow(kind) == count


@pytest.mark.limits(HISTORY_WAIT_RUNS=0)
def test_a_run_counts_as_finished_once_it_has_finished():
    index = Index(run("running"))
    index.leaving(0)
    index.write(run())
    assert index.leaving(2 * WEEK) == [RUN_KEY] and index.finished.overflow("run") == 1


@pytest.mark.parametrize("records", [job(), run(), broadcast()], ids=["job", "run", "broadcast"])
def test_an_eviction_loses_against_a_new_policy(records):
    index, key = Index(records | CLOSED), next(iter(records))
    txn = index.finished.evict(keys.kind(key), [keys.last(key), "gone"], END + 3 * WEEK)
    assert (key, None) in txn.ops
    write(index.state, policy())
    assert conflicts(index.state, txn)


def test_a_broadcast_stays_until_it_has_cancelled_its_jobs():
    index = Index(broadcast("failed", reducer_job=JOB) | job("pending", cause=CAST))
    assert index.finished.evict("broadcast", [OUTER], END + WEEK) is None


# -- the size of a unit


def measured(records, age_ms=0):
    unit, state = Unit("", "", END, is_failure=False), store(uptime(15 * 24) | records)
    measure, id_ = (measure_run, RUN) if RUN_KEY in records else (measure_job, JOB)
    list(measure(state, id_, unit, END + age_ms))
    return unit


BLOB = {keys.chunk(keys.content("blob"), 0): b"x"}
ARRIVED = Wait(payload="blob")


@table(
    {
        "a job and its spec": (job(), 2, 0),
        "a job that has gone": ({}, 0, 0),
        "references to files": (job(files=SENT), 3, 0),
        "a large input": (job(input_digest="blob") | BLOB, 3, 1),
        "tasks": (job(tasks=2) | task(0) | task(1), 4, 0),
        "an output": (job() | {keys.output(JOB, 0): Output(None, 1, "blob")} | BLOB, 4, 1),
        "the custody of a checkpoint": (resumable_failure() | custody(), 3, 0),
        "a run and its definition": (run() | {keys.chunk(keys.definition("d"), 0): b"x"}, 1, 1),
        "a run's large inputs": (run(inputs_digest="blob") | BLOB, 2, 1),
        "a step and its job": (run() | step(job=JOB) | job(), 4, 0),
        "a sub-run": (run() | step(run=OUTER) | run(id_=OUTER), 3, 0),
        "a sub-run that has gone": (run() | step(run=OUTER), 2, 0),
        "an event that a step has got": (run() | step(wait=ARRIVED) | BLOB, 3, 1),
        "a reused job": (run() | step(job=JOB, wait=ARRIVED, reused=RERUN) | job() | BLOB, 2, 0),
        "a reused sub-run": (run() | step(run=OUTER, reused=RERUN) | run(id_=OUTER), 2, 0),
    }
)
def test_each_record_of_a_unit_costs_a_kibibyte_more_than_its_size(records, own, shared):
    unit = measured(records)
    assert (unit.size_bytes // 1024, sum(unit.shared.values()) // 1024) == (own, shared)


@table(
    {
        "cheap work": (job() | artifacts(), 0, False, None),
        "it never ran": (job("cancelled", last=(), gpu=GpuRequest()), 0, False, None),
        "a promised log": (job(last=COSTLY), WEEK - 1, True, WEEK),
        "an overdue log": (job(last=COSTLY), WEEK, False, WEEK),
        "overdue artifacts": (job(last=COSTLY) | artifacts(), 3 * WEEK, True, 2 * WEEK),
        "a long keep": (job(last=COSTLY) | artifacts(keep_ms=5 * WEEK), 3 * WEEK, True, 5 * WEEK),
        "artifacts that have expired": (
            job(last=COSTLY) | artifacts(keep_ms=DAY),
            WEEK,
            False,
            WEEK,
        ),
        "the task with the latest date": (
            job(tasks=2) | task(0, left=left(until_ms=END + 5 * WEEK)) | task(1, left=left()),
            0,
            True,
            5 * WEEK,
        ),
        "one of two folders stays longer": (
            job(left=left(left_files(2, stays_longer=False))),
            3 * WEEK,
            True,
            2 * WEEK,
        ),
    }
)
def test_which_results_keep_a_record(records, age_ms, has_result, promised_ms):
    unit = measured(records, age_ms)
    assert (unit.has_result, unit.promised_ms) == (
        has_result,
        END + promised_ms if promised_ms else 0,
    )


def test_a_record_leaves_a_day_after_its_aged_artifacts():
    index = Index(job() | artifacts())
    assert index.leaving(3 * WEEK) == []
    index.write({RESULT: None})
    assert index.leaving(3 * WEEK + DAY) == [JOB_KEY]


def test_the_record_of_the_last_backup_loses_its_rank_a_day_after_a_later_success():
    index = Index(BACKUP)
    index.leaving(HOUR)
    assert index.finished._kept.units[JOB_KEY].tier.worth == Worth.PROMISED_CHEAP
    index.write(last_success(END + 1))
    index.leaving(HOUR + DAY)
    assert index.finished._kept.units[JOB_KEY].tier.worth == Worth.CHEAP


# -- the budget


def unit(key, size_bytes, *, ended_ms=END, **fields):
    """The first letter of its key is its name. A capital means a failure."""
    return Unit(key, key[0], ended_ms, key[0].isupper(), size_bytes, **fields)


OLD = {"ended_ms": 1, "has_result": True}


@pytest.mark.limits(OVERDUE_RECORDS=1, KEPT_RUNS=2)
@table(
    {
        "they just fit": ([unit("a", 60), unit("b", 40)], 0, ""),
        "the largest name loses its oldest": (
            [unit("a", 41), unit("b1", 30), unit("b2", 30)],
            0,
            "b1",
        ),
        "held runs use the budget": ([unit("a", 60)], 41, "a"),
        "even all of it": ([], 101, ""),
        "successes go before failures": ([unit("F", 75), unit("a", 26)], 0, "a"),
        "unless those take over three quarters": (
            [unit("F", 75), unit("G", 1), unit("a", 25)],
            0,
            "F",
        ),
        "held runs count as failures": ([unit("F", 70), unit("a", 25)], 6, "F"),
        "even if there is no other": ([unit("a", 25)], 80, "a"),
        "costly results go last": ([unit("a", 70, has_result=True), unit("F", 31)], 0, "F"),
        "aged artifacts go first": (
            [unit("a", 1, ended_ms=1, has_artifacts=True), unit("b", 70), unit("c", 30)],
            0,
            "a",
        ),
        "a costly unit keeps its rank beside the newest artifacts": (
            [unit("a", 70, has_result=True, has_newest=True), unit("b", 31, has_newest=True)],
            0,
            "b",
        ),
        "one overdue record may stay": ([unit("a", 1, **OLD), unit("b", 1)], 0, ""),
        "two are too many": ([unit("a1", 1, **OLD), unit("a2", 1, **OLD), unit("b", 1)], 0, "a1"),
        "a blob counts once for a name": (
            [unit(f"a{n}", 20, shared={"blob": 40}) for n in range(3)],
            0,
            "",
        ),
        "but it does count": ([unit("a", 20, shared={"blob": 40}), unit("b", 41)], 0, "a"),
        "small runs are limited in number": ([unit(f"a{n}", 1, runs=1) for n in range(3)], 0, "a0"),
    }
)
def test_which_unit_makes_room_in_a_budget_of_100_bytes(units, held_bytes, going):
    kept = Kept(replace(default_policy(), budget_bytes=100))
    assert all(kept.add(each, END) for each in units)
    assert kept.surplus(held_bytes) == going
    for each in units:
        kept.discard(each.key)
    assert (kept.size_bytes, kept.next_ms()) == (0, None)
