"""How long heartbeats wait while actors return arrays over a slow connection.

Run as root: scripts/bench heartbeats [--seconds S] [--actors N]. A voter, a worker that accepts no
connections and the caller share a loopback of 20 Mbit/s, whose queue holds 50 ms as a home router's
does. The voter asks the worker for a report ten times a second, on the channel of the heartbeats.
The arrays have 10 MB each, and go through tunnels, or over the nodes' link if the voter has no
public listener.
"""

from __future__ import annotations

import argparse
import os
import statistics
import subprocess
import time
from pathlib import Path

import numpy as np

import actors
from actors.user import process
from tests.bench.namespaces import check_inside, run_inside
from tests.bench.report import Report
from tests.integration.node_process import NodeProcess
from tests.integration.service.three_machines import throttled
from tests.integration.tunnels.forwards import voter_and_worker


@actors.remote(placement={"node": "pc"})
class Source:
    def array(self, size: int) -> np.ndarray:
        return np.random.default_rng(0).random(size // 8)


def _probe(report: Report, name: str, voter: NodeProcess, seconds: float) -> None:
    trips_ms, silences_ms, end_s = [], [], time.monotonic() + seconds
    while (began_s := time.monotonic()) < end_s:
        voter.call("GET", "/actors/gpus?node=pc")
        trips_ms.append((time.monotonic() - began_s) * 1000)
        silences_ms += [node["heard_ms"] for node in voter.call("GET", "/nodes")["items"]]
        time.sleep(0.1)
    report.add(f"{name}: median request", statistics.median(trips_ms), "ms")
    report.add(f"{name}: slowest request", max(trips_ms), "ms")
    report.add(f"{name}: longest silence of the worker", max(silences_ms), "ms")


def _measure(report: Report, way: str, voter: NodeProcess, asked: argparse.Namespace) -> None:
    sources = [Source.remote() for _ in range(asked.actors)]
    actors.get([source.array.remote(8) for source in sources], timeout=120)
    with throttled((), "lo", "20mbit"):
        _probe(report, f"{way}, idle", voter, asked.seconds)
        arrays = [source.array.remote(10_000_000) for source in sources for _ in range(10)]
        _probe(report, f"{way}, arrays", voter, asked.seconds)
        assert not all(array.done for array in arrays), "the link wasn't busy until the end"
    actors.get(arrays, timeout=120)
    process.end()


def main() -> None:
    """Measure both ways."""
    parser = argparse.ArgumentParser(prog="scripts/bench heartbeats", description=__doc__)
    parser.add_argument("--seconds", type=float, default=15)
    parser.add_argument("--actors", type=int, default=3)
    parser.add_argument("--inside", type=Path, help=argparse.SUPPRESS)
    if (asked := parser.parse_args()).inside is None:
        run_inside("tests.bench.bench_heartbeats", None)
    check_inside()
    subprocess.run(["ip", "link", "set", "lo", "mtu", "1500", "gso_max_segs", "1"], check=True)
    report = Report("heartbeats", asked.inside)
    with voter_and_worker(asked.inside) as (voter, _):
        os.environ["JOBD_DATA"] = str(voter.data)
        _measure(report, "tunnels", voter, asked)
        voter.kill()
        del voter.environment["JOBD_CFG_HTTP__PUBLIC"]
        _measure(report, "link", voter.start(), asked)
    report.keep()


if __name__ == "__main__":
    main()
