"""The index of jobs by state, which spares rescans the finished jobs."""

import pytest

from actors.controllers.jobs import JobHome
from actors.core.cluster.peers import Peers
from actors.core.history.history import Position, batch_of
from actors.core.history.history_source import next_batch
from actors.core.placement import NodeCapacity
from actors.core.store.job_terms import label_term
from actors.core.store.state import State
from actors.core.store.txn import Txn
from actors.history.recorder import History
from actors.model import keys
from actors.model.codec import SCHEMA
from actors.model.spec import Concurrency
from actors.runtime import SimHost
from tests.unit.jobs.given import NODE, Given
from tests.unit.jobs.scheduling import new_scheduler

_TOTAL = NodeCapacity(NODE, 1, 1, 0, 0, 0, 0, frozenset({"command"}))
_ACTORS = {
    "controller": lambda state: JobHome(state, Peers(NODE), rooms=lambda: ()),
    "scheduler": lambda state: new_scheduler(state, Peers(NODE), total=_TOTAL),
    "history": lambda state: History(state, _SilentHistory(), None, donors=lambda: ()),
}


class _SilentHistory:
    def send(self, message):
        pass


def _two_jobs():
    """Return a state, and the keys of its finished job and its pending job."""
    given = Given()
    finished, pending = given.accept(), given.accept()
    given.finish(given.claim(finished), "succeeded")
    return given.state, keys.job(finished), keys.job(pending)


def _restored(state):
    copy, rows = State(), [(key, *stored) for key, stored in state._values.items()]
    copy.restore(state.revision, rows, state.sessions.dump())
    return copy


@pytest.mark.parametrize("actor", _ACTORS)
def test_an_actor_starts_without_decoding_finished_jobs(actor):
    state, finished, _ = _two_jobs()
    state = _restored(state)
    SimHost(1).spawn(lambda: _ACTORS[actor](state), "/actor")
    assert finished not in state._records


@pytest.mark.parametrize("actor", _ACTORS)
def test_a_long_queue_does_not_fill_the_cache_at_a_start(actor):
    given = Given()
    *_, last = (given.accept() for _ in range(3))
    state = _restored(given.state)
    SimHost(1).spawn(lambda: _ACTORS[actor](state), "/actor")
    assert not {keys.job(last), keys.spec(last)} & state._records.keys()


@pytest.mark.parametrize(
    "spec",
    [
        {"expires_ms": 5_000},
        {"schedule_timeout_ms": 5_000},
        {"total_timeout_ms": 5_000},
        {"labels": {"jobd.owner": "other"}},
        {"concurrency": (Concurrency("key", 1),)},
        {"tasks": 2},
    ],
)
def test_a_starting_controller_finds_a_queued_job_with_a_deadline_or_a_tie(spec):
    given = Given()
    given.accept()
    job_id = given.accept(**spec)
    assert list(JobHome(given.state, Peers(NODE), rooms=lambda: ()).keys_to_rescan()) == [
        keys.job(job_id)
    ]


def test_the_index_follows_commits_and_is_rebuilt_from_disk():
    applied, finished, pending = _two_jobs()
    for state in (applied, _restored(applied)):
        assert state.jobs.unfinished() == [pending]
        assert list(state.jobs.finished()) == [(state.revision, finished)]
        state.apply(Txn((), ((finished, None),)))
        assert state.jobs.counts() == {"pending": 1}


def test_the_terms_of_a_finished_job_follow_its_record_and_leave_with_it():
    given = Given()
    job_id = given.accept(labels={"a": "1"})
    given.finish(given.claim(job_id))
    given.put_job(job_id, labels={"a": "2"})
    for state in (_restored(given.state), given.state):
        assert state.jobs.candidates((), [[label_term("a", "1")]]) == []
        assert state.jobs.candidates((), [[label_term("a", "2")]]) == [keys.job(job_id)]
        state.apply(Txn((), ((keys.job(job_id), None),)))
        assert not state.jobs.terms._names
        assert not any(state.jobs.terms._buckets.values())


@pytest.mark.parametrize(
    "value", [b"", b"\1", b"\1\x91\xa1\xff", bytes([SCHEMA + 1]) + b"\x91\xa7pending"]
)
def test_an_unreadable_job_is_committed_but_not_indexed(value):
    state, _, pending = _two_jobs()
    state.apply(Txn((), ((pending, value),)))
    assert state.raw(pending) == (state.revision, value)
    assert state.jobs.counts() == {"succeeded": 1}


def test_a_batch_for_the_history_reads_no_more_jobs_than_it_needs():
    ended = iter([(revision, f"job/{revision}") for revision in range(100)])
    batch_of(lambda *_: (), Position(), ended, events=(), upto=10)
    assert len(list(ended)) > 80


def test_a_batch_for_the_history_leaves_no_decoded_jobs_in_memory():
    state = _restored(_two_jobs()[0])
    assert next_batch(state, Position(), state.jobs.finished(), (), state.revision + 1).items
    assert not state._records
