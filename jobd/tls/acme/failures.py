"""Turn an error of the `acme` library into a cause and a remedy."""

from __future__ import annotations

import time
from contextlib import suppress
from email.utils import parsedate_to_datetime
from http import HTTPStatus
from typing import Any, Final

from acme import errors, messages

from actors import limits
from actors.errors import JobdError
from jobd.tls.acme.renewal import OrderFailure

_USUAL_PAUSE_S: Final = 3600
_FIX_DNS: Final = "Point the name's A and AAAA records at this machine"
_ANOTHER_SERVER: Final = ("another server responds on port 80 of that name", _FIX_DNS)
_NO_RECORD: Final = ("the authority finds no DNS record", _FIX_DNS)
_BY_CHALLENGE_ERROR: Final = {
    "connection": (
        "the authority can't connect to port 80",
        "Open TCP port 80 in your firewall, and check the name's A and AAAA records",
    ),
    "dns": _NO_RECORD,
    "unknownHost": _NO_RECORD,
    "unauthorized": _ANOTHER_SERVER,
    "incorrectResponse": _ANOTHER_SERVER,
    "tls": _ANOTHER_SERVER,  # the node never redirects to HTTPS
    "caa": ("a CAA record forbids this authority", "Add the authority to your CAA records"),
}
_RATE_LIMIT: Final = (
    "the authority's rate limit is reached",
    "Wait for the next try, and stop other programs that order certificates for this domain",
)
_REFUSED: Final = (
    "the authority refused the order",
    "Check that the name is in a public domain of yours, and that the authority needs no sign-up",
)
_UNAVAILABLE: Final = (
    "the authority is not available",
    "Check this machine's internet connection and clock, and the URL in http.tls.acme",
)


def explain_failure(error: Exception, response: Any) -> OrderFailure:
    """Explain an error. `response` is the authority's latest HTTP response, or None."""
    if isinstance(error, JobdError):
        return OrderFailure(error.message, error.remedy.capitalize())
    if isinstance(error, errors.ValidationError):
        tried = (each for failed in error.failed_authzrs for each in failed.body.challenges)
        problem = next((each.error for each in tried if each.error is not None), messages.Error())
        kind = problem.typ.rpartition(":")[2]
        return OrderFailure(*_BY_CHALLENGE_ERROR.get(kind, _REFUSED), _detail(problem))
    if isinstance(error, errors.IssuanceError):
        return OrderFailure(*_REFUSED, _detail(error.error))
    status = None if response is None else response.status_code
    code = error.code if isinstance(error, messages.Error) else None
    if code == "rateLimited" or status == HTTPStatus.TOO_MANY_REQUESTS:
        return OrderFailure(*_RATE_LIMIT, _detail(error), _pause_s(response))
    if status == HTTPStatus.SERVICE_UNAVAILABLE and "Retry-After" in response.headers:
        return OrderFailure(*_UNAVAILABLE, _detail(error), _pause_s(response))
    is_refusal = code not in (None, "serverInternal", "badNonce")
    return OrderFailure(*(_REFUSED if is_refusal else _UNAVAILABLE), _detail(error))


def _pause_s(response: Any) -> float:
    header = response.headers.get("Retry-After", "")
    with suppress(ValueError):
        return parsedate_to_datetime(header).timestamp() - time.time()
    return int(header) if header.isdecimal() else _USUAL_PAUSE_S


def _detail(error: Exception) -> str:
    """Return a short, printable text. The authority may quote the page of an unknown server."""
    text = str(getattr(error, "detail", None) or error)[: limits.HEALTH_DETAIL_CHARS]
    return "".join(each if each.isprintable() else " " for each in text)
