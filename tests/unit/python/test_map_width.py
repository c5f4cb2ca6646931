"""A map in a pool starts narrow, and grows with the jobs that the pool really runs."""

from types import SimpleNamespace

import pytest

from jobd.functions.group_size import GroupSize
from jobd.functions.map_width import MapWidth


def width_in(running):
    pools = SimpleNamespace(list=lambda: [SimpleNamespace(name="big", running=running)])
    return MapWidth(SimpleNamespace(pools=pools), "big")


def test_a_model_that_the_first_item_loads_is_loaded_six_times():
    width, size, groups, done = width_in(running=2), GroupSize(), [], 0
    while sum(groups) < 60:
        while len(groups) - done < width.jobs and sum(groups) < 60:
            groups.append(size.next(60 - sum(groups), width.slots))
        width.has_grown(len(groups) - done)
        size.learn(groups[done], 3.01, 0.01 * (groups[done] - 1), 5, 0)
        width.note_result(is_probing=size.is_probing)
        done += 1
    assert len(groups) == 6


@pytest.mark.parametrize(("start_s", "item_s", "items"), [(8, 0.2, 50), (120, 1, 500)])
def test_a_map_pays_for_few_starts_of_pods(start_s, item_s, items):
    size, groups = GroupSize(), [1]
    while sum(groups) < items:
        size.learn(groups[-1], item_s, item_s * (groups[-1] - 1), 5, 0, outside_s=start_s)
        groups.append(size.next(items - sum(groups), 2))
    assert len(groups) <= 4


def test_the_width_doubles_until_jobs_have_to_wait():
    width, widths = width_in(running=20), []
    width.note_result(is_probing=False)
    while width.has_grown(width.jobs):
        widths.append(width.jobs)
    assert widths == [14, 30, 42]
