"""Keep the file sets on this node's disk in agreement with the store, and free disk space.

The decisions and their rules are in `actors/core/files/holders.py`.
"""

from __future__ import annotations

import asyncio
import logging
from collections import Counter
from collections.abc import (
    AsyncIterator,
    Awaitable,
    Callable,
    Coroutine,
    Iterable,
    Iterator,
    Sequence,
)
from contextlib import AbstractContextManager, contextmanager
from functools import partial
from typing import Any, Final, Literal, NamedTuple, TypeVar

from actors import addresses, limits
from actors.core.cluster.node_names import name_of
from actors.core.cluster.peers import Peers
from actors.core.files import holders
from actors.core.files.bundle import Chunk
from actors.core.files.listing import FileEntry, Summary
from actors.core.files.originals import is_cache
from actors.core.files.port import ChunkStore, ChunkUsage, Missing
from actors.core.retention.future_work import backup_worker, is_backed_up_by
from actors.core.retention.room import DeletionRules
from actors.core.store.txn import Committed, Txn
from actors.core.store.view import View
from actors.core.text.sizes import size_text
from actors.core.worth import Result, Worth, for_room, in_order, worth_of
from actors.errors import AskTimeout, Busy, ReadOnly, TooLarge
from actors.files.threads import FileThreads, Worker
from actors.model.keeping import Reason
from actors.runtime import LoopHost
from actors.store.replica_messages import SubmitTxn

_log: Final = logging.getLogger(__name__)
T = TypeVar("T")
Guard = Callable[[Txn], Txn]  # adds checks of the uploader's token, or raises if that has ended
_PAUSE_S: Final = 0.05
_SWEEP_EVERY: Final = 64  # evicted sets
_NEW_SET: Final = "0" * 64  # stands for a set whose digest isn't known yet


class _Refusal(NamedTuple):
    size_bytes: int = 0
    at_ms: int = 0


