"""Build the paths of API requests."""

from __future__ import annotations

from typing import Any, Final
from urllib.parse import quote, urlencode

PREFIX: Final = "/api/v1"


def target_of(path: str, query: dict[str, Any] | None) -> str:
    """Return the full path of a request, with its query."""
    root = path in ("/healthz", "/readyz")
    full = path if root or path.startswith(PREFIX) else PREFIX + path
    wanted = {name: value for name, value in (query or {}).items() if value not in (None, ())}
    return f"{full}?{urlencode(wanted, doseq=True)}" if wanted else full


def path_of(noun: str, name: str) -> str:
    """Return the path of what has a name: a schedule, trigger, hook, pipeline, secret or stream."""
    return f"/{noun}s/{quote(name, safe='')}"
