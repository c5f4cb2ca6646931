"""`jobctl cluster retention` and `jobctl runs delete`, with a real node and its history."""

from __future__ import annotations

from tests.integration.node_process import running
from tests.support.jobctl import Jobctl

STEP = {"type": "command", "shell": "echo 1 > out", "artifacts": ["out"]}


def test_settings_survive_a_restart_and_a_deleted_run_leaves_nothing(tmp_path) -> None:

    def count(table: str) -> int:
        return node.call("POST", "/query", {"sql": f"select count(*) from {table}"})["rows"][0][0]

    with running(tmp_path / "data") as node:
        runs = []
        for name, steps in ("part", {"a": STEP}), ("whole", {"a": STEP, "b": {"pipeline": "part"}}):
            node.call("PUT", f"/pipelines/{name}", {"name": name, "jobs": steps})
            runs.append(node.call("POST", f"/pipelines/{name}/trigger", {})["run_id"])
            assert node.call("GET", f"/runs/{runs[-1]}?wait=30s")["state"] == "succeeded"
        assert count("runs") == 3
        changed = Jobctl(node.data)("cluster", "retention", "--logs=30d", "--artifacts=7d", code=0)
        assert "--artifacts 7d is the default" in changed.err
        assert "with --logs 30d, new results are deleted on time" in changed.err
        node.stop()
        node.start()
        shown = Jobctl(node.data)("cluster", "retention", code=0).text
        assert "finished   14d\nlogs       30d\n" in shown
        Jobctl(node.data)("runs", "delete", "whole", code=0)
        assert [run["id"] for run in node.call("GET", "/runs")["items"]] == runs[:1]
        assert [job["run"] for job in node.call("GET", "/jobs")["items"]] == runs[:1]
        assert [count(table) for table in ("runs", "steps", "jobs")] == [1, 1, 1]
