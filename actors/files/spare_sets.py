"""Report the space that file sets take on this node, and free the spare ones."""

from __future__ import annotations

import asyncio
from collections import Counter
from typing import Final

from actors import limits
from actors.core.cluster.peers import Peers
from actors.core.files import holders
from actors.core.storage.disk_users import DiskItem
from actors.core.store.view import View
from actors.files.node_files import NodeFiles
from actors.model import keys
from actors.runtime import Clock

_SETS_PER_STEP: Final = 200
_LISTINGS_BYTES: Final = 2**20
_NAMED_JOBS: Final = 20  # with the largest artifacts
_NAMED_BYTES: Final = 2**20  # at least


class SpareSets:
    """Implements `DiskUser`. Sets share chunks, so the split between the items is an estimate."""

    def __init__(self, view: View, peers: Peers, files: NodeFiles, clock: Clock) -> None:
        self._view = view
        self._peers = peers
        self._files = files
        self._clock = clock

    async def items(self) -> list[DiskItem]:
        """List the sets that may be evicted as one item, large artifacts by job, and the rest."""
        view, peers, files, now_ms = self._view, self._peers, self._files, self._clock.now_ms()
        marked = await files.threads.run(files.store.marked)
        spare = needed = 0
        by_job = Counter[str]()
        for number, (digest, used_ms) in enumerate(marked.items()):
            if number % _SETS_PER_STEP == 0:
                await asyncio.sleep(0)
            if (record := holders.record_of(view, digest)) is None:
                continue
            is_idle = now_ms - used_ms > limits.FILE_PIN_S * 1000
            is_spare = is_idle and not files.holdings.is_backup(digest)
            if is_spare and holders.release(view, digest, peers.node, peers.voters(), now_ms):
                spare += record.size_bytes
            else:
                needed += record.size_bytes
                prefix = keys.file_reference(digest, keys.ARTIFACTS)
                if first := next(iter(view.scan(prefix)), None):
                    by_job[first[0].removeprefix(prefix).partition("/")[0]] += record.size_bytes
        used = (await files.threads.run(files.store.usage)).used_bytes
        unlisted = used - spare - needed  # interrupted uploads, and the listings of the sets
        spare += unlisted if unlisted > _LISTINGS_BYTES else 0
        kept = used * needed // max(spare + needed, 1)
        named = [
            DiskItem(kind="artifacts", name=job_id, size_bytes=kept * size_bytes // needed)
            for job_id, size_bytes in by_job.most_common(_NAMED_JOBS)
            if size_bytes >= _NAMED_BYTES
        ]
        rest = kept - sum(each.size_bytes for each in named)
        found = (
            DiskItem(kind="files", name="spare", size_bytes=used - kept, is_spare=True),
            DiskItem(kind="files", name="needed", size_bytes=rest, kept_for="the cluster"),
            *named,
        )
        return [item for item in found if item.size_bytes]

    async def delete(self, item: DiskItem, wanted_bytes: int) -> None:
        """Evict the least recently used sets."""
        await self._files.holdings.evict(wanted_bytes)
