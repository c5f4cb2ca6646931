"""What follows an attempt, and what its end stores."""

from contextlib import nullcontext

import pytest
from msgspec.structs import replace

from actors.core.job.children.calls import has_slept, record_call
from actors.core.job.files.moves import Move
from actors.core.job.finish import LOST, Ending, finish, unmoved
from actors.core.job.stopping.stop_reasons import (
    EVICTED,
    SERVER_IDLE,
    SERVER_NOT_READY,
    TOTAL_TIMEOUT,
)
from actors.core.store.txn import Txn
from actors.core.supervisor.supervisor_protocol import ENGINE_AWAY, NOT_STARTED
from actors.errors import JobdError
from actors.model import keys
from actors.model.call import CallRecord, ChildInputs
from actors.model.job import Output
from actors.model.notice import Notice
from actors.model.spec import NodeLost, Placement, Poll, Retry
from actors.model.topic import Batch
from actors.model.trigger import ServerJob, ServeSource
from tests.support.tables import table
from tests.unit.retention.records import (
    ATTEMPT,
    CHECKPOINT,
    DAY,
    END,
    HOUR,
    JOB,
    OTHER,
    PC,
    SET,
    VOTER,
    commit,
    job,
    open_attempt,
    ran,
    read,
    spec,
    store,
)

SUCCESS, FAILURE = Ending("succeeded", "exit", 0), Ending("failed", "exit", 1, detail="typo")
KILLED, EVICTION = Ending("cancelled", "cancelled"), Ending("preempted", "evicted")
SIGNAL, UNSTARTED = Ending("failed", "signal"), Ending("lost", NOT_STARTED)
POWER_CUT = replace(LOST, cause="vanished")
CANCEL, TWICE = {"cancel_ms": END}, {"retry": Retry(max_attempts=2)}
REQUEUE = {"node_lost": NodeLost(then="requeue")}
SERVER = {"server": ServerJob(ServeSource(), 1)}
BATCH = {"batch": Batch("topic", "group", "topic.0", 0, 1, 1)}
NEVER_STARTED = tuple(ran(n=n, outcome="lost", reason=NOT_STARTED) for n in range(1, 8))


def after(ending, records=(), **fields):
    """End the attempt of a running job, and return the state."""
    running = job("running", **{"eligible_ms": 5} | fields)
    attempt = open_attempt(n=running[keys.job(JOB)].n, started_ms=END - HOUR)
    state = store(running | attempt | dict(records))
    commit(state, finish(state, *attempt, ending, now_ms=END, rand=0.5))
    return state


def job_after(ending, records=(), **fields):
    return read(after(ending, records, **fields), keys.job(JOB))


def stopping(reason):
    return CANCEL | {"cancel_reason": reason}


