"""A node in a container offers only that container's CPU and memory."""

from __future__ import annotations

import os

import pytest

from actors.backends.machine.machine_size import cores, cpu_milli, memory_bytes
from actors.backends.machine.proc import machine_memory

V1 = ("cpu/cpu.cfs_quota_us", "cpu/cpu.cfs_period_us", "memory/memory.limit_in_bytes")
V2 = ("cpu.max", "memory.max")
CORES = len(os.sched_getaffinity(0))
WHOLE = (CORES * 1000, CORES, machine_memory()[0])


@pytest.mark.parametrize(
    ("files", "texts", "size"),
    [
        (V2, ["50000 100000", 1 << 28], (500, 1, 1 << 28)),
        (V1, [50000, 100000, 1 << 28], (500, 1, 1 << 28)),
        (V2, ["max 100000", "max"], WHOLE),
        (V2, ["900000000 100000", 1 << 50], WHOLE),
        (V1, [-1, 100000, 9223372036854771712], WHOLE),
        ((), [], WHOLE),
    ],
)
def test_the_limits_of_the_root_cgroup_count(tmp_path, files, texts, size):
    for file, text in zip(files, texts, strict=True):
        (tmp_path / file).parent.mkdir(exist_ok=True)
        (tmp_path / file).write_text(f"{text}\n")
    assert (cpu_milli(tmp_path), cores(tmp_path), memory_bytes(tmp_path)) == size
