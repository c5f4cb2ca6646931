"""A durable function outlives the node that ran both it and its child."""

from __future__ import annotations

import os
import signal

import pytest

from tests.integration.cluster.three import three
from tests.integration.node_process import until
from tests.integration.python.workflows import stranded

pytestmark = pytest.mark.thorough


def test_another_node_replays_a_large_result(tmp_path):
    (note := tmp_path / "note").touch()
    with three(tmp_path) as cluster:
        parent = cluster.nodes[1].call("POST", "/jobs", stranded.spec(str(note)))["id"]
        name, child, pid = until(note.read_text).split()
        lost, other = cluster.nodes[int(name[1])], cluster.nodes[int(name[1]) % 3 + 1]
        assert other.ended(child)["state"] == "succeeded"
        lost.end()
        os.kill(int(pid), signal.SIGKILL)  # or it would wait for its node forever
        assert other.ended(parent)["state"] == "succeeded"
        assert other.call("GET", f"/jobs/{parent}/output") == 200_002
        assert other.job(child)["attempt"] == 1
