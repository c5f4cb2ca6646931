"""Warn if a node is too old for a lock or uv's settings. Newer nodes name such nodes themselves."""

from __future__ import annotations

from itertools import product
from typing import Any, Final

from actors.core.python.variables import PYLOCK, SETTINGS
from actors.errors import JobdError
from actors.model.notice import Notice
from jobd.client.endpoints import Ops
from jobd.client.flow import Call
from jobd.files.local_paths import map_jobs
from jobd.notices import report_once

_BEFORE_LOCKS: Final = ("0.1.", "0.2.", "0.3.")
_BEFORE_SETTINGS: Final = (*_BEFORE_LOCKS, "0.4.", "0.5.", "0.6.")
_PARTS: Final = {
    PYLOCK: (_BEFORE_LOCKS, "may install other builds or more packages than your lock file names"),
    SETTINGS: (_BEFORE_SETTINGS, "ignores the project's settings for uv"),
}


def warn_of_ignored_lock(spec: Any, call: Call) -> None:
    """Warn if a spec has a file that the responding node would ignore."""
    variables: list[Any] = []

    def look(job: dict[str, Any]) -> dict[str, Any]:
        variables.append(job.get("environment"))
        return job

    map_jobs(spec, look)
    environments = [given for given in variables if isinstance(given, dict)]
    parts = [part for name, part in _PARTS.items() if any(env.get(name) for env in environments)]
    if not parts:
        return
    try:
        cluster = call(Ops.get_cluster())
    except JobdError:
        return  # a token may be allowed to submit, but not to read
    responding = [node for node in cluster["members"] if node["id"] == cluster["node"]]
    for node, (older, effect) in product(responding, parts):
        if node["version"].startswith(older):
            release = f"the node {node['name']} has JobD {node['version']}"
            text = f"{release}, so it {effect}"
            report_once(Notice("node_ignores_project_files", text, "upgrade the node"))
            return
