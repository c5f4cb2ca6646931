"""An export of metrics is complete, or the command fails."""

import pytest

from actors.core.job import Ending
from actors.errors import NodeUnreachable
from jobd.api.gateway.reads import Reads
from tests.unit.http.jobs import submit


def check_that_only_a_table_succeeds(jobctl, job_id, words):
    for form, code in (("table", 0), ("csv", 70), ("json", 70)):
        assert words in jobctl("job", "metrics", job_id, "-o", form, code=code).err


def test_an_export_fails_if_an_attempts_node_is_away(served, jobctl, monkeypatch):
    job_id = submit(served)
    served.do(served.node.run, job_id)
    jobctl("job", "metrics", job_id, "-o", "csv", code=0)

    async def away(*_):
        raise NodeUnreachable("away")

    monkeypatch.setattr(Reads, "metrics", away)
    check_that_only_a_table_succeeds(jobctl, job_id, "attempt 1 is missing")


@pytest.mark.limits(METRIC_ATTEMPTS=1)
def test_an_export_fails_if_a_limit_leaves_out_values(served, jobctl):
    job_id = submit(served)
    for outcome in ("preempted", "succeeded"):
        served.do(served.node.end, served.do(served.node.start, job_id), Ending(outcome, "exit"))
    check_that_only_a_table_succeeds(jobctl, job_id, "METRIC_* limit")
