"""Keep the file sets on this node's disk in agreement with the store, and free disk space.

The decisions and their rules are in `actors/core/files/holders.py`.
"""

from __future__ import annotations

import asyncio
import logging
from collections import Counter
from collections.abc import Awaitable, Callable, Coroutine, Iterator
from contextlib import contextmanager
from functools import partial
from typing import Any, Final, Literal, TypeVar

from actors import addresses, limits
from actors.core.cluster.node_names import name_of
from actors.core.cluster.peers import Peers
from actors.core.files import holders
from actors.core.files.bundle import Chunk
from actors.core.files.listing import Summary
from actors.core.files.port import ChunkStore, ChunkUsage
from actors.core.retention.future_work import backup_worker, is_backed_up_by
from actors.core.retention.room import Room
from actors.core.retention.usage import GetUsage, Usage
from actors.core.store.level import too_new
from actors.core.store.txn import Committed, Txn
from actors.core.store.view import View
from actors.core.text.sizes import size_text
from actors.core.worth import Result, for_room, in_order
from actors.errors import AskTimeout, Busy, Conflict, ReadOnly, TooLarge
from actors.files.threads import FileThreads
from actors.model.keeping import Reason
from actors.runtime import LoopHost
from actors.store.replica_messages import SubmitTxn

_log: Final = logging.getLogger(__name__)
T = TypeVar("T")
Guard = Callable[[Txn], Txn]  # adds checks of the uploader's token, or raises if that has ended
_PAUSE_S: Final = 0.05
_SWEEP_EVERY: Final = 64  # evicted sets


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
        self._changing: dict[str, asyncio.Task[Any]] = {}  # the last change that waits for a set
        self.clean_disk: Callable[[int], Awaitable[None]] | None = None  # for this many bytes
        self._evicting = asyncio.Lock()
        self._sweeping = asyncio.Lock()
        self._is_loaded = False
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

    @contextmanager
    def using(self, digest: str) -> Iterator[None]:
        """Keep a pinned or held set from being evicted or swept."""
        self._in_use[digest] += 1
        try:
            yield
        finally:
            self._in_use -= Counter([digest])

    async def pin(self, digest: str) -> None:
        """Keep the chunks of a set for a while. Raises Busy, ReadOnly."""
        await self._threads.run(self._store.pin, digest, self._now_ms())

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
            await self.make_room(size_bytes)
            await self._threads.run(store, self._now_ms())

    def is_held(self, digest: str) -> bool:
        """Return whether both the disk and the record say that this node holds a set."""
        record = holders.record_of(self._view, digest)
        return digest in self.marked and record is not None and self._peers.node in record.holders

    def is_changing(self, digest: str) -> bool:
        """Return whether the disk and the record may differ because a change is under way."""
        return digest in self._changing

    def check_recordable(self, digest: str) -> None:
        """Raise before a transfer if its set couldn't be recorded afterwards: Busy, Conflict."""
        txn = holders.hold(self._view, Summary(digest, 0, 0), self._peers.node, self._now_ms())
        if txn and (error := too_new(self._view, txn)):
            raise error

    # -- changes

    async def hold(
        self, digest: str, copies: Literal["none", "one"] = "none", guard: Guard | None = None
    ) -> Summary | None:
        """Become a holder of a pinned set (H1). Return None if chunks are missing."""

        def decide(summary: Summary, now_ms: int) -> Txn | None:
            txn = holders.hold(self._view, summary, self._peers.node, now_ms, copies)
            return guard(txn) if guard is not None and txn is not None else txn

        async def change() -> Summary | None:
            summary = await self._threads.run(self._store.mark, digest)
            if summary is not None:
                self.marked.add(digest)
                await self.commit(partial(decide, summary))
            return summary

        return await self._in_turn(digest, change)

    async def promise(self, digest: str) -> None:
        """Record that a set is on a majority of the voters, if it is (H3). Raises NotFound."""
        voters = self._peers.voters
        await self._in_turn(
            digest,
            lambda: self.commit(lambda now: holders.promise(self._view, digest, voters(), now)),
        )

    async def release(self, digest: str, why: Literal["room", "expired", "damaged"]) -> bool:
        """Stop holding a set if the rules allow it (H2, H4), and return whether they did."""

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
        """Run a change after the earlier changes of its set, even if the caller leaves (H2)."""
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
            try:
                result = await self._host.ask(addresses.REPLICA, SubmitTxn(txn), timeout_s=None)
            except Conflict:  # the cluster's schema version is too low
                if too_new(self._view, txn):
                    raise
                await asyncio.sleep(limits.LEVEL_WAIT_S / limits.RULES_RETRIES)
                continue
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

    async def make_room(self, size_bytes: int) -> None:
        """Evict sets until this many more bytes fit. Raises TooLarge, ReadOnly."""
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
            await self._free(size_bytes - usage.room_bytes)
            await self._clean_for(size_bytes)
            usage = await self._usage()
            if size_bytes > usage.room_bytes:
                rule = (
                    "leave 1.2 times storage.min_free on its disk"
                    if usage.room_bytes == usage.spare_bytes
                    else "stay within storage.files.max_percent of its disk"
                )
                raise ReadOnly(
                    f"the files need another {size_text(size_bytes)}, but node {node} has room for "
                    f"only {size_text(max(0, usage.room_bytes))}, because files must {rule}",
                    remedy=f"Free some space on its disk (see `jobctl node disk {node}`), or "
                    "delete jobs that have large artifacts.",
                )

    async def find_room(self, digest: str) -> bool:
        """Return whether a recorded set fits, once spare sets have made way for it."""
        record, usage = holders.record_of(self._view, digest), await self._usage()
        if record is None or record.size_bytes > usage.room_bytes + usage.used_bytes:
            return False
        if record.size_bytes > usage.room_bytes:
            await self.evict(record.size_bytes - usage.room_bytes)
        return record.size_bytes <= (await self._usage()).room_bytes

    def is_backup(self, digest: str) -> bool:
        """Return whether this node keeps a set for a recovery."""
        return is_backed_up_by(self._view, digest, self._peers.node, self._peers.voters())

    async def spare_disk(self, size_bytes: int) -> None:
        """Evict sets if that may let the disk spare this many bytes for a working directory."""
        usage = await self._usage()
        lacking_bytes = size_bytes - usage.spare_bytes
        if size_bytes and 0 < lacking_bytes <= usage.used_bytes and not usage.is_windows_drive:
            await self._free(lacking_bytes)
        if size_bytes and lacking_bytes > 0:
            await self._clean_for(size_bytes)

    async def _clean_for(self, size_bytes: int) -> None:
        if self.clean_disk is not None and size_bytes > (await self._usage()).spare_bytes:
            await self.clean_disk(size_bytes)

    async def evict(self, size_bytes: int, *, with_backups: bool = False) -> int:
        """Free this many bytes if possible, least recently used sets first. Return how many."""
        async with self._evicting:
            before = (await self._usage()).used_bytes
            freed = await self._sweep_all(before)
            recent_ms = self._now_ms() - limits.FILE_PIN_S * 1000
            expected, unswept = freed, 0
            for digest, used_ms in (await self._threads.run(self._store.marked)).items():
                if freed >= size_bytes or used_ms >= recent_ms or not self._peers.in_contact:
                    break
                if not with_backups and self.is_backup(digest):
                    continue
                record = holders.record_of(self._view, digest)
                if await self.release(digest, "room"):
                    self.evictions += 1
                    unswept += 1
                    expected += record.size_bytes if record is not None else 0
                if unswept and (expected >= size_bytes or unswept == _SWEEP_EVERY):
                    expected = freed = await self._sweep_all(before)
                    unswept = 0
            return await self._sweep_all(before) if unswept else freed

    async def _free(self, size_bytes: int) -> None:
        """Evict spare sets, then backups, and then finished work if it makes up the rest.

        On a short disk, overdue sets are left to the cleaner, which has cheaper things too.
        """
        size_bytes -= await self.evict(size_bytes)
        if size_bytes > 0 and self._peers.node == backup_worker(self._view, self._peers.voters()):
            size_bytes -= await self.evict(size_bytes, with_backups=True)
        if size_bytes <= 0 or not self._peers.in_contact:
            return
        async with self._evicting:
            usage = await self._usage()
            results = await self.results(overdue=usage.room_bytes < usage.spare_bytes)
            before = usage.used_bytes
            if min(sum(e.size_bytes for e in results), before) < size_bytes:  # sets share chunks
                return
            now_ms = self._now_ms()
            chosen = for_room(results, now_ms, size_bytes)
            for result in dict.fromkeys((*chosen, *in_order(results, now_ms, by_size=True))):
                is_free = await self.free_result(result.key, "disk")
                if is_free and await self._sweep_all(before) >= size_bytes:
                    return

    async def results(self, *, overdue: bool = True) -> list[Result]:
        """Return the sets on this disk that only finished work holds, and that may go."""
        results, now_ms = [], self._now_ms()
        room = Room(self._view, self._view.revision + 1, now_ms, self._peers.node)
        for digest, used_ms in (await self._threads.run(self._store.marked)).items():
            is_idle = used_ms < now_ms - limits.FILE_PIN_S * 1000 and not self._in_use[digest]
            if is_idle and (result := room.result(digest)) and (overdue or not result.is_costly):
                results.append(result)
            await asyncio.sleep(0)
        return results

    async def free_result(self, digest: str, reason: Reason) -> bool:
        """Release one of the `results`, unless it is needed by now. A sweep then frees the room."""
        if self._in_use[digest] or not self._peers.in_contact:
            return False
        usage: Usage = await self._host.ask(addresses.EVICTOR, GetUsage())
        room = partial(Room, self._view, usage.recorded, node=self._peers.node, reason=reason)
        while await self.commit(lambda now_ms: room(now_ms).free(digest)):
            pass
        if not await self.release(digest, "room"):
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
