"""A node of the simulated year: the product's services around a disk that is a sum of sizes."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from types import SimpleNamespace

from actors import addresses, limits
from actors.core.cluster import session
from actors.core.cluster.disk_conditions import disk_conditions
from actors.core.cluster.peers import Peers
from actors.core.disk.disk_users import Disks
from actors.core.retention.folder_limits import FolderAge
from actors.core.retention.uptime import HOUR_MS, add_hours
from actors.errors import ReadOnly, TooLarge
from actors.execution.disks.disk_cleaner import DiskCleaner
from actors.execution.folder_service.attempts import AttemptFolders
from actors.execution.folder_service.keeper import FindFolders, FoundFolders
from actors.execution.folder_service.kept import KeptFolders, Membership
from actors.execution.folder_service.old_paths import OldPaths
from actors.execution.moving.move_keeper import TakeFolder, TakeState
from actors.execution.moving.moves import Moves
from actors.execution.results.kept_logs import KeptLogs
from actors.execution.results.kept_outputs import KeptOutputs
from actors.execution.results.outbox_sender import AskSending, SendingState
from actors.execution.results.run_log import ListStored, RunLog
from actors.files.finished_sets import FinishedSets
from actors.files.holdings import Holdings
from actors.files.messages import AskFileRoom, CopySet, SetCopied, TakeSet
from actors.files.node_files import NodeFiles
from actors.files.spare_sets import SpareSets
from actors.files.transfers import Transfers
from actors.files.upkeep import Upkeep
from actors.model.codec import SCHEMA
from actors.model.node import NodeRecord
from actors.runtime.messages.address import node_of
from tests.sim.retention.disk import Disk, Folder

CLOUD = "cloud"
_WORKER = SimpleNamespace(check=lambda: None)


class Threads:
    """Implements `FileThreads` without threads."""

    async def run(self, function, *arguments):
        return function(*arguments)

    async def run_long(self, _lane, work):
        return work(_WORKER)


class Files(NodeFiles):
    """A set arrives in one piece, without a network."""

    def __init__(self, machine: Machine) -> None:
        self._world, self.store, self.threads = machine.clock, machine.disk.sets, Threads()
        self.holdings = Holdings(machine, self._world.state, machine.peers, self.store, Threads())
        self.holdings.marked.update(self.store.marks)
        self.fetches = Transfers()

    async def _fetch(self, digest: str, _transfer=None, copies: str = "none") -> None:
        if digest not in self.store.marks:
            size = self._world.sizes[digest]
            await self.holdings.make_room(size, digest)
            self.store.sizes[digest], self.store.pins[digest] = size, self._world.now
        await self.holdings.hold(digest, copies)

    fetch = _fetch

    async def receive(self, digest: str, copies: str) -> bool:
        """Store an upload or a job's artifacts, and return whether there was room."""
        with suppress(ReadOnly, TooLarge):
            await self._fetch(digest, copies=copies)
        return digest in self.store.marks


class Outputs(KeptOutputs):
    """An output's path is the digest of its set."""

    async def _pack(self, digest: str) -> str:
        await self._files._fetch(digest, copies="one")
        return digest


class FolderMoves(Moves):
    """A folder arrives in one piece, without a network."""

    def __init__(self, machine: Machine, membership: Membership) -> None:
        self._disk, self._machines = machine.disk, machine.clock.machines
        arrival = SimpleNamespace(install=lambda _: None, discard=lambda: None)
        parts = (machine.kept, membership, machine.files, machine.clock)
        super().__init__(lambda *_: arrival, lambda *_: None, self, *parts)

    async def digest(self, source) -> str:
        name = source.selection.attempt
        folder = self._machines[source.node].disk.folders.by_name[name]
        if folder.size > self._disk.usage().spare_bytes:
            raise ReadOnly("the disk has no room for the folder")
        self._disk.folders.by_name[name] = Folder(dict(folder.written), folder.size)
        return ""

    async def _entries(self, _digest, _read):
        return []

    async def _receive(self, fetch, _arrival) -> None:
        await self.digest(fetch.source)


