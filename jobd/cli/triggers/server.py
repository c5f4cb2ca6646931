"""`jobctl server`: list the servers that start on demand."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import click

from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.resource_commands import ResourceCommands
from jobd.client.endpoints import Ops

if TYPE_CHECKING:
    from jobd.client.json_views import ServerJson


_SERVERS: Final[tuple[Column[ServerJson], ...]] = (
    ("NAME", lambda item: item["name"]),
    ("STATE", lambda item: item["state"]),
    ("NODE", lambda item: item["node"]),
    ("JOB", lambda item: item["job"]),
    ("DETAIL", lambda item: item["detail"]),
)
_LAYOUT: Final[Layout[ServerJson]] = Layout(
    cells={"STATE": cells.state(), "JOB": cells.short_id("job")},
    drop=("JOB", "NODE"),
    shorten=("DETAIL",),
    empty="There are no servers.",
    create="jobctl apply -f FILE",
)


@click.group()
def server() -> None:
    """List the servers that start on demand.

    To pause, resume or delete a server, use `jobctl trigger`.
    """


ResourceCommands(server).add_list(Ops.list_servers, _SERVERS, _LAYOUT, "List servers.")
