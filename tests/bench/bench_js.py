"""JavaScript: the runtime alone beside Boa, and durable jobs on a node beside Celery.

Run: scripts/bench js [PART...] [--test262 CHECKOUT]; parts: worker pool kernels latency rate
commands chain. Rates of a core are by CPU time. Compared rounds alternate; medians are given.
"""

from __future__ import annotations

import argparse
import os
import statistics
import sys
import tempfile
import time
from contextlib import ExitStack, closing
from functools import partial
from pathlib import Path
from typing import Any, Final

from actors.runners.javascript.messages import Run
from tests.bench import bench_jobs, test262
from tests.bench.bench_chain import chain_of, run_pipeline
from tests.bench.engines import Boa, Engine, Worker
from tests.bench.load import Client, drained, latencies_s, submit_all
from tests.bench.peer.drive import SUBMITTERS
from tests.bench.peers import missing, peers
from tests.bench.processes import cpu_s, rss_mib, tree
from tests.bench.report import Report, percentile
from tests.integration.node_process import running
from tests.integration.security.hostile_scripts import NEXT, TIMEOUT_MS, Ground, hostile, sections

_NO_OP: Final = {"type": "js", "code": "export const run = () => {}"}
_JOB: Final = {"name": "bench", **_NO_OP}
_WORKERS: Final = 8  # of JobD and of Celery
_GIVEN: Final = (
    b'{"function": null, "input": {"n": 7}, "env": {}, "labels": {}, "job": {"id": "j"}}'
)
_CODES: Final = {
    "trivial": "export const run = (ctx) => { ctx.log('n', ctx.input.n); return { n: 8 } }",
    "web": "const run = () => new URL('?a=1', 'http://b.example').searchParams.get('a')",
    "fib(22)": "const fib = (n) => n < 2 ? n : fib(n - 1) + fib(n - 2); const run = () => fib(22)",
}


def _took_s(engine: Engine, code: str) -> float:
    began = time.perf_counter()
    end, _ = engine.run(Run("m.js", {"m.js": code}, _GIVEN))
    assert end.how == "done", end
    return time.perf_counter() - began


def worker(report: Report, directory: Path, asked: argparse.Namespace) -> None:
    """One script after the other in one worker, without job supervisor and node."""
    with closing(Worker()) as engine:
        report.add(
            "worker started, and its first job", _took_s(engine, "1") * 1e3, "ms", at_most=80
        )
        for name, code in _CODES.items():
            _took_s(engine, code)
            before = cpu_s([engine.pid])
            took_s = [_took_s(engine, code) for _ in range(asked.jobs)]
            spent_s = cpu_s([engine.pid]) - before
            report.add(f"{name}: rate of a core", asked.jobs / spent_s, "jobs/s")
            for q in (50, 99):
                report.add(f"{name}: p{q}", percentile(took_s, q) * 1e3, "ms")
        report.add("memory of an idle worker", rss_mib(engine.pid)[0], "MiB", at_most=25)


def pool(report: Report, directory: Path, asked: argparse.Namespace) -> None:
    """Trivial and hostile scripts through the pool of workers, with its spool."""
    with closing(Ground(directory)) as ground:
        list(ground.run({str(n): NEXT for n in range(50)}))
        before = cpu_s(tree(os.getpid()))
        assert all(
            end.code == 0 for _, end in ground.run({str(n): NEXT for n in range(asked.jobs)})
        )
        rate = asked.jobs / (cpu_s(tree(os.getpid())) - before)
        report.add("trivial, through the pool: rate of a core", rate, "jobs/s", at_least=1000)
        took_ms = [end.ended_ms - end.started_ms for _, end in ground.run(dict(hostile()))]
        what = f"{len(took_ms)} hostile scripts: latest end after the deadline"
        report.add(what, max(took_ms) - TIMEOUT_MS, "ms", at_most=500, signed=True)


def kernels(report: Report, directory: Path, asked: argparse.Namespace) -> None:
    """The speed of the engine against Boa's, without what a new context costs in either."""
    ratios = []
    with closing(Worker()) as ours, closing(Boa()) as boa:
        empty_s = {each: min(_took_s(each, "1") for _ in range(5)) for each in (ours, boa)}
        for name, code in sections(Path(__file__).with_name("kernels.js")):
            rounds = [
                (_took_s(boa, code) - empty_s[boa]) / (_took_s(ours, code) - empty_s[ours])
                for _ in range(asked.rounds)
            ]
            ratios.append(statistics.median(rounds))
            report.add(f"{name}: speed / Boa", ratios[-1], "x")
    mean = statistics.geometric_mean(ratios)
    report.add("kernels: speed / Boa, geometric mean", mean, "x", at_least=3)


def latency(report: Report, directory: Path, asked: argparse.Namespace) -> None:
    """Submit to end of one durable job at a time."""
    bench_jobs.latency(report, directory, asked.rounds, _JOB, 4)


