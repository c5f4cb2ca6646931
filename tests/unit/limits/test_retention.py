"""The limits that delete the oldest data. They delete no more than they must."""

from __future__ import annotations

import pytest

from actors import addresses, limits
from actors.backends.logs.output_files import OutputFiles
from actors.history.load_series import SAMPLE_S, ReadLoads, _Sample
from actors.model.ids import make_id
from tests.unit.memory.node import NOW_MS


@pytest.mark.limits("TERMINAL_KEEP_S", TERMINAL_KEEP_JOBS=2, FINISHED_KEEP_S=3600)
def test_finished_jobs(node) -> None:
    waiting, *finished = [node.submit() for _ in range(4)]
    for job_id in finished:
        node.run(job_id)
    node.pass_time(10)
    assert node.stored("job") == [waiting, *finished[1:]]
    node.pass_time(limits.TERMINAL_KEEP_S - 10)
    assert node.stored("job") == [waiting]


@pytest.mark.limits("CLOSED_HOURS_KEEP_S")
def test_a_job_leaves_nothing_behind(node) -> None:
    node.run(node.submit())
    for seconds in (limits.FINISHED_KEEP_S, 3600):
        node.pass_time(seconds)
    assert [node.stored(kind) for kind in ("job", "spec", "output", "idempotency")] == [[]] * 4
    assert node.stored("closed")
    node.pass_time(limits.CLOSED_HOURS_KEEP_S)
    assert not node.stored("closed")


@pytest.mark.limits(SERIES_KEEP_S=3 * SAMPLE_S)
def test_samples_of_the_load(node) -> None:
    node.do(node.node.host.tell, addresses.LOAD_SERIES, _Sample())  # its first timer is real
    for _ in range(5):
        node.pass_time(SAMPLE_S)
    samples = node.node.host.ask(addresses.LOAD_SERIES, ReadLoads()).get(timeout=20)
    assert samples[0][0] == NOW_MS + 3 * SAMPLE_S * 1000


@pytest.mark.limits("OUTPUT_KEEP_BYTES", "ARTIFACT_KEEP_S")
def test_large_outputs(tmp_path) -> None:
    outputs, jobs = OutputFiles(tmp_path), [make_id(NOW_MS, n) for n in range(3)]
    for n, job_id in enumerate(jobs):
        outputs.take(job_id, 0, b"x" * 10, NOW_MS + n * 1000)
    for age_s, kept in ((60, jobs), (2 * limits.TERMINAL_KEEP_S, jobs[1:]), (10**6, [])):
        outputs.prune(NOW_MS + age_s * 1000, limits.ARTIFACT_KEEP_S, keep_bytes=25)
        assert sorted(outputs.jobs()) == kept