@table(
    {
        "a success": (SUCCESS, {}, "succeeded", 0, 0),
        "a success beats a cancel": (SUCCESS, CANCEL, "succeeded", 0, 0),
        "a failure": (FAILURE, {}, "failed", 1, 0),
        "so does a failure": (FAILURE, CANCEL, "failed", 1, 0),
        "a retry": (FAILURE, TWICE, "scheduled", 1, 0),
        "no retry after a cancel": (FAILURE, TWICE | CANCEL, "cancelled", 1, 0),
        "a cancel": (KILLED, CANCEL, "cancelled", 0, 0),
        "a total timeout": (KILLED, stopping(TOTAL_TIMEOUT), "failed", 0, 0),
        "an interruption is free": (EVICTION, {}, "pending", 0, 0),
        "but not after a cancel": (EVICTION, CANCEL, "cancelled", 0, 0),
        "a server isn't requeued": (EVICTION, SERVER, "cancelled", 0, 0),
        "a server that crashes has failed": (FAILURE, SERVER, "failed", 1, 0),
        "an idle server has succeeded": (KILLED, SERVER | stopping(SERVER_IDLE), "succeeded", 0, 0),
        "an evicted one hasn't": (KILLED, SERVER | stopping(EVICTED), "cancelled", 0, 0),
        "one that never got ready": (KILLED, SERVER | stopping(SERVER_NOT_READY), "failed", 0, 0),
        "a user has stopped one": (KILLED, SERVER | CANCEL, "cancelled", 0, 0),
        "only a server is idle": (KILLED, stopping(SERVER_IDLE), "cancelled", 0, 0),
        "a loss": (LOST, {}, "failed", 1, 0),
        "a loss after a cancel": (LOST, CANCEL | REQUEUE, "cancelled", 0, 0),
        "a requeue": (LOST, REQUEUE | {"requeues": 2}, "pending", 0, 3),
        "too many requeues": (LOST, REQUEUE | {"requeues": 3}, "failed", 1, 3),
        "a batch has no such limit": (LOST, REQUEUE | BATCH | {"requeues": 3}, "pending", 0, 4),
        "a signal is a failure": (SIGNAL, REQUEUE, "failed", 1, 0),
        "but a loss for a durable function": (SIGNAL, REQUEUE | {"durable": True}, "pending", 0, 1),
        "whose exception is a failure": (FAILURE, REQUEUE | {"durable": True}, "failed", 1, 0),
        "a checkpoint survives a power cut": (
            POWER_CUT,
            {"checkpoint": CHECKPOINT},
            "pending",
            0,
            1,
        ),
        "its engine is away at a cancel": (
            Ending("failed", ENGINE_AWAY),
            CANCEL | {"checkpoint": CHECKPOINT},
            "cancelled",
            0,
            0,
        ),
        "a pool has lost it before its start": (
            UNSTARTED,
            {"last": NEVER_STARTED[:6]},
            "scheduled",
            0,
            0,
        ),
        "for the eighth time": (UNSTARTED, {"last": NEVER_STARTED}, "failed", 1, 0),
        "a pool has lost a server": (UNSTARTED, SERVER, "failed", 1, 0),
        "a check is repeated": (FAILURE, {"poll": Poll(), "started_ms": END}, "scheduled", 0, 0),
        "but not after its cancel": (
            FAILURE,
            CANCEL | {"poll": Poll(), "started_ms": END},
            "cancelled",
            0,
            0,
        ),
    }
)
def test_what_follows_an_attempt(ending, fields, state, fails, requeues):
    record = job_after(ending, **fields)
    assert (record.state, record.fails, record.requeues) == (state, fails, requeues)


def test_a_function_chooses_the_delay_of_its_retry():
    assert job_after(replace(FAILURE, retry_after_ms=0), **TWICE).due_ms == END
    assert job_after(FAILURE, **TWICE).due_ms > END


@table(
    {
        "its first interruption": (None, {}, 5, 2),
        "a later one": (None, {"place_ms": 3}, 3, 2),
        "it has saved nothing": (False, {}, 5, 3),
        "it has saved": (True, {}, 5, 0),
    }
)
def test_a_requeued_job_keeps_its_place_and_counts_lost_work(has_saved, fields, place_ms, unsaved):
    record = job_after(replace(EVICTION, has_saved=has_saved), {}, unsaved=2, **fields)
    assert (record.place_ms, record.unsaved) == (place_ms, unsaved)
    assert ("unchanged" in record.last[-1].detail) is (has_saved is False)


OLD, NEW = Notice("old", "text"), Notice("new", "text")


@table(
    {
        "it started from scratch": ({}, (NEW,), (NEW,)),
        "it continued a checkpoint": ({"checkpoint": CHECKPOINT}, (NEW,), (NEW, OLD)),
        "or a durable function": ({"durable": True}, (), (OLD,)),
        "a notice isn't repeated": ({"checkpoint": CHECKPOINT}, (OLD,), (OLD,)),
    }
)
def test_which_notices_the_newest_attempt_has(fields, own, notices):
    last = (replace(ran(), notices=(OLD,)),)
    record = job_after(replace(SUCCESS, notices=own), last=last, **fields)
    assert [each.notices for each in record.last] == [(), notices]


INLINE, AS_FILE = Output(b"1", 1), Output(None, 9, "digest")


@table(
    {
        "a success": (replace(SUCCESS, output=INLINE), {}, True),
        "it has none": (SUCCESS, {}, False),
        "a rejected output": (replace(FAILURE, output=AS_FILE), {}, True),
        "a failure's own": (replace(FAILURE, output=INLINE), {}, False),
        "a retry will write another": (replace(FAILURE, output=AS_FILE), TWICE, False),
    }
)
def test_which_output_is_stored(ending, fields, is_stored):
    assert bool(after(ending, **fields).count("output")) is is_stored


@table(
    {
        "a success": (SUCCESS, {}, ["completed"]),
        "that of a batch is quiet": (SUCCESS, BATCH, []),
        "its failure isn't": (FAILURE, BATCH, ["failed"]),
        "a retry": (FAILURE, TWICE, ["retrying"]),
    }
)
def test_the_event_of_an_end(ending, fields, words):
    events = after(ending, **fields).take_events()
    assert [(e.type, e.data["exit_code"]) for e in events] == [
        (f"jobd:job:{word}", ending.exit_code) for word in words
    ]


