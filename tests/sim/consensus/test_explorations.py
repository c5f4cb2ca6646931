"""Small scopes, all of them or up to a bound: `scripts/sim --exhaustive` goes further."""

from __future__ import annotations

import pytest

from tests.sim.consensus.explorations import SCOPES, explore
from tests.sim.marks import slow_except

pytestmark = pytest.mark.sampled

WHOLE = {  # scope: how many states it has
    "3: 1 command, 1 recovery": 1_500,
    "3: 2 commands": 500,
    "3: 2 commands, 1 crash": 5_000,
}


@pytest.mark.parametrize("name", slow_except(SCOPES, "3: 2 commands"))
def test_no_order_of_messages_breaks_an_invariant(name: str) -> None:
    found = explore(name)
    assert not found.invariant, found.text
    assert found.states >= WHOLE.get(name, SCOPES[name].states)
    assert found.is_whole == (name in WHOLE)
