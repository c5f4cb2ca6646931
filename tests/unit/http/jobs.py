"""Submit jobs over HTTP, and change their records in the store."""

from __future__ import annotations

from typing import Any

from actors.core.history.history import EndedJob
from actors.core.job.task_set import advance
from actors.model import keys
from tests.unit.http.facade import Facade
from tests.unit.pipelines.over_http import evict_keys

SPEC: dict[str, Any] = {"name": "hello", "type": "command", "cmd": "true"}


def submit(served: Facade, **changes: Any) -> str:
    answer = served.api("POST", "/jobs", SPEC | changes)
    assert answer.status == 202, answer.body
    job_id = answer.json["id"]
    assert isinstance(job_id, str)
    return job_id


def make_members(served: Facade, job_id: str, tasks: int) -> None:
    txn = advance(served.node.state, job_id, served.node.clock.time_ms)
    assert txn is not None
    served.do(served.node.commit, txn)
    assert len(list(served.node.state.scan(keys.tasks_of(job_id)))) == tasks


def forget(served: Facade, job_id: str, *, kept: bool) -> None:
    """Have the store let a job go; `kept`: the history has it."""
    state = served.node.state
    job, spec = state.get(keys.job(job_id)), state.get(keys.spec(job_id))
    assert job is not None and spec is not None
    if kept:
        ended = EndedJob(job_id, job.revision, job.record, spec.record, None, None)
        served.node.past.jobs[job_id] = ended
    evict_keys(served, job_id, [keys.job(job_id), keys.spec(job_id)])
