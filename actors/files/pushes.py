"""Receive the datasets that clients push to this node, directly or through another node.

A client hashes and sends in one pass, so the set has no digest until the end. Meanwhile, a pin that
is named after the dataset keeps the chunks. That pin is the only state of a push. The artifacts
of a fan-out come from their holders instead of a client.
"""

from __future__ import annotations

from contextlib import ExitStack
from functools import partial
from typing import ClassVar, Final

import msgspec

from actors import limits
from actors.core.disk.disk_users import DiskItem
from actors.core.files.bundle import unbundle
from actors.core.files.listing import FileEntry, check_size, digest_of, read_listing, select
from actors.core.files.packs import BLOCK_BYTES, totals
from actors.core.store.view import View
from actors.core.text.sizes import size_text
from actors.errors import Corrupt, NotFound, ReadOnly
from actors.files.node_files import NodeFiles
from actors.files.threads import Worker
from actors.files.transfers import Transfer, Work
from actors.folders.packing import Packed
from actors.model import keys
from actors.runtime import Clock

_CHECK_WAIT_S: Final = 3.0


class BeginPush(msgspec.Struct, frozen=True):
    """Fails unless the node has room for a dataset and for its unpacked files."""

    name: str
    files: int
    size_bytes: int


class OfferChunks(msgspec.Struct, frozen=True):
    """Keep these chunks for a push. Answered with the digests of those that are missing."""

    name: str
    digests: tuple[str, ...]


class PushChunks(msgspec.Struct, frozen=True):
    """Store a bundle of chunks for a push."""

    bulk: ClassVar = "bundle"

    name: str
    bundle: bytes


class CheckPush(msgspec.Struct, frozen=True):
    """Check a pushed set and hold it. Answered with PushChecked, after a few seconds at most."""

    digest: str


class JoinSets(msgspec.Struct, frozen=True):
    """Fetch sets, and hold a set that has each of them in a folder. Answered like CheckPush."""

    by_folder: dict[str, str]


class PushChecked(msgspec.Struct, frozen=True):
    """The totals of a dataset that the node holds, unless it is still checking or lacks data."""

    is_checking: bool = False
    is_held: bool = False
    files: int = 0
    size_bytes: int = 0
    joined: str = ""  # the digest of the set that JoinSets has made


class EndPush(msgspec.Struct, frozen=True):
    """Stop keeping the chunks of a push."""

    name: str


PushStep = BeginPush | OfferChunks | PushChunks | CheckPush | EndPush | JoinSets
PUSH_TYPES: Final = (BeginPush, CheckPush, EndPush, JoinSets, OfferChunks, PushChecked, PushChunks)


