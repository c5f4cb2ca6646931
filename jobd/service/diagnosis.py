"""Diagnose a node on this machine: ask the node if it is running, or else run the checks here."""

from __future__ import annotations

import os
from collections.abc import Mapping
from functools import partial
from pathlib import Path

import msgspec

from actors.errors import Forbidden, JobdError
from jobd.api.views.diagnosis_views import Diagnosis, Finding
from jobd.client.endpoints import Ops
from jobd.client.operation import body_of
from jobd.discovery import is_starting_or_running
from jobd.node import config as configuration
from jobd.node.config import Config
from jobd.node.doctor.examination import examine
from jobd.node.doctor.subject import Subject, problem, warning
from jobd.service.account import as_owner_of
from jobd.service.layout import SYSTEM, own_layout
from jobd.service.local_node import running_node


def chosen_config(file: Path | None, data: str | None, environment: Mapping[str, str]) -> Config:
    """Return the configuration of the node that the user names, or else of the installed service.

    Without either, return the configuration that `jobd start` would use. Raises ConfigError.
    """
    if file is None and data is None and "JOBD_DATA" not in environment:
        for layout in (own_layout(environment), SYSTEM):
            if layout.config.exists():
                return layout.load_config()
    return configuration.load(file, environment, {} if data is None else {"node.data": data})


def diagnose(config: Config) -> Diagnosis:
    """Return the findings for the node with this configuration. Raises Forbidden."""
    data = Path(config.node.data).absolute()
    if os.access(data, os.F_OK) and not os.access(data, os.R_OK | os.X_OK):
        raise Forbidden(f"{data} belongs to another user", remedy="Run this command with sudo.")
    node = running_node(data)
    if node is None:
        absence = _absence(data)
    else:
        client, node_id = node
        try:
            body = client.call(Ops.diagnose_node(node_id).reading(body_of))
        except JobdError as failure:
            message = f"the node did not run the checks itself: {failure.message}"
            absence = problem("node", message, "Restart the node, and read its log.")
        else:
            return msgspec.json.decode(body, type=Diagnosis)
    return Diagnosis([absence, *as_owner_of(data, partial(_examine_here, config)).findings])


def _examine_here(config: Config) -> Diagnosis:
    return examine(Subject(config, os.environ))


def _absence(data: Path) -> Finding:
    log = data / "run" / "node.log"
    if is_starting_or_running(data):
        message = f"the node in {data} is not accepting requests yet"
        return problem("node", message, f"{log} shows what it is waiting for.")
    if (data / "node.json").exists():
        remedy = f"Start it with `jobd install` or `jobd start`. {log} shows why it stopped."
        return problem("node", f"the node in {data} is not running", remedy)
    remedy = "Start a node with `jobd install` or `jobd start`, or name its directory with --data."
    return warning("node", f"there is no node in {data} yet", remedy)
