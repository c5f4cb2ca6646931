"""Calls wait for a new GPU worker's first call, but not for long."""

import pytest

from actors.limits import GPU_WORKER_WARM_UP_S as LIMIT_S
from actors.runners.job_supervisor.python.warm_up import WarmUps


@pytest.fixture
def warm_ups():
    made = WarmUps()
    made.begin("first", b"kind", 100)
    return made


def test_only_a_recent_first_call_of_the_same_kind_holds_a_call(warm_ups):
    assert not warm_ups.hold("other", b"other kind", 101)
    assert not warm_ups.hold("late", b"kind", 100 + LIMIT_S)
    assert warm_ups.hold("second", b"kind", 101)
    assert warm_ups.due() == 100 + LIMIT_S
    warm_ups.forget("first")
    assert not warm_ups.hold("second", b"kind", 102)


@pytest.mark.limits("GPU_WORKER_WARM_UP_S")
def test_further_new_workers_do_not_extend_a_wait(warm_ups):
    assert warm_ups.hold("third", b"kind", 101)
    warm_ups.forget("first")
    warm_ups.begin("second", b"kind", 120)
    assert warm_ups.hold("third", b"kind", 120)
    assert warm_ups.due() == 101 + LIMIT_S
    assert not warm_ups.hold("third", b"kind", 101 + LIMIT_S)
