"""Run the client of a system in a process of its own, and measure rounds of calls."""

from __future__ import annotations

import subprocess
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from typing import NamedTuple

from tests.bench.peer.drive import Timing
from tests.bench.processes import cpu_s, tree
from tests.integration.node_process import NodeProcess


def record_history(node: NodeProcess) -> None:
    """Have a node record its finished jobs now, as it does before any query."""
    node.call("POST", "/query", {"sql": "select 1"})


class Cost(NamedTuple):
    """Seconds for each call: by the clock, of CPU in all processes, and of CPU to submit it."""

    wall_s: float
    cpu_s: float
    submit_s: float


class Driver(NamedTuple):
    """`pids` returns the client and the servers.

    After a round, `record` makes them do the work that they have deferred. Their work then
    continues for `delay_s`.
    """

    run: Callable[[int], Timing]
    pids: Callable[[], Iterable[int]]
    delay_s: float = 0.0
    record: Callable[[], None] = lambda: None

    def measure(self, count: int) -> Cost:
        """Run a round."""
        before = cpu_s(self.pids())
        wall_s, submit_s = self.run(count)
        self.record()
        time.sleep(self.delay_s)
        return Cost(wall_s / count, (cpu_s(self.pids()) - before) / count, submit_s / count)


@contextmanager
def driver(
    command: list[str], environment: Mapping[str, str], servers: Callable[[], Iterable[int]]
) -> Iterator[Driver]:
    """Run a program that behaves like `peer/drive.py`. The descendants of `servers` count too."""
    pipe = subprocess.PIPE
    with subprocess.Popen(command, stdin=pipe, stdout=pipe, env=environment, text=True) as client:

        def run(count: int) -> Timing:
            assert client.stdout is not None
            print(count, file=client.stdin, flush=True)
            line = client.stdout.readline()
            assert line, f"the client failed: {command}"
            return Timing(*map(float, line.split()))

        try:
            yield Driver(run, lambda: {p for root in (client.pid, *servers()) for p in tree(root)})
        except BaseException:
            client.kill()
            raise
