"""`jobctl dev`: inject faults into the cluster that `jobd dev` runs on this machine."""

from __future__ import annotations

import json
import os
import socket
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

import click

from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.failure import CONFLICT, NOT_FOUND, UNREACHABLE, USAGE, Failure
from jobd.cli.base.output import note, output_option, print_items
from jobd.cli.base.remarks import say_outcome
from jobd.cli.base.session import Session, pass_session
from jobd.discovery.choice import named_data
from jobd.system.platforms import require_linux

_DIRECTORY: Final = "jobd-dev"
_SOCKET: Final = "dev.sock"
_ANSWER_S: Final = 60.0  # a restart waits for the node
_NODES: Final[tuple[Column[Mapping[str, Any]], ...]] = (
    ("NAME", lambda item: item["name"]),
    ("STATE", lambda item: item["state"]),
    ("PID", lambda item: str(item["pid"] or "")),
    ("URL", lambda item: item["url"]),
    ("CANNOT REACH", lambda item: ",".join(item["deaf_to"])),
)
_LAYOUT: Final[Layout[Mapping[str, Any]]] = Layout(cells={"STATE": cells.state()}, drop=("PID",))


@click.group()
def dev() -> None:
    """Simulate failures in a cluster started with `jobd dev`."""


@dev.command()
@output_option
@pass_session
def status(session: Session, form: str) -> None:
    """Show the nodes and which connections between them are cut."""
    found = _ask(session, "status")
    for node in found["nodes"]:
        node["deaf_to"] = [a for a, b in found["cuts"] if b == node["name"]]
    print_items(
        form, {"items": found["nodes"]}, kind="node", columns=_NODES, key="name", layout=_LAYOUT
    )


@dev.command()
@click.argument("node")
@click.option(
    "--with-jobs", is_flag=True, help="Kill the node's jobs too, as if the machine had crashed."
)
@pass_session
def kill(session: Session, node: str, with_jobs: bool) -> None:
    """Kill a node with SIGKILL, leaving its jobs running."""
    _ask(session, "kill", node=node, with_jobs=with_jobs)
    say_outcome(f"{node} was killed; `jobctl dev restart {node}` brings it back")


@dev.command()
@click.argument("node")
@pass_session
def freeze(session: Session, node: str) -> None:
    """Freeze a node's process with SIGSTOP."""
    _ask(session, "freeze", node=node)
    say_outcome(f"{node} is frozen; `jobctl dev thaw {node}` resumes it")


@dev.command()
@click.argument("node")
@pass_session
def thaw(session: Session, node: str) -> None:
    """Resume a frozen node."""
    _ask(session, "thaw", node=node)
    say_outcome(f"resumed {node}")


@dev.command()
@click.argument("node")
@pass_session
def restart(session: Session, node: str) -> None:
    """Restart a node, or start it if it is down."""
    _ask(session, "restart", node=node)
    say_outcome(f"{node} is running")


@dev.command()
@click.argument("node")
@click.option("--from", "other", metavar="NODE", help="Cut only the connection to this node.")
@click.option(
    "--one-way",
    is_flag=True,
    help="Drop only outgoing traffic, so that the node can still receive.",
)
@pass_session
def cut(session: Session, node: str, other: str | None, one_way: bool) -> None:
    """Cut a node off from the other nodes by dropping its network traffic."""
    _ask(session, "cut", node=node, one_way=one_way, **_from(other))
    say_outcome(f"{node} is cut off from the other nodes; `jobctl dev heal {node}` reconnects it")


@dev.command()
@click.argument("node", required=False, default="")
@click.option("--from", "other", metavar="NODE", help="Restore only the connection to this node.")
@pass_session
def heal(session: Session, node: str, other: str | None) -> None:
    """Restore the cut connections of NODE, or of all nodes."""
    _ask(session, "heal", node=node, **_from(other))
    note(f"{node or 'every node'} can reach the others again")


def _from(other: str | None) -> dict[str, str]:
    return {} if other is None else {"from": other}


def _ask(session: Session, verb: str, **more: Any) -> dict[str, Any]:
    """Have the parent of the cluster do something; return how the cluster stands. Raises Failure.

    A directory that was named is that of the cluster, or of one of its nodes.
    """
    named = named_data(session.data) or _DIRECTORY
    for place in (Path(named), Path(named).absolute().parent):
        connection = _connect(place / "run")
        if connection is not None:
            break
    else:
        raise Failure(
            f"{named} has no `jobd dev` cluster; faults can only be injected into a development "
            "cluster",
            remedy="Start one with `jobd dev`, or set its directory with --data.",
            exit_code=USAGE,
        )
    with connection:
        connection.settimeout(_ANSWER_S)
        try:
            connection.sendall(json.dumps({"verb": verb, **more}).encode() + b"\n")
            answer = json.loads(connection.makefile("rb").readline() or b"{}")
        except OSError as error:
            raise Failure(f"`jobd dev` did not respond: {error}", exit_code=UNREACHABLE) from None
    if "ok" not in answer:
        raise _failure(answer)
    found: dict[str, Any] = answer["ok"]
    return found


def _failure(answer: dict[str, Any]) -> Failure:
    cause, remedy = (
        answer.get("error", "`jobd dev` exited before it responded"),
        answer.get("remedy", ""),
    )
    return Failure(
        cause,
        remedy=remedy and f"{remedy[0].upper()}{remedy[1:]}.",
        exit_code=NOT_FOUND if answer.get("code") == "not_found" else CONFLICT,
    )


def _connect(run: Path) -> socket.socket | None:
    require_linux("jobctl dev")
    connection = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
    try:
        directory = os.open(run, os.O_PATH | os.O_DIRECTORY)
        try:
            # A socket's path has at most 107 bytes; through the descriptor any one is short.
            connection.connect(f"/proc/self/fd/{directory}/{_SOCKET}")
        finally:
            os.close(directory)
    except OSError:
        connection.close()
        return None
    return connection
