"""Summaries and usage, with a real history and real processes."""

from __future__ import annotations

import sys

from tests.integration.node_process import NodeProcess, until

HUNGRY = """
import time
while time.process_time() < 0.2: pass
held = b"x" * 64_000_000
time.sleep(600)
"""


def test_a_job_in_both_store_and_history_counts_once(node: NodeProcess) -> None:
    ids = [node.submit(name="counted", cmd=cmd) for cmd in ("true", "false")]
    for job_id in ids:
        node.ended(job_id)
    node.submit(name="counted", cmd="true", trigger={"delay": "1h"})
    recorded = {"sql": "select count(*) from jobs where name = 'counted'"}
    until(lambda: node.call("POST", "/query", recorded)["rows"] == [[2]])
    summary = node.call("GET", "/jobs/summary?name=counted")
    (group,) = summary["groups"]
    assert group["states"] == summary["states"] == {"succeeded": 1, "failed": 1, "scheduled": 1}
    assert [each["id"] for each in group["last"]] == sorted(ids, reverse=True)
    assert not summary["partial"]


def test_a_running_command_is_measured_with_its_children(node: NodeProcess) -> None:
    job_id = node.submit(name="hungry", shell=f"{sys.executable} -c '{HUNGRY}' & wait")
    path = f"/jobs/{job_id}/usage"
    until(lambda: (node.call("GET", path)["memory_bytes"] or 0) > 64_000_000)
    usage = node.call("GET", path)
    assert usage["cpu_ms"] >= 150
    assert usage["memory_bytes"] < 128_000_000
    assert node.call("GET", "/series")["slots_used"][-1] >= 1
    node.call("POST", f"/jobs/{job_id}/cancel", {})
    node.ended(job_id)
    unknown = {"attempt": 1, "cpu_ms": None, "memory_bytes": None, "gpus": []}
    assert node.call("GET", path).items() >= unknown.items()


def test_only_the_supervisor_of_commands_starts_with_the_node(node: NodeProcess) -> None:
    node.ended(node.submit(cmd="true"))
    assert (node.supervisor_pid() is None, list(node.data.glob("*/run/jobs.lock"))) == (False, [])
