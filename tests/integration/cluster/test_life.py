"""The life of a cluster of real nodes: formed, restarted, joined, wiped, and gone on alone."""

from __future__ import annotations

import shutil
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest

from actors.core.consensus.catch_up import SILENT_MS
from tests.integration.backup.records import produce, records
from tests.integration.cluster import forgetful_node
from tests.integration.cluster.three import SLOW_S, Three, offline, put, read, three
from tests.integration.node_process import NodeProcess, Refused, until
from tests.support.jobctl import Jobctl

CONFLICT = 70
pytestmark = pytest.mark.timeout(400)


def everywhere(cluster: Three, numbers: tuple[int, ...], key: str, value: str) -> None:
    for n in numbers:
        until(lambda n=n: read(cluster.nodes[n], key) == value, SLOW_S)  # type: ignore[misc]


def write(node: NodeProcess, size: int) -> None:
    """Write about this much, always over the same keys."""
    value, threads = b'"' + b"v" * 60_000 + b'"', 16
    with ThreadPoolExecutor(threads) as pool:
        numbers = range(size // len(value))
        list(pool.map(lambda n: put(node, f"much{n % threads}", value), numbers))


def arrived(node: NodeProcess) -> bool:
    """Say whether a node has begun to go on from a snapshot."""
    return "continuing from a snapshot" in node.log()


def submitted(node: NodeProcess) -> Any:
    """Return the jobs whose submission is in the history of a node."""
    sql = "select data->>'job' from events where type = 'jobd:job:submitted'"
    return node.call("POST", "/query", {"sql": sql})["rows"]


def opens(door: NodeProcess, at: str) -> bool:
    """Say whether a job at a node finds the secret in its environment."""
    job_id = door.submit(
        shell='test "$DB" = swordfish',
        environment={"DB": {"secret": "db"}},
        placement={"node": at},
    )
    return bool(door.ended(job_id)["state"] == "succeeded")


def ended_run(door: NodeProcess) -> str:
    """Run a pipeline to its end and return the run's id."""
    gate = {"name": "p", "jobs": {"a": {"gate": {"timeout": "100ms", "on_timeout": "approve"}}}}
    door.call("PUT", "/pipelines/p", gate)
    run_id = str(door.call("POST", "/pipelines/p/trigger", {})["run_id"])
    assert door.call("GET", f"/runs/{run_id}?wait=30s")["state"] == "succeeded"
    return run_id


def lose_disk(cluster: Three, n: int) -> None:
    """Have a node start without its data: it refuses to, and says what to do."""
    cluster.nodes[n].end()
    shutil.rmtree(cluster.nodes[n].data)
    wiped = cluster.make(n)
    wiped.launch()
    assert wiped.exit_code() == CONFLICT
    assert "--join" in wiped.log().splitlines()[-1]
    shutil.rmtree(wiped.data)


class TestOneCluster:
    """Each of these tests leaves all three nodes running."""

    @pytest.fixture(scope="class")
    @staticmethod
    def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Three]:
        with three(tmp_path_factory.mktemp("three")) as started:
            yield started

    def test_nodes_that_were_killed_all_at_once_go_on_by_commands(self, cluster: Three) -> None:
        nodes, ids = cluster.nodes, [cluster.id_of(n) for n in (1, 2, 3)]
        for n in (1, 2, 3):
            put(nodes[n], f"last{n}", b'"one"')
        for n in (1, 2, 3):
            nodes[n].kill()
        cluster.launch(1, 2, 3)
        for n in (1, 2, 3):
            everywhere(cluster, (1, 2, 3), f"last{n}", "one")
        assert [cluster.id_of(n) for n in (1, 2, 3)] == ids
        assert not any(arrived(node) for node in nodes.values()), "who lagged needed no snapshot"

    def test_what_any_node_takes_all_have(self, cluster: Three) -> None:
        ids = {cluster.id_of(n) for n in (1, 2, 3)}
        views = [cluster.nodes[n].call("GET", "/cluster") for n in (1, 2, 3)]
        assert len({view["cluster"] for view in views}) == 1
        assert [view["epoch"] for view in views] == [1, 1, 1]
        assert {m["id"] for m in views[0]["members"]} == ids
        for n in (1, 2, 3):
            put(cluster.nodes[n], f"by{n}", b'"one"')
        for n in (1, 2, 3):
            everywhere(cluster, (1, 2, 3), f"by{n}", "one")

    @pytest.mark.thorough
    def test_a_cluster_finds_itself_where_all_of_it_has_moved(self, cluster: Three) -> None:
        put(cluster.nodes[1], "kept", b'"1"')
        for node in cluster.nodes.values():
            node.end()
        cluster.ports.clear()  # so each node gets a new port
        for n in (1, 2, 3):
            cluster.make(n)
        cluster.launch(1, 2, 3)
        everywhere(cluster, (1, 2, 3), "kept", "1")
        put(cluster.nodes[2], "kept", b'"2"')


