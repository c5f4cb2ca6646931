"""Decide which jobs a name means, if steps share it with a schedule or a trigger."""

from __future__ import annotations

from typing import Any, Final

from jobd.client.definition_names import visible_definitions
from jobd.client.endpoints import Ops
from jobd.client.flow import Flow

_PAGE: Final = 200


def without_namesake_steps(
    found: list[dict[str, Any]], name: str, states: tuple[str, ...] | None = None
) -> Flow[list[dict[str, Any]]]:
    """Return the newest jobs of a name, given the first jobs that a search for it has found.

    Steps are left out if a schedule or a trigger starts jobs of that name.
    """
    if not any(job.get("run") for job in found):
        return found
    definitions = yield from visible_definitions(name)
    starter = next((saved.view for saved in definitions if saved.starts == "job"), None)
    if starter is None:
        return found
    own: list[dict[str, Any]] = []
    cursor, since = None, starter["created_at"]
    while True:
        page = yield Ops.list_jobs(name=name, state=states, since=since, limit=_PAGE, cursor=cursor)
        own += [job for job in page["items"] if not job.get("run")]
        if len(own) >= len(found) or not (cursor := page["next_cursor"]):
            return own[: len(found)]
