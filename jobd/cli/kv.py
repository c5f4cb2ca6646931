"""`jobctl kv`: read and write the key-value store."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, Final

import click

from jobd.cli.base.complete import KV
from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.given_input import read_argument
from jobd.cli.base.options import (
    create_option,
    cursor_option,
    if_match_option,
    limit_option,
)
from jobd.cli.base.output import output_option, print_items
from jobd.cli.base.remarks import say_done
from jobd.cli.base.session import Session, pass_session
from jobd.cli.base.whole_lists import read_list
from jobd.client.endpoints import Ops
from jobd.client.operation import body_of

if TYPE_CHECKING:
    from jobd.client.json_views import KvItemJson, NamespaceJson


_KEYS: Final[tuple[Column[KvItemJson], ...]] = (
    ("KEY", lambda item: item["key"]),
    ("REVISION", lambda item: str(item["revision"])),
    ("BYTES", lambda item: str(item["size_bytes"])),
)
_NAMESPACES: Final[tuple[Column[NamespaceJson], ...]] = (
    ("NAMESPACE", lambda item: item["name"]),
    ("KEYS", lambda item: str(item["keys"])),
)
_LAYOUT: Final[Layout[KvItemJson]] = Layout(
    cells={"BYTES": cells.size()},
    titles={"BYTES": "SIZE"},
    drop=("REVISION",),
    empty="No keys were found.",
    create="jobctl kv put NAMESPACE/KEY VALUE",
)


@click.group()
def kv() -> None:
    """Read and write the key-value store.

    Each value is addressed as NAMESPACE/KEY.
    """


@kv.command("get")
@click.argument("place", metavar="NAMESPACE/KEY", type=KV)
@pass_session
def get_value(session: Session, place: str) -> None:
    """Print a value exactly as it is stored."""
    sys.stdout.buffer.write(session.client.call(Ops.get_value(*_split(place)).reading(body_of)))
    sys.stdout.buffer.flush()


@kv.command("put")
@click.argument("place", metavar="NAMESPACE/KEY", type=KV)
@click.argument("value", metavar="VALUE|@FILE|@-")
@if_match_option
@create_option
@pass_session
def put_value(session: Session, place: str, value: str, if_match: int | None, create: bool) -> None:
    """Create or update a value and print its revision."""
    put = Ops.put_value(*_split(place), body=read_argument(value))
    click.echo(session.client.call(put.only_if(if_match, is_new=create))["revision"])
    say_done(f"Stored {place} at this revision.")


@kv.command("delete")
@click.argument("place", metavar="NAMESPACE/KEY", type=KV)
@if_match_option
@pass_session
def delete_value(session: Session, place: str, if_match: int | None) -> None:
    """Delete a value."""
    session.client.call(Ops.delete_value(*_split(place)).only_if(if_match))
    say_done(f"Deleted {place}.", plain=f"{place} deleted")


@kv.command("list")
@click.argument("namespace", required=False)
@click.option("--prefix", default="", help="Only keys that start with this prefix.")
@limit_option
@cursor_option
@output_option
@pass_session
def list_values(
    session: Session, namespace: str | None, prefix: str, limit: int, cursor: str | None, form: str
) -> None:
    """List the keys in a namespace. Without NAMESPACE, list the namespaces."""
    if namespace is None:
        if prefix:
            raise click.UsageError("--prefix needs a NAMESPACE")
        page = read_list(session.client, Ops.list_namespaces(limit=limit, cursor=cursor), form)
        layout: Layout[NamespaceJson] = Layout(empty=_LAYOUT.empty, create=_LAYOUT.create)
        print_items(form, page, kind="kv", columns=_NAMESPACES, key="name", layout=layout)
        return
    body = read_list(
        session.client, Ops.list_values(namespace, prefix=prefix, limit=limit, cursor=cursor), form
    )
    print_items(form, body, kind=f"kv/{namespace}", columns=_KEYS, key="key", layout=_LAYOUT)


def _split(place: str) -> tuple[str, str]:
    namespace, slash, key = place.partition("/")
    if not slash or not key:
        raise Failure(f"{place!r} is not NAMESPACE/KEY", exit_code=USAGE)
    return namespace, key
