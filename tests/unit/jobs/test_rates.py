"""Rate limits: their specs, their permits and their stored forms."""

from __future__ import annotations

import msgspec
import pytest

from actors.core import job
from actors.core.scheduling.explain import explain
from actors.core.spec import job_from_mapping, parse_job
from actors.core.store.txn import Txn
from actors.core.trigger.start import shortage
from actors.errors import InvalidSpec
from actors.model import keys
from actors.model.codec import decode, encode
from actors.model.job import Permit
from actors.model.spec import Concurrency, NodeLost, Retry
from actors.model.target import Target
from jobd.api.jobs.written_job import written_job
from tests.unit.jobs.given import NOW, Given
from tests.unit.limits.reaching import reach
from tests.unit.pipelines.world import World
from tests.unit.spec.parsing import job as parsed
from tests.unit.spec.parsing import problems

WRITTEN = {"key": "api", "max": 1, "per": "1m"}


def rate(most=1, on_limit="queue", per_ms=60_000):
    return (Concurrency("api", most, on_limit, per_ms),)


@pytest.fixture
def given():
    return Given()


def start(given, **spec):
    """Start a job, and set the expiry of its permits. Return the job and its attempt."""
    job_id = given.accept(**spec)
    attempt = given.claim(job_id)
    for key, entry in list(given.state.scan(keys.PERMITS)):
        if entry.record.per_ms and not entry.record.expires_ms:
            given.due(key)
    return job_id, attempt


def test_a_start_counts_for_its_whole_window_even_if_its_job_is_gone(given):
    first, attempt = start(given, concurrency=(*rate(), Concurrency("api", 1)))
    given.finish(attempt)
    given.now += 30_000
    second = given.accept(concurrency=rate())
    given.commit(job.evict(given.state, [first], now_ms=given.now))
    (reason,) = explain(given.state, second, [], given.now)["reasons"]
    assert reason["message"].startswith("rate limit api: 1 of 1 starts used in the last 1m")
    assert reason["due_ms"] == NOW + 60_000
    ((permit, _),) = given.state.scan(keys.PERMITS)
    assert job.due(given.state, permit, now_ms=NOW + 59_999, rand=0, describe_call=str) is None
    given.due(permit)
    given.due(keys.job(second))
    given.claim(second)
    assert given.now == NOW + 60_000


def test_a_long_attempt_neither_keeps_its_permit_nor_frees_the_next(given):
    _, attempt = start(given, concurrency=rate())
    ((permit, _),) = given.state.scan(keys.PERMITS)
    given.due(permit)
    start(given, concurrency=rate())
    given.finish(attempt)
    assert given.state.get(permit) is not None


def test_each_window_of_a_key_has_its_own_permits(given):
    for limits in (rate(), rate(per_ms=1000), (Concurrency("api", 1),)):
        start(given, concurrency=limits)
    assert given.state.count(keys.PERMITS) == 3


def test_every_full_window_is_explained(given):
    day_ms = 86_400_000
    both = rate() + rate(per_ms=day_ms)
    start(given, concurrency=both)
    reasons = explain(given.state, given.accept(concurrency=both), [], given.now)["reasons"]
    assert [reason["due_ms"] for reason in reasons] == [NOW + 60_000, NOW + day_ms]


def test_a_lowered_maximum_counts_all_earlier_starts(given):
    for _ in range(3):
        start(given, concurrency=rate(1000))
        given.now += 1000
    (reason,) = explain(given.state, given.accept(concurrency=rate(2)), [], given.now)["reasons"]
    assert reason["due_ms"] == NOW + 61_000


@pytest.mark.parametrize(("outcome", "reason"), [("failed", "exit"), ("lost", "node_lost")])
def test_on_limit_ends_a_new_job_but_a_retry_or_a_requeue_waits(given, outcome, reason):
    limit = rate(on_limit="fail")
    old, attempt = start(given, concurrency=limit, retry=Retry(2), node_lost=NodeLost(0, "requeue"))
    given.finish(attempt, outcome, reason)
    new = given.accept(concurrency=limit)
    for key in map(keys.job, (old, new)):
        while job.due_at(given.state, key) is not None:
            given.due(key)
    assert given.job(new).detail == "the concurrency key api is at its rate limit"
    assert given.job(old).state in ("waiting", "pending")
    assert isinstance(given.try_claim(old), job.Wait)


def test_a_spec_is_written_as_it_was_read():
    assert parsed(concurrency=WRITTEN).concurrency == rate()
    both = [WRITTEN, {"key": "api", "max": 4}]
    spec = parsed(concurrency=both)
    assert written_job(spec)["concurrency"] == both
    assert job_from_mapping(written_job(spec), now_ms=NOW) == spec


@pytest.mark.parametrize(
    ("written", "expected"),
    [
        (WRITTEN | {"on_limit": "cancel_running"}, "use queue, cancel_new or fail"),
        (WRITTEN | {"per": "0s"}, "expected from 1 ms"),
        (WRITTEN | {"per": 60}, "per_secs takes whole seconds"),
        (WRITTEN | {"max": "many"}, "$.concurrency.max expected"),
        ([WRITTEN, WRITTEN | {"per": "60s"}], "appears twice"),
    ],
)
def test_a_bad_limit_is_rejected(written, expected):
    (problem,) = problems(concurrency=written)
    assert expected in problem


def test_a_schedule_timeout_is_rejected():
    (problem,) = problems(concurrency=WRITTEN, schedule_timeout="1m")
    assert "use expires or total_timeout" in problem


def test_a_schedule_timeout_names_the_key_that_a_job_waited_for(given):
    limit = (Concurrency("api", 1),)
    late = given.accept(concurrency=limit, schedule_timeout_ms=1000)
    start(given, concurrency=limit)
    given.due(keys.job(late))
    assert given.job(late).detail.startswith("the concurrency key api was at its limit")


def test_a_bad_template_in_a_single_limit_is_located():
    text = b'name: a\ntype: command\ncmd: x\nconcurrency: {key: "${input.a}", max: 1}'
    with pytest.raises(InvalidSpec) as caught:
        parse_job(text, now_ms=NOW)
    assert caught.value.problems[0].line == 4


def test_only_rate_limits_need_schema_6():
    assert decode("permit", b"\x01" + msgspec.msgpack.encode(["k", "a"])) == Permit("k", "a")
    assert msgspec.convert(["k", 2, "fail"], Concurrency) == Concurrency("k", 2, "fail")


@pytest.mark.limits(RATE_PERMITS=2)
def test_the_number_of_permits_is_bounded(given):
    full = reach("RATE_PERMITS", lambda _: start(given, concurrency=rate(10)))
    given.accept()
    with full.remedy("Wait for their windows"):
        given.due(next(given.state.scan(keys.PERMITS))[0])


@pytest.mark.limits(RATE_PERMITS=0)
def test_a_step_beyond_that_bound_does_not_blame_its_input():
    world = World({"a": {"type": "command", "cmd": "true", "concurrency": WRITTEN}})
    world.go_on()
    assert (world.step("a").state, world.step("a").reason) == ("failed", "busy")


@pytest.mark.limits(RATE_PERMITS=0)
def test_a_trigger_shows_that_it_waits_for_that_bound(given):
    given.commit(Txn((), ((keys.template("a"), encode(parsed(concurrency=WRITTEN))),)))
    assert "RATE_PERMITS" in shortage(given.state, Target("job", "a"))
