"""The limits of workspaces."""

import pytest

from actors.model.ids import make_id
from tests.unit.limits.reaching import reach


@pytest.mark.limits(WORKSPACES=2)
def test_workspaces(node) -> None:
    full = reach("WORKSPACES", lambda n: node.call("PUT", f"/workspaces/{make_id(1, n)}", {}))
    with full.remedy("jobctl workspace delete ID --all"):
        node.call("DELETE", f"/workspaces/{make_id(1, 0)}")


@pytest.mark.limits(WORKSPACE_RUNS=2)
def test_the_runs_of_a_workspace(node) -> None:
    node.call("PUT", f"/workspaces/{make_id(1, 0)}", {})
    job = {"name": "j", "type": "command", "cmd": "true", "workspace": {"id": make_id(1, 0)}}
    full = reach("WORKSPACE_RUNS", lambda _: node.call("POST", "/jobs", job))
    with full.remedy("cancel some"):
        node.call("POST", f"/jobs/{full.made[0]['id']}/cancel")
