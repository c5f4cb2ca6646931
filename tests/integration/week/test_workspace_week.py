"""A week in a workspace differs from a week in a shell in only two ways.

`JOBD_TEST_SEEDS=0+100` plays 100 weeks.
"""

from __future__ import annotations

import pytest

from tests.integration.week.workspace_week import STOPS, Difference
from tests.support.seeds import chosen_seeds

_RICH_SEED = 3  # this week shows every difference and every kind of stop


@pytest.mark.parametrize("seed", chosen_seeds() or [_RICH_SEED])
@pytest.mark.timeout(600)
def test_a_week_in_a_workspace_goes_as_in_a_shell(seed, new_week):
    (week := new_week(seed)).play()
    if seed == _RICH_SEED:
        assert week.differences == set(Difference)
        assert week.stops.keys() == STOPS


@pytest.mark.thorough
@pytest.mark.parametrize("seed", chosen_seeds() or [0])
@pytest.mark.timeout(600)
def test_twenty_ordinary_days_need_no_answer(seed, new_week):
    (week := new_week(seed)).play_ordinary_days(20)
    assert not week.stops
    assert not [entry for entry in week.diary if "warning" in entry]
