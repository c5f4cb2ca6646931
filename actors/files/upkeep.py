"""The background work on a node's file sets: reconcile, repair and sweep.

All of it is derived from the store and the disk, so a missed change only delays it until the next
pass over all sets.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from functools import partial
from itertools import islice
from typing import Final

from actors import limits
from actors.core.cluster.peers import Peers
from actors.core.files.holders import (
    awaits_copy,
    candidates,
    duty,
    forgo_copy,
    record_of,
    repair_delay_ms,
)
from actors.core.files.originals import keepers_of
from actors.core.files.references import holders_of
from actors.core.retention.future_work import is_backed_up_by
from actors.core.store.view import View
from actors.errors import JobdError
from actors.files.node_files import NodeFiles
from actors.model import keys
from actors.runtime import LoopHost

_log: Final = logging.getLogger(__name__)
_PASS_S: Final = 30.0
_SOON_S: Final = 1.0  # the list of voters follows a change of the nodes a moment later
_SETS_PER_TURN: Final = 64
_REPAIRS: Final = 2  # at a time
_AWAIT_S: Final = 2 * limits.FILE_SILENT_S  # long enough for a second voter to step in


class Upkeep:
    """Runs as one task, which the `/files` actor wakes.

    It calls `stay_awake` regularly while this node's artifacts wait for a voter to copy them.
    """

    def __init__(
        self,
        host: LoopHost,
        view: View,
        peers: Peers,
        files: NodeFiles,
        stay_awake: Callable[[], None],
    ) -> None:
        self._host = host
        self._view = view
        self._peers = peers
        self._files = files
        self._stay_awake = stay_awake
        self._awaited_until_s: dict[str, float] = {}
        self._changed: set[str] = set()
        self._next_pass_s = 0.0
        self._woken = asyncio.Event()
        self._short_since_ms: dict[str, int] = {}
        self._repairs: dict[str, asyncio.Task[None]] = {}
        self._repairing = asyncio.Semaphore(_REPAIRS)

    def look_at(self, digest: str) -> None:
        """Check a set soon, because its record has changed."""
        self._changed.add(digest)
        self._woken.set()

    def look_at_all(self) -> None:
        """Check all sets soon, because the nodes have changed."""
        soon_s = self._host.clock.monotonic_s() + _SOON_S
        self._next_pass_s = min(self._next_pass_s, soon_s)
        self._woken.set()

    async def run(self) -> None:
        """Do the upkeep until it is cancelled."""
        now_s = self._host.clock.monotonic_s
        try:
            while True:
                self._woken.clear()
                changed, self._changed = self._changed, set()
                with _logging("the file sets"):
                    if now_s() >= self._next_pass_s:
                        self._next_pass_s = now_s() + _PASS_S
                        await self.check_all()
                    else:
                        await self._check(changed)
                if any(now_s() < until_s for until_s in self._awaited_until_s.values()):
                    self._stay_awake()
                with suppress(TimeoutError):
                    async with asyncio.timeout(max(0.0, self._next_pass_s - now_s())):
                        await self._woken.wait()
        finally:
            for repair in self._repairs.values():
                repair.cancel()

    async def check_all(self) -> None:
        """Check every set that the store or the disk knows, and then sweep."""
        files, holdings = self._files, self._files.holdings
        await holdings.load()
        for digest in await files.threads.run(files.store.damaged):
            with _logging(f"the damaged file set {digest}"):
                await holdings.release(digest, "damaged")
        await self._check(self._all_sets())
        await holdings.sweep()

    def _all_sets(self) -> Iterator[str]:
        """Yield the recorded sets, a page at a time because the state changes, then the others."""
        unrecorded, after = set(self._files.holdings.marked), ""
        while page := list(islice(self._view.scan(keys.FILE_SETS, after), _SETS_PER_TURN)):
            after, digests = page[-1][0], [keys.last(key) for key, _ in page]
            unrecorded.difference_update(digests)
            yield from digests
        yield from unrecorded

    async def _check(self, digests: Iterable[str]) -> None:
        for number, digest in enumerate(digests, 1):
            if not self._peers.in_contact:
                self.look_at_all()
                return
            with _logging(f"the file set {digest}"):
                await self._reconcile(digest)
            self._plan_repair(digest)
            self._await_copy(digest)
            if number % _SETS_PER_TURN == 0:
                await asyncio.sleep(0)

    async def _reconcile(self, digest: str) -> None:
        holdings, node = self._files.holdings, self._peers.node
        if holdings.is_changing(digest):
            return
        match duty(self._view, digest, node, is_marked=digest in holdings.marked):
            case "hold":
                await holdings.hold(digest)
            case "forget":
                await holdings.release(digest, "expired")
            case "give up":
                await holdings.give_up(digest)

    def _await_copy(self, digest: str) -> None:
        if awaits_copy(self._view, digest, self._peers.node, self._peers.voters()):
            self._awaited_until_s.setdefault(digest, self._host.clock.monotonic_s() + _AWAIT_S)
        else:
            self._awaited_until_s.pop(digest, None)

    def _plan_repair(self, digest: str) -> None:
        peers, now_ms = self._peers, self._host.clock.now_ms()
        delay_ms = repair_delay_ms(self._view, digest, peers.node, peers.voters(), peers.alive())
        if delay_ms is None and self._lacks_backup(digest):
            delay_ms = 0
        if delay_ms is None:
            self._short_since_ms.pop(digest, None)
            return
        is_due = now_ms >= self._short_since_ms.setdefault(digest, now_ms) + delay_ms
        if is_due and digest not in self._repairs:
            self._repairs[digest] = asyncio.ensure_future(self._repair(digest))

    def _lacks_backup(self, digest: str) -> bool:
        node, voters = self._peers.node, self._peers.voters()
        is_held = digest in self._files.holdings.marked
        return not is_held and is_backed_up_by(self._view, digest, node, voters)

    async def _repair(self, digest: str) -> None:
        try:
            async with self._repairing:
                holders = holders_of(self._view, digest)
                if digest in self._short_since_ms and self._peers.reachable().intersection(holders):
                    with _logging(f"the copy of the file set {digest}"):
                        await self._copy(digest)
        finally:
            del self._repairs[digest]

    async def _copy(self, digest: str) -> None:
        if self._peers.is_worker():
            if self._lacks_backup(digest):
                await self._copy_if_room(digest)
        elif not keepers_of(self._view, digest):  # the set isn't safe without this copy
            await self._files.fetch(digest)
        elif not await self._copy_if_room(digest):
            await self._forgo(digest)

    async def _copy_if_room(self, digest: str) -> bool:
        """Fetch a cache or a backup at the cost of no result. Return whether it fitted."""
        holdings, record = self._files.holdings, record_of(self._view, digest)
        if record is None:
            return False
        if not await holdings.reserve(digest, record.size_bytes):
            return False
        try:
            await self._files.fetch(digest)
            return True
        finally:
            del holdings.optional[digest]

    async def _forgo(self, digest: str) -> None:
        """Stop trying to cache a set, unless it has another chance."""
        holdings, peers = self._files.holdings, self._peers
        if holdings.optional:  # the set may fit once the other copy has arrived
            return
        if candidates(self._view, digest, peers.voters(), peers.alive())[-1:] != [peers.node]:
            return  # the next voter will try
        if await holdings.commit(partial(forgo_copy, self._view, digest)):
            _log.warning("there is no room for a copy of the artifacts in the file set %s", digest)


@contextmanager
def _logging(subject: str) -> Iterator[None]:
    try:
        yield
    except JobdError as error:
        _log.warning(
            "maintenance of %s failed, and will be tried again: %s", subject, error.message
        )
