"""The line that a Kubernetes pool prints with a refusal runs in that pool."""

import json

import pytest

from tests.environments.pools.pool_node import pool_node
from tests.environments.pools.printed_lines import follow
from tests.unit.cli.refused_lines import KUBERNETES

pytestmark = pytest.mark.timeout(600)

IMAGE = "trainer:1"


@pytest.fixture(scope="module")
def node(cluster, tmp_path_factory):
    """A node whose pool has a pretended GPU, and the image that you would have pushed."""

    def set_gpus(count):
        status = json.dumps({"status": {"capacity": {"nvidia.com/gpu": count}}})
        cluster.kubectl("patch", "node/127.0.0.1", "--subresource=status", "-p", status)

    cluster.derive_image(IMAGE, {"Cmd": ["sh", "train.py"]})
    set_gpus("1")
    data, section = tmp_path_factory.mktemp("node") / "data", cluster.section(image=IMAGE)
    with pool_node(data, cluster, kubernetes=section) as running:
        yield running
    set_gpus("0")
    assert cluster.leftovers() == []


@pytest.mark.parametrize("case", KUBERNETES)
def test_the_printed_line_runs(node, tmp_path, case):
    typed = KUBERNETES[case][0].replace("python", "sh").replace("--image x", f"--image {IMAGE}")
    follow(node, tmp_path, typed, {"IMAGE": IMAGE})
