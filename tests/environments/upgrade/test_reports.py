"""Beside a voter with 0.7.0, no report is sent between nodes, and all that worked still works."""

import shutil

import pytest

from actors.model.codec import SCHEMA
from tests.cluster.cluster import Cluster
from tests.cluster.network import Direct
from tests.cluster.taps import Taps
from tests.environments.upgrade.releases import checkout_of
from tests.integration.node_process import until
from tests.support.jobctl import Jobctl
from tests.support.nvml.machine import RTX_4090, Machine
from tests.support.parts import need

pytestmark = pytest.mark.timeout(900)  # it may have to install the release first


def test_an_older_node_gives_its_counters_until_it_is_upgraded(tmp_path):
    need("compiler", shutil.which("cc") is not None, "cc")
    places = [tmp_path / name for name in ("n1", "n2", "n3")]
    cluster, taps, machine = Cluster(places, network=Direct()), Taps(tmp_path), Machine(tmp_path)
    new, other, old = cluster.nodes
    taps.put_into(new)
    machine.set(RTX_4090 | {"temperature": 71})
    old.environment |= machine.environment
    old.use_python(checkout_of("0.7.0") / ".venv/bin/python")
    try:
        cluster.start()
        ids = {node.name: node.call("GET", "/status")["node"] for node in cluster.nodes}
        job_id = new.submit(shell="echo begun; sleep 600", placement={"node": "n3"})
        until(lambda: new.logs(job_id))

        slot = new.call("GET", "/actors/slot/0?node=n3")
        assert (slot["report"], slot["stuck"]) == (None, False) and slot["handled"]
        assert "every node has been upgraded" in slot["summary"]
        assert until(lambda: new.call("GET", "/actors/scheduler")["report"])["kind"] == "scheduler"
        assert new.call("GET", f"/jobs/{job_id}/explain")["reasons"] == []
        until(lambda: [gpu["temperature_c"] for gpu in new.call("GET", "/gpus")["items"]] == [71])
        assert old.call("GET", f"/actors/replica?node={ids['n2']}")["address"] == "/replica"
        for node in (new, old):
            assert "/slot/0" in Jobctl(node.data)("actor", "get", "/slot/0", "--node=n3").text

        new.call("PUT", "/streams/orders", {"partitions": 6})
        for node in (new, old):
            until(lambda node=node: not node.call("GET", "/streams/orders")["unavailable"])
            Jobctl(node.data)("stream", "get", "orders", "-o", "wide", code=0)
        for each in new.call("GET", "/streams/orders")["partitions"]:
            assert bool(each["replica_ends"]) == (each["owner"] != ids["n3"])
        assert not [name for *_, name in taps.messages() if "Report" in name]

        old.stop()
        old.prefix = ()
        del old.environment["PYTHONSAFEPATH"]
        cluster.recover()
        until(lambda: other.call("GET", "/cluster")["level"] == SCHEMA)
        until(lambda: "running test" in other.call("GET", "/actors/slot/0?node=n3")["summary"])
    finally:
        cluster.end()
