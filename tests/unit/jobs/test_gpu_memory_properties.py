"""No memory in use is forgotten, whoever comes, grows, ends and leaves memory behind."""

from __future__ import annotations

import pytest
from hypothesis import strategies as st

from actors.core.gpu.measurement import Process, Reading
from actors.core.gpu.memory import MemoryUse
from tests.support.properties import examples, given

pytestmark = pytest.mark.slow

GIB = 1 << 30
MARKS = st.sampled_from([0, *(2**61 + n for n in range(4))])  # 0: of no attempt
GRANTS = st.dictionaries(MARKS.filter(bool), st.integers(0, 8 * GIB), max_size=3)
PROCESSES = st.lists(st.tuples(MARKS, st.integers(0, 8 * GIB)), max_size=4)
SECONDS = st.lists(st.tuples(GRANTS, PROCESSES, st.integers(0, 4 * GIB), st.booleans()), max_size=8)


@examples(500)
@given(SECONDS)
def test_what_is_in_use_is_granted_or_counted(
    seconds: list[tuple[dict[int, int], list[tuple[int, int]], int, bool]],
) -> None:
    use = MemoryUse()
    for now_s, (granted, processes, nobodys, is_seen) in enumerate(seconds):
        shown = tuple([Process(pid, "", size, mark) for pid, (mark, size) in enumerate(processes)])
        reading = Reading(
            uuid="GPU-1",
            index=0,
            name="",
            memory_bytes=64 * GIB,
            used_bytes=sum([process.memory_bytes for process in shown]) + nobodys,
            processes=shown if is_seen else None,
        )
        shares = use.read(reading, granted, now_s * 1000)
        counted = (shares.foreign_bytes, shares.unreturned_bytes, shares.over_bytes)
        assert min(counted) >= 0
        assert sum(counted) + sum(granted.values()) >= reading.used_bytes
        assert sum(counted) <= reading.used_bytes
