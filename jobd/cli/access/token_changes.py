"""List the changes that revoked tokens have made, from the audit trails of all nodes.

Every route that writes is audited, so the list covers a new feature without knowing about it.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from typing import TYPE_CHECKING, Final

from actors import limits
from actors.errors import JobdError
from actors.model.notice import Notice
from jobd.cli.base.client import Client
from jobd.cli.base.output import note, warn
from jobd.client.endpoints import Ops

if TYPE_CHECKING:
    from jobd.client.json_views import AuditJson


# After any other error, such as a timeout, the change may have been made.
_REJECTED: Final = ("forbidden", "invalid_input", "invalid_spec", "not_found", "too_large")
_TOKEN_PATHS: Final = ("/tokens", "/invites")  # an invite's id becomes that of its token
_TOKENS_PER_REQUEST: Final = 100
SHOWN_PER_KIND: Final = 20


def note_changes(client: Client, tokens: set[str], valid: set[str]) -> None:
    """Print the changes of some tokens and of their offspring, except those of `valid` tokens."""
    kinds = defaultdict[tuple[str, str], dict[str, str]](dict)
    for node, record in _changes(client, tokens - valid, valid):
        path = record["created"] or record["subject"]
        # One operation creates both jobs and schedules, and many jobs must not hide a schedule.
        kind = record["operation"], record["created"].rpartition("/")[0]
        doubt = "" if record["outcome"] == "ok" else f", outcome: {record['outcome']}"
        kinds[kind].setdefault(path, f"{record['time']}, by {record['actor']} at {node}{doubt}")
    if not kinds:
        return
    note("Revoking doesn't undo these changes, so check them if the token was stolen:")
    for (operation, _), paths in sorted(kinds.items()):
        for path in list(paths)[:SHOWN_PER_KIND]:
            note(f"  {operation} {path} ({paths[path]})")
        if (more := len(paths) - SHOWN_PER_KIND) > 0:
            note(f"  and {more} more: `jobctl audit --operation {operation} --node NODE -o wide`")


def _changes(client: Client, tokens: set[str], valid: set[str]) -> Iterator[tuple[str, AuditJson]]:
    """Yield each change with its node's name. The trails also reveal tokens that were deleted."""
    nodes = {n["id"]: n["name"] or n["id"] for n in client.call(Ops.list_nodes())["items"]}
    found, done = set(tokens), set(valid)
    while batch := sorted(found - done)[:_TOKENS_PER_REQUEST]:
        done.update(batch)
        for node, name in list(nodes.items()):
            try:
                for record in _records(client, node, batch):
                    parent, _, created = record["created"].rpartition("/")
                    if parent in _TOKEN_PATHS:
                        found.add(created)
                    yield name, record
            except JobdError as error:
                del nodes[node]
                text = f"changes made through node {name} are not listed: {error.message}"
                remedy = "Repeat this command later, or run `jobctl audit --actor ID` on that node"
                warn(Notice("incomplete_audit", text, remedy))


def _records(client: Client, node: str, tokens: list[str]) -> Iterator[AuditJson]:
    cursor = None
    while True:
        page = client.call(
            Ops.list_audit(
                node=node, token=tokens, decision="allowed", limit=limits.LIST_ITEMS, cursor=cursor
            )
        )
        yield from (each for each in page["items"] if each["outcome"] not in _REJECTED)
        if not (cursor := page["next_cursor"]):
            return
