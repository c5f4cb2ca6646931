"""Ask a sidecar for the log that it has recorded, or check a copy against its summary."""

from __future__ import annotations

import hashlib
import re
from collections.abc import Callable
from typing import Final, Literal

from actors.backends.job_supervisor.pools.errors import RejectedError
from actors.backends.job_supervisor.pools.kubernetes.api import Api
from actors.backends.job_supervisor.pools.kubernetes.pod import Pod
from actors.backends.job_supervisor.pools.kubernetes.sidecar import query_of

_SUMMARY: Final = re.compile(r"log (\d{1,16}) ")
_FOLLOW_S: Final = 120.0  # twice as long as the script follows a silent log

LogMode = Literal["follow", "poll", "rest"]


async def read_log(
    api: Api, pod: Pod, position: int, mode: LogMode, feed: Callable[[bytes], None]
) -> None:
    """Pass on the output of the command `log`. Raises PoolError, RejectedError."""
    last = b""

    async def take(data: bytes) -> None:
        nonlocal last
        last = (last + data)[-len(b"ended\n") :]
        feed(data)

    query = query_of(("log", position, mode), has_stdin=False)
    code, errors = await api.execute(f"{pod.path}/exec", query, (), take, _FOLLOW_S)
    if code or not last.endswith((b"open\n", b"ended\n")):
        raise RejectedError(502, errors or "the sidecar's log has arrived incomplete")


def log_size(message: str) -> int | None:
    """Return the size of the whole log, if a sidecar has left it in its termination message."""
    return int(summary[1]) if (summary := _SUMMARY.match(message)) else None


def is_log(message: str, copy: bytearray) -> bool:
    """Return whether a copy is exactly the log that a sidecar's termination message describes."""
    return hashlib.sha256(copy).hexdigest() in message
