"""The definitions of real older releases keep their node, or else keep spreading."""

import pytest

from tests.cluster.backups import RUNS, Backups
from tests.cluster.cluster import Cluster
from tests.environments.upgrade.releases import Installation, checkout_of

pytestmark = pytest.mark.timeout(900)  # it may have to install the release first


@pytest.fixture
def old(tmp_path):
    installation = Installation(tmp_path / "python", checkout_of("0.6.0"))
    cluster = Cluster([tmp_path / "n1"], "--slots=2")
    (node,) = cluster.nodes
    node.use_python(installation.python)

    try:
        cluster.start()
        backups = Backups(node, tmp_path)
        backups.save()
        backups.run()
        yield cluster, backups, installation
    finally:
        cluster.end()


def test_backups_stay_when_a_node_joins_after_the_upgrade(old):
    cluster, backups, installation = old
    installation.upgrade(backups.node)
    with cluster.worker("pc", "--slots=2"):
        assert backups.run(RUNS) == {"n1"}
