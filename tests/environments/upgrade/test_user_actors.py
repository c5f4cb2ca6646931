"""User actors in a cluster with a node of 0.7.0, and with clients of 0.7.0 after the upgrade."""

import pytest

import actors
from actors.errors import JobdError
from actors.model.codec import SCHEMA
from actors.runtime.remote import process
from tests.cluster.actor_host import Helper, hosting
from tests.cluster.cluster import DEFAULTS, Cluster
from tests.cluster.network import Direct
from tests.environments.upgrade.releases import checkout_of
from tests.integration.node_process import until

pytestmark = pytest.mark.timeout(900)  # it may have to install the release first


def is_found(name):
    try:
        return actors.get_actor(name).pid.remote().get(timeout=60)
    except JobdError:
        return False


def test_names_stay_on_their_nodes_until_the_last_node_is_upgraded(tmp_path):
    released = checkout_of("0.7.0") / ".venv/bin/python"
    places = [tmp_path / f"n{number}" for number in (1, 2, 3)]
    cluster = Cluster(places, environment=DEFAULTS, network=Direct())
    n1, n2, n3 = cluster.nodes
    n3.use_python(released)
    try:
        cluster.start()
        token = cluster.token
        with (
            hosting(n1, "near", token=token, python=released),
            hosting(n2, "old", token=token, python=released),
            hosting(n3, "new", token=token),
        ):
            actors.connect(f"tcp://{n3.at['cluster']}", token=token)
            assert actors.get_actor("new").add_to.remote(Helper.remote(), 1).get() == 1
            actors.disconnect()
            actors.connect(f"tcp://{n1.at['cluster']}", token=token)
            near = actors.get_actor("near")
            assert near.add.remote(1).get() == 1
            for name in ("old", "new"):
                with pytest.raises(actors.NotFound, match=r"once all of them run JobD 0\.8"):
                    actors.get_actor(name)

            n3.stop()
            n3.prefix = ()
            cluster.recover()
            for node in cluster.nodes:
                until(lambda node=node: node.call("GET", "/cluster")["level"] == SCHEMA)
            until(lambda: is_found("new"))
            old = actors.get_actor("old")
            assert old.add_by_name.remote("new", 2).get() == 2
            assert old.add_by_name.remote("near", 2).get() == 3
            assert actors.get_actor("new").add_to.remote(old, 4).get() == 4
            with pytest.raises(JobdError, match="ext 2"):
                old.add_to.remote(near, 1).get()
            assert list(old.count.remote(100)) == list(range(100))
    finally:
        process.end()
        cluster.end()
