"""The workloads of the headline figures, under the names of their parts in `headline_parts`.

At each `yield`, a part waits for the other installation. For every figure, less is better.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Iterator
from typing import Final

from tests.bench import bench_idle, bench_restart
from tests.bench.consensus.failover import kill
from tests.bench.consensus.jobs import TRUE
from tests.bench.driver import Driver, record_history
from tests.bench.load import latencies_s, submit_batches
from tests.bench.peer.drive import Timing
from tests.bench.processes import cpu_s, pss_mib
from tests.bench.python.full_node import fill
from tests.bench.python.workloads import EMPTY, for_jobd, padded
from tests.bench.regressions.side import Side
from tests.bench.topics.records import VALUE, client_of
from tests.integration.containers.engines import Docker
from tests.integration.node_process import NodeProcess

Figures = dict[str, float]
Part = Callable[[Side], Iterator[Figures]]
_BURSTS: Final = 4  # in a round; they are short, so that neither installation runs alone for long


def _record(nodes: Iterable[NodeProcess]) -> None:
    for node in nodes:
        record_history(node)


def _costs(side: Side, title: str, client: Driver, count: int) -> Iterator[Figures]:
    """Measure the elapsed time and the CPU time of an operation, in bursts of `count`."""
    nodes = side.nodes
    client.run(count)
    _record(nodes)
    yield {}
    bursts = _BURSTS * side.asked.rounds
    before_s = cpu_s(client.pids())
    yield {}
    for _ in range(bursts):
        yield {f"{title}, elapsed ms": 1e3 * client.run(count).wall_s / count}
    _record(nodes)
    spent_s = cpu_s(client.pids()) - before_s
    yield {f"{title}, CPU ms": 1e3 * spent_s / (bursts * count)}


def _orchestrators(side: Side) -> Iterator[Figures]:
    side.node()
    client = side.client("ledger_jobs", "jobd_shell", str(side.directory / "ledger"))

    def one_by_one(count: int) -> Timing:
        return Timing(sum(client.run(1).wall_s for _ in range(count)))

    yield from _costs(side, "one shell job", client._replace(run=one_by_one), 10)
    yield from _costs(side, "shell job of eight", client, 32)
    yield {"after these jobs, MiB": sum(map(pss_mib, side.pids()))}


def _start(side: Side) -> Iterator[Figures]:
    side.node()
    client = side.client("jobd_loads", "jobctl", "run", "--", "true")
    yield from _costs(side, "jobctl run", client, 1)


def _python(side: Side) -> Iterator[Figures]:
    node = side.node()
    (side.directory / "tasks.py").write_text(for_jobd(padded(EMPTY, 20)))
    side.client("drive", "jobd", "tasks").run(1)
    fill(node)
    yield from _costs(side, "empty call", side.client("drive", "jobd", "tasks"), 48)
    yield from _costs(side, "lone call", side.client("drive", "jobd", "tasks", "--alone"), 20)
    yield from _costs(side, "true", side.client("drive", "jobd-command", TRUE["cmd"]), 48)


def _fan_out(side: Side) -> Iterator[Figures]:
    side.node()
    client = side.client("fan_outs", "files", str(side.directory / "ledger"))
    yield from _costs(side, "task with files", client, 64)


def _nodes(side: Side) -> Iterator[Figures]:
    node = side.node()
    client = Driver(lambda count: Timing(sum(latencies_s(node, TRUE, count))), side.pids)
    yield from _costs(side, "one job over HTTP", client, 20)


def _shell(side: Side) -> Iterator[Figures]:
    """This is no headline figure. It shows the price of Bash, which runs `shell` since 0.10.0."""
    node, spec = side.node(), {"name": "line", "type": "command", "shell": "true"}
    client = Driver(lambda count: Timing(sum(latencies_s(node, spec, count))), side.pids)
    yield from _costs(side, "one shell line", client, 20)


def _restart(side: Side) -> Iterator[Figures]:
    node, queued = side.node(), side.asked.queued
    submit_batches(node, bench_restart.SPEC, queued)
    bench_restart.ready_s(node, queued)
    yield {}
    for _ in range(side.asked.rounds):
        took_s = bench_restart.ready_s(node, queued)
        yield {"restart, elapsed s": took_s, "restart, CPU s": cpu_s([node.pid])}


def _streams(side: Side) -> Iterator[Figures]:
    node = side.node()
    with client_of(node) as admin:
        admin.streams.create("bench")
    client = side.client("jobd_loads", "publish", "bench", VALUE.decode())
    yield from _costs(side, "record", client, 15_000)


def _writes(side: Side) -> Iterator[Figures]:
    nodes = side.cluster().nodes
    addresses = [node.at["cluster"] for node in nodes]
    client = side.client("jobd_loads", "put", VALUE.decode(), *addresses)
    yield from _costs(side, "write", client, 320)


def _failover(side: Side) -> Iterator[Figures]:
    cluster = side.cluster()
    for number in range(side.asked.rounds):
        cluster.recover()
        yield {}
        pause_s, again_s = kill(cluster, cluster.nodes[number % 3], side.directory)
        yield {"pause of writes, s": pause_s, "until a job runs elsewhere, s": again_s}


def _idle(side: Side) -> Iterator[Figures]:
    engine = Docker(side.directory / "engine")
    side.callback(engine.stop)
    engine.start()
    bench_idle.use(side.node(engine.environment))
    time.sleep(60 * bench_idle.MINUTES)
    yield {}
    yield {"idle node, MiB": sum(map(pss_mib, side.pids()))}


PARTS: Final[dict[str, Part]] = {
    "orchestrators": _orchestrators,
    "start": _start,
    "python": _python,
    "fan_out": _fan_out,
    "nodes": _nodes,
    "shell": _shell,
    "restart": _restart,
    "streams": _streams,
    "writes": _writes,
}
WAITING_PARTS: Final[dict[str, Part]] = {"failover": _failover, "idle": _idle}
