"""The input of every check, and the three kinds of result."""

from __future__ import annotations

import grp
import os
import pwd
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from actors.core.retention.recoverability import Recoverability
from actors.core.scheduling.pool_report import PoolReport
from actors.core.supervisor.supervisor_protocol import CgroupMode
from jobd.api.views.cluster_views import ClusterView
from jobd.api.views.diagnosis_views import Finding
from jobd.api.views.node_views import NodeView
from jobd.node.config import Config


class Running(NamedTuple):
    """The facts that only a running node knows. `cgroups` is None until it can run commands."""

    node: NodeView
    cluster: ClusterView
    cgroups: CgroupMode | None
    pools: Sequence[PoolReport] = ()
    recovery: Recoverability | None = None
    commands: str = ""  # the version of the machine's own commands, if the node runs another


class Subject(NamedTuple):
    """The node to examine. The checks run as that node's user."""

    config: Config
    environment: Mapping[str, str]
    running: Running | None = None
    sysfs: Path = Path("/sys")

    @property
    def data(self) -> Path:
        """The node's data directory."""
        return Path(self.config.node.data).absolute()

    @property
    def user(self) -> str:
        """The name of the node's user."""
        try:
            return pwd.getpwuid(os.geteuid()).pw_name
        except KeyError:
            return str(os.geteuid())

    @property
    def group(self) -> str:
        """The name of the primary group of the node's user."""
        return group_name(os.getegid())

    def has_condition(self, name: str) -> bool:
        """Return whether the node is running and reports this condition."""
        conditions = self.running.node.conditions if self.running else []
        return any(condition.type == name for condition in conditions)


def group_name(gid: int) -> str:
    """Return the name of a group, or its number if it has no name."""
    try:
        return grp.getgrgid(gid).gr_name
    except KeyError:
        return str(gid)


def ok(check: str, message: str) -> Finding:
    """Report that nothing needs to be done."""
    return Finding(check, "ok", message)


def warning(check: str, message: str, remedy: str) -> Finding:
    """Report that a feature is unavailable or at risk."""
    return Finding(check, "warning", message, remedy)


def problem(check: str, message: str, remedy: str) -> Finding:
    """Report that something is broken."""
    return Finding(check, "problem", message, remedy)
