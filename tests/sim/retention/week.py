"""A pipeline fails, and is rerun at each node after eight days of other jobs and of restarts.

    python -m tests.sim.retention.week [JOBS]        # 200,000 by default

Each node has its own index of finished records, and the nodes evict in a random order.
"""

from __future__ import annotations

import random
import sys

from actors import limits
from actors.core import dag
from actors.core.dag.reuses import Reuses
from actors.core.retention.artifacts import expire
from actors.core.retention.finished import KINDS, PREFIXES, Finished
from actors.model import keys
from tests.unit.jobs.file_sets import A, leave
from tests.unit.pipelines.world import JOB, World

_HOURS = 8 * 24
_STEPS = {
    "fetch": JOB | {"artifacts": ["data"]},
    "train": JOB | {"files": [{"step": "fetch"}]},
    "report": JOB | {"needs": ["train"]},
}


class Node:
    """What a node derives from the store. A restart is a new Node."""

    def __init__(self, world: World) -> None:
        self._world, self._cursor = world, world.state.revision
        self.finished = Finished(world.state)

    def work(self) -> None:
        world = self._world
        while True:
            for change in world.state.changes(self._cursor, sys.maxsize):
                if change.key.startswith(PREFIXES):
                    self.finished.update(change.key)
            self._cursor = world.state.revision
            is_busy = self.finished.advance(world.now, 256)
            if txn := next(filter(None, map(self._eviction, KINDS)), None):
                world.commit(txn)
            elif not is_busy:
                break
        for key, _ in list(world.state.scan(keys.ARTIFACTS)):
            if txn := expire(world.state, key, Reuses(), self._cursor, world.now):
                world.commit(txn)

    def _eviction(self, kind: str):
        ids = [keys.last(key) for key in self.finished.leaving(kind, 128)]
        return self.finished.evict(kind, ids, self._world.now)


def live(jobs: int, seed: int = 0) -> int:
    """Run the simulation, and return the largest number of jobs that the store had."""
    rng, world, most = random.Random(seed), World(_STEPS), 0
    world.go_on()
    leave(world, world.step("fetch").job, A)
    world.go_on()
    world.end_job("train", "failed")
    world.go_on()
    failed, nodes = world.run_id, [Node(world) for _ in range(3)]
    for hour in range(_HOURS):
        for number in range(hour, jobs, _HOURS):
            kinds = (("broken", "failed"), ("poll", "succeeded"), (f"j{number}", "succeeded"))
            name, outcome = rng.choice(kinds)
            world.finish(world.claim(world.accept(name=name)), outcome)
        world.now += 3_600_000
        if hour % 24 == 23:
            nodes[hour // 24 % 3] = Node(world)
        for node in rng.sample(nodes, 3):
            node.work()
            assert node.finished.used_bytes <= limits.KEPT_BYTES
        most = max(most, world.state.count("job"))
    for node in nodes:
        assert node.finished.used_bytes > 0.9 * limits.KEPT_BYTES, "the nodes evicted too much"
        _rerun(world, failed, node)
    return most


def _rerun(world: World, failed: str, node: Node) -> None:
    world.run_id = world.new_id()
    world.commit(
        dag.rerun(world.state, failed, run_id=world.run_id, since="failed", now_ms=world.now)
    )
    for name in ("train", "report"):
        node.work()
        world.go_on()
        world.end_job(name)
    world.go_on()
    assert [name for name in _STEPS if not world.step(name).reused] == ["train", "report"]
    assert world.state.get(keys.spec(world.step("train").job)).record.files[0].set == A
    assert world.state.get(keys.run(world.run_id)).record.state == "succeeded"


if __name__ == "__main__":
    most = live(int(sys.argv[1]) if sys.argv[1:] else 200_000)
    sys.stdout.write(f"the store had at most {most} jobs\n")
