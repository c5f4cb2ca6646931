"""Warn of the consequences of a change, in both the library and `jobctl`."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from actors.model.notice import Notice
from jobd.notices import ignoring, report


def warn_of_fragile_cluster(warning: str) -> None:
    """Pass on the node's warning about the new voters, if it has one."""
    if warning:
        report(Notice("fragile_cluster", warning, "`jobctl cluster` shows its voters"))


def warn_of_left_volumes(spec: Mapping[str, Any], job_id: str, node: str) -> None:
    """Warn if a job that has moved to a node has volumes."""
    if targets := [each["target"] for each in spec.get("backend", {}).get("volumes", ())]:
        text = (
            f"volumes don't move with a job, so job/{job_id} will find the data of node {node} in "
            f"{', '.join(targets)}"
        )
        with ignoring(spec):
            report(Notice("volumes_stay_behind", text, "copy the data that it needs to that node"))
