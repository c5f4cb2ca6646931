"""Which of the calls that a stopped attempt was waiting for are cancelled with it."""

from actors.core.job.attempt.abandonment import Awaited, abandons_calls, cancel_awaited
from actors.core.job.finish import Ending
from actors.model import keys
from tests.support.tables import table
from tests.unit.retention.records import ATTEMPT, END, JOB, OTHER, THIRD, commit, job, read, store


@table(
    {
        "its own call": (job("pending", OTHER, submitter=ATTEMPT), True),
        "the call of another job": (
            job("pending", OTHER, submitter=keys.attempt(THIRD, 0, 1)),
            False,
        ),
        "the call of another attempt": (
            job("pending", OTHER, submitter=keys.attempt(JOB, 0, 2)),
            False,
        ),
        "a detached call": (job("pending", OTHER), False),
        "a durable function's child": (job("pending", OTHER, submitter=ATTEMPT, parent=JOB), False),
        "a call that has finished": (job("succeeded", OTHER, submitter=ATTEMPT), False),
        "a call that has gone": ({}, False),
    }
)
def test_a_timeout_cancels_only_the_attempts_own_calls(records, is_cancelled):
    state = store(records)
    if txn := cancel_awaited(state, ATTEMPT, Awaited((OTHER,)), END):
        commit(state, txn)
    call = read(state, keys.job(OTHER))
    assert (call is not None and call.state == "cancelled") is is_cancelled


@table(
    {
        "a cancel": ("cancelled", "cancelled", True),
        "a timeout": ("failed", "idle_timeout", True),
        "an exception": ("failed", "exit", False),
        "an interruption": ("preempted", "timeout", False),
    }
)
def test_which_endings_abandon_calls(outcome, reason, expected):
    assert abandons_calls(Ending(outcome, reason)) is expected