class Holdings:
    """Changes this node's pins, marks and entries as a holder."""

    def __init__(
        self, host: LoopHost, view: View, peers: Peers, store: ChunkStore, threads: FileThreads
    ) -> None:
        self._host = host
        self._view = view
        self._peers = peers
        self._store = store
        self._threads = threads
        self._in_use: Counter[str] = Counter()
        self._sparing: Counter[str] = Counter()  # the arriving sets for which no result may go
        self._changing: dict[str, asyncio.Task[Any]] = {}  # the last change that waits for a set
        self.clean_disk: Callable[[int], Awaitable[None]] | None = None  # for this many bytes
        self._evicting = asyncio.Lock()
        self._sweeping = asyncio.Lock()
        self._is_loaded = False
        self._refusal = _Refusal()  # the latest
        self.optional: dict[str, int] = {}  # the sizes of the caches and backups that are arriving
        self.marked: set[str] = set()
        self.evictions = 0

    async def load(self) -> None:
        """Learn which sets are marked on the disk."""
        if not self._is_loaded:
            self.marked.update(await self._threads.run(self._store.marked))
            self._is_loaded = True

    async def close(self) -> None:
        """Stop waiting for transactions."""
        tasks = list(self._changing.values())
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    def using(self, digest: str) -> AbstractContextManager[None]:
        """Keep a pinned or held set from being evicted or swept."""
        return _counted(self._in_use, digest)

    def sparing_results(self, digest: str) -> AbstractContextManager[None]:
        """Let an arriving set displace only spare sets and old inputs."""
        return _counted(self._sparing, digest)

    async def pin(self, digest: str) -> None:
        """Keep the chunks of a set for a while. Raises Busy, ReadOnly."""
        await self._threads.run(self._store.pin, digest, self._now_ms())

    async def missing(self, digest: str) -> Missing:
        """Pin a set, and return what it lacks. Raises InvalidInput, TooLarge, Busy, ReadOnly."""

        def look(now_ms: int) -> Missing:
            self._store.pin(digest, now_ms)
            return self._store.missing(digest, limits.FILE_MISSING)

        return await self._threads.run(look, self._now_ms())

    async def add(self, digest: str, size_bytes: int, chunks: Callable[[], list[Chunk]]) -> None:
        """Make room for missing chunks, renew their set's pin, and store them.

        If there is room, this takes a single call in a thread. That thread also runs `chunks`.
        Raises Conflict, TooLarge, ReadOnly, Busy.
        """

        def store(now_ms: int) -> None:
            self._store.pin(digest, now_ms)
            self._store.add(digest, chunks())

        def store_if_room(now_ms: int) -> bool:
            if has_room := size_bytes <= self._store.usage().room_bytes:
                store(now_ms)
            return has_room

        if not await self._threads.run(store_if_room, self._now_ms()):
            await self.make_room(size_bytes, digest)
            await self._threads.run(store, self._now_ms())

    def is_held(self, digest: str) -> bool:
        """Return whether both the disk and the record say that this node holds a set."""
        record = holders.record_of(self._view, digest)
        return digest in self.marked and record is not None and self._peers.node in record.holders

    def is_changing(self, digest: str) -> bool:
        """Return whether the disk and the record may differ because a change is under way."""
        return digest in self._changing

    def check_recordable(self, digest: str = _NEW_SET) -> None:
        """Raise before a transfer if its set couldn't be recorded afterwards: Busy."""
        holders.hold(self._view, Summary(digest, 0, 0), self._peers.node, self._now_ms())

    # -- changes

    async def hold(
        self,
        digest: str,
        copies: Literal["none", "one"] = "none",
        guard: Guard | None = None,
        unstored: Sequence[Chunk] = (),
    ) -> Summary | None:
        """Become a holder of a pinned set. Return None if chunks are missing.

        A small set that this node has packed may still be `unstored`, and then needs no pin.
        """

        def mark(now_ms: int) -> Summary | None:
            if unstored:
                return self._store.put(digest, dict(unstored), now_ms)
            return self._store.mark(digest)

        def decide(summary: Summary, now_ms: int) -> Txn | None:
            txn = holders.hold(self._view, summary, self._peers.node, now_ms, copies)
            return guard(txn) if guard is not None and txn is not None else txn

        async def change() -> Summary | None:
            # The mark comes first, so the record never names a holder that may delete the chunks.
            summary = await self._threads.run(mark, self._now_ms())
            if summary is not None:
                self.marked.add(digest)
                await self.commit(partial(decide, summary))
            return summary

        return await self._in_turn(digest, change)

    async def promise(self, digest: str) -> None:
        """Record that a set is on a majority of the voters, if it is. Raises NotFound."""
        voters = self._peers.voters
        await self._in_turn(
            digest,
            lambda: self.commit(lambda now: holders.promise(self._view, digest, voters(), now)),
        )

    async def release(self, digest: str, why: Literal["room", "expired", "damaged"]) -> bool:
        """Stop holding a set if `holders.release` allows it, and return whether it did."""

        def decide(now_ms: int) -> Txn | None:
            view, peers = self._view, self._peers
            if why == "expired" and holders.record_of(view, digest) is not None:
                return None
            if why == "room" and self._in_use[digest]:
                return None
            is_damaged = why == "damaged"
            return holders.release(
                view, digest, peers.node, peers.voters(), now_ms, is_damaged=is_damaged
            )

        return await self._release(digest, decide)

    async def _release(self, digest: str, decide: Callable[[int], Txn | None]) -> bool:
        async def change() -> bool:
            if not await self.commit(decide):
                return False
            self.marked.discard(digest)
            await self._threads.run(self._store.unmark, digest)
            return True

        return await self._in_turn(digest, change)

    async def give_up(self, digest: str) -> None:
        """Stop being listed as a holder of a set that this disk doesn't have."""

        def decide(now_ms: int) -> Txn | None:
            if digest in self.marked:
                return None
            return holders.give_up(self._view, digest, self._peers.node, now_ms)

        await self.load()
        await self._in_turn(digest, lambda: self.commit(decide))

    async def _in_turn(self, digest: str, change: Callable[[], Coroutine[Any, Any, T]]) -> T:
        """Run a change after the earlier changes of its set, even if the caller leaves.

        A set thus has at most one undecided transaction, and no late `hold` follows a release.
        """
        earlier = self._changing.get(digest)

        async def run() -> T:
            if earlier is not None:
                await asyncio.wait([earlier])
            return await change()

        def forget(task: asyncio.Task[T]) -> None:
            if self._changing.get(digest) is task:
                del self._changing[digest]
            if not task.cancelled():
                task.exception()  # the caller may have left

        task = asyncio.ensure_future(run())
        self._changing[digest] = task
        task.add_done_callback(forget)
        while not (await asyncio.wait([task], timeout=limits.ASK_TIMEOUT_S))[0]:
            if not self._peers.in_contact:
                raise AskTimeout(
                    f"the file set {digest} can't be recorded without a majority of the voters",
                    remedy="Try again when they are back. You don't have to upload the "
                    "files again.",
                )
        return task.result()

    async def commit(self, decide: Callable[[int], Txn | None]) -> bool:
        """Decide until a transaction commits. Return False if there is nothing to submit."""
        for tries in range(limits.RULES_RETRIES):
            txn = decide(self._now_ms())
            if txn is None:
                return False
            result = await self._host.ask(addresses.REPLICA, SubmitTxn(txn), timeout_s=None)
            if isinstance(result, Committed):
                return True
            await asyncio.sleep(tries * _PAUSE_S)
        raise Busy("the write conflicted with other writes too many times")

    # -- room

    async def sweep(self, idle_s: float = limits.FILE_UPLOAD_KEEP_S) -> None:
        """Delete the chunks that no held set and no recently used pin reaches."""
        async with self._sweeping:  # else it returns while another sweep is still freeing the space
            before_ms = self._now_ms() - int(idle_s * 1000)
            await self._threads.run(self._store.sweep, before_ms, set(self._in_use))

    async def make_room(self, size_bytes: int, digest: str = "", *, stored_bytes: int = 0) -> None:
        """Delete sets until this many more bytes of a set fit. Raises TooLarge, ReadOnly.

        A set whose size isn't known in advance has already got room for `stored_bytes`.
        """
        usage, node = await self._usage(), name_of(self._view, self._peers.node)
        if size_bytes > usage.budget_bytes:
            raise TooLarge(
                f"the files need {size_text(size_bytes)}, but node {node} keeps at "
                f"most {size_text(usage.budget_bytes)} of files, which is their share of its disk "
                "(storage.files.max_percent)",
                remedy="Leave some files out, raise that setting, or give the node a larger disk.",
            )
        if size_bytes and size_bytes > usage.spare_bytes and usage.is_windows_drive:
            raise ReadOnly(
                f"the files need another {size_text(size_bytes)}, but the Windows drive of node "
                f"{node} has room for only {size_text(max(0, usage.spare_bytes))}",
                remedy="Free some space in Windows.",
            )
        if size_bytes and size_bytes > usage.room_bytes:
            if digest in self.optional:  # other files have taken its room, and it displaces nothing
                raise _no_room(node, size_bytes, usage)
            if digest in self._sparing:
                if not await self._free_unneeded(size_bytes - usage.room_bytes):
                    raise _no_room(node, size_bytes, usage)
                return
            await self._free_for(size_bytes)
            usage = await self._usage()
            if size_bytes > usage.room_bytes:
                self._refusal = _Refusal(stored_bytes + size_bytes, self._now_ms())
                raise _no_room(node, size_bytes, usage)
        if stored_bytes + size_bytes >= self._refusal.size_bytes:
            self._refusal = _Refusal()

    def make_room_in(self, worker: Worker, size_bytes: int, stored_bytes: int) -> None:
        """Like `make_room`, for a thread. If there is nothing to do, the loop isn't involved."""
        if self._refusal.size_bytes or size_bytes > self._store.usage().room_bytes:
            worker.call(self.make_room(size_bytes, stored_bytes=stored_bytes))

    async def _free_for(self, size_bytes: int) -> None:
        await self._free(size_bytes - (await self._usage()).room_bytes, is_for_new_files=True)
        await self._clean_for(size_bytes)
        usage = await self._usage()
        if usage.room_bytes < size_bytes <= usage.spare_bytes:
            # The disk has room by now, but the share for files is still too full.
            await self._free(size_bytes - usage.room_bytes, is_for_new_files=True)

    def refused_bytes(self) -> int:
        """Return the size of recently refused files that still don't fit, or 0. This blocks."""
        size_bytes, at_ms = self._refusal
        if not size_bytes or self._now_ms() >= at_ms + limits.ATTENTION_S * 1000:
            return 0
        return size_bytes if size_bytes > self._store.usage().room_bytes else 0

    async def reserve(self, digest: str, size_bytes: int) -> bool:
        """Add a set to the `optional` ones if it fits. `_free_unneeded` makes room."""
        if size_bytes > await self._optional_room():
            await self.sweep(limits.FILE_PIN_S)
            await self._free_unneeded(size_bytes - await self._optional_room())
            if size_bytes > await self._optional_room():
                return False
        self.optional[digest] = size_bytes
        return True

    async def _free_unneeded(self, size_bytes: int) -> bool:
        """Free this many bytes, or none, and return whether it did.

        It takes spare sets, old inputs and aged artifacts.
        """
        before = (await self._usage()).used_bytes
        spare = [held async for held, used_ms in self._sets() if self.is_spare(held, used_ms)]
        beyond_bytes = size_bytes - await self._threads.run(self._store.freed_by, spare)
        if beyond_bytes > 0:
            # The inputs that have to go anyway may be large enough to save the caches.
            async with self._evicting:
                going = [*await self._old_inputs(), *await self._aged_sets()]
                if not await self._free_sets(going, beyond_bytes):
                    return False
        lacking_bytes = size_bytes - (before - (await self._usage()).used_bytes)
        return lacking_bytes <= 0 or await self.evict(lacking_bytes) >= lacking_bytes

    async def _optional_room(self) -> int:
        usage = await self._usage()
        room_bytes = usage.room_bytes if self._peers.is_worker() else usage.cache_room_bytes
        return room_bytes - sum(self.optional.values())

    def is_spare(self, digest: str, used_ms: int, *, with_backups: bool = False) -> bool:
        """Return whether a set that was last used at this time may be evicted."""
        view, node = self._view, self._peers.node
        if self._is_recent(used_ms) and not is_cache(view, digest, node):
            return False
        if not with_backups and self.is_backup(digest):
            return False
        return bool(holders.release(view, digest, node, self._peers.voters(), self._now_ms()))

    def _is_recent(self, used_ms: int) -> bool:
        return used_ms >= self._now_ms() - limits.FILE_PIN_S * 1000

    async def _sets(self) -> AsyncIterator[tuple[str, int]]:
        """Yield the sets that nothing is reading or writing, and their last use, oldest first."""
        for digest, used_ms in (await self._threads.run(self._store.marked)).items():
            if not self._in_use[digest]:
                yield digest, used_ms
            await asyncio.sleep(0)

    def is_backup(self, digest: str) -> bool:
        """Return whether this node keeps a set for a recovery."""
        return is_backed_up_by(self._view, digest, self._peers.node, self._peers.voters())

    async def fit_into_share(self, size_bytes: int, folders_bytes: int) -> None:
        """Let an evacuated folder displace what `_free_unneeded` takes. Raises ReadOnly.

        It has to fit into the share for files, beside the sets and the node's other folders.
        """
        usage = await self._usage()
        free_bytes = usage.budget_bytes - usage.used_bytes - folders_bytes
        if size_bytes <= max(0, free_bytes) or await self._free_unneeded(size_bytes - free_bytes):
            return
        raise ReadOnly(
            f"only {size_text(max(0, free_bytes))} of its share for files is free "
            "(storage.files.max_percent)"
        )

    async def spare_disk(self, size_bytes: int) -> None:
        """Evict sets if that may let the disk spare this many bytes for a working directory."""
        usage = await self._usage()
        lacking_bytes = size_bytes - usage.spare_bytes
        if size_bytes and 0 < lacking_bytes <= usage.used_bytes and not usage.is_windows_drive:
            await self._free(lacking_bytes)
        if size_bytes and lacking_bytes > 0:
            await self._clean_for(size_bytes)

    def spare_disk_in(self, worker: Worker, entries: Iterable[FileEntry]) -> None:
        """Like `spare_disk`, for a thread. If the entries fit, the loop isn't involved."""
        size_bytes = sum(entry.size_bytes for entry in entries)
        if size_bytes > self._store.usage().spare_bytes:
            worker.call(self.spare_disk(size_bytes))

    async def _clean_for(self, size_bytes: int) -> None:
        if self.clean_disk is not None and size_bytes > (await self._usage()).spare_bytes:
            await self.clean_disk(size_bytes)

    async def evict(self, size_bytes: int, *, with_backups: bool = False) -> int:
        """Free this many bytes if possible, least recently used sets first. Return how many."""
        async with self._evicting:
            before = (await self._usage()).used_bytes
            freed = await self._sweep_all(before)
            expected, unswept = freed, 0
            async for digest, used_ms in self._sets():
                if freed >= size_bytes or not self._peers.in_contact:
                    break
                if not self.is_spare(digest, used_ms, with_backups=with_backups):
                    continue
                record = holders.record_of(self._view, digest)
                if await self.release(digest, "room"):
                    if not self._in_use[digest]:  # a recent pin would keep the chunks of a cache
                        await self._threads.run(self._store.unpin, digest)
                    self.evictions += 1
                    unswept += 1
                    expected += record.size_bytes if record is not None else 0
                if unswept and (expected >= size_bytes or unswept == _SWEEP_EVERY):
                    expected = freed = await self._sweep_all(before)
                    unswept = 0
            return await self._sweep_all(before) if unswept else freed

    async def _free(self, size_bytes: int, *, is_for_new_files: bool = False) -> None:
        """Evict spare sets and backups. Old inputs and results follow if they make up the rest."""
        size_bytes -= await self.evict(size_bytes)
        if size_bytes > 0 and self._peers.node == backup_worker(self._view, self._peers.voters()):
            size_bytes -= await self.evict(size_bytes, with_backups=True)
        if size_bytes <= 0 or not self._peers.in_contact:
            return
        async with self._evicting:
            going = await self._finished_sets(size_bytes)
            await self._free_sets(going, size_bytes, is_for_new_files=is_for_new_files)

    async def _free_sets(
        self, digests: list[str], size_bytes: int, *, is_for_new_files: bool = False
    ) -> bool:
        """Free the first sets of finished work if that frees enough, and return whether it did."""
        before = (await self._usage()).used_bytes
        if await self._threads.run(self._store.freed_by, digests) < size_bytes:
            return False
        for digest in digests:
            is_free = await self.free_set(digest, "disk", is_for_new_files=is_for_new_files)
            if is_free and await self._sweep_all(before) >= size_bytes:
                return True
        return False

    async def _old_inputs(self) -> list[str]:
        room = self._room(self._now_ms())
        return [digest async for digest in self._idle_sets() if room.is_old_input(digest)]

    async def _aged_sets(self) -> list[str]:
        now_ms = self._now_ms()
        ordered = in_order(await self.results(), now_ms, by_size=True)
        return [result.key for result in ordered if worth_of(result, now_ms) == Worth.AGED]

    async def _finished_sets(self, size_bytes: int) -> list[str]:
        """Return the old inputs and then the results, in the order in which they free bytes."""
        now_ms, results, usage = self._now_ms(), await self.results(), await self._usage()
        if usage.room_bytes == usage.spare_bytes:
            # The disk itself is short, and its cleaner has cheaper things than overdue results.
            results = [result for result in results if not result.is_costly]
        inputs = await self._old_inputs()
        size_bytes -= await self._threads.run(self._store.freed_by, inputs)
        # Sets share chunks, so the chosen results may free too little.
        ordered = [*for_room(results, now_ms, size_bytes), *in_order(results, now_ms, by_size=True)]
        return [*inputs, *dict.fromkeys(result.key for result in ordered)]

    def _idle_sets(self) -> AsyncIterator[str]:
        return (digest async for digest, used_ms in self._sets() if not self._is_recent(used_ms))

    def _room(self, now_ms: int) -> DeletionRules:
        return DeletionRules(self._view, self._peers.node, now_ms)

    async def results(self) -> list[Result]:
        """Return the artifacts on this disk that may go, apart from caches."""
        room = self._room(self._now_ms())
        return [result async for digest in self._idle_sets() if (result := room.result(digest))]

    async def free_set(
        self, digest: str, reason: Reason, *, is_for_new_files: bool = False
    ) -> bool:
        """Release a result or an old input, unless it is needed by now. A sweep frees the room."""

        def free(now_ms: int) -> Txn | None:
            return self._room(now_ms).free(digest, reason, is_for_new_files=is_for_new_files)

        def release(now_ms: int) -> Txn | None:
            if self._in_use[digest]:
                return None
            return self._room(now_ms).release(digest, self._peers.voters())

        if self._in_use[digest] or not self._peers.in_contact:
            return False
        while await self.commit(free):
            pass
        if not await self._release(digest, release):
            return False
        self.evictions += 1
        _log.warning("made room by deleting the file set %s of finished jobs or runs", digest)
        return True

    async def _sweep_all(self, used_before: int) -> int:
        await self.sweep(limits.FILE_PIN_S)
        return max(0, used_before - (await self._usage()).used_bytes)

    async def _usage(self) -> ChunkUsage:
        return await self._threads.run(self._store.usage)

    def _now_ms(self) -> int:
        return self._host.clock.now_ms()


@contextmanager
def _counted(counts: Counter[str], digest: str) -> Iterator[None]:
    counts[digest] += 1
    try:
        yield
    finally:
        counts -= Counter([digest])


def _no_room(node: str, size_bytes: int, usage: ChunkUsage) -> ReadOnly:
    rule = "stay within storage.files.max_percent of its disk"
    if usage.room_bytes == usage.spare_bytes:
        rule = "leave 1.2 times storage.min_free on its disk"
    return ReadOnly(
        f"the files need another {size_text(size_bytes)}, but node {node} has room for "
        f"only {size_text(max(0, usage.room_bytes))}, because files must {rule}",
        remedy=f"Free some space on its disk. `jobctl node disk {node}` lists the jobs that have "
        "large inputs or artifacts.",
    )
