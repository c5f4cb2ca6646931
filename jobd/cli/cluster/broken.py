"""List the pipelines, schedules, triggers, hooks and apps that are broken, for `jobctl status`."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

from actors.errors import Forbidden, JobdError, NotFound
from jobd.cli.base.client import Client
from jobd.cli.base.health_columns import health_text
from jobd.cli.base.output import Column, age, table_lines
from jobd.cli.verbs.kinds import DEFINITIONS
from jobd.client.endpoints import endpoint_named
from jobd.client.flow import all_items
from jobd.client.retry import without_waiting

_COLUMNS: Final[tuple[Column, ...]] = (
    ("BROKEN", lambda item: item["name"]),
    ("HEALTH", lambda item: health_text(item) or "disabled"),
    ("SINCE", lambda item: age(item["health"].get("since"))),
    ("WORK", lambda item: item["health"].get("work")),
    ("PROBLEM", lambda item: item["health"].get("problem") or item.get("disabled", "")),
)


def broken_lines(client: Client) -> list[str]:
    """Return a table of what is broken and an empty line, or nothing if all is well."""
    try:
        with without_waiting():
            broken = list(_broken(client))
    except Forbidden:  # a narrow token can't list definitions
        return []
    except JobdError as error:
        return [f"The health of your work is unknown: {error.message}", ""]
    return [*table_lines(_COLUMNS, broken), ""] if broken else []


def _broken(client: Client) -> Iterator[dict[str, Any]]:
    of_pipelines = []  # their schedules and triggers share it
    for kind in (*DEFINITIONS, "app"):
        for item in _listed(client, kind):
            health = item.get("health") or {}
            is_shared = (item.get("starts") or "").startswith("pipeline") and health in of_pipelines
            if health.get("state", "healthy") == "healthy" or is_shared:
                health = {}
            if kind == "pipeline":
                of_pipelines.append(health)
            if health or item.get("disabled"):
                yield item | {"name": f"{kind}/{item['name']}", "health": health}


def _listed(client: Client, kind: str) -> list[dict[str, Any]]:
    try:
        return client.run(all_items(endpoint_named(f"list_{kind}s")(limit=500)))
    except NotFound:  # an older node has no apps
        return []
