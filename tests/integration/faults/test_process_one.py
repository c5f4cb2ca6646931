"""A node that is process 1 of its namespace, as in a container."""

from __future__ import annotations

import json
import os
import re
import shutil
import signal
import urllib.request
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.integration.node_process import NodeProcess, until
from tests.support.parts import need


def has_recorded(node: NodeProcess) -> bool:
    address = json.loads((node.data / "run" / "node.json").read_text())["metrics"]
    with urllib.request.urlopen(f"http://{address}/metrics", timeout=5) as answer:
        (rows,) = re.findall(r"^jobd_history_rows_total (\S+)$", answer.read().decode(), re.M)
    return float(rows) > 0


@pytest.fixture
def node(tmp_path: Path) -> Iterator[NodeProcess]:
    unshare = shutil.which("unshare")
    need("root", os.geteuid() == 0 and unshare is not None, "only root makes a pid namespace")
    node = NodeProcess(tmp_path / "data")
    node.lower(HISTORY_DUE_RECORDS=1)
    node.prefix = ("unshare", "--pid", "--fork", "--kill-child", "--mount-proc")
    try:
        yield node.start()
    finally:
        node.end()


def end_process_one(node: NodeProcess, number: int) -> int:
    (inner,) = Path(f"/proc/{node.pid}/task/{node.pid}/children").read_text().split()
    os.kill(int(inner), number)
    return node.exit_code()


def test_jobs_run_and_are_recorded_and_a_signal_ends_it(node: NodeProcess) -> None:
    assert node.ended(node.submit(shell="sleep 0.1 & exit 0"))["state"] == "succeeded"
    until(lambda: has_recorded(node))
    assert json.loads((node.data / "run" / "node.json").read_text())["pid"] == 1
    assert end_process_one(node, signal.SIGTERM) == 0


def test_a_job_continues_from_its_checkpoint_in_a_new_namespace(node: NodeProcess) -> None:
    """The boot id stays, as when a distribution of WSL restarts."""
    script = 'cd "$JOBD_CHECKPOINT"; [ -e step ] && exit; touch step; echo up; sleep 600'
    job_id = node.submit(shell=script, checkpoint={})
    until(lambda: node.logs(job_id))
    end_process_one(node, signal.SIGKILL)
    job = node.start().ended(job_id)
    assert (job["state"], job["attempt"]) == ("succeeded", 2), job
