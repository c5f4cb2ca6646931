"""A Ray pool beside plain Ray jobs and local commands, and under kills.

Run: scripts/bench pools [--jobs N] [--kills N]. It starts its own Ray cluster with 16 CPUs
(scripts/ray: root), which shares this machine's cores with the node.
"""

from __future__ import annotations

import argparse
import statistics
import tempfile
import time
from pathlib import Path
from typing import Any

from tests.bench.load import drained, latencies_s, submit_batches
from tests.bench.processes import cpu_s, rss_mib
from tests.bench.report import Report
from tests.environments.pools import ray_app
from tests.environments.pools.campaign import FAULTS, Campaign
from tests.environments.pools.engine import started
from tests.environments.pools.pool_node import POOL, PoolNode, pool_node
from tests.environments.pools.ray_engine import Ray
from tests.integration.node_process import until

_LOCAL = {"name": "bench", "type": "command", "cmd": "true"}
_POOLED = _LOCAL | {"placement": {"pool": POOL}}
_HELD, _RUNNING = 1000, 16
_RAY_JOBS = 8
_LATENCIES = 300


def _batch(node: PoolNode, spec: dict[str, Any], jobs: int) -> tuple[float, float]:
    """Return the jobs per second, and the node's CPU seconds per job."""
    before = node.call("GET", "/status")["jobs"].get("succeeded", 0)
    began, cpu_before_s = time.perf_counter(), cpu_s([node.pid])
    submit_batches(node, spec, jobs)
    drained(node)
    took_s, used_s = time.perf_counter() - began, cpu_s([node.pid]) - cpu_before_s
    assert node.call("GET", "/status")["jobs"]["succeeded"] == before + jobs
    return jobs / took_s, used_s / jobs


def _ray_jobs_per_s(ray: Ray) -> float:
    """Return the rate of commands that are each submitted as a Ray job, all at once."""
    began = time.perf_counter()
    made = [ray.api("/api/jobs/", {"entrypoint": "true"}) for _ in range(_RAY_JOBS)]
    for path in [f"/api/jobs/{each['submission_id']}" for each in made]:
        until(lambda path=path: ray.api(path)["status"] == "SUCCEEDED", 300)
    return _RAY_JOBS / (time.perf_counter() - began)


def rates(report: Report, node: PoolNode, ray: Ray, jobs: int) -> None:
    """Compare `true` in the pool with `true` as a Ray job, and with a local command."""
    for spec in (_LOCAL, _POOLED):  # start Ray's workers and the job supervisor
        _batch(node, spec, 500)
    (_, local_cpu_s), (rate, pooled_cpu_s) = (
        _batch(node, each, jobs) for each in (_LOCAL, _POOLED)
    )
    alone_s = statistics.median(latencies_s(node, _POOLED, 30))
    plain_rate = _ray_jobs_per_s(ray)
    report.add("pool: rate", rate, "jobs/s")
    report.add("pool: one job at a time, p50", alone_s * 1e3, "ms")
    report.add("one Ray job each: rate", plain_rate, "jobs/s")
    report.add("pool / one Ray job each", rate / plain_rate, "x", at_least=10)
    report.add("node's CPU for a job in the pool", pooled_cpu_s * 1e3, "ms")
    report.add("node's CPU for a local command", local_cpu_s * 1e3, "ms")
    report.add("node's CPU: pool / local", pooled_cpu_s / local_cpu_s, "x", at_most=1.5)


def maps(report: Report, node: PoolNode) -> None:
    """Map a function that loads a model once per process, and a function that needs the width."""
    with node.client() as client:
        began = time.perf_counter()
        loads = {load for _, load in ray_app.predict.options(client=client).map(range(60))}
        report.add("map of 60 items: loads of a 3 s model", len(loads), at_most=6)
        report.add("map of 60 items", time.perf_counter() - began, "s")
        began = time.perf_counter()
        list(ray_app.nap.options(client=client).map([2.0] * 100))
        report.add("map of 100 items of 2 s", time.perf_counter() - began, "s")


def held(report: Report, node: PoolNode) -> None:
    """Measure local jobs while many attempts are in the pool, and before and after that."""

    def counts() -> tuple[int, int]:
        pool = node.call("GET", f"/pools/{POOL}")
        return pool["running"], pool["waiting"]

    def local_p50_s() -> float:
        time.sleep(3)  # Ray starts and ends worker processes on the same cores
        return statistics.median(latencies_s(node, _LOCAL, _LATENCIES))

    before_s, began = local_p50_s(), time.perf_counter()
    sleeper = _POOLED | {"cmd": "sleep", "args": ["600"]}
    made = [node.call("POST", "/jobs/batch", {"jobs": [sleeper] * (_HELD // 2)}) for _ in range(2)]
    until(lambda: sum(counts()) == _HELD, 300)
    report.add(f"handing over {_HELD:,} attempts", time.perf_counter() - began, "s")
    until(lambda: counts() == (_RUNNING, _HELD - _RUNNING), 300)
    during_s = local_p50_s()
    report.add("the pool's job supervisor meanwhile", rss_mib(node.pool_supervisor())[0], "MiB")
    for job in reversed([job for batch in made for job in batch["items"]]):
        node.call("POST", f"/jobs/{job['id']}/cancel", {})
    drained(node)
    without_s = statistics.mean((before_s, local_p50_s()))
    report.add("local jobs: p50 with an empty pool", without_s * 1e3, "ms")
    report.add(f"local jobs: p50 with {_HELD:,} held, {_RUNNING} running", during_s * 1e3, "ms")
    report.add("local jobs: held / empty", during_s / without_s, "x", at_most=1.2)


def kills(report: Report, node: PoolNode, count: int) -> None:
    """Run mixed jobs while the node, its job supervisor and the link are killed."""
    campaign = Campaign(node, seed=1)
    campaign.run(count, count, {name: FAULTS[name] for name in FAULTS if name != "worker"})
    report.add("kills of node, job supervisor or link", campaign.faults.total(), **campaign.faults)
    report.add("attempts lost by them, and retried", campaign.lost.total(), **campaign.lost)
    what = "attempts run twice, wrong logs, leftovers"
    report.add(what, len(campaign.wrong), at_most=0, wrong=campaign.wrong)


def main() -> None:
    """Start Ray and a node, and measure."""
    parser = argparse.ArgumentParser(prog="scripts/bench pools", description=__doc__)
    parser.add_argument("--jobs", type=int, default=1000, help="for the rate; a multiple of 500")
    parser.add_argument("--kills", type=int, default=100, help="0 leaves them out")
    asked = parser.parse_args()
    ray = Ray(cpus=_RUNNING - 2)  # its worker has the other two
    with (
        tempfile.TemporaryDirectory() as name,
        started(ray),
        pool_node(Path(name, "data"), ray, ahead=_HELD) as node,
    ):
        report = Report("pools", Path(name))
        rates(report, node, ray, asked.jobs)
        maps(report, node)
        held(report, node)
        if asked.kills:
            kills(report, node, asked.kills)
        report.keep()


if __name__ == "__main__":
    main()
