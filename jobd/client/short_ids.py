"""Find the id of which a user has given only the beginning, or the end that the admin UI shows."""

from __future__ import annotations

from collections.abc import Generator
from typing import TYPE_CHECKING, Any, Final, TypeAlias, TypeVar

from actors.errors import Forbidden, InvalidInput
from actors.model.ids import is_short_id, short_id
from jobd.client.endpoints import endpoint_named
from jobd.client.operation import Operation

if TYPE_CHECKING:
    from jobd.client.json_views import PageJson


T = TypeVar("T")
_Search: TypeAlias = Generator[Operation[Any], Any, T]  # a part of a flow or of a listing
SUBJECT_NOUNS: Final = ("job", "run", "broadcast", "node")
_PAGE: Final = 500
_FILTERS: Final = {"job": "q", "run": "short_id"}  # the other lists are short enough to read


def id_with_part(noun: str, part: str) -> _Search[str | None]:
    """Return the id of the job, run or broadcast with this prefix or short id.

    Raises InvalidInput if there are several.
    """
    page = yield endpoint_named(f"list_{noun}s")(id_prefix=part, limit=2)
    return _only(noun, part, _ids(page)) or (yield from id_with_end(noun, part))


def id_with_end(noun: str, text: str) -> _Search[str | None]:
    """Return the id of the job, run, broadcast, node or join token whose short id is this text.

    Raises InvalidInput if there are several.
    """
    if not is_short_id(text):
        return None
    listed = endpoint_named(f"list_{noun}s")()
    if noun == "node":
        return (yield from _node_with_end(listed, text))
    if noun in _FILTERS:
        listed = listed.with_query(limit=_PAGE, **{_FILTERS[noun]: text})
    return _only(noun, text, (yield from _ending(listed, text)))


def full_subject(subject: str | None) -> _Search[str | None]:
    """Return an event's subject, such as job/ID, with the full id in place of a short id."""
    noun, _, text = (subject or "").partition("/")
    if noun in SUBJECT_NOUNS and (id_ := (yield from id_with_end(noun, text))):
        return f"{noun}/{id_}"
    return subject


def _node_with_end(listed: Operation[Any], text: str) -> _Search[str | None]:
    """A name such as `server` looks like a short id, and comes first."""
    try:
        page = yield listed
    except Forbidden:
        return None
    if any(node["name"] == text for node in page["items"]):
        return None
    return _only("node", text, [each for each in _ids(page) if short_id(each) == text])


def _ending(listed: Operation[Any], text: str) -> _Search[list[str]]:
    found: list[str] = []
    while True:
        page = yield listed
        found += [each for each in _ids(page) if short_id(each) == text]
        if len(found) > 1 or page.get("partial") or not page.get("next_cursor"):
            return found
        listed = listed.with_query(cursor=page["next_cursor"])


def _ids(page: PageJson[Any]) -> list[str]:
    return [item.get("id") or item["group_id"] for item in page["items"]]


def _only(noun: str, part: str, ids: list[str]) -> str | None:
    if len(ids) > 1:
        raise InvalidInput(
            f"more than one {noun} matches {part!r}, such as {ids[0]} and {ids[1]}",
            remedy=f"Use the {noun}'s full id.",
        )
    return ids[0] if ids else None
