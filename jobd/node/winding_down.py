"""What a stopping node does about its deliveries and its running jobs."""

from __future__ import annotations

import asyncio
import logging
from typing import Final

from actors.core.cluster.pool_lease import heir, node_of
from actors.errors import (
    JobdError,
)
from actors.model import keys
from actors.model.keys import attempt_parts
from jobd.node.machine_shutdown import stop_jobs_at_shutdown
from jobd.node.upgrade.machine import LocalMachine
from jobd.node.wiring.node import Node

_log: Final = logging.getLogger(__name__)
_STOP_JOBS_S: Final = 30.0


async def wind_down(node: Node, machine: LocalMachine, *, stops_jobs: bool) -> None:
    """Finish deliveries and jobs side by side, because systemd leaves time for only one wait."""
    jobs = () if machine.is_restarting else (_part_with_jobs(node, cancels=stops_jobs),)
    await asyncio.gather(node.finish_deliveries(), *jobs)


async def _part_with_jobs(node: Node, *, cancels: bool) -> None:
    await stop_jobs_at_shutdown(node)
    if cancels:
        await _stop_jobs(node)


async def _stop_jobs(node: Node) -> None:
    """Cancel the running jobs, and wait up to _STOP_JOBS_S for them. Waiting jobs are kept."""
    node.claim_no_more()
    try:
        async with asyncio.timeout(_STOP_JOBS_S):
            while running := _running(node):
                await asyncio.gather(*(_stop_job(node, job_id) for job_id in running))
    except TimeoutError:
        _log.warning(
            "%d jobs are still running after the grace period of %g s", len(running), _STOP_JOBS_S
        )


def _running(node: Node) -> set[str]:
    """Return the jobs that have an attempt here, unless another node will adopt the attempt."""
    view, here = node.state, node.peers.node
    return {
        attempt_parts(key)[0]
        for key, entry in view.scan(keys.ATTEMPTS)
        if node_of(view, entry.record) == here
        and not (entry.record.pool and heir(view, entry.record.pool))
    }


async def _stop_job(node: Node, job_id: str) -> None:
    try:
        await node.gateway.jobs.cancel(job_id, "the node was stopped with --stop-jobs", None)
    except JobdError as error:
        _log.warning("job %s was not cancelled: %s", job_id, error)
    await node.gateway.wait_job(job_id, "terminal", _STOP_JOBS_S)
