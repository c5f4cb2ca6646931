"""Dramatiq's actor for the module PEER_TASK, with its queue and results in PEER_REDIS."""

from __future__ import annotations

import os
from collections.abc import Callable
from functools import partial
from importlib import import_module

import dramatiq  # type: ignore[import-not-found]
from dramatiq.brokers.redis import RedisBroker  # type: ignore[import-not-found]
from dramatiq.results import Results  # type: ignore[import-not-found]
from dramatiq.results.backends import RedisBackend  # type: ignore[import-not-found]

_redis = f"unix://{os.environ['PEER_REDIS']}"
broker = RedisBroker(url=_redis)
broker.add_middleware(Results(backend=RedisBackend(url=_redis), store_results=True))
dramatiq.set_broker(broker)
work = dramatiq.actor(import_module(os.environ["PEER_TASK"]).work, max_retries=0)


def submit(timeout_s: int, value: int) -> Callable[[], object]:
    """Send a message, and return a function that waits for its result."""
    return partial(work.send(value).get_result, block=True, timeout=timeout_s * 1000)
