"""The commands that several kinds of named resources have in common."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import Any, Protocol

import click

from jobd.cli.base.deletion import note_deleted
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.options import create_option, cursor_option, if_match_option, limit_option
from jobd.cli.base.output import note_warnings, output_option, print_items
from jobd.cli.base.remarks import say_done, say_place
from jobd.cli.base.session import Session, pass_session
from jobd.client.endpoints import Endpoint
from jobd.client.left_records import deleting


class _SpecFile(Protocol):
    @property
    def text(self) -> bytes: ...
    def placed_in_file(self, found: Iterable[dict[str, Any]]) -> list[dict[str, Any]]: ...


class ResourceCommands:
    """Adds commands to the group of a resource. `names` completes the names of that resource."""

    def __init__(self, group: click.Group, names: click.ParamType[str] = click.STRING) -> None:
        self._group = group
        self._kind = str(group.name)
        self._name_argument = click.argument("name", type=names)

    def add_put(self, put: Endpoint, read: Callable[[Session, str], _SpecFile]) -> None:
        """Add `put`, which stores the spec that `read` takes from a file. `apply` replaces it."""
        kind = self._kind

        @self._group.command(
            "put", hidden=True, help=f"Create or update a {kind} and print its revision."
        )
        @self._name_argument
        @click.option(
            "-f",
            "--file",
            required=True,
            metavar="FILE|-",
            help=f"Read the {kind}'s spec from a YAML file, or from stdin with `-`.",
        )
        @if_match_option
        @create_option
        @pass_session
        def _(session: Session, name: str, file: str, if_match: int | None, create: bool) -> None:
            document = read(session, file)
            change = put(name, body=document.text).only_if(if_match, is_new=create)
            stored = session.client.call(change)
            note_warnings(file, document.placed_in_file(stored.get("warnings", ())))
            say_place(stored)
            click.echo(stored["revision"])
            say_done(f"Saved the {kind} {name} at this revision.")

    def add_list(
        self,
        list_: Endpoint,
        columns: Sequence[Column],
        layout: Layout,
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
            page = session.client.call(list_(limit=limit, cursor=cursor))
            page["items"] = [more(session, item) for item in page["items"]]
            print_items(form, page, kind=self._kind, columns=columns, key=key, layout=layout)

    def add_delete(self, delete: Endpoint, text: str) -> None:
        """Add `delete` with this help text."""

        @self._group.command("delete", help=text)
        @self._name_argument
        @if_match_option
        @pass_session
        def _(session: Session, name: str, if_match: int | None) -> None:
            session.client.run(deleting(delete, name, if_match))
            note_deleted(session.client, f"{self._kind}/{name}")
