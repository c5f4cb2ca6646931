"""Find the token or the invite that a name or a short id means.

A revocation can't be undone, and names need not be unique, so any doubt about a name is an error.
"""

from __future__ import annotations

from collections.abc import Generator, Mapping, Sequence
from typing import Any, Final

from actors.errors import Conflict, NotFound
from actors.model.ids import is_id, short_id
from jobd.client.endpoints import Ops
from jobd.client.operation import Operation

_USE_ID: Final = "Nothing has changed. Repeat the command with the id that you mean."


def token_id_of(text: str) -> Generator[Operation[Any], Any, str]:
    """Return the id of a token or an invite. Raises NotFound, Conflict.

    A full id is never a name, because its token may have been revoked, and so be in no list.
    """
    if is_id(text):
        return text
    page = yield Ops.list_invites(consistency="linearizable")
    invites = [each | {"replaced_namesakes": ()} for each in page["items"]]
    # An invite becomes a token with the same id, so in this order no list can miss it.
    tokens = (yield Ops.list_tokens(consistency="linearizable"))["items"]
    if found := chosen(text, list({each["id"]: each for each in (*invites, *tokens)}.values())):
        return found
    raise NotFound(
        f"no token or invite has the name or the id {text!r}",
        remedy="`jobctl token list` shows the tokens. A revoked token needs its full id.",
    )


def chosen(text: str, listed: Sequence[Mapping[str, Any]]) -> str | None:
    """Return the id of the one listed item with this short id, or else name. Raises Conflict."""
    by_id = [each for each in listed if short_id(each["id"]) == text]
    found = by_id or [each for each in listed if each["name"] == text]
    if not found:
        return None
    ids: list[str] = [each["id"] for each in found]
    if len(ids) > 1:
        raise Conflict(
            f"{text} matches several tokens or invites: {', '.join(ids)}", remedy=_USE_ID
        )
    if not by_id and (namesakes := found[0]["replaced_namesakes"]):
        raise Conflict(
            f"{text} may mean the token {ids[0]}, or the revoked {', '.join(namesakes)}, "
            "whose work it has taken over",
            remedy=_USE_ID,
        )
    return ids[0]
