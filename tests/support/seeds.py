"""The seeds of the comparisons. `JOBD_TEST_SEEDS=FIRST+COUNT` replaces their fixed seeds."""

import os
from collections.abc import Sequence


def chosen_seeds() -> Sequence[int]:
    """Return the seeds that a campaign has asked for, if any."""
    first, count = map(int, os.environ.get("JOBD_TEST_SEEDS", "0+0").split("+"))
    return range(first, first + count)
