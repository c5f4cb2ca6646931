"""Tell a check that waits for a sleeping node from a check that no known node could run."""

from __future__ import annotations

from collections.abc import Sequence

from actors.core.job.apps.deployed import stored_spec
from actors.core.job.work import brief
from actors.core.placement import NodeRoom
from actors.core.scheduling.explain import forecast
from actors.core.store.view import View
from actors.model.deploy import Deploy


def why_unfit(view: View, deploy: Deploy, rooms: Sequence[NodeRoom]) -> str:
    """Return why no node, awake or not, could run a late check's function or class, or ""."""
    for check in (each for each in deploy.checks if each.is_late):
        spec = stored_spec(view, deploy.version, check.function, check.index)
        found = forecast(view, spec, rooms, deploy.since_ms)
        for reason in found["reasons"]:
            if reason["code"] in ("no_node", "executor", "pool_unknown"):
                nodes = found["nodes"] if reason["code"] == "no_node" else ()
                lacks = (
                    f"{node['name']}: {why['message']}"
                    for node in nodes
                    for why in node["reasons"]
                    if why["permanent"]
                )
                cause = brief("; ".join(lacks)) or reason["message"]
                return f"no known node can run {check.function or spec.name} ({cause})"
    return ""
