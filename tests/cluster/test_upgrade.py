"""Three nodes of this version become three of the next, one after the other, under load."""

from __future__ import annotations

from pathlib import Path

import pytest

from actors.model.codec import SCHEMA
from tests.cluster.checks import check_all
from tests.cluster.clients import Clients
from tests.cluster.cluster import Cluster, ClusterNode, running
from tests.cluster.network import Direct
from tests.cluster.next_version import NAME, next_version
from tests.cluster.trace import Trace
from tests.integration.node_process import Refused, until

pytestmark = pytest.mark.thorough

_DATA_DIRECTORY = 73  # sysexits.h: can't create


def levels(cluster: Cluster) -> set[int]:
    return {node.call("GET", "/cluster")["level"] for node in cluster.nodes}


def versions(node: ClusterNode) -> list[str]:
    members = node.call("GET", "/cluster")["members"]
    return sorted(member["version"] for member in members)


@pytest.mark.timeout(400)
def test_one_node_after_the_other(tmp_path: Path) -> None:
    trace, ledger, go = Trace(), tmp_path / "ledger", tmp_path / "go"
    newer = next_version(tmp_path / "next")
    with running([tmp_path / f"n{number}" for number in (1, 2, 3)], network=Direct()) as cluster:
        first = cluster.nodes[0]
        clients = Clients(cluster, trace, ledger, pace=0.3).start()
        long = first.submit(
            shell=f"until test -e {go}; do sleep 0.1; done", placement={"node": "n1"}
        )
        until(lambda: first.job(long)["state"] == "running")
        until(lambda: levels(cluster) == {SCHEMA})  # a new cluster begins with 1

        for node in cluster.nodes:
            assert levels(cluster) == {SCHEMA}
            node.stop()
            node.environment |= newer
            node.launch()
            until(node.ready, 60)
            if node is not cluster.nodes[-1]:
                with pytest.raises(Refused, match="doesn't support this feature") as caught:
                    node.submit(cmd="true", labels={"is": "new"})
                assert caught.value.status == 409
                assert "upgrade every node" in caught.value.body["remedy"]
        until(lambda: levels(cluster) == {SCHEMA + 1})
        until(lambda: versions(first) == [NAME] * 3)
        assert first.ended(first.submit(cmd="true", labels={"is": "new"}))["state"] == "succeeded"

        go.touch()
        job = first.ended(long)
        assert (job["state"], job["attempt"]) == ("succeeded", 1)
        clients.stop()
        check_all(cluster, trace, ledger)

        last = cluster.nodes[-1]  # there is no way back
        last.stop()
        for name in newer:
            del last.environment[name]
        last.launch()
        assert last.exit_code() == _DATA_DIRECTORY
        assert f"schema version {SCHEMA}, but the data uses version {SCHEMA + 1}" in last.log()
