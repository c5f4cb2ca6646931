"""Print the start times of rate-limited Celery tasks. Arguments: WORKERS RATE COUNT."""

from __future__ import annotations

import sys
import time

from tests.bench.peer.celery_app import app, now

if __name__ == "__main__":
    workers, rate, count = sys.argv[1:]
    deadline_s = time.monotonic() + 60
    while len(app.control.rate_limit("now", rate, reply=True)) < int(workers):
        assert time.monotonic() < deadline_s, "not all workers have accepted the limit"
    results = [now.delay() for _ in range(int(count))]
    print(*[result.get() for result in results])
