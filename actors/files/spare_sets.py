"""Report the space that file sets take on this node, and free the spare ones."""

from __future__ import annotations

import asyncio
from collections import Counter
from typing import Final

from actors import limits
from actors.core.disk.disk_users import DiskItem
from actors.core.files import holders
from actors.core.files.datasets import dataset_of
from actors.core.files.originals import makers_of
from actors.core.files.references import is_referenced
from actors.core.store.view import View
from actors.files.node_files import NodeFiles
from actors.model import keys

_SETS_PER_STEP: Final = 200
_LISTINGS_BYTES: Final = 2**20
_NAMED_JOBS: Final = 20  # with the largest artifacts or inputs
_NAMED_BYTES: Final = 2**20  # at least


class SpareSets:
    """Implements `DiskUser`. Sets share chunks, so the split between the items is an estimate."""

    def __init__(self, view: View, files: NodeFiles) -> None:
        self._view = view
        self._files = files

    async def items(self) -> list[DiskItem]:
        """List the spare sets, those that soon will be, large sets by job, and the rest."""
        view, files = self._view, self._files
        marked = await files.threads.run(files.store.marked)
        spare = needed = unused = spare_ms = 0
        by_job = Counter[tuple[str, str]]()
        for number, (digest, used_ms) in enumerate(marked.items()):
            if number % _SETS_PER_STEP == 0:
                await asyncio.sleep(0)
            if (record := holders.record_of(view, digest)) is None:
                continue
            if files.holdings.is_spare(digest, used_ms):
                spare += record.size_bytes
                continue
            needed += record.size_bytes
            if not is_referenced(view, digest):
                unused += record.size_bytes
                spare_ms = max(spare_ms, used_ms + limits.FILE_PIN_S * 1000)
            elif owner := self._owner(digest):
                by_job[owner] += record.size_bytes
        used = (await files.threads.run(files.store.usage)).used_bytes
        unlisted = used - spare - needed  # interrupted uploads, and the listings of the sets
        spare += unlisted if unlisted > _LISTINGS_BYTES else 0
        kept = used * needed // max(spare + needed, 1)
        named = [
            self._item_of_job(kind, job_id, kept * size_bytes // needed)
            for (kind, job_id), size_bytes in by_job.most_common(_NAMED_JOBS)
            if size_bytes >= _NAMED_BYTES
        ]
        recent = kept * unused // max(needed, 1)
        rest = kept - recent - sum(each.size_bytes for each in named)
        found = (
            DiskItem(kind="files", name="spare", size_bytes=used - kept, is_spare=True),
            DiskItem(kind="files", name="needed", size_bytes=rest, kept_for="the cluster"),
            DiskItem(kind="files", name="unused", size_bytes=recent, spare_ms=spare_ms),
            *named,
        )
        return [item for item in found if item.size_bytes]

    def _item_of_job(self, kind: str, job_id: str, size_bytes: int) -> DiskItem:
        job = self._view.get(keys.job(job_id))
        job_name = "" if job is None else job.record.name
        return DiskItem(kind=kind, name=job_id, size_bytes=size_bytes, job_name=job_name)

    def _owner(self, digest: str) -> tuple[str, str] | None:
        """Return the kind of a set's item, and the first job that has left or got the set."""
        if dataset_of(self._view, digest) and not makers_of(self._view, digest):
            return None  # deleting a job that has read the dataset would free nothing
        for kind, records in (("artifacts", keys.ARTIFACTS), ("inputs", keys.SPECS)):
            prefix = keys.file_reference(digest, records)
            for key, _ in self._view.scan(prefix):
                return kind, keys.job_in(key.removeprefix(prefix))
        return None

    async def delete(self, item: DiskItem, wanted_bytes: int) -> None:
        """Evict the least recently used sets."""
        await self._files.holdings.evict(wanted_bytes)
