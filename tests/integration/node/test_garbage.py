"""A quiet node and its other processes return their garbage to the operating system."""

import os
import re
import subprocess
import sys

import pytest

from actors.limits import SEGMENT_BYTES
from tests.bench.processes import rss_mib
from tests.integration.node_process import NodeProcess, running, until

pytestmark = pytest.mark.real_starts

# Each day leaves 50 MiB in a cycle of the oldest generation, between blocks that stay in use.
_PROGRAM = """
import asyncio, gc, os, sys, time
from jobd.node import boot
from tests.bench.processes import rss_mib

sys.modules["uvloop"] = None  # its timers don't use `time.monotonic`

async def live(*arguments):
    for day in (1, 2):
        cycle = [b"x" * size for size in [2**16] * 800]
        kept = cycle[::50] + cycle[-1:]
        cycle.append(cycle)
        gc.collect()
        del cycle
        before, _ = rss_mib(os.getpid())
        time.monotonic = lambda: time.perf_counter() + day * 86_400
        await asyncio.sleep(0.01)
        print(f"day {day} freed {before - rss_mib(os.getpid())[0]:.0f} MiB", file=sys.stderr)

boot._announce = live
"""


def test_garbage_is_freed_every_day(tmp_path):
    node = NodeProcess(tmp_path / "data")
    node.patch(_PROGRAM)
    try:
        node.launch()
        until(lambda: "day 2 freed" in node.log())
        assert min(map(int, re.findall(r"freed (\S+) MiB", node.log()))) > 30
    finally:
        node.end()


@pytest.mark.thorough
def test_a_restart_returns_the_memory_in_which_it_read_the_log(tmp_path):
    with running(tmp_path / "data") as node:
        new_mib, _ = rss_mib(node.pid)
        node.stop()
        restarted_mib, _ = rss_mib(node.start().pid)
    assert restarted_mib - new_mib < SEGMENT_BYTES / 2**20 / 2


_SHORT_DAY = """
import os, pathlib
from actors import garbage
garbage.COLLECT_EVERY_S, garbage.collect = 0.01, lambda: os._exit(42)
"""
_PROCESSES = {
    "history": "from jobd.node.wiring.history import main; main()",
    "supervisor": "from actors.runners.job_supervisor.__main__ import serve\n"
    "serve(pathlib.Path.cwd(), linger_s=0.5)",
}


@pytest.mark.thorough
@pytest.mark.parametrize("name", _PROCESSES)
def test_the_other_processes_collect_every_day(tmp_path, name):
    options = f"--run . --data . --node {os.getpid()} --number 1 --keep-days 1".split()
    command = [sys.executable, "-c", _SHORT_DAY + _PROCESSES[name], *options]
    assert subprocess.run(command, cwd=tmp_path, timeout=60, check=False).returncode == 42
