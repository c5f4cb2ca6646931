"""Open the end and the curves of a day's training log, and those of a one-minute log.

Run: scripts/bench curves [--hours N]. A bar is redrawn ten times a second. The node's own code
writes, summarizes and reads the log in this process, with a simulated clock and without HTTP.
"""

from __future__ import annotations

import argparse
import asyncio
import os
import tempfile
import time
from contextlib import closing
from pathlib import Path
from typing import Final

from actors.backends.logs.job_log_summaries import LogSummaries
from actors.backends.logs.job_logs import JobLogs
from actors.core.disk.ports import LogPage
from actors.core.gpu.meter import GpuMeter
from actors.core.metrics.summary import ReadMetrics
from actors.core.supervisor.log_record import STDERR, LogRecord
from actors.runners.job_supervisor.log_writer import LogWriter
from jobd.api.jobs.log_search import LineFilter, last_lines
from tests.bench.processes import rss_mib
from tests.bench.report import Report

_ASKED: Final = ReadMetrics("attempt/training/00000/0001", with_curves=True)


def train(logs: JobLogs, steps: int) -> None:
    """Write, follow and archive a log."""
    directory = logs.spool_directory(_ASKED.attempt)
    directory.mkdir(parents=True)
    writer, summaries = LogWriter(str(directory)), LogSummaries(logs, meter=GpuMeter)
    for n in range(1, steps + 1):
        bar = f"\r{100 * n // steps:3}%|███   | {n}/{steps} [01:00<02:00, 10it/s, loss={1 / n:.6}]"
        writer.feed(STDERR, bar.encode() + b"\n" * (n % 3000 == 0), 100 * n)
        writer.flush(100 * n)
        if n % 1000 == 0:
            summaries.catch_up()
    writer.close(100 * steps)
    logs.archive(_ASKED.attempt, 100 * steps)
    assert not summaries.read(_ASKED).is_truncated


async def opening_ms(logs: JobLogs) -> tuple[float, float]:
    """Return the CPU time for the curves, and for the last 100 lines."""

    async def read(seq: int, limit: int) -> LogPage:
        return logs.read(_ASKED.attempt, seq, limit)

    async def read_recent() -> list[LogRecord]:
        asked = ReadMetrics(_ASKED.attempt, with_curves=False, with_recent=True)
        return LogSummaries(logs, meter=GpuMeter).read(asked).recent

    began = time.process_time()
    assert LogSummaries(logs, meter=GpuMeter).read(_ASKED).curves["loss"]
    between = time.process_time()
    await last_lines(read, LineFilter(), None, 100, read_recent)
    return 1000 * (between - began), 1000 * (time.process_time() - between)


def main() -> None:
    """Measure both logs."""
    parser = argparse.ArgumentParser(prog="scripts/bench curves", description=__doc__)
    parser.add_argument("--hours", type=float, default=24.0)
    lengths = {"short": 600, "long": round(parser.parse_args().hours * 36_000)}
    with tempfile.TemporaryDirectory() as directory:
        report, total_ms, peak_mib = Report("curves", Path(directory)), {}, {}
        for name, steps in lengths.items():
            with closing(JobLogs(Path(directory, name))) as logs:
                train(logs, steps)
                curves_ms, tail_ms = min((asyncio.run(opening_ms(logs)) for _ in range(3)), key=sum)
            report.add(f"{name} log: curves", curves_ms, "ms")
            report.add(f"{name} log: last lines", tail_ms, "ms")
            total_ms[name], peak_mib[name] = curves_ms + tail_ms, rss_mib(os.getpid())[1]
        report.add("long log / short log", total_ms["long"] / total_ms["short"], at_most=2)
        report.add(
            "growth of memory", peak_mib["long"] - peak_mib["short"], "MiB", at_most=8, signed=True
        )
        report.keep()


if __name__ == "__main__":
    main()
