"""Convert JobD's errors to RFC 9457 problem details.

`type` is `urn:jobd:problem:<code>`, a stable name that programs can rely on. One table maps each
code to its HTTP status.
"""

from __future__ import annotations

from collections.abc import Container, Iterable
from typing import Final, Literal

import msgspec

from actors import errors
from actors.model.notice import Notice
from actors.model.spec_warning import SpecWarning, marked

STATUS: Final[dict[str, tuple[int, str]]] = {
    "actor_died": (503, "Actor died"),
    "actor_unavailable": (503, "Unavailable"),
    "busy": (429, "Busy"),
    "cancelled": (409, "Cancelled"),
    "config": (500, "Configuration error"),
    "conflict": (409, "Conflict"),
    "corrupt": (500, "Corrupt data"),
    "data_directory": (500, "Data directory unusable"),
    "dead_letter": (503, "No such actor"),
    "forbidden": (403, "Forbidden"),
    "idempotency_mismatch": (422, "Idempotency key reused"),
    "in_flight": (409, "Request in flight"),
    "internal": (500, "Internal error"),
    "invalid_input": (400, "Invalid request"),
    "invalid_spec": (422, "Invalid spec"),
    "mailbox_full": (429, "Busy"),
    "method_not_allowed": (405, "Method not allowed"),
    "no_quorum": (503, "No quorum"),
    "node_needed": (409, "Node needed"),
    "node_unreachable": (503, "Node unreachable"),
    "not_found": (404, "Not found"),
    "outcome_unknown": (503, "Outcome unknown"),
    "precondition_failed": (412, "Precondition failed"),
    "read_only": (503, "Read-only"),
    "sealing_key_lost": (500, "Sealing key lost"),
    "server_failed": (502, "Server failed"),
    "storage_failed": (503, "Storage failed"),
    "task_failed": (500, "An actor's method failed"),
    "timeout": (503, "Timed out"),
    "too_large": (413, "Too large"),
    "unauthenticated": (401, "Not authenticated"),
    "unavailable": (503, "Unavailable"),
    "unsupported_media_type": (415, "Unsupported media type"),
}


class Place(msgspec.Struct, frozen=True, omit_defaults=True):
    """A problem in a request body and its location.

    `line` and `column` start at 1, and are 0 if they are unknown.

    A warning has a stable `code`, and its `message` joins its `text` and its `remedy`. It is
    `ignored` if the spec lists that code in `ignore`.
    """

    path: str
    line: int
    column: int
    message: str
    code: str = ""
    text: str = ""
    remedy: str = ""
    ignored: bool = False

    @property
    def notice(self) -> Notice:
        """The warning without its place."""
        return Notice(self.code, self.text, self.remedy)


def places_of(warnings: Iterable[SpecWarning], ignore: Container[str] = ()) -> list[Place]:
    """Return a spec's warnings as the API lists them. `ignore` has the codes that it ignores."""
    return [Place(**warning.as_fields()) for warning in marked(warnings, ignore)]


class ProblemDetails(msgspec.Struct, frozen=True, omit_defaults=True, kw_only=True):
    """An error, as defined by RFC 9457. `instance` is the request's id. `remedy` suggests a fix.

    Under `/servers/`, `message` joins `detail` and `remedy`, because OpenAI's SDK shows only that.
    """

    type: str
    title: str
    status: int
    detail: str = ""
    instance: str = ""
    remedy: str = ""
    message: str = ""
    errors: list[Place] = []
    # `unknown`: a write may hold; false: it was not even submitted
    accepted: bool | Literal["unknown"] | None = None
    idempotency_key: str = ""
    job_id: str = ""
    revision: int = 0  # of 412: where the object is; absent when it is gone
    nodes: list[str] = []  # of `node_needed`: the names among which you can choose


def problem_of(
    error: errors.JobdError, *, code: str | None = None, instance: str = ""
) -> ProblemDetails:
    """Return the problem that an error is; `code` overrides what the error calls itself."""
    code = code or error.code
    status, title = STATUS[code]
    accepted: bool | Literal["unknown"] | None = None
    idempotency_key = job_id = ""
    if isinstance(error, errors.OutcomeUnknown):
        accepted = "unknown"
        idempotency_key, job_id = error.idempotency_key, error.job_id
    elif isinstance(error, errors.NoQuorum):
        accepted = False
    problems = error.problems if isinstance(error, errors.InvalidSpec) else ()
    return ProblemDetails(
        type=f"urn:jobd:problem:{code}",
        title=title,
        status=status,
        detail=error.message.encode(errors="replace").decode(),  # a header may be no UTF-8
        instance=instance,
        remedy=error.remedy,
        errors=[Place(*problem) for problem in problems],
        accepted=accepted,
        idempotency_key=idempotency_key,
        job_id=job_id,
        revision=error.revision if isinstance(error, errors.PreconditionFailed) else 0,
        nodes=error.nodes if isinstance(error, errors.NodeNeeded) else [],
    )
