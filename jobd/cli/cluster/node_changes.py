"""`jobctl node upgrade`, `config` and `restart`: change a node, and wait for the outcome."""

from __future__ import annotations

import time
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, TypeVar

import click

from actors import limits
from actors.errors import ActorUnavailable, JobdError, NodeUnreachable
from jobd.cli.base import failure
from jobd.cli.base.complete import NODE
from jobd.cli.base.drawing.details import facts
from jobd.cli.base.drawing.display import is_screen
from jobd.cli.base.failure import Failure
from jobd.cli.base.output import aligned, note, output_option, print_lines, print_one
from jobd.cli.base.remarks import say_outcome
from jobd.cli.base.session import Session, pass_session
from jobd.cli.cluster.node_names import node_id
from jobd.cli.cluster.retention import confirm_folder_age
from jobd.client.endpoints import Ops
from jobd.client.operation import Operation

if TYPE_CHECKING:
    from jobd.client.json_views import BegunChangeJson, NodeChangeJson, NodeMachineJson


T = TypeVar("T")
_LOOK_S: Final = 0.3
_RECONNECT_S: Final = 15
_CATCH_UP_S: Final = 60
_KINDS: Final = {"upgrade": "upgrade", "config": "change of settings", "restart": "restart"}
_UNDER_WAY: Final = ("preparing", "trial")


@click.command()
@click.argument("reference", metavar="NODE", type=NODE)
@click.argument(
    "file", type=click.Path(exists=True, dir_okay=False, path_type=Path), required=False
)
@click.option(
    "--extra",
    "extras",
    multiple=True,
    metavar="NAME",
    help="Also install this extra, such as s3. The installed extras stay. Repeatable.",
)
@output_option
@pass_session
def upgrade(
    session: Session, reference: str, file: Path | None, extras: tuple[str, ...], form: str
) -> None:
    """Upgrade a node without logging in to its machine.

    FILE is a release, such as jobd-0.10.0.zip. Without it, the node gets the release of the node
    that jobctl contacts. Running jobs continue. If the new release doesn't rejoin the cluster, the
    node returns to the previous one and the exit code is 1.

    The node must have been installed with --remote-upgrades.
    """
    node = _Node(session, reference)
    body: dict[str, Any] = {"extras": extras}
    if file is not None:
        from actors.core.upgrade import skipping
        from actors.model.level import FLOOR
        from jobd.cli.base.skipped_release import skipping_nodes
        from jobd.cli.base.transfers import transferring
        from jobd.client.transfers import SetUploads
        from jobd.files.release_file import release_of, upload_release

        machine = node.when_reachable(node.machine)
        if refusal := machine["refusal"]:  # before the upload, which may take long
            remedy = "Upgrade it on its machine, or run `jobd install --remote-upgrades` there."
            raise Failure(refusal, remedy=remedy, exit_code=failure.CREDENTIAL)
        if release_of(file).schema > FLOOR and (names := skipping_nodes(session.client)):
            raise skipping.refusal(names)
        with transferring(file.name) as progress:
            body["release"] = upload_release(SetUploads(session.client.persist), file, progress)
    node.let_catch_up()
    node.change("upgrade", Ops.upgrade_node(node.id, body=body), form)


@click.command()
@click.argument("reference", metavar="NODE", type=NODE)
@click.option(
    "--set",
    "assignments",
    multiple=True,
    metavar="KEY=VALUE",
    help="Set a key, such as node.slots=4. Write lists and maps in YAML: [a, b]. Repeatable.",
)
@click.option("--unset", multiple=True, metavar="KEY", help="Remove a remote setting. Repeatable.")
@output_option
@pass_session
def config(
    session: Session,
    reference: str,
    assignments: tuple[str, ...],
    unset: tuple[str, ...],
    form: str,
) -> None:
    """Show or change a node's remote settings.

    Remote settings override the node's configuration file. A change restarts the node, and running
    jobs continue. If the node doesn't rejoin the cluster, it returns to the previous settings and
    the exit code is 1. Without --set or --unset, this shows the node's release, its remote settings
    and the outcome of its last change.

    The node must have been installed with --remote-upgrades.
    """
    settings = dict(map(_setting, assignments))
    node = _Node(session, reference)
    if age := settings.get("storage.failed_folders.keep"):
        confirm_folder_age(session, node.id, str(age))
    if settings or unset:
        body = {"set": settings, "unset": unset}
        node.change("config", Ops.configure_node(node.id, body=body), form)
    elif form in ("table", "wide"):
        print_lines(_lines(form, node.machine()))
    else:
        print_one(form, node.machine(), name=f"node/{reference}")


