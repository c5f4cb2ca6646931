"""Reach the node that runs in a data directory, with that node's own token."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path

from actors.core.upgrade import skipping
from actors.errors import ActorUnavailable, JobdError
from jobd import __version__
from jobd.cli.base.client import Client
from jobd.cli.base.skipped_release import skipping_nodes
from jobd.client.endpoints import Ops
from jobd.client.retry import without_waiting
from jobd.discovery import is_alive, node_in
from jobd.discovery.choice import Given, discover
from jobd.node.telemetry.own_log import read_own_log


def running_node(data: Path) -> tuple[Client, str] | None:
    """Return a client for the node and the node's id, or None if it isn't serving."""
    node = node_in(data)
    if node is None or not is_alive(data):
        return None
    try:
        return Client(lambda: discover(Given(data=str(data)), {})), node.note["node"]
    except ActorUnavailable:  # a node that has just joined closes its ports to load a snapshot
        return None


def older_members(data: Path) -> list[str]:
    """Return the other members that this release has to wait for, if the node can be asked."""
    return _releases(data)[1]


def check_other_members(data: Path) -> None:
    """Raise Conflict if the running node would have to wait for older members after its upgrade.

    A node that is stopped or can't be asked is upgraded, and its gate names those members.
    """
    own, names = _releases(data)
    if names and own != __version__:  # otherwise it is waiting already, as after a restore
        raise skipping.refusal(names)


def _releases(data: Path) -> tuple[str, list[str]]:
    with suppress(JobdError), without_waiting():
        if node := running_node(data):
            client, node_id = node
            client.nodes.old.excuse(client.nodes.current)
            return client.call(Ops.get_status())["version"], skipping_nodes(client, but=node_id)
    return "", []


def why_not_ready(data: Path) -> str:
    """Return why the node doesn't take work, or an empty string if it does."""
    node = running_node(data)
    if node is None:
        lines = read_own_log(data / "run", None, 1)
        last = "".join(f", and its last message is: {line.message}" for line in lines)
        return f"it is not accepting requests{last}"
    try:
        node[0].request("GET", "/readyz")
    except JobdError as error:
        return f"it {error.message}" if error.status else error.message
    return ""


def drained_by_uninstall(data: Path) -> Path:
    """Return the file by which `jobd uninstall` asks the next `jobd install` to end its drain."""
    return data / "run" / "uninstalled"
