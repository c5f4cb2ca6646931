"""The week of `test_workspace_week.py`, in containers with `--image` and `--build`."""

from __future__ import annotations

import pytest

from tests.cluster.cluster import DEFAULTS, running
from tests.integration.containers.conftest import engine, started_engine  # noqa: F401
from tests.integration.week.workspace_week import STOPS
from tests.support.seeds import chosen_seeds

pytestmark = pytest.mark.thorough

_RICH_SEED = 2  # this week has both kinds of image, and every kind of stop


@pytest.fixture(scope="module")
def nodes(engine, tmp_path_factory):  # noqa: F811
    roots = {"JOBD_CFG_EXECUTION__CONTAINER__VOLUME_ROOTS": str(tmp_path_factory.getbasetemp())}
    environment = engine.environment | roots
    top = tmp_path_factory.mktemp("machines")
    with (
        running([top / "pc"], environment=DEFAULTS | environment) as cluster,
        cluster.worker("rented", environment=environment) as rented,
    ):
        yield cluster.nodes[0], rented


@pytest.mark.parametrize("seed", chosen_seeds() or [_RICH_SEED])
@pytest.mark.timeout(600)
def test_a_week_of_containers_goes_as_in_a_shell(seed, new_week):
    (week := new_week(seed, has_containers=True)).play()
    if seed == _RICH_SEED:
        assert week.stops.keys() == STOPS
