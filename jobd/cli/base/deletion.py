"""Report a deletion, and warn about the definitions that still name the deleted object."""

from __future__ import annotations

from typing import Any

from jobd.cli.base.client import Client
from jobd.cli.base.output import warn
from jobd.cli.base.remarks import say_changed
from jobd.client.referrers import still_needed


def note_deleted(client: Client, key: str) -> None:
    """Say that an object such as `secret/api-key` has been deleted."""
    say_changed(key, "deleted")
    warn_about_referrers(client, key)


def warn_about_referrers(client: Client, key: str) -> None:
    """Name the definitions that still name a deleted object."""
    if notice := client.run(still_needed(key)):
        warn(notice)


def warn_about_followers(client: Client, hook: dict[str, Any]) -> None:
    """Name the definitions that wait for a deleted hook's job, which has a name of its own."""
    if job := hook["spec"].get("job"):
        warn_about_referrers(client, f"job/{job['name']}")
