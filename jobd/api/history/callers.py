"""The subjects of the routes for runs and their jobs, which belong to the token that started them.

A run keeps its caller when it moves to the history. A narrow token gets the same response for
another token's run or job as for an id that doesn't exist. An account's sign-ins share their runs,
and a token's successor takes them over.
"""

from __future__ import annotations

from typing import Any

from actors.core.security.sign_ins import continues
from actors.errors import NotFound
from actors.model import keys
from actors.model.ids import is_id
from jobd.api.routing.call import Call
from jobd.api.routing.grants import OWN, forbidden
from jobd.api.routing.job_records import find_record


async def own_run(call: Call[Any, Any]) -> str:
    """Check that the caller started the run in the path. Raises NotFound."""
    return await _own(call, call.path("id"), f"run {call.path('id')!r}")


async def own_job(call: Call[Any, Any]) -> str:
    """Check that the job in the path is the caller's call or step. Raises NotFound."""
    job_id = call.path("id")
    job = await find_record(call, keys.job, job_id)
    if job is not None and job.caller and not job.run:
        return _checked(call, job.caller, f"job {job_id!r}")
    return await _own(call, job.run if job is not None else "", f"job {job_id!r}")


async def own_call(call: Call[Any, Any]) -> str:
    """Like `own_job`, but a step doesn't count. Raises NotFound, Forbidden."""
    await own_job(call)
    entry = call.gateway.view.get(keys.job(call.path("id")))
    if entry is not None and entry.record.run:
        raise forbidden(call.gateway.view, call.principal, "the scope run")
    return OWN


async def own_steps(call: Call[Any, Any]) -> str:
    """Check that a list of jobs is limited to one of the caller's runs. Raises Forbidden, NotFound.

    Only this list has the jobs of a map step's items.
    """
    if not call.query.run:
        raise forbidden(call.gateway.view, call.principal, "the scope read")
    return await _own(call, call.query.run, f"run {call.query.run!r}")


async def _own(call: Call[Any, Any], run_id: str, shown: str) -> str:
    return _checked(call, await _caller_of(call, run_id), shown)


def _checked(call: Call[Any, Any], caller: str, shown: str) -> str:
    if not continues(call.gateway.view, call.principal.token_id, caller):
        raise NotFound(
            f"there is no {shown}", remedy="This token can see only the work that it has started."
        )
    return OWN


async def _caller_of(call: Call[Any, Any], run_id: str) -> str:
    if (entry := call.gateway.view.get(keys.run(run_id))) is not None:
        return entry.record.caller
    past = await call.gateway.past.find_run(run_id) if is_id(run_id) else None
    return past.run.caller if past is not None else ""
