"""Withhold the files of a job with secrets from a token that can't submit jobs.

Logs and inline outputs are searched for secrets, but artifacts and large outputs are not: a search
would miss a secret in an archive or a pickle.
"""

from __future__ import annotations

from typing import Any

from actors.core.job.output import is_withheld
from actors.core.scheduling.waiting import spec_of
from actors.errors import Forbidden
from jobd.api.history.past_jobs import view_of
from jobd.api.routing.call import Call
from jobd.api.routing.private_variables import is_reader


async def check_may_download(call: Call[Any, Any]) -> None:
    """Check a request for a file of the job in its path. Raises Forbidden, NotFound."""
    if is_reader(call.principal):
        job_id = call.path("id")
        spec = spec_of(await view_of(call.gateway, job_id), job_id)
        if spec.secret_names or spec.withheld:
            raise withheld(job_id)


async def check_may_see_output(call: Call[Any, Any], task: int = 0) -> None:
    """Check a request for the output of the job in its path. Raises Forbidden, NotFound."""
    if is_reader(call.principal):
        job_id = call.path("id")
        if is_withheld(await view_of(call.gateway, job_id), job_id, task):
            raise withheld(job_id)


def withheld(job_id: str) -> Forbidden:
    """Return the refusal of a job's data."""
    return Forbidden(
        f"this data of job {job_id} may contain secrets that it or an earlier step had",
        remedy="Use a token that also has the scope run.",
    )
