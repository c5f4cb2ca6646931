"""Three real nodes that share a pool, and what its jobs must survive when the holder changes."""

from __future__ import annotations

import json
import os
import signal
import urllib.request
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

from jobd.dev.free_port import free_port
from tests.environments.pools.engine import Engine
from tests.environments.pools.pool_node import POOL, PoolNode
from tests.environments.pools.scenarios import FOREVER, numbers
from tests.integration.job_files.conftest import artifacts, succeeded, upload
from tests.integration.node_process import until

_WAIT_S = 180
_CPUS = os.cpu_count() or 1  # of the engine, which has one machine


class PoolCluster:
    """Three voters with the same pool. `reader` is a node that no scenario disturbs."""

    def __init__(self, directory: Path, engine: Engine) -> None:
        self.engine, pool = engine, engine.settings()
        peers = [f"127.0.0.1:{free_port()}" for _ in range(3)]
        self.nodes = [
            PoolNode(directory / f"n{n}", engine, pool, "--name", f"n{n}", f"--cluster={peer}")
            for n, peer in enumerate(peers, 1)
        ]
        for node, peer in zip(self.nodes, peers, strict=True):
            node.environment |= {
                "JOBD_CFG_CLUSTER__BOOTSTRAP_PEERS": ",".join(peers),
                "JOBD_CFG_CLUSTER__ADVERTISE": peer,
            }
        self.reader = self.nodes[0]

    def start(self) -> None:
        with ThreadPoolExecutor(len(self.nodes)) as threads:  # none is ready without a majority
            list(threads.map(PoolNode.start, self.nodes))
        until(lambda: all(node.call("GET", "/pools")["items"] for node in self.nodes), _WAIT_S)
        for name, value in (self.engine.secrets() | {"word": "swordfish-42"}).items():
            self.reader.put_secret(name, value)

    def holder(self, but: PoolNode | None = None) -> PoolNode:
        """Wait until a node other than `but` can use the pool, and return that node."""

        def found() -> PoolNode | None:
            pool = self.reader.call("GET", f"/pools/{POOL}")
            able = [node for node in self.nodes if node is not but and not pool["problem"]]
            return next((node for node in able if node.data.name == pool["holder_name"]), None)

        return until(found, _WAIT_S)

    def victim(self) -> PoolNode:
        """Return the holder, and make another node the reader."""
        holder = self.holder()
        self.reader = next(node for node in self.nodes if node is not holder)
        return holder

    def takeovers(self) -> list[dict]:
        page = self.reader.call("GET", "/events?types=jobd:pool:taken_over")
        return [event["data"] for event in page["items"]]

    def assert_nothing_is_left(self) -> None:
        holder = self.holder()
        until(lambda: not any(any(n.data.glob("pools/*/spool/[!.]*")) for n in self.nodes))
        assert self.engine.leftovers(holder) == []


@contextmanager
def pool_cluster(directory: Path, engine: Engine) -> Iterator[PoolCluster]:
    cluster = PoolCluster(directory, engine)
    try:
        cluster.start()
        yield cluster
    finally:
        for node in cluster.nodes:
            node.end()


class Witness:
    """A job that counts until it is told to finish, while a client follows its log."""

    def __init__(self, cluster: PoolCluster) -> None:
        self._cluster, node = cluster, cluster.reader
        self._gate = cluster.engine.shared / f"gate-{os.urandom(4).hex()}"
        self.job = node.run(
            f'echo "$WORD"; n=0; until [ -e {self._gate} ]; do seq $((n + 1)) $((n + 20)); '
            "n=$((n + 20)); sleep 0.05; done; mkdir out; cp data out; "
            'echo "[$n, $JOBD_FENCE]" > "$JOBD_OUTPUT"',
            environment={"WORD": {"secret": "word"}},
            files=[upload(node, {"data": b"payload"})],
            artifacts=["out"],
            resources={"cpu": 0.1},
            node_lost="requeue",  # at once, unless the attempt is adopted
        )
        node.await_line(self.job, b"\n20\n")
        self._fence = node.attempts(self.job)[0]["fence"]
        self._followed = ThreadPoolExecutor(1).submit(self._follow, node)

    def _follow(self, node: PoolNode) -> bytes:
        url = f"{node.url}/api/v1/jobs/{self.job}/logs/stream?stream=stdout"
        request = urllib.request.Request(url, headers={"Authorization": f"Bearer {node.token}"})
        with urllib.request.urlopen(request, timeout=_WAIT_S) as events:
            items = [json.loads(line[5:]) for line in events if line.startswith(b"data:")]
        return "".join(item.get("text", "") for item in items).encode()

    def keeps_writing(self) -> None:
        node = self._cluster.reader
        seen = len(until(lambda: node.written(self.job), _WAIT_S))
        until(lambda: len(node.written(self.job)) > seen, _WAIT_S)

    def finish(self) -> dict:
        """Let the job end, check that nothing of it was lost or doubled, and return its attempt."""
        node = self._cluster.reader
        self._gate.touch()
        succeeded(node, self.job)
        count, fence = node.call("GET", f"/jobs/{self.job}/output")
        assert fence == self._fence
        assert node.written(self.job) == b"***\n" + numbers(1, count)
        assert self._followed.result(_WAIT_S) == node.written(self.job)
        assert artifacts(node, self.job) == {"out/data": b"payload"}
        assert [start for start in node.starts() if start[0] == self.job] == [(self.job, 1)]
        (attempt,) = node.attempts(self.job)
        return attempt


