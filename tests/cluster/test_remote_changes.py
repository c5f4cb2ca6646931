"""A voter and a worker under their launchers are changed remotely, and the worker sleeps."""

from __future__ import annotations

import sys
from pathlib import Path

import pytest

from actors.errors import Conflict, Forbidden
from actors.model.codec import SCHEMA
from jobd.client import Client
from tests.cluster.cluster import ClusterNode, running
from tests.cluster.next_version import NAME, next_version
from tests.integration.node_process import Refused, until
from tests.support.jobctl import Jobctl


def restart_under_launcher(node: ClusterNode, **environment: str) -> None:
    node.stop()
    node.prefix = ("env",)  # the launcher needs a real start
    node.program = ("-m", "jobd.upgrade.launcher", str(node.data), sys.executable, "-m", "jobd")
    node.environment |= {"JOBD_CFG_NODE__REMOTE_UPGRADES": "true", **environment}
    node.launch()
    until(node.ready, 120)


@pytest.mark.timeout(600)
def test_settings_restarts_and_a_worker_that_sleeps_through_an_upgrade(tmp_path: Path) -> None:
    go = tmp_path / "go"
    with running([tmp_path / "n1"]) as cluster, cluster.worker("pc") as pc:
        (cloud,) = cluster.nodes
        pc_id = pc.call("GET", "/status")["node"]
        with Client(cloud.at["cluster"], token=cloud.token) as client:
            with pytest.raises(Forbidden, match="without --remote-upgrades"):
                client.restart_node(pc_id)
            restart_under_launcher(pc)
            shell = f"until test -e {go}; do sleep 0.1; done"
            job = cloud.submit(shell=shell, placement={"node": "pc"})
            until(lambda: cloud.job(job)["state"] == "running")

            refused = Jobctl(cloud.data)(
                "node", "config", "pc", "--set", "http.bind=:1", code=64
            ).both
            assert "http.bind is not a key that can be set remotely" in refused
            change = client.configure_node(pc_id, {"node.labels": {"room": "study"}})
            with pytest.raises(Conflict, match="another change"):
                client.restart_node(pc_id)
            until(lambda: client.get_node(pc_id).last_change, 120)
            last = client.node_machine(pc_id).last_change
            assert (last.id, last.state) == (change.id, "done")
            assert client.get_node(pc_id).labels["room"] == "study"

        restart_under_launcher(cloud)
        assert "node/n1 has restarted" in Jobctl(cloud.data)("node", "restart", "n1", code=0).both
        go.touch()
        ended = cloud.ended(job)
        assert (ended["state"], ended["attempt"]) == ("succeeded", 1)
        until(lambda: len(cloud.call("GET", "/events?types=jobd:node:changed")["items"]) == 2)
        sleep_through_an_upgrade(cloud, pc, next_version(tmp_path / "next"))


def sleep_through_an_upgrade(cloud: ClusterNode, pc: ClusterNode, newer: dict[str, str]) -> None:
    def level() -> int:
        return int(cloud.call("GET", "/cluster")["level"])

    version = pc.call("GET", "/status")["version"]
    pc.stop()
    until(lambda: [each["state"] for each in cloud.call("GET", "/nodes")["items"]].count("up") == 1)
    restart_under_launcher(cloud, **newer)
    assert f"waits for pc ({version}): pc is away" in Jobctl(cloud.data)("cluster", code=0).both
    with pytest.raises(Refused, match="this feature: pc") as caught:
        cloud.submit(cmd="true", labels={"is": "new"})
    assert "jobctl node upgrade pc" in caught.value.body["remedy"]

    restart_under_launcher(pc)
    assert level() == SCHEMA
    restart_under_launcher(pc, **newer)
    until(lambda: level() == SCHEMA + 1)
    assert {each["version"] for each in cloud.call("GET", "/nodes")["items"]} == {NAME}
