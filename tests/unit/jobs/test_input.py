"""An input that is larger than a record: once in the store, as long as a job refers to it."""

from __future__ import annotations

import random
import string
from collections import OrderedDict

import msgspec
import pytest

from actors import limits
from actors.core import job
from actors.core.consensus.group import check_bounds
from actors.core.history.history import EndedJob, Position, read_items
from actors.core.history.history_source import next_batch
from actors.core.history.past_job import PastJob
from actors.core.records import content
from actors.core.store.txn import Txn
from actors.errors import Busy, TooLarge
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.ids import make_id
from actors.model.level import Level
from actors.model.spec import JobSpec
from tests.unit.jobs.given import Given
from tests.unit.jobs.large_inputs import contents, eviction

LARGE = {"commits": [{"id": f"{n:040x}", "message": "a change"} for n in range(1_000)]}


@pytest.fixture
def given() -> Given:
    """A cluster whose nodes are all of this version."""
    given = Given()
    given.commit(Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))
    return given


def input_of(given: Given, job_id: str) -> object:
    spec = given.state.get(keys.spec(job_id))
    assert spec is not None
    return job.whole(given.state, spec.record).input


def ended(given: Given, **spec: object) -> str:
    job_id = given.accept(has_input=True, **spec)
    given.finish(given.claim(job_id))
    return job_id


def test_a_small_input_is_in_the_spec(given: Given) -> None:
    job_id = given.accept(has_input=True, input={"n": 1})
    assert contents(given) == 0
    assert input_of(given, job_id) == {"n": 1}


def test_the_same_large_input_is_kept_once_and_goes_with_its_last_job(given: Given) -> None:
    first, second = ended(given, input=LARGE), ended(given, input=LARGE)
    assert given.state.count("content") == 2  # the head and one chunk
    assert input_of(given, first) == input_of(given, second) == LARGE
    assert given.state.size_bytes("content") < len(msgspec.json.encode(LARGE)) / 4
    given.commit(eviction(given, first))
    assert input_of(given, second) == LARGE
    given.commit(eviction(given, second))
    assert contents(given) == 0
    assert given.state.size_bytes("content") == 0


def test_jobs_that_go_together_leave_nothing(given: Given) -> None:
    given.commit(eviction(given, *[ended(given, input=LARGE) for _ in range(3)]))
    assert contents(given) == 0


def test_of_two_that_leave_at_once_one_decides_again(given: Given) -> None:
    first, second = ended(given, input=LARGE), ended(given, input=LARGE)
    eviction(given, first, second)  # closes their bucket
    one, other = eviction(given, first), eviction(given, second)
    given.commit(one)
    assert given.conflicts(other)
    given.commit(eviction(given, second))
    assert contents(given) == 0


def test_content_that_is_referred_to_anew_is_not_deleted(given: Given) -> None:
    first = ended(given, input=LARGE)
    deletion = eviction(given, first)
    again = given.accept(has_input=True, input=LARGE)
    assert given.conflicts(deletion)
    given.commit(eviction(given, first))
    assert input_of(given, again) == LARGE


def test_the_history_has_it(given: Given, monkeypatch: pytest.MonkeyPatch) -> None:
    job_id = ended(given, input=LARGE)
    place = (given.state.revision, keys.job(job_id))
    batch = next_batch(given.state, Position(), [place], (), place[0] + 1)
    (item,) = read_items(batch)
    assert isinstance(item, EndedJob)
    monkeypatch.setattr(content, "_values", OrderedDict())
    past = PastJob(item)
    spec = past.get(keys.spec(job_id))
    assert spec is not None
    assert job.whole(past, spec.record).input == LARGE


def test_a_retry_has_the_input_of_its_job(given: Given) -> None:
    first, again = ended(given, input=LARGE), make_id(given.now, 99)
    given.commit(
        job.retry_job(given.state, first, again, now_ms=given.now, principal="", body_hash="")
    )
    given.commit(eviction(given, first))
    assert input_of(given, again) == LARGE


@pytest.mark.slow
def test_an_input_of_the_largest_size_fits_into_a_transaction(given: Given) -> None:
    """It is text: even letters by chance take less when they are compressed."""
    letters = [letter for letter in string.printable[:94] if letter not in '"\\']
    text = "".join(random.Random(1).choices(letters, k=limits.CONTENT_BYTES - 2))
    spec = JobSpec(name="x", type="command", has_input=True, input=text)
    accept = job.accept(
        given.state, spec, make_id(given.now, 1), now_ms=given.now, principal="", body_hash=""
    )
    check_bounds(accept)
    with pytest.raises(TooLarge, match=r"^the input is 1048578 bytes as JSON; .*CONTENT_BYTES"):
        given.accept(has_input=True, input="x" * limits.CONTENT_BYTES)


def test_there_is_a_bound_for_all(given: Given, monkeypatch: pytest.MonkeyPatch) -> None:
    given.accept(has_input=True, input=LARGE)
    monkeypatch.setattr(limits, "CONTENTS_BYTES", given.state.size_bytes("content"))
    given.accept(has_input=True, input=LARGE)  # takes no more
    with pytest.raises(Busy, match="CONTENTS_BYTES"):
        given.accept(has_input=True, input=[LARGE])
