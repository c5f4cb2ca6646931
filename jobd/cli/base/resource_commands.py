"""The commands that several kinds of named resources have in common."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, TypeVar, overload

import click

from jobd.cli.base.deletion import note_deleted
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.options import cursor_option, if_match_option, limit_option
from jobd.cli.base.output import output_option, print_items
from jobd.cli.base.session import Session, pass_session
from jobd.cli.base.whole_lists import read_list
from jobd.client.endpoints import Endpoint
from jobd.client.left_records import deleting

if TYPE_CHECKING:
    from jobd.client.json_views import PageJson


Listed = TypeVar("Listed")
T = TypeVar("T", bound=Mapping[str, Any])


class ResourceCommands:
    """Adds commands to the group of a resource. `names` completes the names of that resource."""

    def __init__(self, group: click.Group, names: click.ParamType[str] = click.STRING) -> None:
        self._group = group
        self._kind = str(group.name)
        self._name_argument = click.argument("name", type=names)

    @overload
    def add_list(
        self,
        list_: Endpoint[PageJson[T]],
        columns: Sequence[Column[T]],
        layout: Layout[T],
        text: str,
        *,
        key: str = ...,
    ) -> None: ...

    @overload
    def add_list(
        self,
        list_: Endpoint[PageJson[Listed]],
        columns: Sequence[Column[T]],
        layout: Layout[T],
        text: str,
        more: Callable[[Session, Listed], T],
        key: str = ...,
    ) -> None: ...

    def add_list(
        self,
        list_: Endpoint[PageJson[Any]],
        columns: Sequence[Column[T]],
        layout: Layout[T],
        text: str,
        more: Callable[[Session, Any], Any] = lambda _, item: item,
        key: str = "name",
    ) -> None:
        """Add `list` with this help text. `more` completes an item with further requests."""

        @self._group.command("list", help=text)
        @limit_option
        @cursor_option
        @output_option
        @pass_session
        def _(session: Session, limit: int, cursor: str | None, form: str) -> None:
            page = read_list(session.client, list_(limit=limit, cursor=cursor), form)
            page["items"] = [more(session, item) for item in page["items"]]
            print_items(form, page, kind=self._kind, columns=columns, key=key, layout=layout)

    def add_delete(self, delete: Endpoint[None], text: str) -> None:
        """Add `delete` with this help text."""

        @self._group.command("delete", help=text)
        @self._name_argument
        @if_match_option
        @pass_session
        def _(session: Session, name: str, if_match: int | None) -> None:
            session.client.run(deleting(delete, name, if_match))
            note_deleted(session.client, f"{self._kind}/{name}")
