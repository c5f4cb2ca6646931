"""An export of metrics fails if it lacks an attempt."""

from actors.errors import NodeUnreachable
from jobd.api.gateway.reads import Reads
from tests.unit.http.jobs import submit


def test_an_export_fails_if_an_attempts_node_is_away(served, jobctl, monkeypatch):
    job_id = submit(served)
    served.do(served.node.run, job_id)
    jobctl("job", "metrics", job_id, "-o", "csv", code=0)

    async def away(*_):
        raise NodeUnreachable("away")

    monkeypatch.setattr(Reads, "metrics", away)
    for form, code in (("table", 0), ("csv", 70), ("json", 70)):
        ran = jobctl("job", "metrics", job_id, "-o", form, code=code)
        assert "attempt 1 is missing" in ran.err