def rate(report: Report, directory: Path, asked: argparse.Namespace) -> None:
    """Durable jobs that do nothing, beside Celery over a Redis that syncs every write."""
    environment = {"JOBD_CFG_EXECUTION__JS__WORKERS": str(_WORKERS)}
    count = asked.jobs // SUBMITTERS * SUBMITTERS
    with ExitStack() as stack:
        node = stack.enter_context(running(directory / "rate", environment=environment))
        latencies_s(node, _JOB, 10)
        contenders = {"JobD": bench_jobs.node_round(node, _JOB, count)}
        if why := missing():
            print(f"without Celery: {why}", file=sys.stderr)
        else:
            (celery,) = stack.enter_context(
                peers(
                    directory,
                    _WORKERS,
                    ["celery"],
                    ["always"],
                    {"PEER_TASK": "tests.bench.peer.empty"},
                )
            ).values()
            contenders["Celery"] = bench_jobs.peer_round(celery, count)
        bench_jobs.alternate(contenders, 1)  # every worker has started
        found = bench_jobs.alternate(contenders, asked.rounds)
        assert not node.call("GET", "/jobs?state=failed")["items"]
    for name, (per_s, _) in found.items():
        report.add(f"{name}, {_WORKERS} workers: sustained", per_s, "jobs/s")
    if "Celery" in found:
        report.add("sustained / Celery", found["JobD"][0] / found["Celery"][0], "x", at_least=1.3)


def commands(report: Report, directory: Path, asked: argparse.Namespace) -> None:
    """Durable jobs that do nothing, beside `true` as a command, with one slot per core for each."""
    count = asked.jobs // SUBMITTERS * SUBMITTERS
    with running(directory / "commands") as node:

        def run(spec: dict[str, Any], place: str) -> bench_jobs.Measured:
            latencies_s(node, spec, 1)
            pids = [node.pid, *tree(node.supervisor_pid(node.data / place) or node.pid)]
            before, began = cpu_s(pids), time.perf_counter()
            submit_all(node, spec, count, SUBMITTERS)
            drained(node)
            took_s = time.perf_counter() - began
            return count / took_s, (cpu_s({*pids, *tree(pids[1])}) - before) / count

        contenders = {
            "JavaScript": partial(run, _JOB, "scripts"),
            "commands": partial(run, bench_jobs.TRUE, ""),
        }
        bench_jobs.alternate(contenders, 1)  # every worker has started
        found = bench_jobs.alternate(contenders, asked.rounds)
        assert not node.call("GET", "/jobs?state=failed")["items"]
    for name, (per_s, spent_s) in found.items():
        report.add(f"{name}: sustained", per_s, "jobs/s")
        report.add(f"{name}: CPU per job", spent_s * 1e3, "ms")
    ratio = found["JavaScript"][0] / found["commands"][0]
    report.add("JavaScript / commands", ratio, "x", at_least=1)


def chain(report: Report, directory: Path, asked: argparse.Namespace) -> None:
    """Trigger to end of a durable pipeline of 40 scripts in sequence."""
    with running(directory / "chain") as node:
        client = Client(node)
        client.call("PUT", "/pipelines/chain", chain_of("chain", 40, _NO_OP))
        _, *took_s = [run_pipeline(client, "chain") for _ in range(asked.rounds + 1)]
    report.add("chain of 40 steps", statistics.median(took_s), "s", at_most=0.5)


def conformance(report: Report, checkout: Path) -> None:
    """The sample of `scripts/test262`."""
    tests = test262.sample(checkout)
    results = zip(tests, test262.failures(tests, Worker), strict=True)
    passed = [test.kind for test, why in results if not why]
    report.add("Test262 without Temporal", 100 * len(passed) / len(tests), "%", at_least=97.5)
    by_boa, scripts = test262.passed_by_boa(tests)
    ours, boa = (100 * n / scripts for n in (passed.count("sync"), by_boa))
    report.add("Test262, plain scripts: Boa", boa, "%")
    report.add("Test262, plain scripts: JobD", ours, "%", at_least=boa)


def main() -> None:
    """Measure the parts that are asked for, all by default."""
    parts = {
        part.__name__: part for part in (worker, pool, kernels, latency, rate, commands, chain)
    }
    parser = argparse.ArgumentParser(prog="scripts/bench js", description=__doc__)
    parser.add_argument("parts", nargs="*", metavar="PART", help=f"of {', '.join(parts)}")
    parser.add_argument("--jobs", type=int, default=1000, help="of each kind and round")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--test262", type=Path, metavar="CHECKOUT", help="of tc39/test262")
    parser.add_argument("--dir", help="where the data lies; its disk is what is measured")
    asked = parser.parse_args()
    if set(asked.parts) - set(parts):
        parser.error(f"parts are {', '.join(parts)}")
    with tempfile.TemporaryDirectory(dir=asked.dir) as directory:
        report = Report("js", Path(directory))
        for name in asked.parts or parts:
            parts[name](report, Path(directory), asked)
        if asked.test262:
            conformance(report, asked.test262)
        report.keep()


if __name__ == "__main__":
    main()
