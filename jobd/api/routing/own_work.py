"""List the requests that an isolated job's token may make. Every other request is forbidden.

The handlers that accept a spec also pass it through `permitted` (`submitter.py`).
"""

from __future__ import annotations

from typing import Any, Final

from actors.core.job.apps.isolated_children import is_child, may_call_server
from actors.core.server.status import find_server
from actors.errors import Forbidden, NotFound
from actors.model import keys
from jobd.api.routing.call import Call
from jobd.api.routing.grants import OWN, Subject
from jobd.api.routing.job_records import find_record
from jobd.api.routing.submitter import calling_job


async def _anything(call: Call[Any, Any]) -> str:
    return OWN


async def _new_job(call: Call[Any, Any]) -> str:
    """Refuse a job that would take over from another job, or count for a trigger."""
    if call.query.resume or call.query.retry_of or call.query.trigger:
        raise Forbidden("an isolated job can't use `resume`, `retry_of` or `trigger`")
    return OWN


async def _own_job(call: Call[Any, Any]) -> str:
    """Check that the job in the path is the caller, or its child. Raises NotFound."""
    job_id, caller = call.path("id"), calling_job(call)
    job = await find_record(call, keys.job, job_id)
    if job is None or not (job_id == caller or is_child(job, caller)):
        raise NotFound(
            f"there is no job with the id {job_id!r}",
            remedy="An isolated job sees only its own children.",
        )
    return OWN


async def _own_class(call: Call[Any, Any]) -> str:
    """Check that the server in the path is an isolated class of the caller's app."""
    view = call.gateway.view
    server = find_server(view, call.path("name"))
    if server is None or not may_call_server(view, calling_job(call), server.template):
        raise Forbidden(
            "an isolated job can call only the isolated classes of its own app",
            remedy="Give the class or its app `isolated=True`, and deploy the app again.",
        )
    return OWN


_OF_A_JOB: Final = (
    *("get_job", "cancel_job", "list_attempts", "get_output", "get_outcome", "get_job_metrics"),
    *("read_logs", "stream_logs", "stream_log_pages", "record_call", "list_calls"),
    *("list_artifacts", "get_artifact", "list_results", "list_job_files", "get_job_file"),
    *("get_job_archive", "read_job_chunks", "read_result_chunks"),
)
OWN_WORK: Final[dict[str, Subject]] = {
    "submit_job": _new_job,
    "list_nodes": _anything,  # a client's greeting; the list is empty
    **dict.fromkeys(("submit_batch", "call_function"), _anything),
    **dict.fromkeys(("send_file_set", "put_file_set", "add_chunks"), _anything),
    "get_listing_chunk": _anything,  # like a job's `files`, it needs the digest of a set
    **dict.fromkeys(("get_server", "forward_server"), _own_class),
    **dict.fromkeys(_OF_A_JOB, _own_job),
}
