"""No token and no server can take all of a node's tunnels."""

from contextlib import ExitStack, suppress

import pytest

from actors import limits
from actors.core.shares import Shares
from actors.errors import Busy


def burst(stack, shares, *holders):
    """Return how many places the holders get. A `{}` in a name differs for each place."""
    count = 0
    with suppress(Busy):
        while True:
            stack.enter_context(shares.taken_by(tuple(each.format(count) for each in holders)))
            count += 1
    return count


@pytest.mark.parametrize(
    ("first", "second", "counts"),
    [
        (("shop", "web"), ("admin", "llm"), [256, 128]),
        (("shop", "web"), ("admin", "web"), [256, 64]),
        (("shop", "web"), ("shop", "llm"), [256, 64]),
        (("shop", "web{}"), ("admin", "llm"), [342, 85]),
        (("shop{}", "web"), ("admin", "llm"), [342, 85]),
        (("shop{}", "web{}"), ("admin", "llm"), [limits.TUNNELS, 0]),
    ],
)
def test_a_burst_leaves_room_for_the_next_and_gives_its_places_back(first, second, counts):
    shares = Shares("TUNNELS", "tunnels")
    for _ in range(2):
        with ExitStack() as stack:
            assert [burst(stack, shares, *holders) for holders in (first, second)] == counts
