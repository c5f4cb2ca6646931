"""The CPU time of Python functions, beside Celery, Dramatiq, DBOS and joblib.

Run: scripts/bench python [PART...]. By default, all comparisons run. A figure is the CPU time
for one call in all processes, including the client, as the median of alternating rounds. In
`calls`, `django`, `torch` and `commands`, the node's retention is full.
docs/reference/performance.md describes the method.

Each client checks every result. The empty function has an argument, a result and a module of
20 KiB. The Django task makes a query and sends a mail, in a project of 200 files. To fill the
retention, the store gets copies of a job that really ran. Such a node costs about as much as a
node that has run all of those jobs. In `embed`, each system has one worker, which keeps
all-MiniLM-L6-v2 loaded in ONNX Runtime on one CPU thread.
"""

from __future__ import annotations

import argparse
import os
import sys
import tempfile
import time
from collections.abc import Callable
from functools import partial
from itertools import islice
from pathlib import Path
from typing import Final

from tests.bench.no_op import no_op
from tests.bench.peers import missing
from tests.bench.processes import rss_mib
from tests.bench.python import calls, durable_functions, warm_classes
from tests.bench.python.bench import Bench
from tests.bench.report import Report, percentile


def latency(bench: Bench) -> None:
    """`submit().result()`, one call at a time."""
    took_s = []
    for _ in range(201):
        began = time.perf_counter()
        no_op.submit().result()
        took_s.append(time.perf_counter() - began)
    for q in (50, 99):
        bench.report.add(f"submit to result: p{q}", percentile(took_s[1:], q) * 1e3, "ms")


def memory(bench: Bench) -> None:
    """The resident memory of the submitter and of the node during a map of a million items."""
    results = no_op.map(n for n in range(1_000_000))
    samples = []
    while sum(1 for _ in islice(results, 100_000)):
        samples.append((rss_mib(os.getpid())[0], rss_mib(bench.node.pid)[0]))
    ours, node = zip(*samples, strict=True)
    bench.report.add("submitter after 100,000 items", ours[0], "MiB")
    bench.report.add("submitter: largest growth after that", max(ours) - ours[0], "MiB", at_most=16)
    bench.report.add("node: largest growth after that", max(node) - node[0], "MiB")


_COMPARISONS: Final[dict[str, Callable[[Bench], None]]] = {
    "calls": calls.calls,
    "alternatives": calls.alternatives,
    "by-name": calls.by_name,
    "django": calls.django,
    "torch": calls.torch,
    "embed": calls.embed,
    "modules": calls.modules,
    "map": calls.map_,
    "fits": calls.fits,
    "cold-fits": partial(calls.fits, reuse=False),
    "steps": durable_functions.steps,
    "children": durable_functions.children,
    "commands": calls.commands,
}
_IN_THIS_PROCESS: Final[dict[str, Callable[[Bench], None]]] = {
    "memory": memory,
    "latency": latency,
    "durable": durable_functions.durable,
    "warm": warm_classes.warm,
    "load": warm_classes.load,
}


def main() -> None:
    """Measure the parts that are asked for."""
    parts = _COMPARISONS | _IN_THIS_PROCESS
    parser = argparse.ArgumentParser(prog="scripts/bench python", description=__doc__)
    parser.add_argument("parts", nargs="*", metavar="PART", help=f"of {', '.join(parts)}")
    parser.add_argument("--calls", type=int, default=400, help="single calls in each round")
    parser.add_argument("--items", type=int, default=30_000, help="of the map in each round")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--dir", help="where the data lies; its disk is what is measured")
    asked = parser.parse_args()
    if set(asked.parts) - set(parts):
        parser.error(f"parts are {', '.join(parts)}")
    names = asked.parts or list(_COMPARISONS)
    if _COMPARISONS.keys() & names and (why := missing()):
        sys.exit(why)
    report = Report("python", Path(asked.dir or tempfile.gettempdir()))
    try:
        for name in names:
            with Bench(report, asked) as bench:
                if name in _IN_THIS_PROCESS:
                    bench.use_node()
                parts[name](bench)
    finally:
        report.keep()


if __name__ == "__main__":
    main()