class Machine:
    """It stands in for a node's host. `world` is its clock, and has the store."""

    def __init__(self, world, name: str, disk: Disk) -> None:
        self.clock = self._world = world
        self.name, self.disk = name, disk
        self.is_up = False
        self._uncounted_ms = self._boots = 0
        self.peers = Peers(name, (CLOUD,))

    def boot(self) -> None:
        """Start with nothing but the disk and the store."""
        world, state, name = self._world, self._world.state, self.name
        self._boots += 1
        record = NodeRecord(name, level=SCHEMA)
        world.commit(session.open_session(state, name, self._boots, name, world.now, record=record))
        self.session, self.is_up = state.revision, True
        self.files = files = Files(self)
        self._upkeep = Upkeep(self, state, self.peers, files, lambda: None)
        member = Membership(name, state, lambda: True, self._submit)
        folders, age = self.disk.folders, FolderAge(24 * HOUR_MS)
        self.kept = kept = KeptFolders(folders, None, member, Threads(), world, age)
        self._moves = FolderMoves(self, member)
        old_paths = OldPaths(folders, kept, state, Threads())
        self.attempts = AttemptFolders(
            folders, folders, kept, old_paths, self._moves, None, None, state, Threads(), world
        )
        self._logs = KeptLogs(self._ask_run_log, member, world, limits.LOG_KEEP_BYTES)
        self.outputs = Outputs(
            self._ask_for_outputs, member, files, world, limits.OUTPUT_KEEP_BYTES
        )
        owners = [kept, self._logs, FinishedSets(files.holdings)]
        self.cleaner = DiskCleaner(world, self.disks, [SpareSets(state, files)], [], owners)
        files.holdings.clean_disk = self.cleaner.make_room

    def lose_power(self) -> None:
        world = self._world
        world.commit(session.end_session(world.state, self.name, "lost", world.now))
        self.is_up = False

    def hear(self, alive: frozenset[str]) -> None:
        self.peers.update(
            voters=(CLOUD,),
            alive=alive,
            leader=CLOUD,
            isolated_since_ms=None,
            conditions=(),
            keeps_time=True,
        )

    def pass_time(self, ms: int) -> None:
        hours, self._uncounted_ms = divmod(self._uncounted_ms + ms, HOUR_MS)
        if hours:
            self._world.commit(add_hours(self._world.state, self.name, hours, self._world.now))

    def disks(self) -> Disks:
        return Disks(self.disk.usage())

    def reports_no_room(self) -> bool:
        refused_bytes, deletable = self.files.holdings.refused_bytes(), self.cleaner.deletable
        disks = Disks(self.disk.usage(), deletable=deletable, refused_bytes=refused_bytes)
        return "disk_short" in disk_conditions(disks, self.name)

    async def keep_up(self, digests) -> None:
        await self._upkeep._check(digests)
        await asyncio.gather(*self._upkeep._repairs.values())
        await self.files.holdings.sweep(0)

    async def trim(self) -> None:
        """Apply the ages and limits, as the node's timers do."""
        await self.kept.sweep()
        await self._logs.trim()
        await self.outputs.trim()
        await self.cleaner.trim()

    # -- what the product calls

    beside = staticmethod(asyncio.ensure_future)

    async def ask(self, address, message, timeout_s=None):
        if address == addresses.REPLICA:
            return await self._submit(message.txn)
        return await self._world.carry(node_of(address) or self.name, message)

    async def answer(self, message):
        """Answer the node that runs an evacuation."""
        match message:
            case AskSending():
                return SendingState(0)
            case AskFileRoom():
                return await self.files.room()
            case FindFolders():
                return FoundFolders(tuple(await self.kept.of_job(message.job_id)))
            case CopySet():
                return await self.files.copy(message.digest)
            case TakeSet():
                return await self.files.take_over(message.digest)
            case TakeFolder():
                await self._moves.copy_folder(message.source, message.attempt)
            case TakeState():
                await self._moves.fetch(message.move)
        return SetCopied(is_held=True, done_bytes=0)

    async def _submit(self, txn):
        return self._world.state.apply(txn)

    async def _ask_run_log(self, message):
        if isinstance(message, ListStored):
            return list(self.disk.logs.values())
        del self.disk.logs[message.log.key]
        return 1

    async def _ask_for_outputs(self, message):
        (reply,) = RunLog(None, self.disk.outputs, on_output=lambda _: None).outputs(
            message, SimpleNamespace(reply=self)
        )
        return reply.value
