"""Unpack each dataset once, share it among the attempts of this node, and notice changes to it.

Rules:
- A container's mount is read-only. Any other attempt could write, so it is *unchecked* until a scan
  that began after its end has found the tree intact.
- An attempt's end waits for a scan if the tree has unchecked attempts. If the tree has changed or
  was replaced meanwhile, the attempt fails, because it may have read changed data.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from functools import partial
from itertools import count
from pathlib import Path
from typing import Final, TypeVar
from weakref import WeakValueDictionary

import msgspec

from actors.core.disk.disk_users import DiskItem
from actors.core.files.datasets import check_held, dataset_of
from actors.core.files.listing import read_listing
from actors.core.files.tree_port import Tree, TreeStore
from actors.core.files.work_port import Check
from actors.core.store.view import View
from actors.errors import Conflict, Corrupt, NotFound
from actors.files.node_files import NodeFiles
from actors.files.threads import Worker
from actors.model import keys
from actors.model.job_files import FileSource

T = TypeVar("T")
_log: Final = logging.getLogger(__name__)


class TreeWait(msgspec.Struct, frozen=True):
    """An attempt waits for a dataset. Without a `percent` of unpacking, it waits for a scan."""

    dataset: str
    percent: int | None


class Trees:
    """One per node. It is also the `DiskUser` of the trees."""

    def __init__(self, store: TreeStore, view: View, node: str, files: NodeFiles) -> None:
        self.store = store
        self._view = view
        self._node = node
        self._files = files
        self._locks: WeakValueDictionary[str, asyncio.Lock] = WeakValueDictionary()
        self._waiting: dict[str, FileSource] = {}  # by attempt
        self._percent: dict[str, int] = {}  # of the trees that are being unpacked

    def _lock(self, digest: str) -> asyncio.Lock:
        """Return the lock for creating and deleting a tree, and for changing its notes."""
        return self._locks.setdefault(digest, asyncio.Lock())

    async def _find(self, digest: str) -> Tree | None:
        return await self._files.threads.run(self.store.find, digest)

    async def _long(self, work: Callable[[str, Check], T], digest: str) -> T:
        return await self._files.threads.run_long("disk", lambda worker: work(digest, worker.check))

    # -- before an attempt

    async def enter(self, attempt: str, source: FileSource, *, may_write: bool) -> None:
        """Make a dataset ready for an attempt. Raises NotFound, Corrupt, ReadOnly, InvalidInput."""
        check_held(self._view, source.dataset, source.set)
        if source.copy:
            return
        self._waiting[attempt] = source
        try:
            async with self._lock(source.set):
                await self._make_ready(source)
                await self._files.threads.run(self.store.enter, source.set, attempt, may_write)
        finally:
            del self._waiting[attempt]

    def wait_of(self, job_id: str) -> TreeWait | None:
        """Return the longest wait of a job's attempts for a tree."""
        for attempt, source in self._waiting.items():
            if attempt.startswith(keys.attempts_of(job_id)):
                return TreeWait(source.dataset, self._percent.get(source.set))
        return None

    async def unpack(self, source: FileSource) -> None:
        """Unpack a dataset before any job needs it. Raises as `enter` does."""
        async with self._lock(source.set):
            await self._make_ready(source)

    async def _make_ready(self, source: FileSource) -> None:
        digest, threads = source.set, self._files.threads
        if (tree := await self._find(digest)) is not None:
            ended = {each for each in tree.attempts if self._view.get(each) is None}
            unchecked = ended & tree.unchecked
            # A start needs a scan only if an unchecked attempt has left the store, as in a crash.
            if not unchecked or await self._long(self.store.is_intact, digest):
                await threads.run(self.store.clear, digest, unchecked)
                await threads.run(self.store.forget, digest, ended)
                return
            _log.warning("the dataset %s was changed, so it is unpacked again", source.dataset)
        self._percent[digest] = 0
        try:
            await self._long(self.store.delete, digest)
            await self.sweep()
            await threads.run_long("disk", partial(self._write, source, None))
        finally:
            del self._percent[digest]

    def place(self, source: FileSource, top: Path, worker: Worker) -> None:
        """Put a dataset into a working directory. It blocks, and raises as `enter` does."""
        if source.copy:
            self._write(source, top, worker)
        else:
            self.store.link(source.set, top, source.folder)

    def _write(self, source: FileSource, top: Path | None, worker: Worker) -> None:
        """Unpack a dataset into a working directory, or else as its tree."""
        files = self._files

        def read(chunk: str) -> bytes:
            worker.check()
            return files.store.read(chunk)

        def read_and_count(chunk: str) -> bytes:
            self._percent[source.set] = 100 * next(done) // chunks
            return read(chunk)

        try:
            entries = read_listing(source.set, read)
            done, chunks = count(), sum(len(entry.chunks) for entry in entries)
            files.holdings.spare_disk_in(worker, entries)
            if top is None:
                self.store.build(source.set, entries, read_and_count, worker.check)
            else:
                self.store.copy(entries, read, top, source.folder)
        except (Corrupt, NotFound):
            files.verify(source.set, worker.check)  # finds all damage, so one push repairs it
            raise Corrupt(
                f"the dataset {source.dataset} is damaged on this node's disk",
                remedy="Push it again, which sends only the damaged parts.",
            ) from None

    # -- after an attempt

    async def leave_unused(self, attempt: str, digest: str) -> None:
        """Note that an attempt never had a process, so that the next start needs no scan."""
        if (tree := await self._find(digest)) is not None and attempt in tree.unchecked:
            async with self._lock(digest):
                if (tree := await self._find(digest)) is not None:
                    unused = tree.unchecked & {attempt}
                    await self._files.threads.run(self.store.clear, digest, unused)

    async def was_changed(self, attempt: str, digest: str) -> bool:
        """Return whether a tree has changed since an attempt got it, and if so delete it."""
        tree = await self._find(digest)
        if tree is None or attempt not in tree.attempts:
            return True
        is_intact = not tree.unchecked or await self._long(self.store.is_intact, digest)
        async with self._lock(digest):  # not during the scan, which would delay starts
            tree = await self._find(digest)
            if tree is None or attempt not in tree.attempts:
                return True
            if is_intact:
                await self._files.threads.run(self.store.clear, digest, tree.unchecked & {attempt})
            else:
                await self._long(self.store.delete, digest)
        return not is_intact

    # -- disk space

    def _users(self) -> dict[str, str]:
        """Return a job that needs each tree in use.

        A tree is in use while the store has an attempt on this node that needs it.
        """
        users = {}
        for key, attempt in self._view.scan(keys.ATTEMPTS):
            job_id = keys.attempt_parts(key)[0]
            if attempt.record.node == self._node and (spec := self._view.get(keys.spec(job_id))):
                users.update({each.set: f"job {job_id}" for each in spec.record.datasets})
        return users

    async def sweep(self) -> None:
        """Delete the trees of replaced and deleted datasets, unless they are in use."""
        threads = self._files.threads
        await threads.run_long("disk", lambda worker: self.store.delete_leftovers(worker.check))
        for digest in await threads.run(self.store.digests):
            if not dataset_of(self._view, digest):
                await self._delete_unused(digest)

    async def _delete_unused(self, digest: str) -> bool:
        lock = self._lock(digest)
        if lock.locked() or digest in self._users():
            return False
        async with lock:
            await self._long(self.store.delete, digest)
        return True

    async def _by_name(self) -> dict[str, str]:
        digests = await self._files.threads.run(self.store.digests)
        return {dataset_of(self._view, digest) or digest: digest for digest in digests}

    async def items(self) -> list[DiskItem]:
        """List the trees by the names of their datasets, or else by their digests."""
        users = self._users()
        return [
            DiskItem(
                kind="tree",
                name=name,
                size_bytes=tree.size_bytes,
                used_ms=tree.used_ms,
                is_spare=True,
                kept_for=users.get(digest, ""),
            )
            for name, digest in (await self._by_name()).items()
            if (tree := await self._find(digest)) is not None
        ]

    async def delete(self, item: DiskItem, wanted_bytes: int) -> None:
        """Delete a tree. The next job unpacks it again. Raises Conflict."""
        digest = (await self._by_name()).get(item.name)
        if digest is not None and not await self._delete_unused(digest):
            raise Conflict(f"the unpacked dataset {item.name} is in use")
