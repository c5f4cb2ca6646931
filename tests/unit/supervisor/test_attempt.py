"""The limits of an attempt."""

from __future__ import annotations

import time
from pathlib import Path
from unittest import mock

import pytest

from actors.backends.job_supervisor.attempt import Attempt, Limit
from actors.backends.job_supervisor.spool import Spawned
from actors.core.supervisor.supervisor_protocol import NOT_STARTED_IN_TIME, InPool, Launch


@pytest.mark.parametrize(("ran_s", "left_s"), [(0, 60), (50, 10), (90, -30)])
def test_a_timeout_counts_from_the_start(tmp_path: Path, ran_s: int, left_s: int) -> None:
    attempt = Attempt("a", Launch(argv=(), timeout_ms=60_000), str(tmp_path), mock.Mock())
    attempt.started(Spawned(0, 0, None), int((time.time() - ran_s) * 1000))
    assert attempt.timeout_at - time.monotonic() == pytest.approx(left_s, abs=1)


def in_pool(tmp_path):
    launch = Launch(argv=(), timeout_ms=1, pool=InPool(start_within_ms=1000))
    return Attempt("a", launch, str(tmp_path), mock.Mock()), time.monotonic() + 60


def test_an_attempt_that_waits_too_long_in_its_pool_is_ended(tmp_path):
    attempt, later = in_pool(tmp_path)
    assert attempt.passed(later) is None, "an inherited attempt may be running"
    attempt.waiting("no machine has a GPU")
    assert attempt.due() < later
    assert attempt.passed(later) == Limit("killed", NOT_STARTED_IN_TIME)


def test_only_the_timeout_applies_once_the_pool_has_started_an_attempt(tmp_path):
    attempt, later = in_pool(tmp_path)
    attempt.waiting("")
    attempt.started(Spawned(0, 0, None))
    assert attempt.passed(later) == Limit("timeout")
