"""Let the API run the doctor's checks in this node, and read this node's own log."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Callable
from pathlib import Path

from actors import addresses, limits
from actors.core.retention.recoverability import Recoverability
from actors.core.scheduling.pool_report import PoolReport
from actors.errors import Unavailable
from actors.execution.supervisor_link import SupervisorLink
from jobd.api.gateway.own_node import NodeDisk
from jobd.api.views.cluster_views import ClusterView
from jobd.api.views.diagnosis_views import Diagnosis, NodeLogLine
from jobd.api.views.node_views import NodeView
from jobd.node.config import Config
from jobd.node.doctor.subject import Running, Subject
from jobd.node.telemetry.own_log import read_own_log
from jobd.node.wiring.actors import PinnedActors


class NodeDiagnostics:
    """Implements `Diagnostics`. Concurrent requests share one run of the checks."""

    def __init__(
        self,
        config: Config,
        log_folder: Path,
        actors: PinnedActors,
        pools: Callable[[], list[PoolReport]],
        disk: NodeDisk,
        recovery: Callable[[], Recoverability | None],
        commands: str = "",
    ) -> None:
        self.disk = disk
        self._config = config
        self._log_folder = log_folder
        self._actors = actors
        self._pools = pools
        self._recovery = recovery
        self._commands = commands
        self._examining: asyncio.Future[Diagnosis] | None = None

    async def diagnose(self, node: NodeView, cluster: ClusterView) -> Diagnosis:
        """Run the checks in a thread. Raises Unavailable if they hang."""
        if self._examining is None or self._examining.done():
            cgroups = self._actors.get(addresses.supervisor("command"), SupervisorLink).cgroups
            pools, recovery = self._pools(), self._recovery()
            running = Running(node, cluster, cgroups, pools, recovery, self._commands)
            subject = Subject(self._config, dict(os.environ), running)
            self._examining = asyncio.ensure_future(asyncio.to_thread(_examine, subject))
        try:
            return await asyncio.wait_for(asyncio.shield(self._examining), limits.DOCTOR_S)
        except TimeoutError:
            raise Unavailable(
                f"the checks did not finish within {limits.DOCTOR_S} s (DOCTOR_S)",
                remedy="Check the node's disk and its name server. One of them may be hanging.",
            ) from None

    async def read_log(self, after: int | None, limit: int) -> list[NodeLogLine]:
        """Return messages of the node's own log."""
        return await asyncio.to_thread(read_own_log, self._log_folder, after, limit)


def _examine(subject: Subject) -> Diagnosis:
    from jobd.node.doctor.examination import examine  # most nodes never need the checks in memory

    return examine(subject)
