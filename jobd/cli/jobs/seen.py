"""Keep a failure that a command has just shown out of the list of what needs attention."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from actors.errors import JobdError
from jobd.cli.base.client import Client
from jobd.client.operation import Operation
from jobd.client.retry import without_waiting

if TYPE_CHECKING:
    from jobd.client.json_views import JobJson, RunJson


def mark_seen(client: Client, ended: JobJson | RunJson, marking: Operation[None]) -> None:
    """Mark a finished job or run if it has failed. If the node can't, it merely lists the work."""
    if ended["state"] in ("failed", "expired"):
        with suppress(JobdError), without_waiting():
            client.call(marking)
