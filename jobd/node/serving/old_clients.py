"""Responses for the client library of 0.1.0, which rejects a job of a type that it doesn't know.

One such job would make a whole list unreadable. The types that were added since run as processes
on a node, so these clients see them as commands. The job's `spec` still has the true type.
"""

from __future__ import annotations

from typing import Any, Final

from msgspec.structs import replace

from jobd.api.views.job_views import JobPage, JobView

_KNOWN_TYPES: Final = ("command", "container", "js")


def with_known_types(value: Any) -> Any:
    """Return the value of a response, with only the job types that 0.1.0 knows."""
    if isinstance(value, JobPage):
        return replace(value, items=[with_known_types(job) for job in value.items])
    if isinstance(value, JobView) and value.type not in _KNOWN_TYPES:
        return replace(value, type="command")
    return value
