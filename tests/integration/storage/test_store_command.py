"""jobctl store: the state of a stopped node moves between engines and data directories."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

from tests.integration.node_process import running
from tests.support.forking.commands import forked
from tests.support.jobctl import Jobctl


def test_a_state_moves_to_rocksdb_and_back(tmp_path: Path) -> None:
    data, config = tmp_path / "data", tmp_path / "jobd.yaml"
    config.write_text("storage: {engine: rocksdb}\n")
    with running(data) as node:
        job_id = node.submit(cmd="true")
        node.ended(job_id)
        held = Jobctl(data)("store", "migrate", "--to", "rocksdb")
        assert held.code != 0
        assert "in use" in held.err
        assert node.stop() == 0

        Jobctl(data)("store", "migrate", "--to", "rocksdb", code=0)
        node_2 = subprocess.run(
            forked([sys.executable, "-m", "jobd", "start", "--data", str(data)], {}),
            capture_output=True,
            text=True,
            timeout=60,
        )
        assert node_2.returncode == 78
        assert "storage.engine" in node_2.stderr
    with running(data, "--config", str(config)) as node:
        assert node.job(job_id)["state"] == "succeeded"
        assert node.stop() == 0
    Jobctl(data)("store", "migrate", "--to", "sqlite", code=0)
    with running(data) as node:
        assert node.job(job_id)["state"] == "succeeded"
        node.ended(node.submit(cmd="true"))


def test_an_export_goes_on_in_another_directory(tmp_path: Path) -> None:
    with running(tmp_path / "old") as node:
        job_id = node.submit(cmd="true")
        node.ended(job_id)
        assert node.stop() == 0
    export = tmp_path / "state.ndjson"
    Jobctl(tmp_path / "old")("store", "export", str(export), code=0)
    again = Jobctl(tmp_path / "old")("store", "import", str(export))
    assert again.code != 0
    assert "already contains state" in again.err

    Jobctl(tmp_path / "new")("store", "import", str(export), code=0)
    (tmp_path / "new" / "admin.token").write_text((tmp_path / "old" / "admin.token").read_text())
    with running(tmp_path / "new") as node:
        assert node.job(job_id)["state"] == "succeeded"
        node.ended(node.submit(cmd="true"))
        node.kill()
        node.start()
        assert node.job(job_id)["state"] == "succeeded"
