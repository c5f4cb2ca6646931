"""Which job a call belongs to, what it takes over from that job, and who repeats it."""

from actors.core.job.apps.parents import Claim, tied
from actors.core.job.children.owner import why_abandoned
from actors.core.job.children.repeated_calls import (
    is_left_to_parent,
    repeated_children,
    replaced_call,
)
from actors.core.job.origin.run_date import date_behind, date_of, has_own_date, inherited_date
from actors.core.job.waiting.priority import raising_attempt, rank_of
from actors.model import keys
from actors.model.app import AppCall
from actors.model.cache import Cache
from actors.model.cause import Cause
from actors.model.event import Event
from actors.model.gpu import GpuGrant
from actors.model.job import OWNER, Attempt
from actors.model.recurrence import Recurrence
from actors.model.schedule import Schedule
from actors.model.spec import Trigger
from actors.model.target import Target
from actors.model.trigger import ServerJob, ServeSource
from tests.support.tables import table
from tests.unit.retention.records import (
    ATTEMPT,
    DAY,
    END,
    JOB,
    OTHER,
    OUTER,
    PC,
    RERUN,
    RUN,
    THIRD,
    job,
    open_attempt,
    ran,
    run,
    store,
)

PARENT = job("running", priority=10) | open_attempt()
BY_JOB = Cause("job", JOB)


@table(
    {
        "a plain call": ({}, {}, False, ATTEMPT, 10),
        "others may share it by its key": ({}, {"idempotency_key": "k"}, False, "", 50),
        "a call for a time": ({}, {"trigger": Trigger(at_ms=1)}, False, "", 50),
        "a delayed call": ({}, {"trigger": Trigger(delay_ms=1)}, False, "", 50),
        "its label insists": (
            {},
            {"idempotency_key": "k", "labels": {OWNER: JOB}},
            False,
            ATTEMPT,
            10,
        ),
        "a durable function's child": (
            {},
            {"idempotency_key": "k", "parent": JOB},
            False,
            ATTEMPT,
            10,
        ),
        "its own priority": ({}, {"priority": 70}, False, ATTEMPT, 70),
        "even the default": ({}, {}, True, ATTEMPT, 50),
        "a call by name": ({}, {"app_call": AppCall("shop", "pay")}, False, ATTEMPT, 10),
        "with a priority": (
            {},
            {"app_call": AppCall("shop", "pay", priority=50)},
            False,
            ATTEMPT,
            50,
        ),
        "its parent has gone": ({keys.job(JOB): None}, {}, False, ATTEMPT, 50),
    }
)
def test_the_tie_of_a_new_call(records, fields, has_priority, submitter, priority):
    new = job("pending", OTHER, **fields).values()
    record = tied(store(PARENT | records), *new, Claim(ATTEMPT, has_priority))
    assert (record.submitter, record.priority) == (submitter, priority)


def owned(value=JOB, **fields):
    return {"cause": BY_JOB, "labels": {OWNER: value}} | fields


STOPPED = job("running", cancel_ms=1)


@table(
    {
        "its owner runs": (PARENT, owned(), ""),
        "its owner is stopped": (STOPPED, owned(), "was stopped"),
        "its owner has merely gone": ({}, owned(), ""),
        "its attempt is open": (PARENT, owned(f"{JOB}/0/1"), ""),
        "its attempt has ended": (job("pending"), owned(f"{JOB}/0/1"), "has ended"),
        "it has no label": (STOPPED, {"cause": BY_JOB}, ""),
        "a user has copied the label": (STOPPED, owned(cause=None), ""),
        "or another job has": (STOPPED, owned(cause=Cause("job", THIRD)), ""),
        "a retry is independent": (STOPPED, owned(retry_of=THIRD), ""),
        "it is being cancelled already": (STOPPED, owned(cancel_ms=1), ""),
        "it has finished": (STOPPED, owned(state="failed"), ""),
        "a durable parent has finished": (job(), {"parent": JOB}, "has finished"),
        "it is only stopping": (STOPPED, {"parent": JOB}, ""),
    }
)
def test_when_a_job_is_cancelled_with_its_owner(records, fields, words):
    why = why_abandoned(store(records), job(**{"state": "pending"} | fields)[keys.job(JOB)])
    assert words in why and bool(why) is bool(words)


def called(state="failed", id_=OTHER, by=ATTEMPT, **fields):
    return job(state, id_, **{"submitter": by, "caller": "token", "body_hash": "pay"} | fields)


SECOND, OF_THIRD = keys.attempt(JOB, 0, 2), keys.attempt(THIRD, 0, 1)