@click.command()
@click.argument("reference", metavar="NODE", type=NODE)
@output_option
@pass_session
def restart(session: Session, reference: str, form: str) -> None:
    """Restart a node, and wait until it is back.

    Running jobs continue. The node must have been installed with --remote-upgrades.
    """
    node = _Node(session, reference)
    node.change("restart", Ops.restart_node(node.id), form)


def _setting(assignment: str) -> tuple[str, Any]:
    """Parse KEY=VALUE. Every scalar stays text, which the node reads as the type of its key."""
    import yaml

    key, equals, text = assignment.partition("=")
    if not key or not equals:
        raise click.BadParameter("write KEY=VALUE, such as node.slots=4", param_hint="--set")
    if not text.startswith(("[", "{", '"', "'")):
        return key, text
    try:
        if any(isinstance(event, yaml.AliasEvent) for event in yaml.parse(text)):
            raise yaml.YAMLError
        return key, yaml.load(text, yaml.BaseLoader)  # noqa: S506 - it constructs only text
    except (yaml.YAMLError, RecursionError):
        raise click.BadParameter(
            f"the value of {key} is invalid YAML", param_hint="--set"
        ) from None


class _Node:
    """The node that a command changes."""

    def __init__(self, session: Session, reference: str) -> None:
        self._client = session.client
        self._name = reference
        self.id = node_id(session, reference)
        self._to_see = f"`jobctl node config {reference}` shows the outcome."
        self._said = ""

    def machine(self) -> NodeMachineJson:
        """Return its release, its remote settings and its last change."""
        return self._client.call(Ops.get_node_machine(self.id))

    def change(self, kind: str, begin: Operation[BegunChangeJson], form: str) -> None:
        """Make a change and report its outcome. Raises Failure unless it succeeds."""
        try:
            begun = self.when_reachable(lambda: self._client.call(begin))["change"]
            machine = self._outcome(begun) if begun else self.machine()
        except KeyboardInterrupt:
            note(f"jobctl: the {_KINDS[kind]} continues if it has begun. {self._to_see}")
            raise
        if form != "table":
            print_one(form, machine, name=f"node/{machine['name']}")
        if not begun:
            say_outcome(
                f"node/{machine['name']} already runs {_release(machine)}; nothing was changed"
            )
        elif (last := machine["last_change"]) and last["state"] != "done":
            waits = machine["waits_for"] and f"It is still waiting for {machine['waits_for']}. "
            raise Failure(
                f"node/{machine['name']}: the {_standing(last)}",
                remedy=f"The node has kept its settings, and runs {_release(machine)}. {waits}"
                f"`jobctl node logs {self._name}` shows its log.",
                exit_code=failure.CHANGE_FAILED,
            )
        elif form == "table":
            done = {"upgrade": f"runs {_release(machine)}", "config": "runs with the new settings"}
            say_outcome(f"node/{machine['name']} {done.get(kind, 'has restarted')}")
        if kind == "upgrade" and (commands := machine.get("commands")):
            note(
                f"The commands `jobd` and `jobctl` on that machine stay at {commands}. To replace "
                "them, run `jobctl invite --node`, and paste its line there."
            )

    def when_reachable(self, request: Callable[[], T]) -> T:
        """Send a request, and repeat it briefly while the node can't be reached.

        After its voter's upgrade, a worker reconnects, and may then restart from a snapshot.
        """
        deadline = time.monotonic() + _RECONNECT_S
        while True:
            try:
                return request()
            except NodeUnreachable:
                if time.monotonic() >= deadline:
                    raise
            self._say(f"unreachable; trying again for up to {_RECONNECT_S} s")
            time.sleep(_LOOK_S)

    def let_catch_up(self) -> None:
        """Wait a while for a node that lags, because it couldn't record the release's transfer.

        A worker lags after the restart of a voter of an earlier release.
        """
        self.when_reachable(self.machine)
        deadline = time.monotonic() + _CATCH_UP_S
        newest = max(self._executed().values())
        while self._executed().get(self.id, newest) < newest and time.monotonic() < deadline:
            self._say("waiting for the node to catch up")
            time.sleep(_LOOK_S)

    def _executed(self) -> dict[str, int]:
        nodes = self._client.call(Ops.list_nodes())["items"]
        return {node["id"]: node["executed"] for node in nodes}

    def _outcome(self, change: NodeChangeJson) -> NodeMachineJson:
        """Print each step of a change, and return the machine once the change has ended."""
        while True:
            machine = self._when_back()
            last = machine["last_change"]
            if last is None or last["id"] != change["id"]:
                raise Failure(
                    f"the change has ended, but node {self._name} has already begun another one",
                    remedy="`jobctl event list --type jobd:node:changed` shows each outcome.",
                    exit_code=failure.CONFLICT,
                )
            if last["state"] == "rolled_back":
                return self._when_ready(machine)
            if last["state"] not in _UNDER_WAY:
                return machine
            self._say(last["step"] or last["state"])
            time.sleep(_LOOK_S)

    def _when_ready(self, machine: NodeMachineJson) -> NodeMachineJson:
        """Wait for a node after its rollback. It may have to restart again, from a snapshot."""
        deadline = time.monotonic() + limits.NODE_CHANGE_AWAY_S
        while machine["waits_for"] and time.monotonic() < deadline:
            self._say(f"rolled back; waiting for {machine['waits_for']}")
            time.sleep(_LOOK_S)
            if (now := self._unless_away()) is not None:
                machine["waits_for"] = now["waits_for"]
        return machine

    def _when_back(self) -> NodeMachineJson:
        """Return the machine. Both that node and the contacted node may be restarting."""
        deadline = time.monotonic() + limits.NODE_CHANGE_AWAY_S
        while (machine := self._unless_away()) is None:
            if time.monotonic() >= deadline:
                raise Failure(
                    f"node {self._name} has been away for {limits.NODE_CHANGE_AWAY_S} s "
                    "(NODE_CHANGE_AWAY_S)",
                    remedy=f"Check that its machine is awake. When it is back, {self._to_see}",
                    exit_code=failure.WAITED_OUT,
                )
            self._say("waiting for the node to return")
            time.sleep(_LOOK_S)
        return machine

    def _unless_away(self) -> NodeMachineJson | None:
        try:
            return self._client.call(Ops.get_node_machine(self.id))
        except JobdError as error:
            if error.status != 503 and not isinstance(error, ActorUnavailable):
                raise
        return None

    def _say(self, step: str) -> None:
        if step != self._said:
            note(f"jobctl: {self._name}: {step}")
        self._said = step


