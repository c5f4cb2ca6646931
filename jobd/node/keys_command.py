"""`jobd keys`: manage the key pair of a node or client, and a node's allow list."""

from __future__ import annotations

import functools
import sys
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import click

from actors.errors import JobdError, NotFound
from jobd.discovery.choice import named_data
from jobd.system.platforms import require_linux

if TYPE_CHECKING:
    from jobd.node.data.link_keys import LinkKeys

_CONFIG: Final = 78  # sysexits.h
_DATA: Final = click.option(
    "--data",
    type=click.Path(path_type=Path),
    help="The node's data directory.  [default: JOBD_DATA, or ./jobd-data]",
)
_CLIENT: Final = click.option(
    "--client",
    type=click.Path(path_type=Path),
    metavar="FILE",
    help="Use this client key file instead of the node's key.",
)


def _reported(command: Callable[..., None]) -> Callable[..., None]:
    """Have a command say its errors as the others do: one line of cause, one of remedy."""

    @functools.wraps(command)
    def run(**options: Any) -> None:
        try:
            command(**options)
        except JobdError as error:
            click.echo(f"jobd: {error.message}", err=True)
            if error.remedy:
                click.echo(f"      {error.remedy}", err=True)
            sys.exit(_CONFIG)

    return run


def _folder(data: Path | None) -> Path:
    return data or Path(named_data(None) or "jobd-data")


def _node_keys(data: Path | None) -> LinkKeys:
    require_linux("jobd keys --data")
    from jobd.node.data.link_keys import LinkKeys

    return LinkKeys(_folder(data))


@click.group()
def keys() -> None:
    """Manage the keys that secure the cluster port.

    Without a key, a node's cluster port can listen on loopback only. With a key, the node encrypts
    every connection and accepts only nodes and clients whose keys it knows.
    """


@keys.command()
@_DATA
@_CLIENT
@_reported
def new(data: Path | None, client: Path | None) -> None:
    """Generate a key pair and print the public key.

    A node starts using its new key the next time it starts.
    """
    from actors.runtime.transport.key_file import make_key_file

    made = make_key_file(client) if client is not None else _node_keys(data).make()
    click.echo(made.public.hex())


@keys.command()
@_DATA
@_CLIENT
@_reported
def show(data: Path | None, client: Path | None) -> None:
    """Print the public key, which is safe to share."""
    from actors.runtime.transport.key_file import read_key_file

    own = read_key_file(client) if client is not None else _node_keys(data).own()
    if own is None:
        raise NotFound(
            f"there is no key in {client or _folder(data)}",
            remedy="create one with `jobd keys new`",
        )
    click.echo(own.public.hex())


@keys.command("list")
@_DATA
@_reported
def list_allowed(data: Path | None) -> None:
    """List the keys on this node's allow list.

    The other nodes of the cluster and clients on this machine are accepted without being listed.
    """
    for each in _node_keys(data).allowed():
        click.echo(f"{each.role:6}  {each.name}  {each.key.hex()}")


@keys.command()
@click.argument("role", type=click.Choice(["node", "client"]))
@click.argument("name")
@click.argument("key")
@_DATA
@_reported
def allow(role: str, name: str, key: str, data: Path | None) -> None:
    """Add a node's or a client's public KEY to the allow list as NAME."""
    from actors.runtime.transport.curve import key_of_text

    _node_keys(data).allow(role, name, key_of_text(key))


@keys.command()
@click.argument("name")
@_DATA
@_reported
def remove(name: str, data: Path | None) -> None:
    """Remove NAME's key from the allow list.

    Its connections close within seconds.
    """
    _node_keys(data).remove(name)
