"""Ask a running cluster whether this release would skip the previous one on any of its nodes."""

from __future__ import annotations

from actors.core.upgrade import skipping
from actors.model.level import FLOOR
from jobd.cli.base.client import Client
from jobd.client.endpoints import Ops


def skipping_nodes(client: Client, *, but: str = "") -> list[str]:
    """Return the names of the nodes that need the previous release first, `but` for one id.

    Once the level has reached the floor, such a node is shut out already, and holds nothing up.
    """
    if client.call(Ops.get_cluster())["level"] >= FLOOR:
        return []
    others = (each for each in client.call(Ops.list_nodes())["items"] if each["id"] != but)
    return sorted(each["name"] for each in others if skipping.is_before_previous(each["version"]))
