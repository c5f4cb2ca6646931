"""Test the code that submits functions, without a node."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from actors.core.python.inlined import inlined
from jobd.testing.inline_call import restoring_job_variables
from jobd.testing.inline_cluster import InlineCluster

__all__ = ["inline"]


@contextmanager
def inline() -> Iterator[None]:
    """Run each call in this process as soon as it is submitted, from any thread.

    Values are converted and failures are retried as in a job, but delays and `jobd.sleep` take no
    time. Keys that concern a job's process, such as `setup` and `around`, have no effect.
    `jobd.Call(id)` finds the block's calls, and an idempotency key holds within the block.
    """
    outer, inlined.cluster = inlined.cluster, InlineCluster()
    try:
        with restoring_job_variables():
            yield
    finally:
        inlined.cluster = outer
