"""The line that a Ray pool prints with a refusal runs in that pool."""

import pytest

from tests.environments.pools.engine import started
from tests.environments.pools.pool_node import pool_node
from tests.environments.pools.printed_lines import follow
from tests.environments.pools.ray_engine import Ray
from tests.integration.python.conftest import write_wheel
from tests.unit.cli.refused_lines import RAY

pytestmark = pytest.mark.timeout(600)


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    data = tmp_path_factory.mktemp("node") / "data"
    with started(Ray(cpus=2)) as ray, pool_node(data, ray) as running:
        for package in ("pip", "setuptools"):  # each project gets them
            write_wheel(ray.shared, package, code="")
        yield running


@pytest.mark.parametrize("case", RAY)
def test_the_printed_line_runs(node, tmp_path, case):
    offline = f"-e UV_OFFLINE=1 -e UV_FIND_LINKS={node.engine.shared}"
    follow(node, tmp_path, f"{offline} {RAY[case][0]}", {"COMMAND": "python train.py"})
