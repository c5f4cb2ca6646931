"""Run in DBOS's environment: for each count on stdin, time that many links in chains of 40.

Without a Conductor key and without OTLP, DBOS connects only to the database in the first
argument. The second argument is `step` or `child`.
"""

from __future__ import annotations

import sys
import time

from dbos import DBOS


@DBOS.workflow()
def _child(value: int) -> int:
    return value + 1


@DBOS.step()
def _step(value: int) -> int:
    return value + 1


@DBOS.workflow()
def _chain(kind: str, length: int) -> int:
    value = 0
    for _ in range(length):
        value = _step(value) if kind == "step" else DBOS.start_workflow(_child, value).get_result()
    return value


if __name__ == "__main__":
    quiet = {"enable_otlp": False, "log_level": "ERROR"}
    DBOS(config={"name": "bench", "system_database_url": sys.argv[1], **quiet})
    DBOS.launch()
    for count in map(int, sys.stdin):
        began = time.perf_counter()
        for first in range(0, count, 40):
            length = min(40, count - first)
            assert _chain(sys.argv[2], length) == length
        print(time.perf_counter() - began, flush=True)
    DBOS.destroy()
