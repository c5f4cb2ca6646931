"""`jobctl store`: migrate, export or import the state in a stopped node's data directory."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import IO, TYPE_CHECKING

import click

from actors.errors import JobdError
from jobd.cli.base.failure import CONFLICT, Failure, is_local
from jobd.cli.base.remarks import say_outcome
from jobd.cli.base.session import Session, pass_session
from jobd.discovery.choice import named_data
from jobd.system.platforms import require_linux

if TYPE_CHECKING:
    from jobd.node.data.data_directory import NodeDirectory


_ENGINES = click.Choice(["sqlite", "rocksdb"])


@click.group()
def store() -> None:
    """Migrate, export or import the state of a stopped node."""


@store.command()
@click.option("--to", "engine", type=_ENGINES, required=True, help="The storage engine to move to.")
@pass_session
def migrate(session: Session, engine: str) -> None:
    """Move the node's state to another storage engine.

    Afterwards, set `storage.engine` to the new engine and start the node.
    """
    require_linux("jobctl store")
    with stopped(session) as directory:
        from jobd.node.wiring.stores import migrate_store

        keys = migrate_store(directory.path, engine)
    say_outcome(
        f"{keys} keys migrated to {engine}; set storage.engine: {engine} before the next start"
    )


@store.command()
@click.argument("file", type=click.File("wb"))
@pass_session
def export(session: Session, file: IO[bytes]) -> None:
    """Export the node's state to FILE as NDJSON.

    Use `-` to write to stdout.
    """
    require_linux("jobctl store")
    with stopped(session) as directory:
        from jobd.node.wiring.stores import export_store

        keys = export_store(directory.path, file)
    say_outcome(f"{keys} keys exported")


@store.command(name="import")
@click.argument("file", type=click.File("rb"))
@click.option(
    "--engine",
    type=_ENGINES,
    default="sqlite",
    show_default=True,
    help="The storage engine for the new data directory.",
)
@pass_session
def import_(session: Session, file: IO[bytes], engine: str) -> None:
    """Import an exported state from FILE into a new data directory.

    Use `-` to read from stdin.
    """
    require_linux("jobctl store")
    with stopped(session) as directory:
        from jobd.node.wiring.stores import import_store

        keys = import_store(directory.path, file, engine)
    say_outcome(f"{keys} keys imported into {engine}")


@contextmanager
def stopped(session: Session) -> Iterator[NodeDirectory]:
    """Hold the data directory's lock, so that no node uses it meanwhile."""
    require_linux("jobctl store")
    from jobd.node.data.data_directory import NodeDirectory, new_node_id

    os.umask(0o077)  # as the node does
    path = Path(named_data(session.data) or "jobd-data")
    try:
        directory = NodeDirectory.open(path, new_id=new_node_id())
        try:
            yield directory
        finally:
            directory.close()
    except JobdError as error:
        if not is_local(error):
            raise
        raise Failure(error.message, remedy=error.remedy, exit_code=CONFLICT) from None
