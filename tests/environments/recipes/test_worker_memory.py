"""A reused worker keeps its size while its calls allocate and free tensors."""

from pathlib import Path

import pytest

from tests.environments.recipes.training import training_python
from tests.integration.node_process import running
from tests.integration.python.jobs import submit_code

_CODE = """
import os, resource, torch
model = torch.nn.Sequential(torch.nn.Linear(256, 256), torch.nn.ReLU(), torch.nn.Linear(256, 1))
def run(rows):
    with torch.no_grad():
        model(torch.ones(rows, 256))
    return os.getpid(), resource.getrusage(resource.RUSAGE_SELF).ru_maxrss // 1024
"""


@pytest.mark.timeout(900)
@pytest.mark.parametrize("layout", range(5))  # fragmentation depends on the heap's random layout
def test_calls_with_tensors_of_a_mebibyte_leave_no_memory_behind(tmp_path, layout):
    (packages,) = Path(training_python()).parents[1].glob("lib/*/site-packages")
    environment = {"PYTHONPATH": str(packages), "OMP_NUM_THREADS": "1"}
    with running(tmp_path / "data", "--slots=1") as node:
        keys = {"reuse": True, "environment": environment, "input": {"rows": 1024}}
        ids = [submit_code(node, _CODE, **keys) for _ in range(200)]
        (pid, before_mib), (last_pid, after_mib) = (
            node.call("GET", f"/jobs/{node.ended(ids[i])['id']}/output") for i in (50, -1)
        )
    assert pid == last_pid
    assert after_mib - before_mib < 50