@table(
    {
        "a later attempt of its parent": (PARENT | called(), SECOND, OTHER),
        "the same attempt": (PARENT | called(by=SECOND), SECOND, ""),
        "another task": (PARENT | called(), keys.attempt(JOB, 1, 2), ""),
        "other arguments": (PARENT | called(body_hash="refund"), SECOND, ""),
        "it has been retried": (
            PARENT | called() | called("succeeded", THIRD, retry_of=OTHER),
            SECOND,
            "",
        ),
        "a retry of its parent": (
            PARENT | called() | job("running", THIRD, retry_of=JOB),
            OF_THIRD,
            OTHER,
        ),
        "a retry of that retry": (
            PARENT | called() | job(id_=RUN, retry_of=JOB) | job("running", THIRD, retry_of=RUN),
            OF_THIRD,
            OTHER,
        ),
        "a child of a later attempt": (
            PARENT | called() | job("running", THIRD, submitter=SECOND),
            OF_THIRD,
            OTHER,
        ),
        "an unrelated job": (PARENT | called() | job("running", THIRD), OF_THIRD, ""),
        "its parent has gone": (called(), SECOND, ""),
    }
)
def test_which_failed_call_a_new_call_replaces(records, attempt, replaced):
    assert replaced_call(store(records), attempt, "pay") == replaced


def through(state, **fields):
    """The call's parent `THIRD` is itself a call of `JOB`."""
    return called(by=OF_THIRD) | called(state, THIRD, **fields)


@table(
    {
        "it has no parent": (called(by=""), False),
        "its parent runs": (called() | PARENT, True),
        "its parent has failed": (called() | job("failed"), False),
        "and is about to be retried": (
            called(by=keys.attempt(RUN, 0, 1)) | job("failed", RUN),
            True,
        ),
        "its parent has gone": (called(), False),
        "but has a retry": (called() | called("running", THIRD, by="", retry_of=JOB), True),
        "which has finished": (called() | called("failed", THIRD, by="", retry_of=JOB), False),
        "a server never repeats it": (
            called() | job("running", server=ServerJob(ServeSource(), 1)),
            False,
        ),
        "its grandparent runs": (through("failed") | PARENT, True),
        "its parent has succeeded without it": (through("succeeded") | PARENT, False),
        "but the grandparent starts over": (through("succeeded") | job("pending"), True),
        "unless that replays its calls": (through("succeeded", parent=JOB) | job("pending"), False),
        "or the grandparent is retried": (
            through("succeeded") | PARENT | called("running", RERUN, by="", retry_of=JOB),
            True,
        ),
    }
)
def test_which_failed_calls_are_left_to_their_parents(records, expected):
    assert is_left_to_parent(store(records), records[keys.job(OTHER)], RUN.__eq__) is expected


@table(
    {
        "a success runs again": (called("succeeded"), 1),
        "a failure is meant to": (called(), 0),
        "but not its own successful calls": (
            through("failed") | called("succeeded", by=OF_THIRD),
            1,
        ),
        "a retried call counts once": (called() | called("succeeded", THIRD, retry_of=OTHER), 1),
        "a cached call doesn't": (called("succeeded", cache=Cache(1)), 0),
        "nor does one with a key": (called("succeeded", idempotency_key="k"), 0),
    }
)
def test_how_many_calls_the_retry_of_a_parent_would_repeat(records, count):
    assert len(list(repeated_children(store(records), JOB))) == count


@table(
    {
        "an ordinary job": ({}, (50, END - DAY)),
        "it was moved to the front": ({"front_ms": END}, (101, -END)),
        "after an earlier attempt": ({"front_ms": END, "last": (ran(1),)}, (101, -END)),
        "it has been interrupted since": ({"front_ms": END, "last": (ran(0),)}, (89, -END)),
        "an urgent job stays so": (
            {"front_ms": END, "last": (ran(0),), "priority": 95},
            (95, -END),
        ),
    }
)
def test_the_rank_of_a_waiting_job(fields, rank):
    record = job("pending", **fields)[keys.job(JOB)]
    assert rank_of(record, record) == rank


def holding(**fields):
    return job("running") | {ATTEMPT: Attempt(PC, 0, "supervisor", END, **fields)}


WITH_GPU, LOW = holding(gpus=(GpuGrant("card", 1),)), {"priority": 49}


@table(
    {
        "its parent holds a GPU": (WITH_GPU | called(**LOW), ATTEMPT),
        "or a concurrency key": (holding(permits=("permit",)) | called(**LOW), ATTEMPT),
        "it holds nothing": (holding() | called(**LOW), ""),
        "it has the default anyway": (WITH_GPU | called(), ""),
        "its grandparent holds one": (
            WITH_GPU | through("waiting") | called(by=OF_THIRD, **LOW),
            ATTEMPT,
        ),
        "but no longer waits for it": (
            WITH_GPU | through("failed") | called(by=OF_THIRD, **LOW),
            "",
        ),
        "its parent has gone": (called(**LOW), ""),
    }
)
def test_for_whom_a_call_waits_with_the_default_priority(records, attempt):
    assert raising_attempt(store(records), records[keys.job(OTHER)]) == attempt


