"""Choose the processes of a Pod that get the stop signal.

A job with a checkpoint gets its signal as on a node. If the holder doesn't respond within five
seconds of an eviction or a timeout, only the first process and the programs that its shells have
started get it.
"""

from __future__ import annotations

import io
from typing import Final

from actors.core.supervisor.launch import Launch
from actors.core.supervisor.stop_plan import StopRequest, stop_plan
from actors.runners.job_supervisor.pools.kubernetes.pod import Pod
from actors.runners.job_supervisor.pools.kubernetes.script import stopping
from actors.runners.job_supervisor.pools.kubernetes.sidecar import Sidecars
from actors.runners.job_supervisor.process_tree import family_of
from actors.runners.job_supervisor.stop_scripts import LISTING, script_of, table_of

_ADOPTER: Final = 1  # the process that gets a Pod's orphans


def plan_for(listing: bytes, number: int, grace_s: float, *, is_ctrl_c: bool = False) -> str | None:
    """Return the argument of `plan` for the output of `processes`, or None if that is too early."""
    first, _, rest = listing.partition(b"\n")
    if not first.isdigit():
        return None
    # The hook and other visitors don't belong to the job.
    table = family_of(table_of(rest), lambda row: row.pid == int(first) or row.parent == _ADOPTER)
    request = StopRequest(
        number, grace_s, int(first), is_container=True, is_pod=True, is_ctrl_c=is_ctrl_c
    )
    plan = stop_plan(table, request)
    return script_of(plan, number) if plan else ""


async def send_plan(
    sidecars: Sidecars, pod: Pod, launch: Launch, grace_s: float, *, is_ctrl_c: bool = False
) -> bool:
    """Send a job's stop plan, unless the job isn't stopping yet. Raises as `Sidecars.run` does."""
    listing = io.BytesIO()
    await sidecars.run(pod, ("processes", LISTING), take=listing.write)
    number, _ = stopping(launch, grace_s)
    script = plan_for(listing.getvalue(), number, grace_s, is_ctrl_c=is_ctrl_c)
    if script is not None:
        await sidecars.run(pod, ("plan", script))
    return script is not None
