"""`jobctl cluster adopt` and `release`: bring the workers back after a restore, or go on."""

from __future__ import annotations

import sys
import time
from typing import TYPE_CHECKING, Final

import click

from actors.model.notice import Notice
from jobd.cli.base.complete import NODE
from jobd.cli.base.failure import CONFLICT, Failure
from jobd.cli.base.output import note, warn
from jobd.cli.base.remarks import say_outcome
from jobd.cli.base.session import Session, pass_session
from jobd.cli.cluster.node_names import node_id
from jobd.client.endpoints import Ops
from jobd.client.flow import all_items

if TYPE_CHECKING:
    from jobd.client.json_views import RestoreJson


_WAIT_S: Final = 90.0
_LOOK_S: Final = 0.5


@click.command()
@click.argument("reference", metavar="NODE", type=NODE)
@click.option("--force", is_flag=True, help="Adopt the worker even if it has newer records.")
@pass_session
def adopt(session: Session, reference: str, force: bool) -> None:
    """Bring a worker back after a restore.

    The worker keeps its files and settings, and permanently leaves the old cluster.

    If the worker has records that are newer than the backup, the command lists the work that would
    be forgotten or repeated. At a terminal, it then asks you to confirm. In a script, you need
    --force if you restored with --hold.
    """
    from actors.model.dataset import RECOVERED  # msgspec would slow down every command

    client, node = session.client, node_id(session, reference)
    if _restore(session) is not None:
        at_terminal = False if sys.stdin.isatty() else None
        client.call(Ops.adopt_node(node, force=force or at_terminal))
    else:
        _confirm(reference, asks=not force)
        client.call(Ops.adopt_node(node))
    _wait(session, node, reference)
    say_outcome(f"node/{reference} is a member of this cluster")
    for condition in client.call(Ops.get_node(node))["conditions"]:
        if condition["type"] == "outdated":
            note(condition["message"])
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


@click.command()
@pass_session
def release(session: Session) -> None:
    """End the hold of a restored cluster.

    Jobs, schedules, triggers, hooks and consumers start at once. You can still adopt the workers
    later, but the cluster may have repeated their work by then.
    """
    session.client.call(Ops.release_cluster())
    say_outcome("the cluster is not on hold any more")


def _restore(session: Session) -> RestoreJson | None:
    """Return the state of the restore. Release 0.4.0 has none, and compares nothing."""
    return session.client.call(Ops.get_cluster()).get("restore")


def _wait(session: Session, node: str, name: str) -> None:
    """Wait until the worker has followed, and tell what that undoes. Raises Failure."""
    note(f"waiting for node/{name} to connect")
    deadline_s, is_told = time.monotonic() + _WAIT_S, False
    while True:
        is_up = session.client.call(Ops.get_node(node))["state"] == "up"
        restore = _restore(session)
        if not is_told and restore and (lines := restore["ahead"].get(node)):
            is_told = True
            text = f"node/{name} has newer records than the backup"
            remedy = "check these effects of its adoption"
            warn(Notice("newer_than_backup", text, remedy))
            note(*(f"  {line}" for line in lines))
            if node in restore["refused"]:
                _insist(name)
                session.client.call(Ops.adopt_node(node, force=True))
                deadline_s = time.monotonic() + _WAIT_S
        if is_up:
            return
        if time.monotonic() > deadline_s:
            raise Failure(
                f"node/{name} hasn't connected yet, but it will try as soon as it can",
                remedy="Check that it is awake, that the old voter is off, and that the old "
                "voter's name now leads to the new machine. A former voter never follows, and a "
                "worker from before JobD 0.4.0 first needs an upgrade on its machine.",
            )
        time.sleep(_LOOK_S)


def _insist(name: str) -> None:
    """Raise Failure or Abort, unless the admin wants to lose the newer records."""
    remedy = (
        f"To keep these records, run `jobctl backup create DIR --from {name}`, and restore that "
        "backup into an empty data directory. It lacks the voter's topics, datasets and logs."
    )
    if not sys.stdin.isatty():
        raise Failure(
            f"node/{name} was not adopted, because it is ahead of the backup",
            remedy=f"{remedy} To adopt it anyway, add --force.",
            exit_code=CONFLICT,
        )
    note(remedy)
    click.confirm("Adopt the node anyway?", abort=True, err=True)


def _confirm(node: str, *, asks: bool) -> None:
    """Name the records that an adoption may discard. At a terminal, ask first."""
    note(
        f"node/{node} will forget all records that are newer than the restored backup, such as "
        "jobs, results, schedules and secrets.",
        f"  A backup from `jobctl backup create DIR --from {node}` has them all.",
    )
    if asks and sys.stdin.isatty():
        click.confirm("Adopt the node?", abort=True, err=True)


def _download_commands(session: Session, node: str) -> list[str]:
    commands = {
        f"jobctl job download {item['name']} --{item['kind']}"
        for item in session.client.call(Ops.get_node_disk(node))["items"]
        if item["kind"] in ("checkpoint", "folder")
        and not session.client.find(Ops.get_job(item["name"]))
    }
    return sorted(commands)