# -- dates

SUBMITTED, DAY_OF_1970, MARCH = "2023-11-13", "1970-01-01", "2020-03-10"
BACKFILL, NIGHTLY = (Cause(kind, f"nightly@{MARCH}T23:30:00Z") for kind in ("backfill", "schedule"))
IN_BERLIN = Schedule(
    recurrence=Recurrence(timezone="Europe/Berlin"),
    target=Target("job", "nightly"),
    created_ms=1,
    principal="",
    cursor_ms=1,
)


@table(
    {
        "a plain job": (job(), SUBMITTED, True),
        "it has stored a date": (job(date=MARCH, run=RUN) | run(), MARCH, True),
        "its scheduled time": (job(cause=NIGHTLY), MARCH, False),
        "in the schedule's zone": (
            job(cause=BACKFILL) | {keys.schedule("nightly"): IN_BERLIN},
            "2020-03-11",
            False,
        ),
        "another cause": (
            job(cause=Cause("job", OTHER)) | job(id_=OTHER, date=MARCH),
            SUBMITTED,
            True,
        ),
        "a step": (job(run=RUN) | run(), DAY_OF_1970, False),
        "of a sub-run": (
            job(run=RUN) | run(of_run=OUTER) | run(id_=OUTER, cause=NIGHTLY),
            MARCH,
            False,
        ),
        "of a rerun": (
            job(run=RUN) | run(parent_run=OUTER) | run(id_=OUTER, date=MARCH),
            MARCH,
            False,
        ),
        "a durable call": (job(parent=OTHER) | job(id_=OTHER, date=MARCH), MARCH, False),
        "a retry": (job(retry_of=OTHER) | job(id_=OTHER, date=MARCH), MARCH, False),
    }
)
def test_the_date_of_a_job(records, date, needs_no_other_record):
    record = records[keys.job(JOB)]
    assert (date_of(store(records), record), has_own_date(record)) == (date, needs_no_other_record)


BACKFILLED = job(cause=BACKFILL)


def submitted(state="pending", **fields):
    return job(state, OTHER, **{"cause": BY_JOB} | fields)


@table(
    {
        "a retry": (submitted(cause=None, retry_of=JOB) | job(), SUBMITTED),
        "its original has gone": (submitted(retry_of=JOB), ""),
        "a backfill submits a job": (submitted() | BACKFILLED, MARCH),
        "or a run": (run(cause=BY_JOB) | BACKFILLED, MARCH),
        "a step of a backfill does": (submitted() | job(run=RUN) | run(cause=BACKFILL), MARCH),
        "or one of its calls": (
            submitted()
            | job(cause=Cause("job", THIRD), date=MARCH)
            | job(id_=THIRD, cause=BACKFILL),
            MARCH,
        ),
        "but not its successor": (
            submitted() | job(cause=Cause("job", THIRD)) | job(id_=THIRD, cause=BACKFILL),
            "",
        ),
        "a scheduled job may run for days": (submitted() | job(cause=NIGHTLY), ""),
        "a delayed job is for another day": (submitted("scheduled") | BACKFILLED, ""),
        "a rerun keeps its date": (run(cause=BY_JOB, parent_run=OUTER) | BACKFILLED, ""),
        "a narrow token can't choose one": (run(cause=BY_JOB, caller="token") | BACKFILLED, ""),
        "a user submits it": (submitted(cause=None) | BACKFILLED, ""),
        "a run has the same id": (submitted(cause=Cause("run", JOB)) | BACKFILLED, ""),
    }
)
def test_which_date_new_work_takes_over(records, date):
    assert inherited_date(store(records), next(iter(records.values()))) == date


@table(
    {
        "a step's event": ("jobd:job:failed", {"run": RUN, "job": JOB}, None, DAY_OF_1970),
        "a job's event": ("jobd:job:failed", {"job": JOB}, None, MARCH),
        "the job has gone": ("jobd:job:failed", {"job": OTHER}, None, None),
        "a job has emitted it": ("loaded", {}, BY_JOB, MARCH),
        "a user's data means nothing": ("loaded", {"job": JOB}, None, ""),
        "a schedule has caused it": ("loaded", {}, NIGHTLY, ""),
    }
)
def test_the_date_behind_an_event(kind, data, cause, date):
    assert (
        date_behind(store(BACKFILLED | run()), Event(1, 0, END, kind, "", data, cause=cause))
        == date
    )
