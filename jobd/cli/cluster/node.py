"""`jobctl status` and `jobctl node`: inspect and troubleshoot nodes, and cordon or drain them."""

from __future__ import annotations

import json
import sys
import time
from functools import partial
from typing import TYPE_CHECKING, Any, Final

import click

from actors import limits
from actors.errors import NodeUnreachable
from jobd.cli.base.complete import NODE
from jobd.cli.base.drawing.display import is_screen
from jobd.cli.base.drawing.layout import Column
from jobd.cli.base.drawing.words import as_sentence, capitalized
from jobd.cli.base.failure import CHANGE_FAILED, Failure
from jobd.cli.base.findings import exit_code_of_findings, print_findings
from jobd.cli.base.kind_group import KindGroup
from jobd.cli.base.output import (
    age,
    field_lines,
    heard,
    item_lines,
    note,
    output_option,
    print_items,
    print_lines,
    print_one,
    warn,
)
from jobd.cli.base.remarks import say_outcome
from jobd.cli.base.session import Session, pass_session
from jobd.cli.base.watch import once_per_change, watch, watch_option
from jobd.cli.cluster import node_changes, node_disk
from jobd.cli.cluster.draining import await_drain
from jobd.cli.cluster.node_names import node_id
from jobd.cli.cluster.node_screen import NODES, node_screen, node_state
from jobd.cli.cluster.sole_copies import (
    await_transfers,
    note_moved,
    note_sole_copies,
    note_stranded,
)
from jobd.cli.cluster.status_screen import (
    problem_lines,
    read_overview,
    status_notices,
    status_screen,
)
from jobd.cli.verbs.verbs import add_verbs
from jobd.client.endpoints import Ops
from jobd.client.operation import Operation

if TYPE_CHECKING:
    from jobd.client.json_views import NodeJson, NodeLogJson, NodeLogLineJson, NodeStatusJson


_GIB: Final = 2**30
_FOLLOW_S: Final = 1.0  # between two reads of a log that is followed
_NODES: Final[tuple[Column[NodeJson], ...]] = (
    ("ID", lambda item: item["id"]),
    ("NAME", lambda item: item["name"]),
    ("ROLE", lambda item: item["role"]),
    ("STATE", lambda item: node_state(item)),
    ("VERSION", lambda item: item["version"]),
    ("SLOTS", lambda item: f"{item['slots_free']}/{item['slots_total']} free"),
    ("CPU", lambda item: f"{item['cpu_milli_free'] / 1000:g}/{item['cpu_milli_total'] / 1000:g}"),
    ("MEMORY", lambda item: _memory(item)),
    ("CONDITIONS", lambda item: ",".join(found["type"] for found in item["conditions"])),
    ("SINCE", lambda item: age(item["since"])),
)
_WIDE: Final[tuple[Column[NodeJson], ...]] = (
    ("HEARD", lambda item: heard(item["heard_ms"])),
    ("EXECUTORS", lambda item: ",".join(item["executors"])),
    ("LABELS", lambda item: ",".join(f"{k}={v}" for k, v in item["labels"].items())),
)


@click.command()
@watch_option
@output_option
@pass_session
def status(session: Session, watching: bool, form: str) -> None:
    """Show what needs attention, and the node's status.

    Any problems come first, as in the overview of the admin UI. With -o json, you get only the
    node's status.
    """
    overview = once_per_change(lambda: read_overview(session.client))
    table = once_per_change(lambda: problem_lines(session.client))

    def lines(body: NodeStatusJson) -> list[str]:
        if is_screen(form):
            return status_screen(body, overview(body))
        return [*table(body), *field_lines(form, body if watching else body | {"hold": ""})]

    if watching:
        watch(session.client, form, Ops.get_status(), lines=lines)
        return
    body = session.client.call(Ops.get_status())
    if form in ("table", "wide"):
        print_lines(lines(body))
    else:
        print_one(form, body, name=f"node/{body['name']}")
    if not is_screen(form):  # the screen begins with them
        for notice in status_notices(body):
            warn(notice)


@click.group(cls=KindGroup)
def node() -> None:
    """List, troubleshoot, upgrade, configure and drain nodes."""


for _command in (
    node_changes.upgrade,
    node_changes.config,
    node_changes.restart,
    node_disk.disk,
    node_disk.prune,
):
    node.add_command(_command)


@node.command("list")
@watch_option
@output_option
@pass_session
def list_(session: Session, watching: bool, form: str) -> None:
    """List nodes and their free resources."""
    columns = [*_NODES, *_WIDE] if form == "wide" else _NODES
    if watching:
        rows = lambda body: item_lines(form, columns, body["items"], NODES)  # noqa: E731
        watch(session.client, form, Ops.list_nodes(), lines=rows)
    else:
        print_items(
            form, session.client.call(Ops.list_nodes()), kind="node", columns=columns, layout=NODES
        )


def show(session: Session, reference: str, *, watching: bool, form: str) -> None:
    """Show a node.

    NODE is an id or a name.
    """
    read = Ops.get_node(node_id(session, reference))
    if watching:
        lines = node_screen if is_screen(form) else partial(field_lines, form)
        watch(session.client, form, read, lines=lines)
    else:
        body = session.client.call(read)
        print_one(form, body, name=f"node/{body['name']}", screen=node_screen)


