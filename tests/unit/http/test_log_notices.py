"""The reader of a log learns why its job starts again."""

from actors.core.job.finish import LOST
from actors.model import keys
from jobd.api.jobs.log_notices import notices_after


def test_a_lost_attempt_is_reported_as_an_interruption(served):
    node = served.node
    spec = {"name": "train", "type": "command", "cmd": "true", "node_lost": "requeue"}
    served.api("POST", "/jobs", spec)
    job_id = keys.last(node.state.jobs.unfinished()[-1])
    served.do(node.end, served.do(node.start, job_id), LOST)
    (notice,) = notices_after(node.state, job_id, 0, 1)
    assert notice.startswith("attempt 1 was interrupted: ")
