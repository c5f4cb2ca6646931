"""The exit codes of jobctl, and `Failure`, an error that chooses its own exit code.

0      success          1      the change of a node failed
own    the job's own exit code, with `run`, `wait`, `--wait` and `--follow`
       (124 timed out, 128+n signal, 70 interrupted or lost, 130 cancelled)
64     usage            66     not found          69     no node reachable
70     server error     74     output lost        75     timed out waiting
76     conflict         77     credential         78     invalid spec
126    `job exec` can't start the command         130    interrupted
255    the exit code of a shell is unknown
"""

from __future__ import annotations

import os
from typing import TYPE_CHECKING, Final

from actors.errors import ActorUnavailable, JobdError, NodeNeeded, OutcomeUnknown, Unauthenticated

if TYPE_CHECKING:
    from jobd.client.json_views import JobJson


CHANGE_FAILED: Final = 1
USAGE: Final = 64
NOT_FOUND: Final = 66
UNREACHABLE: Final = 69
SERVER_ERROR: Final = 70
OUTPUT_LOST: Final = 74
WAITED_OUT: Final = 75
CONFLICT: Final = 76
CREDENTIAL: Final = 77
INVALID_SPEC: Final = 78
CANNOT_RUN: Final = 126
CANCELLED: Final = 130

OUT_OF_TIME: Final = 124
_LOST: Final = 70
_SIGNALLED: Final = 128
_KILLED: Final = 137
FAILED: Final = 1  # failed work that has no failing code of its own

_BY_STATUS: Final = {400: USAGE, 401: CREDENTIAL, 403: CREDENTIAL, 404: NOT_FOUND, 409: CONFLICT}
_BY_CODE: Final = {
    "idempotency_mismatch": CONFLICT,
    "invalid_spec": INVALID_SPEC,
    "precondition_failed": CONFLICT,
    "too_large": INVALID_SPEC,
}
_IF_LOCAL: Final = {
    "actor_unavailable": UNREACHABLE,
    "cancelled": CONFLICT,
    "config": USAGE,
    "conflict": CONFLICT,
    "data_directory": CREDENTIAL,
    "forbidden": CREDENTIAL,
    "incomplete": NOT_FOUND,
    "invalid_input": USAGE,
    "not_found": NOT_FOUND,
    "unauthenticated": CREDENTIAL,
}
_HOW_TO_LOG_IN: Final = (
    "If your token has expired or was revoked, ask for a new token or invite, or repeat `jobctl "
    "login --sso`. Pass a token with --token or JOBD_TOKEN. For a node on this machine, set "
    "JOBD_DATA to its data directory, which holds admin.token."
)
_IN_A_JOB: Final = (
    "A command or a container gets neither the node's address nor a token. Store a token with "
    "`jobctl token create NAME --scope read --scope write --scope run | tr -d '\\n' | jobctl "
    "secret put NAME`, and give the job `environment: {JOBD_URL: URL, JOBD_TOKEN: {secret: NAME}}`."
)
_IN_A_BATCH: Final = 'To commit without them, write {"commit": OFFSET} to $JOBD_OUTPUT.'
_CLUSTER_VARIABLES: Final = ("JOBD_URL", "JOBD_DATA", "JOBD_CONTEXT", "JOBD_ADDRESS")
_BY_REASON: Final = {
    "gpu_lost": _LOST,
    "idle_timeout": OUT_OF_TIME,
    "interrupted": _LOST,
    "lost": _LOST,
    "node_lost": _LOST,
    "oom": _KILLED,
    "schedule_timeout": OUT_OF_TIME,
    "timeout": OUT_OF_TIME,
}


class Failure(JobdError):
    """Ends the command with a remedy, an exit code, and a cause unless that has been printed."""

    def __init__(self, cause: str, *, remedy: str = "", exit_code: int = SERVER_ERROR) -> None:
        super().__init__(cause, remedy=remedy)
        self.exit_code = exit_code


class UnknownName(Failure):
    """An argument names nothing, and the command has changed nothing. It may be a kind instead."""

    def __init__(self, name: str, cause: str, *, remedy: str, exit_code: int = NOT_FOUND) -> None:
        super().__init__(cause, remedy=remedy, exit_code=exit_code)
        self.name = name


def of_error(error: JobdError) -> int:
    """Return the exit code for an error, from its code or else from the response's status."""
    if isinstance(error, Failure):
        return error.exit_code
    if isinstance(error, OutcomeUnknown) and isinstance(error.__cause__, JobdError):
        return of_error(error.__cause__)
    general = _BY_STATUS.get(error.status) if error.status else _IF_LOCAL.get(error.code)
    return _BY_CODE.get(error.code) or general or SERVER_ERROR


def is_local(error: JobdError) -> bool:
    """Return whether an error came from work on this machine, and has no exit code of its own."""
    return not (error.status or isinstance(error, Failure | ActorUnavailable | OutcomeUnknown))


def remedy_lines(error: JobdError) -> list[str]:
    """Return an error's remedy for the screen. A question has a line for each answer."""
    from jobd.files.answers import Unanswered

    if isinstance(error, Unanswered | NodeNeeded):
        return [f"  {line}" for line in error.lines if line]
    return [f"  {line}" for line in remedy_of(error).split("\n") if line]


def remedy_of(error: JobdError) -> str:
    """Return an error's remedy, unless that is meant for people who write programs."""
    from jobd.api.base.failure import is_for_http  # the help loads no part of the API

    if "JOBD_JOB_ID" in os.environ and _lacks_address_or_token(error):
        return f"{_IN_A_JOB} {_IN_A_BATCH}" if "JOBD_STREAM_TOKEN" in os.environ else _IN_A_JOB
    if isinstance(error, OutcomeUnknown) and isinstance(error.__cause__, JobdError):
        return error.__cause__.remedy
    if not (isinstance(error, Unauthenticated) and (not error.remedy or is_for_http(error))):
        return error.remedy
    from jobd.discovery import SYSTEM_DATA

    # The service's jobs can write to that directory, so root has to name it to trust it.
    if os.access(SYSTEM_DATA / "admin.token", os.R_OK):
        return f"To use this machine's service, run `jobctl --data {SYSTEM_DATA}`. {_HOW_TO_LOG_IN}"
    return _HOW_TO_LOG_IN


def _lacks_address_or_token(error: JobdError) -> bool:
    if isinstance(error.__cause__, JobdError):
        return _lacks_address_or_token(error.__cause__)
    if isinstance(error, Unauthenticated):
        return "JOBD_TOKEN" not in os.environ
    return isinstance(error, ActorUnavailable) and os.environ.keys().isdisjoint(_CLUSTER_VARIABLES)


def of_job(job: JobJson) -> int:
    """Return the exit code for a finished job, as the API returns it."""
    state: str = job["state"]
    if state == "succeeded":
        return 0
    if state == "cancelled":
        return CANCELLED
    if state == "expired":
        return OUT_OF_TIME
    if state == "deleted":
        return NOT_FOUND
    by_reason = _BY_REASON.get(job["reason"])
    if by_reason is not None:
        return by_reason
    if job["signal"]:
        return _SIGNALLED + int(job["signal"])
    return int(job["exit_code"] or FAILED)
