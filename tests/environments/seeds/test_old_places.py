"""The definitions of real older releases keep their places, or else get a usual node."""

import pytest

from tests.cluster.backups import RUNS, Archive, Backups, Certbot
from tests.cluster.cluster import Cluster
from tests.environments.upgrade.releases import Installation, checkout_of
from tests.integration.node_process import until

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
        until(lambda: backups.kept() == ["db", "www"])


def test_backups_are_listed_if_the_node_has_joined_before_the_upgrade(old):
    cluster, backups, installation = old
    with cluster.worker("pc", "--slots=2", python=installation.python) as pc:
        installation.upgrade(backups.node, pc)
        until(lambda: backups.kept() == ["db", "www"])
        assert backups.run(RUNS) == {"n1"}


def test_backups_that_have_run_on_two_nodes_need_attention(old):
    cluster, backups, installation = old
    with cluster.worker("pc", "--slots=2", python=installation.python) as pc:
        ids = {node["name"]: node["id"] for node in backups.node.call("GET", "/nodes")["items"]}
        backups.node.call("POST", f"/nodes/{ids['n1']}/cordon")
        assert backups.run() == {"pc"}
        installation.upgrade(backups.node, pc)
        until(lambda: backups.listed("isn't pinned") == ["db", "www"])
        assert backups.run() == {"pc"}
        assert backups.health("usual_node") == [None, None]


@pytest.mark.parametrize("has_spread", [True, False])
def test_a_consumer_of_an_earlier_release_keeps_spreading_if_it_has(old, tmp_path, has_spread):
    cluster, backups, installation = old
    archive = Archive(backups.node, tmp_path)
    assert archive.feed() == {"n1"}
    with cluster.worker("pc", "--slots=2", python=installation.python) as pc:
        assert not has_spread or archive.feed() == {"n1", "pc"}
        installation.upgrade(backups.node, pc)
        until(
            lambda: "archive" in (backups.listed("isn't pinned") if has_spread else backups.kept())
        )
        assert (
            backups.node.call("GET", "/triggers/archive")["health"]["usual_node"] is None
        ) == has_spread
        until(lambda: archive.feed() == ({"n1", "pc"} if has_spread else {"n1"}))


def test_the_definitions_of_0_7_0_keep_their_places(tmp_path):
    installation = Installation(tmp_path / "python", checkout_of("0.7.0"))
    cluster = Cluster([tmp_path / "n1"], "--slots=2")
    (node,) = cluster.nodes
    node.use_python(installation.python)
    try:
        cluster.start()
        backups, lone, spread = Backups(node, tmp_path), Certbot(node), Certbot(node, "spread")
        backups.save()
        assert backups.run() == lone.run() == {"n1"}
        with cluster.worker("pc", "--slots=2", python=installation.python) as pc:
            anywhere = Certbot(node, "anywhere")
            assert spread.run() == {"n1", "pc"}

            installation.upgrade(node, pc)
            until(lambda: "certbot" in backups.kept())
            assert backups.run(RUNS) == lone.run() == {"n1"}
            assert spread.run() == anywhere.run() == {"n1", "pc"}
    finally:
        cluster.end()
