"""The pending queue against a plain sort."""

from __future__ import annotations

from functools import partial

import pytest
from hypothesis import strategies as st

from actors.core.scheduling.pending import GPU_PACE, Pending, PendingQueue, order_at
from tests.support.properties import examples, given

pytestmark = pytest.mark.slow

_MINUTE = 60_000
_ENTRIES = st.builds(
    Pending,
    job_id=st.sampled_from([f"j{i}" for i in range(12)]),
    task_index=st.integers(0, 2),
    priority=st.integers(0, 100),
    place_ms=st.integers(0, 150 * _MINUTE),
    tie=st.integers(0, 3),
)
_STEPS = st.lists(
    st.one_of(
        st.tuples(st.just("add"), _ENTRIES),
        st.tuples(st.just("discard"), _ENTRIES),
        st.tuples(st.just("look"), st.integers(0, 40 * _MINUTE)),
    ),
    max_size=40,
)


@examples(200)
@given(_STEPS, st.sampled_from([1, GPU_PACE]))
def test_the_order_is_that_of_a_sort(steps: list[tuple[str, Pending | int]], pace: int) -> None:
    queue, plain, now_ms = PendingQueue(pace), dict[tuple[str, int], Pending](), 0
    for step, what in [*steps, ("look", 0)]:
        if isinstance(what, int):
            now_ms += what
            ordered = sorted(plain.values(), key=partial(order_at, now_ms=now_ms, pace=pace))
            assert list(queue.best_first(now_ms)) == ordered
            for place, entry in enumerate(ordered):
                assert queue.get(entry.job_id, entry.task_index) == entry
                assert queue.better_than(entry, now_ms) == place
        elif step == "add":
            queue.add(what)
            plain[what.job_id, what.task_index] = what
        else:
            queue.discard(what.job_id, what.task_index)
            plain.pop((what.job_id, what.task_index), None)
        assert len(queue) == len(plain)


@given(st.integers(0, 89), st.integers(0, 10**12), st.integers(0, 10**10))
def test_waiting_adds_a_point_a_minute_up_to_the_cap(
    priority: int, eligible_ms: int, waited_ms: int
) -> None:
    entry = Pending("j", 0, priority, eligible_ms, eligible_ms)
    effective = -order_at(entry, eligible_ms + waited_ms).handicap
    minutes = waited_ms // _MINUTE
    assert min(89, priority + minutes) <= effective <= min(89, priority + minutes + 1)
