"""Servers on demand: cold starts, warm requests, the handover of a GPU, and races with idle stops.

Run: scripts/bench servers [RACES].

Requests enter at a voter and reach a worker through TLS, as in the three-machine setup, but over
loopback. The GPU is the stand-in for NVIDIA's library, so this needs a C compiler.
"""

from __future__ import annotations

import http.client
import os
import random
import statistics
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, suppress
from pathlib import Path

from jobd.dev.free_port import free_port
from tests.bench.report import Report
from tests.integration.access.conftest import public_node
from tests.integration.node_process import NodeProcess, until
from tests.integration.servers import web
from tests.integration.servers.servers import Server
from tests.integration.tunnels.forwards import on_machine
from tests.support.jobctl import MODULE, Jobctl
from tests.support.nvml.machine import RTX_4090, Machine

_STARTS = 10
_RACES = 1_000
_RACERS = 10


def _ms(work: Callable[[], object]) -> float:
    began = time.monotonic()
    work()
    return (time.monotonic() - began) * 1000


def _start_by_hand() -> None:
    port = free_port()
    environment = os.environ | {"JOBD_PORT": str(port), "JOBD_JOB_ID": ""}
    with subprocess.Popen([sys.executable, "-IS", web.__file__], env=environment) as server:
        while True:
            with suppress(OSError), closing(http.client.HTTPConnection("127.0.0.1", port)) as to:
                to.request("GET", "/echo")
                to.getresponse().read()
                break
            time.sleep(0.002)
        server.kill()


def _measure(report: Report, cloud: NodeProcess) -> None:
    server = Server(cloud, "model").define(resources={"gpu": {"memory": "8GiB"}})
    added = []
    for _ in range(_STARTS):
        added.append(_ms(server.warm) - _ms(_start_by_hand))
        cloud.call("POST", f"/jobs/{server.shown['job']}/cancel")
        cloud.ended(server.shown["job"])
    report.add(
        "added to a cold start, median", statistics.median(added), "ms", at_most=1000, signed=True
    )
    report.add("added to a cold start, worst", max(added), "ms", at_most=1000, signed=True)
    warm = statistics.median(_ms(server.warm) for _ in range(50))
    report.add("a request to a running server, median", warm, "ms")
    train = _ms(lambda: cloud.ended(cloud.submit(shell="true", resources={"gpu": 1})))
    report.add("a job gets the GPU after the last request", train / 1000, "s", at_most=15)
    server.delete()


def _race(server: Server, races: int) -> Counter[str]:
    """Send each request when the server has just been idle for long enough."""
    server.define(serve={"idle": "1s"}, placement={"node": "pc"})
    outcomes, job_id, pause_s = Counter[str](), server.warm(), 1.1
    for _ in range(races):
        time.sleep(pause_s + random.uniform(-0.02, 0.02))
        response = server.request("GET", "/echo")
        if response.status != 200:
            print(response.body.decode(), file=sys.stderr)
            outcomes["failed"] += 1
            continue
        is_first, job_id = response.json["job"] == job_id, response.json["job"]
        outcomes["request" if is_first else "stop"] += 1
        pause_s += 0.02 if is_first else -0.02  # towards the moment at which either may win
    server.delete()
    return outcomes


def _measure_races(report: Report, cloud: NodeProcess, races: int) -> None:
    with ThreadPoolExecutor(_RACERS) as pool:
        servers = [Server(cloud, f"racer-{number}") for number in range(_RACERS)]
        outcomes = sum(pool.map(_race, servers, [races // _RACERS] * _RACERS), Counter[str]())
    report.add("races that the request won", outcomes["request"])
    report.add("races that the idle stop won", outcomes["stop"])
    report.add(f"failed requests in {races:,} races", outcomes["failed"], at_most=0)


def main() -> None:
    with tempfile.TemporaryDirectory() as name, ExitStack() as stack:
        folder = Path(name)
        machine = Machine(folder)
        machine.set(RTX_4090)
        cloud = on_machine(public_node(folder / "cloud"), "cloud")
        stack.callback(cloud.end)
        cloud.start()
        invite = Jobctl(cloud.data, program=MODULE)("invite", "--node", code=0).text.strip()
        flags = ("--name=pc", f"--slots={_RACERS}", "--stop-jobs", "--join", invite)
        pc = on_machine(NodeProcess(folder / "pc", *flags), "pc")
        pc.environment |= machine.environment
        stack.callback(pc.end)
        pc.start()
        until(lambda: cloud.call("GET", "/gpus")["items"])
        report = Report("servers", folder)
        _measure(report, cloud)
        _measure_races(report, cloud, int(sys.argv[1]) if sys.argv[1:] else _RACES)
        report.keep()


if __name__ == "__main__":
    main()
