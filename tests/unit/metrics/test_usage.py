"""The use of CPU, memory and GPUs becomes bounded curves."""

import pytest

from actors import limits
from actors.core.metrics.usage import UsageHistory


def values(history, resource):
    return [point.value for point in history.curves[resource][""]]


def test_a_long_attempt_keeps_its_spike_and_its_stall():
    history, cpu_ms = UsageHistory(), 0
    for n in range(2000):
        cpu_ms += 0 if n == 700 else 10_000
        history.add(5000 * n, (cpu_ms, 9 if n == 301 else 1), [])
    assert len(values(history, "memory_bytes")) <= limits.METRIC_POINTS
    assert set(values(history, "memory_bytes")) == {1, 9}
    assert set(values(history, "cpu_cores")) == {0, 2}


@pytest.mark.parametrize(("time_ms", "cpu_ms"), [(6000, 100), (5000, 900), (0, 900)])
def test_a_counter_or_a_clock_that_goes_back_skips_one_sample(time_ms, cpu_ms):
    history = UsageHistory()
    for at, used in ((5000, 800), (time_ms, cpu_ms), (time_ms + 1000, cpu_ms + 500)):
        history.add(at, (used, 1), [])
    assert values(history, "cpu_cores") == [0.5]
