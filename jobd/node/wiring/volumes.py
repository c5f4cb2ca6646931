"""List the named volumes of a node, in its container engine and in the homes of its jobs."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Collection
from contextlib import suppress
from functools import partial
from pathlib import Path

from actors.backends.disk_users.engine import open_store
from actors.backends.engines.container_engine import engine_sockets, find_engine, lacks_extra
from actors.backends.job_folders.home_volumes import HomeVolumes
from actors.execution.folder_service.kept import Membership
from actors.execution.volume_reports import report_volumes
from actors.model.volume import CONTAINER
from actors.runtime import LoopHost
from jobd.node.config import ExecutionSection
from jobd.node.wiring.disk_space import running_jobs


def start_volume_reports(
    host: LoopHost, member: Membership, data: Path, settings: ExecutionSection
) -> asyncio.Task[None]:
    """Start the task that tells the cluster about this node's volumes."""
    running = partial(running_jobs, member.view, member.node)
    listing = partial(_list_volumes, data, settings)
    return host.beside(report_volumes(member, listing, running, host.clock.now_ms))


async def _list_volumes(
    data: Path, settings: ExecutionSection, scopes: Collection[str]
) -> dict[str, list[str]]:
    homes, listed = HomeVolumes(data, isolates_all=settings.isolate), {}
    for scope in scopes:
        with suppress(OSError):
            if scope != CONTAINER:
                listed[scope] = await asyncio.to_thread(homes.names, scope)
            elif engine := await _engine(settings):
                store = await asyncio.to_thread(open_store, engine, data)
                listed[scope] = await asyncio.to_thread(store.volume_names)
    return listed


async def _engine(settings: ExecutionSection) -> str | None:
    address = await find_engine(engine_sockets(settings.container.address, os.environ))
    return None if address is None or lacks_extra(address) else address
