"""The durable functions that the benchmark of Python jobs submits."""

from __future__ import annotations

import time

import jobd


@jobd.job
def increment(value: int) -> int:
    """Do almost nothing."""
    return value + 1


@jobd.job(durable=True)
def chain(length: int) -> int:
    """Run children one after another."""
    value = 0
    for _ in range(length):
        value = increment.submit(value).result()
    return value


@jobd.job(durable=True)
def nested(levels: int) -> int:
    """Wait for so many levels of children."""
    return nested.submit(levels - 1).result() if levels > 1 else chain(1)


@jobd.job(durable=True)
def replayed(calls: int, pause: str) -> float:
    """Make calls, of which the last is a sleep, and return the seconds of the last replay."""
    began = time.perf_counter()
    for call in [increment.submit(i) for i in range(calls - 1)]:
        call.result()
    jobd.sleep(pause)
    return time.perf_counter() - began
