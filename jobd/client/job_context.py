"""The headers and the token that tell a node which job and trace the calling process belongs to."""

from __future__ import annotations

import os
from collections.abc import Mapping
from typing import Final

_TOLD: Final = {
    "JobD-Job": "JOBD_JOB_ID",
    "JobD-Task": "JOBD_TASK_INDEX",
    "traceparent": "TRACEPARENT",
}


def worker_token() -> str | None:
    """Return the token of the current call, if this process is a reused worker."""
    return os.environ.get("JOBD_TOKEN") if "JOBD_REUSED_WORKER" in os.environ else None


def headers_of(env: Mapping[str, str]) -> dict[str, str]:
    """Return the headers that name the job of an environment, and its trace; else none."""
    told = {header: env.get(name, "") for header, name in _TOLD.items()}
    return {
        header: text
        for header, text in told.items()
        if text.isascii() and text.isprintable() and text
    }
