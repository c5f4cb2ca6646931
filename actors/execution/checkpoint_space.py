"""List a node's checkpoints, and delete those of finished jobs (K5 in `core/job/checkpoint.py`)."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable

from actors.core.job.checkpoint import custody_of, directory_of, give_up
from actors.core.storage.disk_users import DiskItem
from actors.core.storage.ports import CheckpointStore
from actors.core.store.txn import Committed, Txn
from actors.core.store.view import View
from actors.errors import Conflict
from actors.model import keys
from actors.model.job import TERMINAL
from actors.runtime import Clock


class CheckpointSpace:
    """Implements `DiskUser`. An item has all directories of one job, and is named after it."""

    def __init__(
        self,
        store: CheckpointStore,
        view: View,
        node: str,
        clock: Clock,
        submit: Callable[[Txn], Awaitable[object]],
    ) -> None:
        self._store = store
        self._view = view
        self._node = node
        self._clock = clock
        self._submit = submit

    async def items(self) -> list[DiskItem]:
        """List the checkpoints."""
        sizes = await asyncio.to_thread(self._store.sizes)
        return [self._item(*each) for each in sizes.items()]

    def _item(self, directory: str, size_bytes: int) -> DiskItem:
        owner = custody_of(self._view, directory).owner
        job = self._view.get(keys.job(owner))
        return DiskItem(
            kind="checkpoint",
            name=owner,
            size_bytes=size_bytes,
            used_ms=job.noun.since_ms if job else 0,
            is_expendable=job is not None,
            kept_for=f"job {owner}" if job and job.noun.state not in TERMINAL else "",
        )

    async def delete(self, item: DiskItem, wanted_bytes: int) -> None:
        """Delete a job's checkpoints, unless a resume comes first."""
        job = self._view.get(keys.job(item.name))
        if job is None and not item.is_expendable:
            await asyncio.to_thread(self._store.delete, item.name)  # a user has named it
            return
        txn = give_up(self._view, item.name, self._node, item.size_bytes, self._clock.now_ms())
        assert job is not None, "give_up has found it"
        if not isinstance(await self._submit(txn), Committed):
            raise Conflict("its job has just been resumed or deleted")
        await asyncio.to_thread(self._store.delete, directory_of(item.name, job.noun))
