"""Large outputs: those of costly work are results like artifacts, and any loss is explained."""

from __future__ import annotations

import asyncio
import json
import os

import pytest
from msgspec.structs import replace

from actors import limits
from actors.backends.logs.job_logs import JobLogs
from actors.backends.logs.output_files import OutputFiles
from actors.core.job import Ending
from actors.core.job.work import put
from actors.core.retention.gone import artifacts_gone
from actors.core.retention.sole_copies import of_set
from actors.core.store.extension import ViewAfter
from actors.core.store.txn import Txn
from actors.execution.folder_service.kept import Membership
from actors.execution.results.kept_outputs import KeptOutputs
from actors.execution.results.run_log import RunLog
from actors.model import keys
from actors.model.job import Output
from tests.integration.node_process import Refused
from tests.unit.limits.kept import DAY_S, HOUR_S
from tests.unit.limits.kept_files import deletions, keep, left

pytestmark = pytest.mark.slow

SIZE_BYTES = 200_002
COSTLY_S = limits.COSTLY_WORK_S


class Outputs:
    """Gives a node in memory real output files, of which it keeps two of cheap work."""

    def __init__(self, node, directory):
        self.node, self.files, inner = node, OutputFiles(directory / "artifacts"), node.node
        inner.outputs.path = self.files.path
        node.do(
            inner.host.spawn,
            lambda: RunLog(JobLogs(directory), self.files, on_output=lambda _: None),
            "/outputs",
        )
        member = Membership(inner.name, inner.state, lambda: True, None)
        self.kept = KeptOutputs(self._ask, member, inner.files, inner.clock, 2 * SIZE_BYTES)

    def _ask(self, message):
        return self.node.node.host.ask("/outputs", message)

    def write(self, ran_s=0, **spec):
        """Run a job, and return its id and its output."""
        node, value = self.node, os.urandom(SIZE_BYTES // 2 - 1).hex()
        job_id = node.submit(**spec)
        attempt = node.do(node.node.start, job_id)
        node.pass_time(ran_s)
        digest = self.files.take(job_id, 0, json.dumps(value).encode(), node.node.clock.now_ms())
        ending = Ending("succeeded", "exit", output=Output(None, SIZE_BYTES, digest))
        node.do(node.node.end, attempt, ending)
        node.wait(self.kept.follow(attempt))
        node.pass_time(0.001)
        return job_id, value

    def pass_time(self, seconds):
        self.node.pass_time(seconds)
        for _ in range(2):
            self.node.wait(self.kept.trim())

    def read(self, job_id):
        return self.node.call("GET", f"/jobs/{job_id}/output")

    def shown(self, job_id, field):
        part = self.node.call("GET", f"/jobs/{job_id}")[f"output_{field}"]
        return [part] if part else []


@pytest.fixture
def outputs(node, tmp_path):
    return Outputs(node, tmp_path)


def test_a_costly_output_stays_and_a_cheap_one_says_when_it_went(outputs, node):
    (costly, value), (cheap, _) = outputs.write(COSTLY_S), outputs.write()
    for job_id in (costly, cheap):
        (part,) = outputs.shown(job_id, "kept")
        assert part["until"].startswith("2027-01-22T08:01")
        assert (part["nodes"], part["stays_longer"]) == (["n1"], job_id == costly)
    assert node.call("GET", f"/jobs/{costly}/results")["items"] == []
    outputs.pass_time(8 * DAY_S)
    why = "deleted by 2027-01-22 at 08:01 UTC, because only the outputs of costly work stay longer"
    with pytest.raises(Refused, match=f"the output of job {cheap} was {why}"):
        outputs.read(cheap)
    assert [part["detail"] for part in outputs.shown(cheap, "deleted")] == [why]
    assert not outputs.shown(cheap, "kept")
    outputs.pass_time(100 * DAY_S)
    assert not outputs.files.jobs()
    assert outputs.read(costly) == value
    node.call("DELETE", f"/jobs/{costly}")
    assert not node.stored("result")


def test_a_drain_lists_a_costly_output_and_a_short_disk_records_its_deletion(outputs, node):
    job_id, _ = outputs.write(COSTLY_S)
    state, holdings = node.node.state, node.node.files.holdings
    digest = node.do(lambda: state.get(keys.stored_output(job_id, 0)).record.set)
    assert [each.name for each in node.do(lambda: list(of_set(state, "n1", digest)))] == [job_id]
    outputs.pass_time(2 * DAY_S)
    assert not node.wait(holdings.free_set(digest, "disk"))
    outputs.pass_time(6 * DAY_S)
    assert node.wait(holdings.free_set(digest, "disk"))
    outputs.pass_time(60)
    assert deletions(node) == [(job_id, "disk")]
    with pytest.raises(Refused, match=r"output of job .* was deleted on .* short of disk space"):
        outputs.read(job_id)
    assert [part["reason"] for part in outputs.shown(job_id, "deleted")] == ["disk"]


def test_the_size_limit_takes_only_cheap_outputs_that_nobody_keeps(outputs, node):
    costly, kept, oldest, *newer = (outputs.write(ran_s) for ran_s in (COSTLY_S, 1, 1, 1, 1))
    keep(node, kept[0])
    outputs.pass_time(2 * HOUR_S)
    assert all(outputs.read(job_id) == value for job_id, value in (costly, kept, *newer))
    with pytest.raises(Refused, match=r"deleted early from node n1, .*storage.outputs.max_size"):
        outputs.read(oldest[0])


def test_only_a_longer_keep_changes_the_date_of_an_output(outputs):
    for age, day in (("1h", "2027-01-22"), ("30d", "2027-02-14")):
        job_id, _ = outputs.write(COSTLY_S, artifacts={"paths": ["out"], "keep": age})
        assert outputs.shown(job_id, "kept")[0]["until"].startswith(day)


def test_outputs_follow_the_current_age_and_outlive_a_wrong_clock(outputs, node):
    job_id, _ = outputs.write()
    clock = node.node.clock

    async def trim_in_a_wrong_year():
        clock.time_ms += 73 * 365 * DAY_S * 1000
        trimming = asyncio.ensure_future(outputs.kept.trim())
        await asyncio.sleep(0)  # it has read the clock, which no other actor should see
        clock.time_ms -= 73 * 365 * DAY_S * 1000
        await trimming

    outputs.pass_time(0)
    node.wait(trim_in_a_wrong_year())
    outputs.pass_time(2 * HOUR_S)
    assert outputs.files.jobs() == {job_id}
    node.call("POST", "/cluster/retention", {"artifacts": "1h"})
    outputs.pass_time(0)
    assert not outputs.files.jobs()


def test_cheap_artifacts_are_explained_from_the_end_of_their_job(node):
    why = "2027-01-17 at 08:00 UTC, at the end of the time that its spec had set"
    job_id = left(node, keep="2d")
    assert node.call("GET", f"/jobs/{job_id}")["deleted"] == []
    node.pass_time(8 * DAY_S)
    (part,) = node.call("GET", f"/jobs/{job_id}")["deleted"]
    assert (part["kind"], part["detail"]) == ("artifacts", f"deleted by {why}")
    with pytest.raises(Refused, match=f"the artifacts of job {job_id} were deleted by {why}"):
        node.call("GET", f"/jobs/{job_id}/files")


def test_the_files_of_a_quick_functions_result_are_explained_too(node):
    job_id = node.submit()
    text = b'{"jobd.value":"array","jobd.file":"%s/value.npy"}' % (b"0" * 64)
    ending = Ending("succeeded", "exit", output=Output(text, len(text)))
    node.do(lambda: node.node.end(node.node.start(job_id), ending))

    def explain():
        state = node.node.state
        spec = replace(state.get(keys.spec(job_id)).record, backend={"function": "embed"})
        jobs = ViewAfter(state, Txn((), (put(keys.spec(job_id), spec),)))
        later_ms = node.node.clock.now_ms() + 20 * DAY_S * 1000
        return [artifacts_gone(state, view, job_id, 0, later_ms) for view in (state, jobs)]

    of_command, of_function = node.do(explain)
    assert of_command is None and "deleted after 2027-01-29" in of_function.detail
