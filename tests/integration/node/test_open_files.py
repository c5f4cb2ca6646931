"""A node allows itself more open files than it was started with, and its jobs just those."""

from __future__ import annotations

from pathlib import Path

from tests.integration.node_process import NodeProcess


def test_the_node_raises_its_soft_limit_and_jobs_have_the_former(tmp_path: Path) -> None:
    node = NodeProcess(tmp_path / "data")
    node.prefix = ("prlimit", "--nofile=256:4096", "--")
    try:
        node.start()
        own = Path(f"/proc/{node.pid}/limits").read_text()
        assert "Max open files            4096                 4096" in own
        job = node.submit(shell="ulimit -Sn; ulimit -Hn")
        node.ended(job)
        assert "".join(line["text"] for line in node.logs(job)) == "256\n4096\n"
    finally:
        node.end()
