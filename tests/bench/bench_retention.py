"""The cost of a full budget of kept records: `scripts/bench retention [jobs|runs|tasks]...`.

A stopped node's state gets a little more than the budget. The node then starts, evicts the surplus,
and runs jobs and serves lists until its controllers have made a reconcile pass. Finally, it
restarts in place, and must free the stopped node before its ports open again.

In the published run, no turn of the event loop took over 12 ms of CPU time while ports were open.
"""

from __future__ import annotations

import os
import re
import signal
import sys
import tempfile
import time
from contextlib import closing
from pathlib import Path

from actors import limits
from actors.backends.replica.state_sqlite import SqliteStateStore
from actors.core.disk.ports import Row
from actors.core.retention.unit import RECORD_BYTES
from actors.core.store.state import State
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import encode
from actors.model.job import Task
from tests.bench.processes import rss_mib
from tests.bench.report import Report
from tests.integration.node_process import NodeProcess, until
from tests.unit.pipelines.world import JOB, World

_KINDS = ("definition", "job", "output", "run", "spec", "step", "task")
_STEPS = "abcdef"
_WATCHED_S = 45


def _job(world: World) -> str:
    argv = ("python", "train.py", f"--seed={world.minted}")
    job_id = world.accept(name=f"train-{world.minted}", argv=argv, labels={"team": "vision"})
    world.finish(world.claim(job_id), "succeeded")
    return job_id


def _run(world: World) -> None:
    if world.step("a") is not None:
        world.begin()
    world.go_on()
    for name in _STEPS:
        world.end_job(name, output='{"rows":1000}')
    world.go_on()


def _fan_out(world: World) -> None:
    last = world.job(_job(world)).last
    task = encode(Task(state="succeeded", since_ms=world.now, n=1, last=last))
    job_id = world.accept(tasks=limits.TASKS)
    world.commit(Txn((), tuple((keys.task(job_id, i), task) for i in range(limits.TASKS))))
    world.put_job(job_id, state="succeeded")


class _Yesterday(World):
    def begin(self, given=None) -> None:
        self.now = int(time.time() - 24 * 3600) * 1000
        super().begin(given)


_MAKERS = {"jobs": _job, "runs": _run, "tasks": _fan_out}


def _fill(data: Path, what: str) -> None:
    world = _Yesterday(dict.fromkeys(_STEPS, JOB))
    state = world.state
    _run(world)
    while len(state) * RECORD_BYTES + sum(map(state.size_bytes, _KINDS)) < limits.KEPT_BYTES * 1.05:
        _MAKERS[what](world)
    store(data, state)


def store(data: Path, state: State) -> None:
    """Add the jobs and runs of a state to the data directory of a stopped node."""
    with closing(SqliteStateStore.open(data / "state.sqlite")) as image:
        stored = image.load()
        image.write(
            [Row(key, *state.raw(key)) for kind in _KINDS for key, _ in state.scan(f"{kind}/")],
            applied_index=stored.applied_index,
            revision=max(stored.revision, state.revision),
            sessions=stored.sessions,
            position=stored.position,
        )
        image.flush()


def _watch(node: NodeProcess, seconds: float) -> float:
    """Use a node for a while, and return its peak memory in MiB."""
    end_s = time.monotonic() + seconds
    while time.monotonic() < end_s:
        node.ended(node.submit(cmd="true"))
        for path in ("/jobs?state=failed", "/runs", "/jobs/summary"):
            node.call("GET", path)
        time.sleep(3)
    return rss_mib(node.pid)[1]


def _longest_ms(name: str, log: str) -> float:
    return max(map(float, re.findall(rf"{name} of ([\d.]+) ms", log)), default=0.0)


def _measure(report: Report, node: NodeProcess, what: str) -> None:
    node.program = ("-m", "tests.bench.timed_node")
    empty_mib = _watch(node.start(), 4)
    node.stop()
    _fill(node.data, what)
    stopped = len(node.log())
    node.start()
    report.add(
        f"{what}: more memory",
        _watch(node, _WATCHED_S) - empty_mib,
        "MiB",
        at_most=150,
        signed=True,
    )
    log = node.log()[stopped:]
    report.add(f"{what}: recovery from disk", _longest_ms("recovery", log), "ms")
    report.add(f"{what}: start of the actors", _longest_ms("spawning", log), "ms", at_most=50)
    report.add(f"{what}: longest turn with open ports", _longest_ms("turn", log), "ms", at_most=50)
    report.add(f"{what}: jobs in the store", sum(node.call("GET", "/status")["jobs"].values()))
    stopped = len(node.log())
    os.kill(node.pid, signal.SIGUSR2)
    until(lambda: " serves http" in node.log()[stopped:] and node._ready())
    _watch(node, 9)
    log = node.log()[stopped:]
    report.add(f"{what}: collection with closed ports", _longest_ms("collection", log), "ms")
    report.add(f"{what}: postponed collections", log.count("still in use"), at_most=0)
    report.add(f"{what}: longest turn after a restart", _longest_ms("turn", log), "ms", at_most=50)


def main() -> None:
    with tempfile.TemporaryDirectory(prefix="jobd-bench-") as place:
        report = Report("retention", Path(place))
        for what in sys.argv[1:] or _MAKERS:
            node = NodeProcess(Path(place) / what)
            try:
                _measure(report, node, what)
            finally:
                node.end()
        report.keep()


if __name__ == "__main__":
    main()
