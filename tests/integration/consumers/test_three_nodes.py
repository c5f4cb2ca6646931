"""Topics on three real nodes: the owner dies with its running job, and replicas are damaged."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from tests.cluster import cluster
from tests.integration.consumers.stream_triggers import consume, jobs, produce
from tests.integration.node_process import NodeProcess, until
from tests.support.progress import Progress


@pytest.mark.thorough
def test_a_group_goes_on_without_the_owner_and_its_job(tmp_path: Path) -> None:
    ledger, hang = tmp_path / "ledger", tmp_path / "hang"
    hang.touch()
    shell = f'cat "$JOBD_INPUT" >> {ledger}; if [ -e {hang} ]; then sleep 600; fi'
    with cluster.running([tmp_path / f"n{number}" for number in (1, 2, 3)]) as three:
        first = three.nodes[0]
        produce(first, "orders", *range(12))
        owner_id = first.call("GET", "/streams/orders")["partitions"][0]["owner"]
        ids = {node["name"]: node["id"] for node in first.call("GET", "/nodes")["items"]}
        owner, other, third = sorted(three.nodes, key=lambda node: ids[node.name] != owner_id)
        for node in (other, third):
            owner.call("POST", f"/nodes/{ids[node.name]}/cordon")
        consume(
            owner,
            "orders",
            {"batch_size": 4},
            shell=shell,
            retry={"max_attempts": 1},
            placement={"spread": True},
        )
        until(lambda: ledger.exists() and ledger.read_text().count("\n") == 4)
        owner.call("POST", f"/nodes/{ids[other.name]}/uncordon")
        owner.lose_power()
        hang.unlink()
        Progress(other, "orders", "orders").check()
        until(lambda: len(jobs(other, "orders", "succeeded")) == 3)
        assert [job["attempt"] for job in jobs(other, "orders")] == [2, 1, 1]
    seen = [json.loads(line)["data"] for line in ledger.read_text().splitlines()]
    assert seen == [0, 1, 2, 3, *range(12)]


def test_every_record_is_read_although_each_replica_is_damaged(tmp_path: Path) -> None:
    values = [f"<{number}>" for number in range(10)]
    with cluster.running([tmp_path / f"n{number}" for number in (1, 2, 3)]) as three:
        first = three.nodes[0]
        for value in values:
            produce(first, "orders", value)

        def stored(node: NodeProcess) -> bytes:
            return b"".join(path.read_bytes() for path in node.data.glob("topics/*-000/*.log"))

        until(lambda: all(b"<9>" in stored(node) for node in three.nodes))
        for node, own in zip(three.nodes, (2, 5, 8), strict=True):
            (path,) = node.data.glob("topics/*-000/*.log")
            with path.open("r+b") as file:
                data = file.read()
                for number in (own, own - 1, (own + 2) % 9):  # 1, 4 and 7 are damaged twice
                    file.seek(data.index(b"<%d>" % number))
                    file.write(b"?")
        read: list[str] = []
        while len(read) < len(values):
            page = first.call("GET", f"/streams/orders/partitions/0/records?offset={len(read)}")
            read += [record["data"] for record in page["items"]]
        assert read == values
        until(lambda: not first.call("GET", "/streams/orders")["partitions"][0]["damaged"])