def _release(machine: NodeMachineJson) -> str:
    digest = f" ({machine['digest'][:12]})" if machine["digest"] else ""
    extras = f" with {', '.join(machine['extras'])}" if machine["extras"] else ""
    return f"JobD {machine['version']}{digest}{extras}"


def _standing(change: NodeChangeJson) -> str:
    states = {"done": "succeeded", "failed": "failed", "rolled_back": "was rolled back"}
    detail = change["step"] if change["state"] in _UNDER_WAY else change["reason"]
    kind = _KINDS.get(change["kind"], change["kind"])
    return f"{kind} {states.get(change['state'], 'is in progress')}{detail and ': '}{detail}"


def _lines(form: str, machine: NodeMachineJson) -> list[str]:
    last = machine["last_change"]
    settings = [f"{key}={value}" for key, value in sorted(machine["settings"].items())] or ["none"]
    standing, *output = (_standing(last) if last else "none").split("\n")
    values = {
        "release": [_release(machine)],
        "remote changes": [machine["refusal"] or "allowed"],
        "last change": [standing, *(f"| {line}" for line in output)],
        "settings": settings,
    }
    if is_screen(form):
        return facts({label.capitalize(): texts for label, texts in values.items()})
    rows = []
    for label, (first, *more) in values.items():
        rows += [(label, first), *(("", text) for text in more)]
    return aligned(rows)
