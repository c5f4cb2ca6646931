"""A backlog under one rate limit: three JobD nodes beside three Celery workers.

Run: scripts/bench rates [--max N] [--per SECONDS] [--windows N]. Celery documents its `rate_limit`
as a limit for each worker. Each job reads the clock itself, as the API that it calls would. JobD
limits claims, and the delay from a claim to the job's code varies, so both times are reported.
"""

from __future__ import annotations

import argparse
import statistics
import subprocess
import sys
import tempfile
from bisect import bisect_left
from contextlib import ExitStack
from datetime import datetime
from pathlib import Path

from tests.bench.load import Client, drained
from tests.bench.peers import missing, peers, worker
from tests.bench.report import Report
from tests.cluster.cluster import DEFAULTS, running
from tests.cluster.network import Direct

_NODES = 3
_CLAIMS = "JobD, claims"


def _jobd(directory: Path, most: int, per_s: int, count: int) -> dict[str, list[float]]:
    times = directory / "times"
    job = {"name": "bench", "type": "command", "shell": f"date +%s.%N >> {times}"}
    limit = {"key": "api", "max": most, "per_secs": per_s}
    places = [directory / f"n{number + 1}" for number in range(_NODES)]
    with running(places, environment=DEFAULTS, network=Direct()) as cluster:
        client = Client(cluster.nodes[0])
        made = [client.call("POST", "/jobs", job | {"concurrency": limit}) for _ in range(count)]
        drained(cluster.nodes[0])
        claims = [client.call("GET", f"/jobs/{each['id']}")["started_at"] for each in made]
    return {
        _CLAIMS: sorted(datetime.fromisoformat(each).timestamp() for each in claims),
        "JobD, code": sorted(map(float, times.read_text().split())),
    }


def _celery(directory: Path, most: int, per_s: int, count: int) -> dict[str, list[float]]:
    with ExitStack() as stack:
        (peer,) = stack.enter_context(peers(directory, 1, ["celery"], ["default"])).values()
        for number in range(1, _NODES):
            stack.enter_context(worker(peer, directory / f"worker-{number}.log", 1))
        arguments = [str(_NODES), f"{most / per_s}/s", str(count)]
        command = [peer.python, "-m", "tests.bench.peer.rates", *arguments]
        times = subprocess.check_output(command, env=peer.environment())
    return {"Celery, code": sorted(map(float, times.split()))}


def main() -> None:
    """Report the fullest window of each system, and the share of the rate that it uses."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--max", type=int, default=20)
    parser.add_argument("--per", type=int, default=10)
    parser.add_argument("--windows", type=int, default=4)
    args = parser.parse_args()
    if why := missing():
        sys.exit(why)
    with tempfile.TemporaryDirectory() as directory:
        report = Report("rates", Path(directory))
        backlog = Path(directory), args.max, args.per, args.max * args.windows
        for name, starts in (_jobd(*backlog) | _celery(*backlog)).items():
            fullest = max(bisect_left(starts, at + args.per) - i for i, at in enumerate(starts))
            spans = [last - first for first, last in zip(starts, starts[args.max :], strict=False)]
            most, least = (args.max, 95) if name == _CLAIMS else (None, None)
            report.add(f"{name}: fullest window", fullest, "starts", at_most=most)
            used = 100 * args.per / statistics.mean(spans)
            report.add(f"{name}: share of the rate", used, "%", at_least=least)
        report.keep()


if __name__ == "__main__":
    main()
