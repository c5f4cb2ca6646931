"""What it costs to follow a job that writes 20 MB/s, and to read and search a log of 20 MB.

Run: scripts/bench logs [PART...] [--mb-per-s N] [--seconds N] [--lines N] [--against CHECKOUT].
`live` says whether every byte arrived, whether the job kept its rate (its pipe is the only brake),
how far behind the reader was at the job's end, and the resident memory at its highest of node and
job supervisor. `stored` gives the node's CPU time for reading and searching a finished job's log.
With `--against`, it does the same with the node and the clients of another checkout.
"""

from __future__ import annotations

import argparse
import hashlib
import os
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from itertools import takewhile
from pathlib import Path
from typing import Final

from tests.bench.installation import install
from tests.bench.processes import cpu_s, rss_mib
from tests.bench.report import Report, percentile
from tests.integration.node.event_stream import stream
from tests.integration.node_process import NodeProcess, running

_LINE_BYTES: Final = 1000
_LINES_PER_WRITE: Final = 20
# Arguments: writes in all, writes per second. The last line on stderr: seconds it took.
_WRITER: Final = f"""
import os, sys, time
count, per_s = int(sys.argv[1]), float(sys.argv[2])
line = b"%0{_LINE_BYTES - 1}d\\n"
began = time.monotonic()
for i in range(0, count):
    block = b"".join(line % (i * {_LINES_PER_WRITE} + n) for n in range({_LINES_PER_WRITE}))
    while block:
        block = block[os.write(1, block):]
    time.sleep(max(0.0, began + (i + 1) / per_s - time.monotonic()))
os.write(2, b"%f\\n" % (time.monotonic() - began))
"""
_PRINTER: Final = "import sys\nfor n in range(int(sys.argv[1])): print(f'line {n:07} ' + 'x' * 86)"
_LIBRARY_READER: Final = """
import sys
from jobd.client import Client
with Client() as client:
    sys.stdout.writelines(line.text for line in client.logs(sys.argv[1]))
"""
_ROUNDS: Final = 7
_PARTS: Final = ("live", "stored")


def measure(report: Report, node: NodeProcess, mb_per_s: float, seconds: float) -> None:
    """Write, read live, compare."""
    writes_per_s = mb_per_s * 1e6 / (_LINE_BYTES * _LINES_PER_WRITE)
    writes = round(writes_per_s * seconds)
    args = ["-S", "-c", _WRITER, str(writes), str(writes_per_s)]
    job_id = node.submit(cmd=sys.executable, args=args)
    got, wrote_s, began = hashlib.sha256(), 0.0, time.perf_counter()
    with stream(node, f"/jobs/{job_id}/logs/stream") as frames:
        for frame in frames:
            if frame["event"] == "end":
                break
            data = frame["data"]
            if data["stream"] == "stderr":
                wrote_s = float(data["text"])
            else:
                got.update(data["text"].encode())
    read_s = time.perf_counter() - began
    supervisor = node.supervisor_pid()
    assert supervisor is not None, "it has run jobs"
    wanted = hashlib.sha256()
    for n in range(writes * _LINES_PER_WRITE):
        wanted.update(b"%0*d\n" % (_LINE_BYTES - 1, n))
    job = node.job(job_id)
    assert job["state"] == "succeeded", job
    report.add("every byte arrived in order", got.digest() == wanted.digest(), at_least=1)
    report.add("the job's own rate", mb_per_s * seconds / wrote_s, "MB/s", at_least=0.98 * mb_per_s)
    report.add("reader behind at the job's end", read_s - wrote_s, "s", signed=True)
    for name, pid in (("node", node.pid), ("job supervisor", supervisor)):
        report.add(f"{name}: resident memory, highest", rss_mib(pid)[1], "MiB")
        report.add(f"{name}: CPU", cpu_s([pid]), "s")


def measure_delay(report: Report, node: NodeProcess) -> None:
    """Time single lines, from the write in the job to the frame at a client that follows."""
    job_id = node.submit(shell="for _ in $(seq 60); do date +%s.%N; sleep 0.03; done")
    late_ms: list[float] = []
    with stream(node, f"/jobs/{job_id}/logs/stream") as frames:
        for frame in takewhile(lambda frame: frame["event"] != "end", frames):
            late_ms += [(time.time() - float(at)) * 1e3 for at in frame["data"]["text"].split()]
    report.add("delay of a single line, p50", percentile(late_ms, 50), "ms", at_most=200)


