"""Convert an API problem document back into the error class that the node raised."""

from __future__ import annotations

import json
from typing import Any, Final

from actors import errors
from actors.errors import JobdError
from jobd.api.base.exchange import ApiReply

NO_ROUTE: Final = "no such route"  # the response of a release that lacks a feature
PROXY_FAILURES: Final = (502, 503, 504)
_CLASSES: Final[dict[str, type[JobdError]]] = {
    cls.code: cls
    for cls in vars(errors).values()
    if isinstance(cls, type) and issubclass(cls, JobdError)
} | dict.fromkeys(("method_not_allowed", "unsupported_media_type"), errors.InvalidInput)
_CHECK_URL: Final = "Check that the URL leads to JobD, and includes any path that a proxy adds."
_RAISE_LIMIT: Final = "Raise the proxy's limit for request bodies (nginx: client_max_body_size)."
_CHECK_NODE: Final = "Check that the node behind the proxy is running."
_RAISE_TIMEOUT: Final = "If it is, raise the proxy's timeout (nginx: proxy_read_timeout)."


def error_of(status: int, body: bytes) -> JobdError:
    """Return the error for a response that is not a success. It may come from a proxy."""
    try:
        error = _error_in(json.loads(body))
    except (ValueError, LookupError, TypeError, AttributeError):
        error = _foreign_error(status)
    error.status = status
    return error


def accepted(reply: ApiReply) -> ApiReply:
    """Return a response that is a success, and otherwise raise its error."""
    if reply.status >= 400:
        raise error_of(reply.status, reply.body)
    return reply


def may_be_done(error: JobdError) -> bool:
    """Return whether a request that failed with this error may still have taken effect."""
    if isinstance(error, errors.ActorUnavailable):
        return error.maybe_executed
    return isinstance(error, errors.AskTimeout | errors.OutcomeUnknown)


def no_valid_token() -> errors.Unauthenticated:
    """Return the error for a request over HTTP whose token is missing or unknown."""
    return errors.Unauthenticated(
        "the request has no valid token",
        remedy="Send `Authorization: Bearer jobd_…`. With curl, in the node's data directory, "
        'add -H "Authorization: Bearer $(cat admin.token)".',
    )


def is_for_http(error: errors.Unauthenticated) -> bool:
    """Return whether an error has the remedy of `no_valid_token`."""
    return "Authorization" in error.remedy


def _foreign_error(status: int) -> JobdError:
    if status in PROXY_FAILURES:
        return errors.ActorUnavailable(
            f"a proxy responds with status {status}",
            maybe_executed=True,
            remedy=f"{_CHECK_NODE} {_RAISE_TIMEOUT}" if status == 504 else _CHECK_NODE,
        )
    remedy = _RAISE_LIMIT if status == 413 else _CHECK_URL
    return JobdError(f"a server other than JobD responds with status {status}", remedy=remedy)


def _error_in(problem: dict[str, Any]) -> JobdError:
    if "reason" in problem:  # a failed health check is not a problem document
        return errors.Unavailable(problem["reason"])
    code = problem["type"].rpartition(":")[2]
    kind = _CLASSES.get(code, JobdError)
    message, remedy = problem.get("detail") or problem["title"], problem.get("remedy", "")
    if message == NO_ROUTE or (code == "method_not_allowed" and not remedy):
        remedy = "The node may be too old (see `jobctl node list`), or its URL has a wrong path."
    if kind is errors.InvalidSpec:
        places = (map(each.get, errors.Problem._fields) for each in problem.get("errors", ()))
        return errors.InvalidSpec(list(map(errors.Problem._make, places)), remedy=remedy)
    if kind is errors.OutcomeUnknown:
        key, job_id = problem.get("idempotency_key", ""), problem.get("job_id", "")
        return errors.OutcomeUnknown(message, idempotency_key=key, job_id=job_id, remedy=remedy)
    if kind is errors.PreconditionFailed:
        revision = problem.get("revision", 0)
        return errors.PreconditionFailed(message, revision=revision, remedy=remedy)
    if kind is errors.NodeNeeded:
        return errors.NodeNeeded(message, nodes=problem.get("nodes", ()), remedy=remedy)
    if kind is errors.ActorUnavailable:
        return errors.ActorUnavailable(message, maybe_executed=True, remedy=remedy)
    return kind(message, remedy=remedy)
