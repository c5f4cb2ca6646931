"""Real nodes are broken while records are produced: none that was acknowledged is lost or moved."""

from __future__ import annotations

import shutil
from collections.abc import Callable
from pathlib import Path

import pytest

from tests.cluster.cluster import ClusterNode, running
from tests.cluster.consumer import Consumer
from tests.cluster.producers import partitions_of, producing, settled
from tests.cluster.reader import reading
from tests.integration.client.conftest import cluster_of
from tests.integration.cluster.three import Three
from tests.integration.node_process import Refused, until
from tests.support.progress import Progress

pytestmark = pytest.mark.timeout(300)  # of a busy machine


def test_producers_and_jobs_go_on_whatever_happens_to_an_owner(tmp_path: Path) -> None:
    with running([tmp_path / f"n{number}" for number in (1, 2, 3)]) as cluster:
        nodes = {node.call("GET", "/status")["node"]: node for node in cluster.nodes}
        door = cluster.nodes[0]

        def without_files(node: ClusterNode) -> None:
            node.kill()
            shutil.rmtree(node.data / "topics")

        faults: list[Callable[[ClusterNode], object]] = [ClusterNode.kill, ClusterNode.freeze]
        faults += [cluster.cut_off, without_files, ClusterNode.stop]
        with producing(lambda: cluster.nodes, "orders", 3) as producers:
            consumer = Consumer(door, producers, tmp_path / "ledger")
            with Progress(door, "orders", "ledger", [producers]).reporting() as progress:
                for number, fault in enumerate(faults):
                    settled(door, "orders", set(nodes))
                    fault(nodes[partitions_of(door, "orders")[number % 3]["owner"]])
                    producers.go_on()
                    consumer.go_on()
                    cluster.recover()
                    progress.check()
            until(lambda: min(map(len, producers.offsets)) > 50)
        settled(door, "orders", set(nodes))
        producers.check(door)
        consumer.check(door)


@pytest.mark.thorough
def test_copies_move_to_voters_that_join_and_from_one_that_is_removed(tmp_path: Path) -> None:
    cluster = Three(tmp_path)
    first = cluster.make(1, forms=False)
    try:
        cluster.launch(1)
        doors = [first]
        with producing(lambda: doors, "orders", 2) as producers:
            for number in (2, 3, 4):
                node = cluster.join(number)
                until(lambda: _gets_a_vote(cluster, number))  # noqa: B023
                doors.append(node)
            ids = [cluster.id_of(number) for number in (1, 2, 3, 4)]
            settled(first, "orders", set(ids[:3]))
            with reading([cluster_of(doors[1])], first.token, doors[1], producers) as progress:
                first.call("DELETE", f"/cluster/members/{ids[0]}")
                settled(doors[1], "orders", set(ids[1:]))
                producers.go_on()
                progress.check()
        first.end()
        producers.check(doors[3])
    finally:
        cluster.end()


def _gets_a_vote(cluster: Three, number: int) -> bool:
    try:
        cluster.nodes[1].call("POST", "/cluster/members", {"node": cluster.id_of(number)})
    except Refused as refused:
        assert refused.status == 409, refused  # it has not caught up yet
        return False
    return True
