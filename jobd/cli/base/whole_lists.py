"""Read every page of a list for a program. A table has one page, and says how to continue."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final, TypeVar, cast

import click
from click.core import ParameterSource

from actors.limits import LIST_ITEMS
from jobd.cli.base.client import Client
from jobd.client.operation import Operation

if TYPE_CHECKING:
    from jobd.client.json_views import PageJson


P = TypeVar("P", bound="PageJson[Any]")
_PAGE: Final = LIST_ITEMS


def wants_every_item(form: str) -> bool:
    """Return whether the output is for a program that has set neither --limit nor --cursor."""
    context = click.get_current_context()
    is_limited = context.get_parameter_source("limit") not in (None, ParameterSource.DEFAULT)
    return form not in ("table", "wide") and not is_limited and not context.params.get("cursor")


def read_list(client: Client, listed: Operation[P], form: str, *, cursor: str = "cursor") -> P:
    """Return a page, or one with all the items. `cursor` is the parameter for a later page."""
    if not wants_every_item(form):
        return client.call(listed)
    listed = listed.with_query(limit=_PAGE)
    whole = client.call(listed)
    while whole["next_cursor"]:
        page = client.call(listed.with_query(**{cursor: whole["next_cursor"]}))
        news = {key: value for key, value in page.items() if value or key == "next_cursor"}
        whole = cast(P, {**whole, **news, "items": whole["items"] + page["items"]})
    return whole
