"""Call an empty function from threads, each of which waits for its result before its next call.

Run: python -m tests.bench.peer.callers JobD|Celery CALLERS CALLS. Prints the calls per second, the
median seconds of a call, and this process's CPU seconds per call.
"""

from __future__ import annotations

import statistics
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor


def _call_of(system: str) -> Callable[[], object]:
    if system == "JobD":
        import jobd
        from tests.bench.warm_model import WarmModel

        return jobd.get_server(WarmModel).no_op
    from tests.bench.peer.celery_app import no_op

    return lambda: no_op.delay().get(timeout=60)


def measure(system: str, callers: int, calls: int) -> tuple[float, float, float]:
    """Return the three figures, without the time that it takes to connect."""
    call = _call_of(system)

    def timed() -> float:
        began = time.perf_counter()
        call()
        return time.perf_counter() - began

    def each(count: int) -> list[float]:
        return [timed() for _ in range(count)]

    call()
    with ThreadPoolExecutor(callers) as pool:
        list(pool.map(each, [2] * callers))
        began, cpu = time.perf_counter(), time.process_time()
        took = [s for some in pool.map(each, [calls // callers] * callers) for s in some]
        wall_s, cpu_s = time.perf_counter() - began, time.process_time() - cpu
    return len(took) / wall_s, statistics.median(took), cpu_s / len(took)


if __name__ == "__main__":
    print(*measure(sys.argv[1], int(sys.argv[2]), int(sys.argv[3])))
