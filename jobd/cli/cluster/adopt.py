"""`jobctl cluster adopt`: bring a worker into the cluster that was restored from its own."""

from __future__ import annotations

import sys
import time
from typing import Final

import click

from jobd.cli.base.complete import NODE
from jobd.cli.base.failure import Failure
from jobd.cli.base.output import note
from jobd.cli.base.session import Session, pass_session
from jobd.cli.cluster.node_names import node_id
from jobd.client.endpoints import Ops
from jobd.client.flow import all_items

_WAIT_S: Final = 90.0
_LOOK_S: Final = 0.5


@click.command()
@click.argument("reference", metavar="NODE", type=NODE)
@pass_session
def adopt(session: Session, reference: str) -> None:
    """Bring a worker back after a restore.

    The worker keeps its files and settings, and permanently leaves the old cluster. It stops the
    attempts that started after the backup, and forgets the records that are newer than the backup.
    """
    from actors.model.dataset import RECOVERED  # msgspec would slow down every command

    client, node = session.client, node_id(session, reference)
    _confirm(reference)
    client.call(Ops.adopt_node(node))
    note(f"waiting for node/{reference} to connect")
    deadline_s = time.monotonic() + _WAIT_S
    while client.call(Ops.get_node(node))["state"] != "up":
        if time.monotonic() > deadline_s:
            raise Failure(
                f"node/{reference} hasn't connected yet, but it will follow as soon as it can",
                remedy="Check that it is awake, that the old voter is off, and that the old "
                "voter's name now leads to the new machine. A former voter never follows.",
            )
        time.sleep(_LOOK_S)
    note(f"node/{reference} is a member of this cluster")
    names = (item["name"] for item in client.run(all_items(Ops.list_datasets())))
    if count := sum(name.startswith(RECOVERED) for name in names):
        note(
            f"Files and logs that the backup lacks are now datasets named {RECOVERED}*: {count}",
            "  They stay until you run `jobctl dataset delete`.",
        )
    if commands := _download_commands(session, node):
        note(
            "Jobs that the backup didn't know have left files on the node. To fetch them:",
            *(f"  {command}" for command in commands),
            "  They stay until you run `jobctl node prune` with --checkpoint or --folder.",
        )


def _confirm(node: str) -> None:
    """Name the records that an adoption discards. At a terminal, ask first."""
    note(
        f"node/{node} will forget all records that are newer than the restored backup, such as "
        "jobs, results, schedules and secrets.",
        f"  A backup from `jobctl backup create DIR --from {node}` has them all.",
    )
    if sys.stdin.isatty():
        click.confirm("Adopt the node?", abort=True, err=True)


def _download_commands(session: Session, node: str) -> list[str]:
    commands = {
        f"jobctl job download {item['name']} --{item['kind']}"
        for item in session.client.call(Ops.get_node_disk(node))["items"]
        if item["kind"] in ("checkpoint", "folder")
        and not session.client.find(Ops.get_job(item["name"]))
    }
    return sorted(commands)
