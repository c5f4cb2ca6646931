"""A cached WebAssembly module beside a container and a command, from submission to the end.

Run: scripts/bench wasm [--jobs N] [--module FILE]. All jobs do nothing, and they take turns on one
node, one at a time. The containers get their own engine (scripts/engine: Debian and root).
"""

from __future__ import annotations

import argparse
import json
import statistics
import tempfile
from pathlib import Path

from wasmtime import wat2wasm

from tests.bench.load import Client
from tests.bench.report import Report
from tests.integration.containers.engines import Docker
from tests.integration.job_files.conftest import upload
from tests.integration.node_process import NodeProcess, running
from tests.integration.wasm.guests import NO_OP


def compare(report: Report, node: NodeProcess, module: bytes, jobs: int) -> None:
    """Report the median time of each type, after one job that fills the caches."""
    specs = {
        "wasm": {"module": "app.wasm", "files": [upload(node, {"app.wasm": module})]},
        "container": {"image": "busybox:test", "command": ["true"]},
        "command": {"cmd": "true"},
    }
    client = Client(node)
    took_s: dict[str, list[float]] = {name: [] for name in specs}
    for _ in range(1 + jobs):
        for name, spec in specs.items():
            body = json.dumps({"name": "bench", "type": name, **spec}).encode()
            took_s[name].append(client.run(body))
    medians = {name: statistics.median(each[1:]) for name, each in took_s.items()}
    report.add("wasm: first job", took_s["wasm"][0] * 1e3, "ms")
    for name, median_s in medians.items():
        report.add(f"{name}: p50", median_s * 1e3, "ms")
    report.add("wasm / container", medians["wasm"] / medians["container"], "x", at_most=0.1)


def main() -> None:
    """Start an engine and a node, and compare the types."""
    parser = argparse.ArgumentParser(prog="scripts/bench wasm", description=__doc__)
    parser.add_argument("--jobs", type=int, default=50, help="of each type")
    parser.add_argument("--module", type=Path, help="to run instead of an empty module")
    asked = parser.parse_args()
    module = asked.module.read_bytes() if asked.module else bytes(wat2wasm(NO_OP))
    with tempfile.TemporaryDirectory() as name:
        directory = Path(name)
        report, engine = Report("wasm", directory), Docker(directory / "engine")
        try:
            engine.start()
            with running(directory / "node", environment={"DOCKER_HOST": engine.host}) as node:
                compare(report, node, module, asked.jobs)
        finally:
            engine.stop()
        report.keep()


if __name__ == "__main__":
    main()
