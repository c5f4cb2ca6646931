"""The memory, wake-ups and CPU time of all processes of a node that was used and is now idle.

Run: scripts/bench idle [--minutes M]. The node runs a job of each type, answers a query, and is
then left alone. Wake-ups and CPU time are those of the last fifth of the wait. The container gets
its own engine (scripts/engine: Debian and root), whose processes don't count.

On an idle node, the history process returns for 20 seconds once or twice an hour, and the job
supervisor for containers once an hour for eleven minutes. A node that has used topics wakes up
more often.
"""

from __future__ import annotations

import argparse
import json
import tempfile
import time
from pathlib import Path

from wasmtime import wat2wasm

from tests.bench.load import Client, processes_of
from tests.bench.processes import context_switches, cpu_s, pss_mib, title
from tests.bench.report import Report
from tests.integration.containers.engines import IMAGE, Docker
from tests.integration.job_files.conftest import upload
from tests.integration.node_process import NodeProcess, running
from tests.integration.wasm.guests import NO_OP

MINUTES = 15


def use(node: NodeProcess) -> None:
    """Run a job of each type, and a query."""
    function = {"type": "python", "code": "def run(): pass", "function": "run"}
    module = upload(node, {"app.wasm": bytes(wat2wasm(NO_OP))})
    client = Client(node)
    for spec in (
        {"type": "command", "cmd": "true"},
        function,
        function | {"reuse": True},
        {"type": "js", "code": "export const run = () => {}"},
        {"type": "wasm", "module": "app.wasm", "files": [module]},
        {"type": "container", "image": IMAGE, "command": ["true"]},
    ):
        client.run(json.dumps({"name": "bench", **spec}).encode())
    client.call("POST", "/query", {"sql": "SELECT count(*) FROM jobs"})


def _measure(report: Report, node: NodeProcess, seconds: float) -> None:
    """Report each process that is left after `seconds`, and the sums."""
    before = {pid: (context_switches(pid), cpu_s([pid])) for pid in processes_of(node)}
    time.sleep(seconds)
    costs = []
    for pid in sorted(processes_of(node)):
        switches, spent_s = before.get(pid, (0, 0.0))
        wakeups = (context_switches(pid) - switches) / seconds
        costs.append((pss_mib(pid), wakeups, 100 * (cpu_s([pid]) - spent_s) / seconds))
        _add(report, f"{title(pid)} ({pid})", *costs[-1])
    _add(report, "all", *map(sum, zip(*costs, strict=True)))


def _add(report: Report, name: str, mib: float, wakeups: float, percent: float) -> None:
    report.add(f"{name}: PSS", mib, "MiB")
    report.add(f"{name}: wake-ups", wakeups, "/s")
    report.add(f"{name}: CPU", percent, "% of a core")


def main() -> None:
    """Start an engine and a node, use the node, and wait."""
    parser = argparse.ArgumentParser(prog="scripts/bench idle", description=__doc__)
    parser.add_argument("--minutes", type=float, default=MINUTES)
    wait_s = parser.parse_args().minutes * 60
    with tempfile.TemporaryDirectory(prefix="jobd-bench-") as name:
        directory = Path(name)
        report, engine = Report("idle", directory), Docker(directory / "engine")
        try:
            engine.start()
            with running(directory / "node", environment=engine.environment) as node:
                use(node)
                time.sleep(0.8 * wait_s)
                _measure(report, node, 0.2 * wait_s)
        finally:
            engine.stop()
        report.keep()


if __name__ == "__main__":
    main()