def test_a_node_that_joins_has_what_was_before_it_and_gets_a_vote(tmp_path: Path) -> None:
    cluster = Three(tmp_path)
    first = cluster.make(1, forms=False)
    try:
        cluster.launch(1)
        job_id = first.submit(cmd="true")
        assert first.ended(job_id)["state"] == "succeeded"
        run_id = ended_run(first)
        raw = {"Content-Type": "application/octet-stream"}
        first.call("PUT", "/secrets/db", b"swordfish", raw)
        put(first, "before", b'"one"')

        second = cluster.join(2)
        everywhere(cluster, (2,), "before", "one")
        assert second.call("GET", "/cluster")["consensus"]["role"] == "learner"
        put(second, "by2", b'"learner"')
        everywhere(cluster, (1, 2), "by2", "learner")
        until(lambda: [job_id] in submitted(second), SLOW_S)
        runs = {"sql": "select id from runs"}
        until(lambda: second.call("POST", "/query", runs)["rows"] == [[run_id]], SLOW_S)
        until(lambda: opens(first, "n2"), SLOW_S)  # once its key has been wrapped for

        added = first.call("POST", "/cluster/members", {"node": cluster.id_of(2)})
        assert added["epoch"] == 2
        until(lambda: second.call("GET", "/cluster")["consensus"]["role"] == "voter", SLOW_S)
        put(second, "by2", b'"voter"')
        everywhere(cluster, (1, 2), "by2", "voter")
    finally:
        cluster.end()


@pytest.mark.thorough
def test_a_worker_needs_no_snapshot_when_the_only_voter_restarts(tmp_path: Path) -> None:
    cluster = Three(tmp_path)
    voter = cluster.make(1, forms=False)
    try:
        cluster.launch(1)
        worker = cluster.join(2, role="worker")
        for end in (voter.stop, voter.kill):
            end()
            cluster.launch(1)
            put(voter, end.__name__, b'"1"')
            everywhere(cluster, (2,), end.__name__, "1")
        worker.kill()
        put(voter, "missed", b'"1"')
        voter.stop()
        cluster.launch(1, 2)
        everywhere(cluster, (2,), "missed", "1")
        assert worker.log().count("continuing from a snapshot") == 1, "only to join"
    finally:
        cluster.end()


def test_a_node_that_lost_its_disk_is_replaced_by_a_new_one(tmp_path: Path) -> None:
    with three(tmp_path) as cluster:
        nodes, lost = cluster.nodes, cluster.id_of(3)
        put(nodes[3], "by3", b'"one"')
        everywhere(cluster, (1, 2), "by3", "one")
        lose_disk(cluster, 3)
        cluster.join(3, role="worker")
        assert cluster.id_of(3) != lost
        everywhere(cluster, (3,), "by3", "one")
        put(nodes[3], "by3", b'"again"')
        everywhere(cluster, (1, 2), "by3", "again")
        with pytest.raises(Refused, match="is a worker"):
            nodes[1].call("POST", "/cluster/members", {"node": cluster.id_of(3)})
        before = {token["id"]: token["name"] for token in nodes[1].call("GET", "/tokens")["items"]}
        until(lambda: nodes[1].call("GET", f"/nodes/{lost}")["state"] == "lost", SLOW_S)
        nodes[1].call("DELETE", f"/cluster/members/{lost}")
        kept = {token["id"] for token in nodes[1].call("GET", "/tokens")["items"]}
        assert [name for id_, name in before.items() if id_ not in kept] == ["admin@n3"]
        until(lambda: nodes[2].call("GET", "/cluster")["epoch"] == 2, SLOW_S)


@pytest.mark.thorough
def test_a_node_that_lags_too_far_goes_on_from_a_snapshot_in_place(tmp_path: Path) -> None:
    with three(tmp_path, forgetful_node.__name__) as cluster:
        nodes = cluster.nodes
        put(nodes[3], "before", b'"1"')
        everywhere(cluster, (1, 2), "before", "1")
        nodes[3].kill()
        silent_at = time.monotonic() + SILENT_MS / 1000 + 1
        put(nodes[1], "missed", b'"2"')
        write(nodes[1], 2 * forgetful_node.RETAINED_BYTES)
        time.sleep(max(0.0, silent_at - time.monotonic()))
        put(nodes[2], "later", b'"3"')
        for tenths in (0, 3, 6, 7, 8):  # killed somewhere on its way to the new image
            asked = nodes[3].log().count("is requesting")
            nodes[3].launch()
            until(
                lambda: nodes[3].log().count("is requesting") > asked or arrived(nodes[3]),  # noqa: B023
                SLOW_S,
            )
            time.sleep(tenths / 10)
            nodes[3].kill()
            if arrived(nodes[3]):
                break
        cluster.launch(3)
        everywhere(cluster, (3,), "missed", "2")
        everywhere(cluster, (3,), "later", "3")
        assert arrived(nodes[3])
        put(nodes[3], "after", b'"4"')
        everywhere(cluster, (1, 2, 3), "after", "4")


