"""What breaks beside the actors ends the node with its cause, instead of leaving it to wait."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.integration.node_process import NodeProcess

BREAK = """
{}

async def broken(*_):
    raise NotImplementedError("not on this machine")

{} = broken
"""


@pytest.mark.parametrize(
    ("imported", "broken"),
    [
        (
            "from actors.runners.job_supervisor.client import SupervisorClient",
            "SupervisorClient.connect",
        ),
        ("from jobd.node.serving.audit import NodeAudit", "NodeAudit._write"),
    ],
)
def test_a_node_ends_when_its_work_breaks(tmp_path: Path, imported: str, broken: str) -> None:
    node = NodeProcess(tmp_path / "data")
    node.patch(BREAK.format(imported, broken))
    node.launch()
    assert node.exit_code() == 70, node.log()
    assert "not on this machine" in node.log().splitlines()[-2]
    assert "start the node again" in node.log().splitlines()[-1]
