"""Keep a failure that a command has just shown out of the list of what needs attention."""

from __future__ import annotations

from contextlib import suppress
from typing import Any

from actors.errors import JobdError
from jobd.cli.base.client import Client
from jobd.client.operation import Operation
from jobd.client.retry import without_waiting


def mark_seen(client: Client, ended: dict[str, Any], marking: Operation[Any]) -> None:
    """Mark a finished job or run if it has failed. If the node can't, it merely lists the work."""
    if ended["state"] in ("failed", "expired"):
        with suppress(JobdError), without_waiting():
            client.call(marking)
