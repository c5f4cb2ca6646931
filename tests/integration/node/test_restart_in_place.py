"""A worker restarts in place after each long absence, so its earlier state must be freed."""

import os
import signal

import pytest

from tests.integration.node_process import NodeProcess, until

pytestmark = [pytest.mark.real_starts, pytest.mark.thorough]

# The first node acts as if a snapshot had arrived. The second skips ahead in small steps, so that
# each expired deadline has been handled before the collection.
_PROGRAM = """
import asyncio, sys, time, urllib.request, weakref
from jobd.node import boot

sys.modules["uvloop"] = None  # its timers don't use `time.monotonic`

async def restart(config, directory, node, http, metrics):
    for url in (f"http://{http}/healthz", f"http://{metrics}/metrics"):
        (await asyncio.to_thread(urllib.request.urlopen, url)).close()
    boot._announce = skip
    weakref.finalize(node, print, "the first node is freed", file=sys.stderr).atexit = False
    node.host.call_later(100, id, node)
    node.arrived.set_result(None)

async def skip(*arguments):
    for seconds in range(0, 200, 5):
        time.monotonic = lambda: time.perf_counter() + seconds
        await asyncio.sleep(0.05)

boot._announce = restart
"""


def test_a_stopped_node_that_is_still_in_use_is_freed_later(tmp_path):
    node = NodeProcess(tmp_path / "data")
    node.patch(_PROGRAM)
    try:
        node.launch()
        until(lambda: "the first node is freed" in node.log())
    finally:
        node.end()


def test_the_stopped_node_is_freed_before_the_ports_open(tmp_path):
    node = NodeProcess(tmp_path / "data")
    node.program = ("-m", "tests.bench.timed_node")
    try:
        node.start().ended(node.submit(cmd="true", tasks=2))
        for restarts in 1, 2, 3:  # a thread may still be at work, but a leak shows every time
            os.kill(node.pid, signal.SIGUSR2)
            until(lambda starts=restarts + 1: node.log().count(" serves http") == starts)
            if node.log().count("still in use") < restarts:
                break
        else:
            pytest.fail("the stopped node was never freed in time")
        assert "collection of" in node.log()
    finally:
        node.end()