@table(
    {
        "a timeout": (stopping(TOTAL_TIMEOUT), True, "waited"),
        "a cancel": (stopping("cancelled: stop"), True, "stop; waited"),
        "it awaited nothing": (stopping("cancelled: stop"), False, "stop"),
    }
)
def test_a_stopped_job_names_the_call_that_it_awaited(fields, names_call, detail):
    assert (
        job_after(replace(KILLED, detail="waited", names_call=names_call), **fields).detail
        == detail
    )


def test_an_attempt_in_a_pool_counts_from_its_start_but_not_from_before_its_claim():
    starts = [job_after(replace(SUCCESS, ran_ms=ms)).last[-1].started_ms for ms in (1, DAY)]
    assert starts == [END - 1, END - HOUR]


@table(
    {
        "it can run where its state is": ({}, "", "preempted"),
        "it names a node": ({"placement": Placement(node=VOTER)}, "", "failed"),
        "or a pool": ({"placement": Placement(pool="ray")}, "", "failed"),
        "it needed a copy": ({}, SET, "failed"),
    }
)
def test_what_follows_a_move_that_has_failed(fields, copy, outcome):
    assert unmoved(spec(**fields), Move(JOB, 0, 1, PC, True, copy), "why").outcome == outcome


# -- durable functions


def call(number=1, **fields):
    return {keys.call(JOB, number): CallRecord("child", "digest", **fields)}


@table(
    {
        "it waits for a child": (call(job=OTHER), {}, "waiting"),
        "it sleeps": (call(wake_ms=END + DAY), {}, "scheduled"),
        "it has been cancelled meanwhile": (call(job=OTHER), CANCEL, "cancelled"),
        "it has waited for that call before": (call(job=OTHER, was_awaited=True), {}, "failed"),
        "it has made no such call": ({}, {}, "failed"),
    }
)
def test_when_a_durable_function_is_suspended(records, fields, state):
    assert job_after(replace(EVICTION, awaits=1), records, durable=True, **fields).state == state


def test_a_durable_function_is_warned_of_mixed_datasets():
    children = {}
    for number, (id_, contents) in enumerate(((OTHER, "a"), (OTHER[:-1] + "z", "b")), 1):
        inputs = ChildInputs({keys.dataset("corpus"): contents})
        children |= job(id_=id_, child_inputs=inputs) | call(number, job=id_)
    ended = job_after(SUCCESS, children, durable=True)
    (notice,) = ended.last[-1].notices
    assert (notice.code, ended.detail) == ("mixed_datasets", "")


DURABLE = job("running", durable=True, requeues=2) | open_attempt()


@pytest.mark.limits(DURABLE_CALLS=2, STEP_RESULT_BYTES=1)
@table(
    {
        "the first": (DURABLE, 1, "1", ""),
        "the last that fits": (DURABLE | call(), 2, "1", ""),
        "one too many": (DURABLE | call(2), 3, "", "DURABLE_CALLS"),
        "too large an outcome": (DURABLE, 1, "12", "STEP_RESULT_BYTES"),
        "one is left out": (DURABLE, 2, "", "has not made call 1"),
        "its attempt has ended": (job("pending", durable=True), 1, "", "is not running"),
        "a plain job": (DURABLE | job("running"), 1, "", "is not running"),
    }
)
def test_which_calls_are_recorded(records, number, outcome, refusal):
    state, new = store(records), CallRecord("child", "digest", outcome=outcome)
    with pytest.raises(JobdError, match=refusal) if refusal else nullcontext():
        commit(state, record_call(state, ATTEMPT, number, new, Txn((), ())))
        assert read(state, keys.job(JOB)).requeues == 0


@table(
    {
        "its time has come": (END, False, 1, True),
        "not yet": (END + 1, True, 1, False),
        "a slow clock can't undo a wake-up": (END + 1, True, 0, True),
        "it has yet to begin": (END + 1, False, 0, False),
    }
)
def test_when_a_sleep_is_over(wake_ms, was_awaited, awaits, expected):
    sleep = CallRecord("sleep", "", wake_ms=wake_ms, was_awaited=was_awaited)
    assert has_slept(job(awaits=awaits)[keys.job(JOB)], 1, sleep, END) is expected
