"""Celery's app, with its broker and its results in the Redis that PEER_REDIS names."""

from __future__ import annotations

import os
import time

from celery import Celery  # type: ignore[import-not-found]

from tests.bench.peer.work import do_nothing, fib, run_true

_redis = f"redis+socket://{os.environ['PEER_REDIS']}"
app = Celery("bench", broker=_redis, backend=_redis)
run = app.task(run_true, name="run_true", acks_late=True)
fibo = app.task(fib, name="fibo", acks_late=True)
no_op = app.task(do_nothing, name="no_op", acks_late=True)


def _now() -> float:
    return time.time()


now = app.task(_now, name="now")
