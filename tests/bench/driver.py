"""Run the client of a system in a process of its own, and measure rounds of calls."""

from __future__ import annotations

import subprocess
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from typing import Final, NamedTuple

from tests.bench.peer.drive import Timing
from tests.bench.processes import cpu_s, tree

HISTORY_DELAY_S: Final = 1.2  # until a node has recorded its finished jobs


class Cost(NamedTuple):
    """Seconds for each call: by the clock, of CPU in all processes, and of CPU to submit it."""

    wall_s: float
    cpu_s: float
    submit_s: float


class Driver(NamedTuple):
    """`pids` returns the client and the servers. Their work continues for `delay_s`."""

    run: Callable[[int], Timing]
    pids: Callable[[], Iterable[int]]
    delay_s: float = 0.0

    def measure(self, count: int) -> Cost:
        """Run a round."""
        before = cpu_s(self.pids())
        wall_s, submit_s = self.run(count)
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