@contextmanager
def stored_log(data: Path, python: Path, lines: int) -> Iterator[dict[str, Callable[[], float]]]:
    """Yield each way of reading a finished job's log. Each returns the node's CPU seconds."""
    node = NodeProcess(data)
    node.use_python(python)
    try:
        node.start()
        job_id = node.submit(cmd=sys.executable, args=["-S", "-c", _PRINTER, str(lines)])
        assert node.ended(job_id)["state"] == "succeeded"
        address = {"JOBD_URL": node.url, "JOBD_TOKEN": node.token, "HOME": str(data.parent)}

        def read(*program: str) -> None:
            command = [python, "-P", *program, job_id]
            printed = subprocess.check_output(command, env=os.environ | address)
            assert len(printed) == 100 * lines

        ways = {
            "jobctl logs": partial(read, "-m", "jobd.cli", "logs"),
            "Client.logs": partial(read, "-c", _LIBRARY_READER),
            "a search from the end": partial(_search_backwards, node, job_id),
            "a search from the start": partial(_search_forwards, node, job_id),
        }
        yield {name: partial(_cpu_s, node, way) for name, way in ways.items()}
    finally:
        node.end()


def _search_backwards(node: NodeProcess, job_id: str) -> None:
    path = f"/jobs/{job_id}/logs?q=line+0000007&tail=100"
    pages = [node.call("GET", path)]
    while before := pages[-1]["next_before"]:
        pages.append(node.call("GET", f"{path}&before={before}"))
    assert [item["seq"] for page in pages for item in page["items"]] == [7]


def _search_forwards(node: NodeProcess, job_id: str) -> None:
    path = f"/jobs/{job_id}/logs?q=line+0000007"
    pages = [node.call("GET", path)]
    while not pages[-1]["end"]:
        pages.append(node.call("GET", f"{path}&from={pages[-1]['next_from']}"))
    assert [item["seq"] for page in pages for item in page["items"]] == [7]


def _cpu_s(node: NodeProcess, action: Callable[[], None]) -> float:
    before = cpu_s([node.pid])
    action()
    return cpu_s([node.pid]) - before


def measure_stored(report: Report, data: Path, lines: int, against: Path | None) -> None:
    """Report what a finished log costs this checkout's node, and that of another checkout."""
    pythons = {"this": Path(sys.executable)}
    if against:
        pythons["other"] = install(against.resolve(), "old")
    with ExitStack() as stack:
        sides = {
            side: stack.enter_context(stored_log(data / side, python, lines))
            for side, python in pythons.items()
        }
        for way in sides["this"]:  # the nodes take turns, so that noise affects them alike
            rounds = [[ways[way]() for ways in sides.values()] for _ in range(_ROUNDS)]
            for side, costs in zip(sides, zip(*rounds, strict=True), strict=True):
                report.add(f"{side} checkout, node's CPU for {way}", statistics.median(costs), "s")


def main() -> None:
    """Run what the command line asks for."""
    parser = argparse.ArgumentParser(prog="scripts/bench logs", description=__doc__)
    parser.add_argument("parts", nargs="*", choices=_PARTS)
    parser.add_argument("--mb-per-s", type=float, default=20.0)
    parser.add_argument("--seconds", type=float, default=10.0)
    parser.add_argument("--lines", type=int, default=200_000, help="of 100 bytes each")
    parser.add_argument("--against", type=Path, metavar="CHECKOUT")
    asked = parser.parse_args()
    parts = asked.parts or _PARTS
    with tempfile.TemporaryDirectory() as directory:
        data = Path(directory)
        report = Report("logs", data)
        if "live" in parts:
            with running(data / "node") as node:
                measure(report, node, asked.mb_per_s, asked.seconds)
                measure_delay(report, node)
        if "stored" in parts:
            measure_stored(report, data, asked.lines, asked.against)
        report.keep()


if __name__ == "__main__":
    main()
