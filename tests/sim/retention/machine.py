"""A node of the simulated year. Its disk is a sum of sizes, and the product decides the rest."""

from __future__ import annotations

import asyncio
from contextlib import suppress

from msgspec.structs import replace

from actors import limits
from actors.core.cluster import session
from actors.core.cluster.disk_conditions import disk_conditions
from actors.core.cluster.peers import Peers
from actors.core.files.listing import Summary
from actors.core.files.port import ChunkUsage
from actors.core.retention import folder_limits
from actors.core.retention.uptime import HOUR_MS, add_hours
from actors.core.storage.disk_users import DiskItem, Disks
from actors.core.storage.ports import DiskUsage
from actors.errors import ReadOnly
from actors.execution.disk_cleaner import DiskCleaner
from actors.execution.folder_service.kept import Membership
from actors.execution.kept_logs import KeptLogs
from actors.execution.run_log import ListStored
from actors.files.finished_sets import FinishedSets
from actors.files.holdings import Holdings
from actors.files.spare_sets import SpareSets
from actors.files.upkeep import Upkeep
from actors.model.node import NodeRecord

CLOUD, PC = "cloud", "pc"


class Sets:
    """Implements `ChunkStore` for sets that share no chunks."""

    def __init__(self, disk) -> None:
        self._disk = disk
        self.sizes: dict[str, int] = {}
        self.pins: dict[str, int] = {}
        self.marks: set[str] = set()
        self.unmark = self.marks.discard

    def mark(self, digest):
        self.marks.add(digest)
        return Summary(digest, size_bytes=self.sizes[digest], files=1)

    def marked(self):
        return {digest: used_ms for digest, used_ms in self.pins.items() if digest in self.marks}

    def unpin(self, digest):
        del self.pins[digest]

    def sweep(self, before_ms, keep):
        for digest in self.sizes.keys() - self.marks - keep:
            if self.pins.get(digest, 0) < before_ms:
                self.pins.pop(digest, None)
                del self.sizes[digest]

    def freed_by(self, digests):
        return sum(self.sizes[digest] for digest in digests)

    def usage(self):
        disk = self._disk()
        budget_bytes = disk.total * limits.FILES_DISK_PERCENT // 100
        return ChunkUsage(sum(self.sizes.values()), budget_bytes, disk.spare_bytes)


class Folders:
    """Implements `ResultOwner` with the decisions of `KeptFolders`."""

    def __init__(self, world, node: str) -> None:
        self._world, self._node = world, node
        self.markers = {}

    def _groups(self, markers):
        age = folder_limits.FolderAge(24 * HOUR_MS)
        return folder_limits.groups_of(self._world.state, self._node, markers, age)

    async def results(self):
        groups = self._groups(self.markers.values())
        return [
            DiskItem(
                kind=group.kind,
                name=group.job_id,
                size_bytes=group.result.size_bytes,
                used_ms=group.result.ended_ms,
                result=group.result,
            )
            for group in folder_limits.with_superseded(
                self._world.state, self._node, groups, self._world.now
            )
        ]

    async def release(self, items, reason):
        for group in self._groups(self.markers[item.result.key] for item in items):
            self._delete(group, reason)

    def trim(self):
        groups = self._groups(self.markers.values())
        for group, reason in folder_limits.surplus(self._world.state, groups, self._world.now):
            self._delete(group, reason)

    def _delete(self, group, reason):
        world = self._world
        if txn := folder_limits.before_deletion(world.state, self._node, group, reason, world.now):
            world.commit(txn)
        del self.markers[group.result.key]


class Machine:
    """It stands in for a node's host, its threads and its `NodeFiles`. `world` is the clock."""

    def __init__(self, world, name: str, total: int, other_data: int) -> None:
        self.clock = self._world = world
        self.name, self.total, self.other_data = name, total, other_data
        self.threads = self
        self.store, self.folders, self.logs = Sets(self.disk), Folders(world, name), {}
        self.game = self.writing = self.up_ms = self._counted_hours = self._boots = 0
        self.peers = Peers(name, (CLOUD,))
        self.peers.update(
            voters=(CLOUD,),
            alive=frozenset((CLOUD, PC)),
            leader=CLOUD,
            isolated_since_ms=None,
            conditions=(),
            keeps_time=True,
        )
        self.boot()

    def boot(self) -> None:
        """Start with nothing but the disk and the store."""
        world, state, name = self._world, self._world.state, self.name
        self._boots += 1
        record = NodeRecord(name)
        world.commit(session.open_session(state, name, self._boots, name, world.now, record=record))
        self.session, self.is_up = state.revision, True
        for key, marker in self.folders.markers.items():
            self.folders.markers[key] = marker.resumed(world.now)
        self.holdings = Holdings(self, state, self.peers, self.store, self)
        self.holdings.marked.update(self.store.marks)
        self._upkeep = Upkeep(self, state, self.peers, self, lambda: None)
        member = Membership(name, state, lambda: True, self._submit)
        self.kept_logs = KeptLogs(self._ask_run_log, member, world, limits.LOG_KEEP_BYTES)
        owners = [self.folders, self.kept_logs, FinishedSets(self.holdings)]
        self.cleaner = DiskCleaner(world, self.disks, [SpareSets(state, self)], [], owners)
        self.holdings.clean_disk = self.cleaner.make_room

    def shut_down(self) -> None:
        world = self._world
        for key, marker in self.folders.markers.items():
            self.folders.markers[key] = replace(marker, seen_ms=world.now)
        world.commit(session.end_session(world.state, self.name, "lost", world.now))
        self.is_up = False

    def pass_time(self, ms: int) -> None:
        self.up_ms += ms
        if hours := self.up_ms // HOUR_MS - self._counted_hours:
            self._world.commit(add_hours(self._world.state, self.name, hours, self._world.now))
            self._counted_hours += hours

    def disk(self) -> DiskUsage:
        used = self.other_data + self.game + self.writing + sum(self.store.sizes.values())
        used += sum(marker.size_bytes for marker in self.folders.markers.values())
        return DiskUsage(used + sum(log.size_bytes for log in self.logs.values()), self.total)

    def disks(self) -> Disks:
        return Disks(self.disk())

    def reports_no_room(self) -> bool:
        refused_bytes = self.holdings.refused_bytes()
        disks = Disks(self.disk(), deletable=self.cleaner.deletable, refused_bytes=refused_bytes)
        return "disk_short" in disk_conditions(disks, self.name)

    async def receive(self, digest: str, copies: str = "none") -> bool:
        """Store a set, and return whether there was room."""
        with suppress(ReadOnly):
            await self.fetch(digest, copies)
        return digest in self.store.marks

    async def keep_up(self, digests) -> None:
        await self._upkeep._check(digests)
        await asyncio.gather(*self._upkeep._repairs.values())
        await self.holdings.sweep(0)

    # -- what the product calls

    async def fetch(self, digest: str, copies: str = "none") -> None:
        size = self._world.sizes[digest]
        await self.holdings.make_room(size, digest)
        self.store.sizes[digest], self.store.pins[digest] = size, self._world.now
        await self.holdings.hold(digest, copies)

    async def run(self, function, *arguments):
        return function(*arguments)

    async def ask(self, _replica, message, timeout_s=None):
        return await self._submit(message.txn)

    async def _submit(self, txn):
        return self._world.state.apply(txn)

    async def _ask_run_log(self, message):
        if isinstance(message, ListStored):
            return list(self.logs.values())
        del self.logs[message.log.key]
        return 1
