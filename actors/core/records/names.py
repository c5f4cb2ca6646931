"""Check on submission that the secrets and pipelines named in a spec exist."""

from __future__ import annotations

from collections.abc import Iterable
from itertools import islice
from typing import Final, Literal

from actors.core.store.txn import Check, exists
from actors.core.store.view import Entry, View
from actors.core.text.spelling import suggestion
from actors.errors import InvalidSpec, NotFound, Problem
from actors.model import keys
from actors.model.notice import Notice
from actors.model.pipeline import Pipeline

_Kind = Literal["pipeline", "secret"]

_COMPARED: Final = 1000  # names that may be meant; to compare all takes too long for a door


def unknown(view: View, kind: str, name: str, *, suggests: bool = True) -> str:
    """Return that a name is unknown, and which one may be meant; "" for a known name."""
    if view.get(f"{kind}/{name}") is not None:
        return ""
    similar = similar_name(view, kind, name) if suggests else ""
    return f"there is no {kind} {name}{'; ' if similar else ''}{similar}"


def missing_reference(view: View, kind: str, name: str, *, suggests: bool = True) -> Notice:
    """Return the warning about a name that a spec or a grant has, but the store hasn't."""
    similar = similar_name(view, kind, name) if suggests else ""
    remedy = similar or "create it, or correct the name"
    return Notice("missing_reference", f"there is no {kind} {name}", remedy)


def similar_name(view: View, kind: str, name: str, least: float = 0.6) -> str:
    """Return `did you mean X?` if the store has a similar name of this kind, or else ""."""
    known = [keys.last(key) for key, _ in islice(view.scan(f"{kind}/"), _COMPARED)]
    return suggestion(name, known, least)


def check_known(
    view: View, kind: _Kind, named: Iterable[tuple[str, tuple[str, int, int]]]
) -> tuple[Check, ...]:
    """Return the checks by which all named are there still when a transaction commits.

    Each comes with its path, line and column. Raises InvalidSpec where there is none of a name;
    which secret may be meant is for administrators.
    """
    named = list(named)
    missing = [(name, place) for name, place in named if view.get(f"{kind}/{name}") is None]
    if missing:
        told = [Problem(*place, unknown(view, kind, name)) for name, place in missing]
        if kind != "secret":
            raise InvalidSpec(told, remedy="create it first: `jobctl apply -f FILE`")
        bare = [Problem(*place, f"there is no secret {name}") for name, place in missing]
        remedy = f"create it first: `jobctl secret put {missing[0][0]}`"
        raise InvalidSpec(bare, remedy=remedy, for_admins=told)
    return tuple([exists(f"{kind}/{name}") for name in dict.fromkeys(name for name, _ in named)])


def find_pipeline(view: View, name: str) -> Entry[Pipeline]:
    """Return the entry of a pipeline. Raises NotFound."""
    entry = view.get(keys.pipeline(name))
    if entry is None:
        raise NotFound(
            unknown(view, "pipeline", name), remedy="`jobctl definitions` lists the pipelines."
        )
    return entry
