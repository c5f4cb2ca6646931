"""Celery's app, with its broker and its results in the Redis that PEER_REDIS names."""

from __future__ import annotations

import os
import time
from collections.abc import Callable
from functools import partial
from importlib import import_module

from celery import Celery  # type: ignore[import-not-found]

from tests.bench.peer.work import do_nothing, fib

_redis = f"redis+socket://{os.environ['PEER_REDIS']}"
app = Celery("bench", broker=_redis, backend=_redis)
work = app.task(import_module(os.environ["PEER_TASK"]).work, name="work", acks_late=True)
fibo = app.task(fib, name="fibo", acks_late=True)
no_op = app.task(do_nothing, name="no_op", acks_late=True)


def submit(timeout_s: int, value: int) -> Callable[[], object]:
    """Send a task, and return a function that waits for its result."""
    return partial(work.delay(value).get, timeout=timeout_s)


def _now() -> float:
    return time.time()


now = app.task(_now, name="now")