class Pushes:
    """The pushes to one node."""

    def __init__(self, view: View, node: str, files: NodeFiles, clock: Clock) -> None:
        self._view = view
        self._node = node
        self._files = files
        self._clock = clock

    async def answer(self, step: PushStep) -> object:
        """Take one step of a push. Raises InvalidInput, TooLarge, ReadOnly, Busy."""
        files, store = self._files, self._files.store
        match step:
            case BeginPush():
                await self._check_room(step)
            case OfferChunks(name, digests):
                return await files.threads.run(lambda: store.offer(self._pinned(name), digests))
            case PushChunks(name, bundle):
                await files.holdings.make_room(len(bundle))
                await files.threads.run(lambda: store.collect(self._pinned(name), unbundle(bundle)))
                files.uploaded_bytes += len(bundle)
            case CheckPush(digest):
                return await self._advance(digest, partial(self._hold, digest))
            case JoinSets(by_folder):
                key = digest_of(msgspec.json.encode(by_folder))
                return await self._advance(key, partial(self._join, by_folder))
            case EndPush(name):
                await files.threads.run(store.unpin, _pin_of(name))
        return None

    async def _advance(self, key: str, work: Work) -> object:
        task = (await self._files.checks.advance(key, work, _CHECK_WAIT_S)).task
        return task.result() if task.done() else PushChecked(is_checking=True)

    async def _join(self, by_folder: dict[str, str], _: Transfer) -> PushChecked:
        """The new set shares the chunks of its parts, so only its listing takes space."""
        files = self._files
        entries: list[FileEntry] = []
        with ExitStack() as in_use:
            for folder, digest in by_folder.items():
                in_use.enter_context(files.using(digest))
                if not files.holdings.is_held(digest):
                    await files.fetch(digest)
                entries += await files.threads.run(select, await files.entries(digest), "", folder)
                check_size(len(entries), 0)
            made = (await files.take(lambda _store: Packed(entries, [], {}))).summary
        return PushChecked(False, True, made.files, made.size_bytes, made.digest)

    def _pinned(self, name: str) -> str:
        self._files.store.pin(_pin_of(name), self._clock.now_ms() + _postdated_ms())
        return _pin_of(name)

    async def _check_room(self, push: BeginPush) -> None:
        """Assume that earlier contents are unchanged. Each bundle is checked again anyway."""
        files, old = self._files, self._view.get(keys.dataset(push.name))
        files.holdings.check_recordable(_pin_of(push.name))
        size_bytes, count = push.size_bytes, push.files
        if old is not None and files.holdings.is_held(old.record.set):
            size_bytes, count = size_bytes - old.record.size_bytes, count - old.record.files
        arrived = await files.threads.run(files.store.collected, _pin_of(""))
        left_bytes = push.size_bytes - arrived.get(_pin_of(push.name), (0, 0))[0]
        chunk_bytes = max(0, min(size_bytes, left_bytes))
        needed = chunk_bytes + max(0, size_bytes + count * BLOCK_BYTES)
        await files.holdings.make_room(chunk_bytes)
        await files.holdings.spare_disk(needed)
        spare_bytes = max(0, (await files.threads.run(files.store.usage)).spare_bytes)
        if needed > spare_bytes:
            raise ReadOnly(
                f"the dataset and its unpacked copy need {size_text(needed)}, but node "
                f"{self._node} has room for only {size_text(spare_bytes)}"
            )

    async def _hold(self, digest: str, _: Transfer) -> PushChecked:
        files = self._files

        def count(worker: Worker) -> tuple[int, int]:
            def read(chunk: str) -> bytes:
                worker.check()
                return files.store.read(chunk)

            return totals(read_listing(digest, read), read)

        try:
            found = await files.threads.run_long("disk", count)
        except (NotFound, Corrupt):
            return PushChecked()
        with files.using(digest):
            await files.holdings.pin(digest)
            return PushChecked(False, await files.holdings.hold(digest) is not None, *found)


class UnfinishedPushes:
    """The `DiskUser` of the chunks that interrupted pushes have left."""

    def __init__(self, files: NodeFiles, clock: Clock) -> None:
        self._files = files
        self._clock = clock

    async def items(self) -> list[DiskItem]:
        """List the pushes by the names of their datasets."""
        found = await self._files.threads.run(self._files.store.collected, _pin_of(""))
        recent_ms = self._clock.now_ms() - limits.FILE_PIN_S * 1000
        return [
            DiskItem(
                kind="push",
                name=keys.last(bytes.fromhex(pin).decode()),
                size_bytes=size_bytes,
                used_ms=(used_ms := pinned_ms - _postdated_ms()),
                is_spare=True,
                kept_for="a recent push" if used_ms > recent_ms else "",
            )
            for pin, (size_bytes, pinned_ms) in found.items()
            if size_bytes
        ]

    async def delete(self, item: DiskItem, wanted_bytes: int) -> None:
        """Delete the chunks of a push. If it has resumed by now, it sends them again."""
        await self._files.threads.run(self._files.store.unpin, _pin_of(item.name))
        await self._files.holdings.sweep()


def _postdated_ms() -> int:
    """The last use of a push's pin lies this far in the future, so that sweeps spare it."""
    return (limits.DATASET_PUSH_KEEP_S - limits.FILE_UPLOAD_KEEP_S) * 1000


def _pin_of(name: str) -> str:
    return keys.dataset(name).encode().hex()
