"""A consumer on three real nodes, of which the one that it uses is killed."""

from __future__ import annotations

from contextlib import ExitStack
from itertools import islice
from pathlib import Path

import pytest

from jobd.client import Client, Consumer
from tests.cluster.cluster import running
from tests.cluster.network import Direct
from tests.integration.node_process import until
from tests.support.progress import Progress

pytestmark = pytest.mark.thorough


def test_a_member_continues_at_another_node_without_a_rebalance(tmp_path: Path) -> None:
    places = [tmp_path / f"n{number}" for number in (1, 2, 3)]
    with (
        running(places, network=Direct()) as cluster,
        Client([node.at["cluster"] for node in cluster.nodes], token=cluster.token) as client,
    ):
        client.streams.create("t", partitions=6)
        records = [{"partition": number, "data": 0} for number in range(6)]
        with Consumer(client, "t", "g", timeout_s=30) as consumer, ExitStack() as stack:
            reading = consumer.records(idle_s=60)
            client.streams.produce("t", records)
            seen = list(islice(reading, 6))
            (before,) = client.groups.get("t", "g").members
            used, other, _ = sorted(cluster.nodes, key=lambda n: n.at["cluster"] != client.address)
            progress = stack.enter_context(Progress(other, "t", "g").reporting())
            used.kill()
            client.streams.produce("t", records)
            seen += islice(reading, 6)
            until(lambda: client.groups.get("t", "g").members[0].node != before.node)
            consumer.commit()
            progress.check()
            group = client.groups.get("t", "g")
        assert sorted((r.partition, r.offset) for r in seen) == [divmod(n, 2) for n in range(12)]
        assert group.generation == 1
        assert [cursor.offset for cursor in group.partitions] == [2] * 6
