"""Report a deletion, and warn about the definitions that still name the deleted object."""

from __future__ import annotations

from contextlib import suppress
from typing import Final

from actors.errors import JobdError
from actors.model.notice import Notice
from jobd.cli.base.client import Client
from jobd.cli.base.output import warn
from jobd.cli.base.remarks import say_changed
from jobd.client.endpoints import Ops

_NAMED: Final = 10


def note_deleted(client: Client, key: str) -> None:
    """Say that an object such as `secret/api-key` has been deleted."""
    say_changed(key, "deleted")
    warn_about_referrers(client, key)


def warn_about_referrers(client: Client, key: str) -> None:
    """Name the definitions that a deletion has left incomplete. An older node can't tell."""
    with suppress(JobdError):
        found = client.call(Ops.list_referrers(to=key))
        if named := found["definitions"][:_NAMED]:
            more = found["total"] - len(named)
            listed = ", ".join(named) + (f" and {more} more" if more else "")
            text = f"{key} is still needed by {listed}"
            remedy = "create it again, or change those definitions"
            warn(Notice("still_needed", text, remedy))
