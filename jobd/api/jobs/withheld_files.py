"""Withhold the files of a job with secrets from a token that can't submit jobs.

Logs and inline outputs are searched for secrets, but artifacts and large outputs are not: a search
would miss a secret in an archive or a pickle. A narrow token and an isolated job reach only their
own work, and get its files.
"""

from __future__ import annotations

from typing import Any

from actors.core.scheduling.waiting import spec_of
from actors.errors import Forbidden
from jobd.api.history.past_jobs import view_of
from jobd.api.routing.call import Call


async def check_may_download(call: Call[Any, Any]) -> None:
    """Check a request for a file of the job in its path. Raises Forbidden, NotFound."""
    if call.principal.sees_values or not call.principal.scopes:
        return
    job_id = call.path("id")
    if spec_of(await view_of(call.gateway, job_id), job_id).secret_names:
        raise Forbidden(
            f"job {job_id} had secrets, which its artifacts and large outputs may contain",
            remedy="Use a token that also has the scope run.",
        )
