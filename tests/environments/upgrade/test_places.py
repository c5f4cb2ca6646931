"""A usual node of the previous release becomes the work's node, and other work keeps spreading."""

import pytest

from tests.cluster.backups import Backups, Certbot
from tests.cluster.cluster import Cluster
from tests.environments.upgrade.releases import Installation, checkout_of
from tests.integration.node_process import until

pytestmark = pytest.mark.timeout(900)  # it may have to install the release first


def test_work_keeps_its_usual_node_and_status_says_that_it_no_longer_fails_over(tmp_path):
    installation = Installation(tmp_path / "python", checkout_of("0.9.0"))
    cluster = Cluster([tmp_path / "n1"], "--slots=2")
    (node,) = cluster.nodes
    node.use_python(installation.python)
    try:
        cluster.start()
        backups, lone = Backups(node, tmp_path), Certbot(node)
        backups.save()
        with cluster.worker("pc", "--slots=2", python=installation.python) as pc:
            anywhere = Certbot(node, "anywhere")
            installation.upgrade(node, pc)
            until(lambda: backups.kept() == ["certbot", "db", "www"])
            assert backups.run() == lone.run() == {"n1"}
            assert anywhere.run() == {"n1", "pc"}

            backups.save(placement={"spread": True})
            assert backups.kept() == ["certbot"]
            node.call("POST", f"/nodes/{node.call('GET', '/status')['node']}/cordon")
            assert backups.run() == {"pc"}
    finally:
        cluster.end()
