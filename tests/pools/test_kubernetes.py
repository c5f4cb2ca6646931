"""A real node hands jobs to a real Kubernetes cluster. `tests/kubernetes` has more scenarios."""

import pytest

from tests.pools import scenarios
from tests.pools.engine import started
from tests.pools.kubernetes_engine import Kubernetes
from tests.pools.pool_node import pool_node

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    data = tmp_path_factory.mktemp("node") / "data"
    with started(Kubernetes()) as engine, pool_node(data, engine) as running:
        yield running


class TestJobs(scenarios.Jobs):
    pass


class TestFaults(scenarios.Faults):
    pass


class TestLeftovers(scenarios.Leftovers):
    pass
