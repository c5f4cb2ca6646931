"""A job finds the named volume that a job of the previous release has filled."""

import pytest

from tests.cluster.cluster import Cluster
from tests.cluster.volumes import await_report, home_of, rows, run, submit
from tests.environments.upgrade.releases import Installation, checkout_of

pytestmark = pytest.mark.timeout(900)  # it may have to install the release first


def test_a_volume_from_before_the_upgrade_keeps_its_jobs(tmp_path):
    installation = Installation(tmp_path / "python", checkout_of("0.9.0"))
    cluster = Cluster([tmp_path / "n1"], "--slots=2", environment=home_of(tmp_path, "n1"))
    (node,) = cluster.nodes
    node.use_python(installation.python)
    try:
        cluster.start()
        home = home_of(tmp_path, "pc")
        with cluster.worker("pc", "--slots=2", environment=home, python=installation.python) as pc:
            run(node, "db", placement={"node": "pc"})
            installation.upgrade(node, pc)
            await_report(node, lambda: submit(node, "db"))
            run(node, "db", 6)
            assert rows(tmp_path, "db") == [["pc"] * 8]
    finally:
        cluster.end()
