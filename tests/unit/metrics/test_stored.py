"""Metrics enter a job's record only once every node can read them."""

import msgspec

from actors.core.job import Ending, finish
from actors.model.codec import decode
from actors.model.metric import Metric
from tests.unit.jobs.given import Given

LOSS = (Metric("loss", "NaN", 1.0, 2.0),)


def test_a_job_keeps_its_metrics_and_an_older_job_has_none():
    given = Given()
    job_id, ending = given.accept(), Ending("succeeded", "exit", metrics=LOSS)
    given.commit(finish(given.state, given.claim(job_id), ending, now_ms=given.now, rand=0))
    job = given.job(job_id)
    assert job.metrics == LOSS
    older = msgspec.structs.astuple(job)[: job.__struct_fields__.index("metrics")]
    assert decode("job", b"\x01" + msgspec.msgpack.encode(older)).metrics == ()
