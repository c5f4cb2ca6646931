"""A failed run can be continued after eight days."""

from __future__ import annotations

import pytest

from actors import limits
from tests.sim.retention.week import live


@pytest.mark.limits(KEPT_BYTES=limits.KEPT_BYTES // 100)
def test_a_hundredth_of_the_jobs_with_a_hundredth_of_the_budget() -> None:
    assert live(2_000) < 300
