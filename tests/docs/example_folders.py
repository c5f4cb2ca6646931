"""Run a copy of an example folder as its reader would, and fail on any warning."""

from __future__ import annotations

import shutil
from pathlib import Path

from tests.docs.pages import Block
from tests.docs.session import DEFAULT_URL, environment, run, with_forks
from tests.integration.node_process import NodeProcess
from tests.support.given_warnings import listed_warnings


def check_folder(spec: Path, session: str, node: NodeProcess, home: Path, times: int = 1) -> None:
    """Repeat a console session in one copy of a spec's folder."""
    folder = shutil.copytree(spec.parent, home / spec.parent.name)
    (programs := home / "bin").mkdir()
    variables = with_forks(environment(home) | {"JOBD_DATA": str(node.data)}, programs)
    # Without `set -e`, a `…` would hide the error of a failed command.
    block = Block(1, "console", f"$ set -e\n{session.replace(DEFAULT_URL, node.url)}")
    earlier = _job_ids(node)
    for number in range(1, times + 1):
        wrong = run(block, folder, variables, in_terminal=False)
        assert not wrong, f"run {number}:\n{wrong}"
    warned = [line for job in _job_ids(node) - earlier for line in listed_warnings(node, job)]
    assert not warned, warned


def _job_ids(node: NodeProcess) -> set[str]:
    return {job["id"] for job in node.call("GET", "/jobs?limit=100")["items"]}
