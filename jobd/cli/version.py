"""`jobctl version`, which `--version` also runs."""

from __future__ import annotations

import click

import jobd


@click.command()
def version() -> None:
    """Show the version of jobctl.

    `jobctl node list` shows the version of each node.
    """
    click.echo(f"jobctl {jobd.__version__}")