class Takeover:
    """The short scenario. A test module subclasses it, and provides `cluster`."""

    def test_another_node_adopts_the_jobs_of_a_killed_holder(self, cluster):
        old = cluster.victim()
        node, witness = cluster.reader, Witness(cluster)
        doomed = node.run(f"trap 'echo tidy; exit 7' TERM; echo ready; {FOREVER}")
        node.await_line(doomed, b"ready")
        old.kill()
        old.kill_supervisor()
        node.call("POST", f"/jobs/{doomed}/cancel", {})
        new = cluster.holder(but=old)
        attempt = witness.finish()
        assert attempt["detail"] == f"adopted from node {old.data.name}"
        assert (node.ended(doomed)["state"], node.job(doomed)["exit_code"]) == ("cancelled", 7)
        assert {b"ready", b"tidy"} <= set(node.written(doomed).splitlines())
        told = cluster.takeovers()[-1]
        assert (told["name"], told["reason"], told["attempts"]) == (new.data.name, "lost", 2)
        old.start()
        succeeded(old, old.run("true"))
        assert cluster.holder() is new


class Handovers:
    """The longer scenarios."""

    def test_a_holder_that_restarts_loses_no_job(self, cluster):
        """It keeps the pool if it is back before the failure timeout, which depends on the load."""
        old = cluster.victim()
        witness = Witness(cluster)
        old.stop()
        old.start()
        witness.finish()

    def test_a_frozen_holder_does_no_harm_when_it_wakes(self, cluster):
        old = cluster.victim()
        node, early, late = cluster.reader, Witness(cluster), Witness(cluster)
        with _frozen(old.pid, old.pool_supervisor()):
            new = cluster.holder(but=old)
            early.finish()
            fresh = Witness(cluster)
        until(lambda: not any(old.data.glob("pools/*/spool/[!.]*")), _WAIT_S)
        succeeded(node, old.run("true"))
        late.finish()
        assert fresh.finish()["detail"] == ""
        assert cluster.holder() is new

    def test_a_drained_holder_hands_its_jobs_over_and_can_get_them_back(self, cluster):
        first = cluster.victim()
        witness, holder = Witness(cluster), first
        for _ in cluster.nodes:
            path = f"/nodes/{cluster.reader.call('GET', f'/pools/{POOL}')['holder']}"
            cluster.reader.call("POST", f"{path}/drain", {"mode": "requeue"})
            holder = cluster.holder(but=holder)
            cluster.reader.call("POST", f"{path}/uncordon", {})
            witness.keeps_writing()
        assert holder is first
        witness.finish()

    def test_an_attempt_that_waits_in_the_pool_gets_its_files_from_the_new_holder(self, cluster):
        old = cluster.victim()
        node, gate = cluster.reader, cluster.engine.shared / "room"
        large = {"resources": {"cpu": _CPUS * 0.7}}  # two don't fit
        blocker = node.run(f"echo ready; until [ -e {gate} ]; do sleep 0.1; done", **large)
        node.await_line(blocker, b"ready")
        files = [upload(node, {"data": b"late\n"})]
        job = node.run('cat data "$JOBD_INPUT"', files=files, input=7, **large)
        until(lambda: "cpu" in (node.job(job)["pool_wait"] or "").lower(), _WAIT_S)
        old.end()
        cluster.holder(but=old)
        gate.touch()
        assert node.written(succeeded(node, job)) == b"late\n7"
        old.start()

    def test_a_secret_that_was_deleted_does_not_reach_the_log_of_the_new_holder(self, cluster):
        old = cluster.victim()
        node, gate = cluster.reader, cluster.engine.shared / "deleted"
        node.put_secret("key", "not-for-the-log")
        script = f'echo "$KEY"; until [ -e {gate} ]; do sleep 0.1; done'
        job = node.run(script, environment={"KEY": {"secret": "key"}})
        node.await_line(job, b"***")
        node.call("DELETE", "/secrets/key")
        old.end()
        cluster.holder(but=old)
        gate.touch()
        succeeded(node, job)
        assert node.written(job) == b""
        assert b"secrets couldn't be masked" in node.written(job, "jobd")
        old.start()

    def test_jobs_survive_the_death_of_the_node_that_is_adopting_them(self, cluster):
        first = cluster.victim()
        ids = {n.call("GET", "/status")["node"]: n for n in cluster.nodes}
        line = sorted(ids, key=lambda id_: (id_ <= first.call("GET", "/status")["node"], id_))
        second, cluster.reader = ids[line[0]], ids[line[1]]
        witness, before = Witness(cluster), len(cluster.takeovers())
        first.kill()
        first.kill_supervisor()
        until(lambda: len(cluster.takeovers()) > before, _WAIT_S)
        second.kill()
        second.kill_supervisor()
        first.start()
        cluster.holder(but=second)
        witness.finish()
        second.start()

    def test_nothing_is_left_behind(self, cluster):
        cluster.assert_nothing_is_left()


@contextmanager
def _frozen(*pids: int) -> Iterator[None]:
    try:
        for pid in pids:
            os.kill(pid, signal.SIGSTOP)
        yield
    finally:
        for pid in pids:
            os.kill(pid, signal.SIGCONT)
