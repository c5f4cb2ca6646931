"""The error for a request body that exceeds its limit, which is the same on every transport."""

from __future__ import annotations

from typing import Final

from actors import limits
from actors.errors import TooLarge

_REMEDIES: Final = {
    "BODY_BYTES": "Split the data over several requests, or put a job's large input in a file.",
    "FILE_SET_BYTES": "Leave some files out.",
    "TOPIC_BATCH_BYTES": "Send the records in smaller batches.",
    "WEBHOOK_BYTES": "Configure the sender to send less data, or a link to the data.",
}
_FOR_CALLS: Final = (
    "Make several smaller calls, or post a large argument as a file to "
    "/api/v1/apps/{name}/call/{function}/{parameter}."
)


def body_too_large(limit: str, path: str) -> TooLarge:
    """Return the error for the limit with this name in `limits.py`. `path` is the route's."""
    is_call = path.endswith("/{function}")
    return TooLarge(
        f"the body is larger than {getattr(limits, limit)} bytes ({limit})",
        remedy=_FOR_CALLS if is_call else _REMEDIES.get(limit, ""),
    )
