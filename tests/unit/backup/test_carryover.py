"""A restored cluster has started a job elsewhere, or the worker's old state has evicted it."""

import msgspec

from actors.core.job.outages.carryover import Carryover, next_txn, unknown_attempts
from actors.model import keys
from actors.model.codec import decode
from actors.model.job import Job
from tests.unit.jobs.given import Given
from tests.unit.jobs.resuming import NEWEST


def carry_over(given, **page):
    given.commit(NEWEST)
    while txn := next_txn(given.state, "pc", Carryover(frozenset(), **page), given.now):
        given.commit(txn)


def test_a_job_that_runs_elsewhere_skips_the_numbers_of_the_worker():
    given = Given()
    first = given.claim(job := given.accept())
    carry_over(given, used=[keys.attempt(job, 0, 3)])
    given.finish(first, "preempted")
    assert given.claim(job) == keys.attempt(job, 0, 4)


def test_a_job_of_which_only_a_folder_is_left_skips_its_number():
    given = Given()
    carry_over(given, folders=[keys.attempt(job := given.accept(), 0, 1)])
    assert given.claim(job) == keys.attempt(job, 0, 2)


def test_the_same_number_on_another_node_is_another_attempt():
    given = Given()
    attempt = given.claim(given.accept())
    assert unknown_attempts(given.state, "pc", [attempt]) == (attempt,)
    given.finish(attempt)
    assert unknown_attempts(given.state, "pc", [attempt]) == (attempt,)


def test_only_a_job_with_undone_attempts_needs_schema_7():
    job = Job(state="pending", since_ms=1, name="a", type="command", submitted_ms=1)
    earlier = msgspec.to_builtins(job)[: Job.__struct_fields__.index("undone_n")]
    assert decode("job", b"\x01" + msgspec.msgpack.encode(earlier)) == job
