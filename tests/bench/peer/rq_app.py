"""RQ's queue for the module PEER_TASK, in PEER_REDIS."""

from __future__ import annotations

import os
from collections.abc import Callable

from redis import Redis  # type: ignore[import-not-found]
from rq import Queue  # type: ignore[import-not-found]

_queue = Queue(connection=Redis(unix_socket_path=os.environ["PEER_REDIS"], socket_timeout=None))


def submit(timeout_s: int, value: int) -> Callable[[], object]:
    """Enqueue a job, and return a function that waits for its result."""
    job = _queue.enqueue(f"{os.environ['PEER_TASK']}.work", value)
    return lambda: job.latest_result(timeout=timeout_s).return_value
