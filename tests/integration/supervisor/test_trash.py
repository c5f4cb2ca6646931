"""The job supervisor deletes what a job has left, even without the powers of root."""

from __future__ import annotations

import asyncio
import ctypes
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from actors.core.supervisor.supervisor_protocol import Ack
from tests.integration.node_process import until
from tests.integration.supervisor.node import Node, attempt, run, shell

PR_CAPBSET_DROP, CAP_DAC_OVERRIDE = 24, 1


def test_a_read_only_folder_is_deleted(tmp_path: Path) -> None:
    async def scenario(node: Node) -> None:
        await node.run(shell("mkdir cache; touch cache/left; chmod 500 cache"))
        node.client.send(Ack(attempt("j")))
        assert await node.held() == {}
        await asyncio.to_thread(until, lambda: not list(tmp_path.glob("spool/.trash*")))

    def run_unprivileged() -> None:
        # This affects only the programs that this thread starts. It fails for ordinary users.
        ctypes.CDLL(None).prctl(PR_CAPBSET_DROP, CAP_DAC_OVERRIDE, 0, 0, 0)
        run(scenario, tmp_path)

    with ThreadPoolExecutor(1) as thread:
        thread.submit(run_unprivileged).result()