@node.command()
@click.argument("reference", metavar="NODE", type=NODE)
@output_option
@pass_session
def doctor(session: Session, reference: str, form: str) -> None:
    """Check a node's machine for problems, and explain how to fix them.

    This runs the checks of `jobd doctor` on that node. The exit code is 1 if they find a problem.
    """
    import msgspec

    from jobd.api.views.diagnosis_views import Diagnosis

    body = session.client.call(Ops.diagnose_node(node_id(session, reference)))
    findings = msgspec.convert(body, Diagnosis).findings
    if form in ("table", "wide"):
        print_findings(findings, form)
    else:
        print_one(form, body, name=f"node/{reference}")
    sys.exit(exit_code_of_findings(findings))


def logs(
    session: Session, reference: str, *, tail: int | None, follow: bool, as_json: bool
) -> None:
    """Print a node's own log.

    The log includes messages from before the node's last restart. It begins with the last 100
    messages, unless you give --tail. For the output of a job, use `jobctl job logs`.
    """
    log, after = Ops.get_node_logs(node_id(session, reference), limit=tail or 100), 0
    lines = session.client.call(log)["items"]
    while True:
        for line in lines:
            text = f"{line['time']} {line['level'].upper():7} {line['logger']}: {line['message']}"
            print_lines([json.dumps(line)] if as_json else text.splitlines())
            after = line["seq"]
        if not follow:
            return
        lines = _next_messages(session, log.with_query(after=after, limit=limits.NODE_LOG_LINES))


def _next_messages(session: Session, log: Operation[NodeLogJson]) -> list[NodeLogLineJson]:
    """Return the messages of a log after a pause. If the node is away, wait until it is back."""
    is_told = False
    while True:
        time.sleep(_FOLLOW_S)
        try:
            return session.client.persist(log)["items"]
        except NodeUnreachable:
            if not is_told:
                note("jobctl: the node can't be reached; waiting for it to return")
            is_told = True


@node.command()
@click.argument("reference", metavar="NODE", type=NODE)
@output_option
@pass_session
def cordon(session: Session, reference: str, form: str) -> None:
    """Stop scheduling new jobs on a node.

    Jobs that are already running on the node continue.
    """
    shown = session.client.call(Ops.cordon_node(node_id(session, reference)))
    _note_staying_work(shown)
    _show(shown, form)


@node.command()
@click.argument("reference", metavar="NODE", type=NODE)
@output_option
@pass_session
def uncordon(session: Session, reference: str, form: str) -> None:
    """Resume scheduling jobs on a cordoned or drained node."""
    _show(session.client.call(Ops.uncordon_node(node_id(session, reference))), form)


@node.command()
@click.argument("reference", metavar="NODE", type=NODE)
@click.option(
    "--mode",
    type=click.Choice(["finish", "requeue"]),
    help="Let running jobs finish, or stop them all and start them again on other nodes.  "
    "[default: finish]",
)
@click.option(
    "--deadline",
    metavar="DURATION",
    help="Interrupt any jobs that are still running after this long, such as 10m. Only those that "
    "allow it start again.",
)
@click.option(
    "--wait",
    "waits",
    is_flag=True,
    help="Wait for the node's jobs and transfers, and list the data that only this node has.",
)
@click.option(
    "--evacuate",
    is_flag=True,
    help="Interrupt the jobs, unless you give --mode or --deadline. Then copy the data that only "
    "this node has to other nodes and move its workspaces, or fail.",
)
@output_option
@pass_session
def drain(
    session: Session,
    reference: str,
    mode: str | None,
    deadline: str | None,
    waits: bool,
    evacuate: bool,
    form: str,
) -> None:
    """Cordon a node, and let its jobs finish or move them to other nodes."""
    body: dict[str, Any] = {"mode": mode or "finish", "deadline": deadline}
    if evacuate:
        body |= {"evacuate": True, "deadline": deadline or (None if mode else "0s")}
    shown = session.client.call(Ops.drain_node(node_id(session, reference), body=body))
    _note_staying_work(shown)
    if not (waits or evacuate):
        _show(shown, form)
        note_stranded(shown["name"], session.client.call(Ops.get_sole_copies(shown["id"])))
        return
    shown = await_drain(session, shown)
    found = await_transfers(session, shown["id"])
    if evacuate:
        note_moved(found)
    note_stranded(shown["name"], found)
    has_data = note_sole_copies(shown["name"], found)
    if evacuate and (has_data or not shown["drain"] or found["progress"] is None):
        cause = "still has data" if has_data else "is away or no longer drained"
        raise Failure(
            f"the evacuation is incomplete: node {shown['name']} {cause}", exit_code=CHANGE_FAILED
        )
    _show(shown, form)


def _note_staying_work(shown: NodeJson) -> None:
    if warning := shown.get("warning"):
        note(as_sentence(capitalized(warning)))


def _show(shown: NodeJson, form: str) -> None:
    if form == "table":
        say_outcome(f"node/{shown['name']} {_stands(shown)}")
    else:
        print_one(form, shown, name=f"node/{shown['name']}")


def _stands(item: NodeJson) -> str:
    if item["drain"] is not None:
        mode, until, running = (item["drain"][key] for key in ("mode", "deadline", "running"))
        until = f" until {until}" if until else ""
        return f"is draining ({mode}{until}): {running} still running" if running else "is drained"
    return "is cordoned" if item["cordoned"] else "accepts jobs"


def _memory(item: NodeJson) -> str:
    return f"{item['memory_bytes_free'] / _GIB:.1f}/{item['memory_bytes_total'] / _GIB:.1f} GiB"


add_verbs(node, "node")
