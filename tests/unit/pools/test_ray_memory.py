"""Which job on a Ray worker pays when its machine runs out of memory."""

from __future__ import annotations

import asyncio
import subprocess
import sys

import pytest

from actors.core.supervisor.pools.ray_memory import (
    RAY_DEFAULTS,
    Weighing,
    Weight,
    is_greedy,
    is_to_blame,
    limit_bytes,
)
from actors.runners.ray_gateway.worker.memory import guard
from tests.support.tables import table

GB = 10**9


@table(
    {
        "a hundredth below Ray's default": ({}, 100 * GB, 94 * GB),
        "a small machine has a larger margin": ({"memory_usage_threshold": 1}, GB, GB - 2**26),
        "a raised threshold": ({"memory_usage_threshold": 0.99}, 100 * GB, 98 * GB),
        "free bytes that raise it": ({"min_memory_free_bytes": GB}, 100 * GB, 98 * GB),
        "no free bytes": ({"min_memory_free_bytes": 0}, 100 * GB, 99 * GB),
        "free bytes never lower it": ({"min_memory_free_bytes": 50 * GB}, 100 * GB, 94 * GB),
    }
)
def test_when_a_keeper_acts(settings, total_bytes, expected):
    assert limit_bytes(RAY_DEFAULTS | settings, total_bytes) == expected


@table(
    {
        "the largest": (Weight(50, 49, 49), True),
        "a larger job": (Weight(50, 51, 1), False),
        "somebody else's process": (Weight(50, 1, 51), False),
        "a tenth of the memory": (Weight(10, 1, 1), True),
        "the largest of many small ones": (Weight(9, 1, 1), False),
    }
)
def test_which_job_a_keeper_kills(weight, expected):
    assert is_greedy(weight, 100) is expected


def weighed(own_bytes=50, other_job_bytes=0, machine="a", at_s=10.0):
    return Weighing(machine, at_s, Weight(own_bytes, other_job_bytes, other_process_bytes=99))


@table(
    {
        "it was alone": (weighed(), [], True),
        "the others were smaller": (weighed(other_job_bytes=49), [weighed(49)], True),
        "a larger job still ran": (weighed(other_job_bytes=51), [], False),
        "a larger job had just ended": (weighed(), [weighed(51, at_s=5)], False),
        "a larger job reported later": (weighed(), [weighed(51, at_s=15)], False),
        "it had ended long before": (weighed(), [weighed(51, at_s=4.9)], True),
        "it ended long after": (weighed(), [weighed(51, at_s=15.1)], True),
        "it ran on another machine": (weighed(), [weighed(51, machine="b")], True),
    }
)
def test_which_job_is_to_blame_when_ray_acts(own, others, expected):
    assert is_to_blame(own, [own, *others]) is expected


def test_a_keeper_does_nothing_if_rays_monitor_is_off():
    settings = RAY_DEFAULTS | {"memory_usage_threshold": 0, "memory_monitor_refresh_ms": 0}
    asyncio.run(asyncio.wait_for(guard(settings, pytest.fail), 30))


DATA_LOADER = """
import os
from actors.runners.ray_gateway.worker.memory import weigh

data = b"x" * 100_000_000
reading, writing = os.pipe()
for _ in range(8):
    if not os.fork():
        os.close(writing)
        os.read(reading, 1)
        os._exit(0)
print(weigh().own_bytes)
"""


def test_memory_that_forked_workers_share_counts_once():
    weighed = subprocess.check_output([sys.executable, "-c", DATA_LOADER], start_new_session=True)
    assert GB // 10 < int(weighed) < GB // 5
