"""The definitions of real older releases keep their places, or else get a usual node."""

import os

import pytest

from actors.model.codec import SCHEMA
from tests.cluster.backups import RUNS, Archive, Backups, Certbot
from tests.cluster.cluster import Cluster
from tests.docs.pages import ROOT
from tests.environments.upgrade.releases import Installation, checkout_of
from tests.integration.node_process import until
from tests.support.jobctl import Jobctl

pytestmark = pytest.mark.timeout(900)  # it may have to install the release first


@pytest.fixture
def old(tmp_path):
    installation = Installation(tmp_path / "python", checkout_of("0.6.0"))
    cluster = Cluster([tmp_path / "n1"], "--slots=2")
    (node,) = cluster.nodes
    node.use_python(installation.python)

    def upgrade():
        node.stop()
        installation.install(ROOT)
        node.start()

    try:
        cluster.start()
        backups = Backups(node, tmp_path)
        backups.save()
        backups.run()
        yield cluster, backups, upgrade
    finally:
        cluster.end()


def test_backups_stay_when_a_node_joins_after_the_upgrade(old):
    cluster, backups, upgrade = old
    upgrade()
    with cluster.worker("pc", "--slots=2"):
        assert backups.run(RUNS) == {"n1"}
        until(lambda: backups.kept() == ["db", "www"])


def test_backups_are_listed_if_the_node_has_joined_before_the_upgrade(old):
    cluster, backups, upgrade = old
    with cluster.worker("pc", "--slots=2"):
        upgrade()
        until(lambda: backups.kept() == ["db", "www"])
        assert backups.run(RUNS) == {"n1"}


def test_backups_that_have_run_on_two_nodes_need_attention(old):
    cluster, backups, upgrade = old
    with cluster.worker("pc", "--slots=2"):
        ids = {node["name"]: node["id"] for node in backups.node.call("GET", "/nodes")["items"]}
        backups.node.call("POST", f"/nodes/{ids['n1']}/cordon")
        assert backups.run() == {"pc"}
        upgrade()
        until(lambda: backups.listed("isn't pinned") == ["db", "www"])
        assert backups.run() == {"pc"}
        assert backups.health("usual_node") == [None, None]


@pytest.mark.parametrize("has_spread", [True, False])
def test_a_consumer_of_an_earlier_release_keeps_spreading_if_it_has(old, tmp_path, has_spread):
    cluster, backups, upgrade = old
    archive = Archive(backups.node, tmp_path)
    assert archive.feed() == {"n1"}
    with cluster.worker("pc", "--slots=2"):
        assert not has_spread or archive.feed() == {"n1", "pc"}
        upgrade()
        until(
            lambda: "archive" in (backups.listed("isn't pinned") if has_spread else backups.kept())
        )
        assert (
            backups.node.call("GET", "/triggers/archive")["health"]["usual_node"] is None
        ) == has_spread
        until(lambda: archive.feed() == ({"n1", "pc"} if has_spread else {"n1"}))


def test_the_definitions_of_0_7_0_keep_their_places_during_and_after_an_upgrade(tmp_path):
    installation = Installation(tmp_path / "python", checkout_of("0.7.0"))
    cluster = Cluster([tmp_path / "n1"], "--slots=2")
    (node,) = cluster.nodes
    node.use_python(installation.python)

    def create(through, name):
        line = "job", "create", name, "--every", "24h", "ls /srv"
        return Jobctl(os.environ | {"JOBD_URL": through.url, "JOBD_TOKEN": cluster.token})(
            *line, code=0
        ).err

    try:
        cluster.start()
        backups, lone, spread = Backups(node, tmp_path), Certbot(node), Certbot(node, "spread")
        backups.save()
        assert backups.run() == lone.run() == {"n1"}
        with cluster.worker("pc", "--slots=2") as pc:  # it has this release
            anywhere = Certbot(node, "anywhere")
            assert spread.run() == {"n1", "pc"}
            assert backups.run(RUNS) == {"n1"}
            for through in (node, pc):  # neither promises a node that 0.7.0 wouldn't choose
                assert "may have its first run on any node" in create(through, through.name)

            node.stop()
            installation.install(ROOT)
            node.start()
            until(lambda: node.call("GET", "/cluster")["level"] == SCHEMA)
            until(lambda: "certbot" in backups.kept())
            assert backups.run(RUNS) == lone.run() == {"n1"}
            assert spread.run() == anywhere.run() == {"n1", "pc"}
            assert "runs on its usual node pc" in create(pc, "new")
    finally:
        cluster.end()