def test_a_node_with_data_joins_nothing(tmp_path: Path) -> None:
    cluster = Three(tmp_path)
    alone = cluster.make(5, forms=False)
    try:
        alone.start()
        alone.stop()
        alone._args = (*alone._args, "--join", "127.0.0.1:1")
        alone.launch()
        assert alone.exit_code() == CONFLICT
        assert "already contains data" in alone.log()
    finally:
        alone.end()


@pytest.mark.thorough
def test_a_node_that_nobody_can_dial_joins_one_that_was_alone(tmp_path: Path) -> None:
    cluster = Three(tmp_path)
    alone = cluster.make(5, forms=False)
    # Its port is another one at each start, so where it says that it is nobody listens.
    joiner = NodeProcess(tmp_path / "joiner", "--join", f"127.0.0.1:{cluster.ports[5]}")
    try:
        alone.start()
        minted = alone.call("POST", "/cluster/join-tokens", {"ttl": "10m"})
        joiner._args = (*joiner._args, "--join-token", minted["token"])
        joiner.start()
        put(joiner, "through", b'"one"')
        assert read(alone, "through") == "one"
    finally:
        joiner.end()
        alone.end()


def test_what_is_left_of_a_lost_quorum_goes_on_alone(tmp_path: Path) -> None:
    with three(tmp_path) as cluster:
        nodes = cluster.nodes
        put(nodes[1], "kept", b'"1"')
        everywhere(cluster, (1, 2, 3), "kept", "1")
        nodes[1].call("PUT", "/streams/orders", {})
        produce(nodes[1], "orders", "kept")
        until(lambda: list(nodes[1].data.glob("topics/*/*.log")), SLOW_S)  # its copy, too
        before = nodes[1].call("GET", "/cluster")
        Jobctl(nodes[1].data)("backup", "create", tmp_path / "backups", code=0)
        nodes[2].end()
        nodes[3].end()
        in_use = offline("force-epoch", "--data", str(nodes[1].data), "--new-cluster-id", "--yes")
        assert in_use.returncode == 73, in_use
        nodes[1].stop()
        done = offline("force-epoch", "--data", str(nodes[1].data), "--new-cluster-id", "--yes")
        assert done.returncode == 0, done
        assert "the other voters (2) will be removed" in done.stdout
        cluster.launch(1)
        after = nodes[1].call("GET", "/cluster")
        assert after["mode"] == "solo" and after["cluster"] != before["cluster"]
        assert after["epoch"] == before["epoch"] + 1
        assert after["revision"] > 1 << 32
        assert read(nodes[1], "kept") == "1"
        found = nodes[1].call("GET", "/nodes")["items"]
        assert sorted(node["state"] for node in found) == ["lost", "lost", "up"]
        put(nodes[1], "more", b'"2"')
        offset = produce(nodes[1], "orders", "more")
        assert offset > 1 << 32 and records(nodes[1], "orders") == {0: "kept", offset: "more"}
        told = nodes[1].call("GET", "/events?types=jobd:cluster:forced")["items"]
        assert [event["data"]["cluster"] for event in told] == [before["cluster"]]

        # who was left can't come back
        nodes[2].launch()
        until(nodes[2]._found, SLOW_S)
        assert not nodes[2].call("GET", "/cluster")["reachable"]
        with pytest.raises(Refused) as refused:
            nodes[2].call("PUT", "/kv/test/kept", b'"3"')
        assert refused.value.status == 503
        until(lambda: "belongs to cluster" in nodes[2].log(), SLOW_S)  # it says why
        assert nodes[2].call("GET", "/cluster")["cluster"] == before["cluster"]
        assert read(nodes[1], "kept") == "1"

        # a backup of before begins a third cluster, of one node that nobody else is told of
        restored = cluster.make(5, forms=False)
        (backup,) = (tmp_path / "backups").iterdir()
        Jobctl(restored.data)("backup", "restore", "--no-hold", backup, code=0)
        cluster.launch(5)
        assert read(restored, "kept") == "1"
        alone = restored.call("GET", "/cluster")
        assert alone["mode"] == "solo"
        assert alone["cluster"] not in (before["cluster"], after["cluster"])
        assert [m["id"] for m in alone["members"]] == [cluster.id_of(5)]
        grow_again(cluster, restored)


def grow_again(cluster: Three, restored: NodeProcess) -> None:
    """Check that a restored node has replaced the first voter, and admits others (etcd#9109)."""
    listed = restored.call("GET", "/nodes")["items"]
    assert sorted(node["name"] for node in listed) == ["n2", "n3", "n5"]
    cluster.join(4, through=5)
    until(lambda: read(cluster.nodes[4], "kept") == "1", SLOW_S)
    assert restored.call("POST", "/cluster/members", {"node": cluster.id_of(4)})["epoch"] == 2
