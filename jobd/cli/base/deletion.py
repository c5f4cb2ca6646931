"""Delete several jobs or runs, report a deletion, and name the definitions that it affects."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Final

import click

from actors.errors import Conflict
from jobd.cli.base.client import Client
from jobd.cli.base.output import note, warn
from jobd.cli.base.remarks import say_changed
from jobd.client.referrers import still_needed

if TYPE_CHECKING:
    from jobd.client.json_views import HookDetailJson


even_if_kept_option: Final = click.option(
    "--even-if-kept", is_flag=True, help="Also delete what `jobctl job keep` protects."
)


def delete_each(ids: Iterable[str], delete: Callable[[str], None]) -> None:
    """Delete jobs or runs, and skip those that the node refuses. Raises the last Conflict."""
    refusals = []
    for id_ in ids:
        try:
            delete(id_)
        except Conflict as refusal:
            refusals.append(refusal)
    for earlier in refusals[:-1]:
        note(f"jobctl: {earlier.message}")
    if refusals:
        raise refusals[-1]


def note_deleted(client: Client, key: str) -> None:
    """Say that an object such as `secret/api-key` has been deleted."""
    say_changed(key, "deleted")
    warn_about_referrers(client, key)


def warn_about_referrers(client: Client, key: str) -> None:
    """Name the definitions that still name a deleted object."""
    if notice := client.run(still_needed(key)):
        warn(notice)


def warn_about_followers(client: Client, hook: HookDetailJson) -> None:
    """Name the definitions that wait for a deleted hook's job, which has a name of its own."""
    if job := hook["spec"].get("job"):
        warn_about_referrers(client, f"job/{job['name']}")
