"""Find and read the kept folders of jobs at the nodes that have them."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import AsyncGenerator, Collection, Iterable, Sequence
from contextlib import suppress
from functools import partial
from itertools import islice
from typing import Any, Final

import msgspec

from actors import addresses, limits
from actors.core.cluster.node_names import with_node_names
from actors.core.cluster.node_state import is_draining
from actors.core.cluster.peers import Peers
from actors.core.cluster.restore import LEAP
from actors.core.files.bundle import Chunk
from actors.core.files.kept import KeptFolder, Source
from actors.core.files.listing import FileEntry
from actors.core.store.view import View
from actors.errors import (
    ActorDied,
    ActorUnavailable,
    AskTimeout,
    Busy,
    DeadLetter,
    JobdError,
    NodeUnreachable,
)
from actors.execution.folder_service.keeper import FindFolders, OpenFolder, ReadFolder
from actors.execution.folder_service.readings import FolderSet
from actors.files.node_files import NodeFiles, tar_of
from actors.model import keys
from actors.model.ids import is_id
from actors.runtime import LoopHost
from actors.runtime.messages.address import at_node

NO_TAKER: Final = "all other nodes are away or drained"
_AGAIN_S: Final = 0.2
_WHAT: Final = "the job's folder"


class JobFolders:
    """The kept folders of all nodes. Methods raise NodeUnreachable, and that node's errors."""

    def __init__(self, host: LoopHost, view: View, peers: Peers, files: NodeFiles) -> None:
        self._host = host
        self._view = view
        self._peers = peers
        self._files = files

    def may_keep(self, node: str) -> bool:
        """Return whether a node is still a member."""
        return node == self._peers.node or self._view.get(keys.node(node)) is not None

    def staying(self) -> set[str]:
        """Return the reachable nodes that aren't drained, and so may take evacuated data."""
        nodes = filter(self.may_keep, {self._peers.node, *self._peers.reachable()})
        return {node for node in nodes if not is_draining(self._view, node)}

    def others(self) -> list[str]:
        """Return the other nodes that can be asked and may have a workspace."""
        nodes = set(self._peers.reachable()) - {self._peers.node}
        return [node for node in nodes if self.may_keep(node)]

    async def ask(self, node: str, message: msgspec.Struct, actor: str = addresses.FOLDERS) -> Any:
        """Return the response of one of the actors that look after a node's folders."""
        if node == self._peers.node:
            return await self._host.ask(actor, message)
        if node not in self._peers.reachable():
            raise NodeUnreachable.at(node, _WHAT)
        try:
            return await self._host.ask(at_node(node, actor), message)
        except (ActorDied, ActorUnavailable, AskTimeout, DeadLetter) as error:
            raise NodeUnreachable.at(node, _WHAT) from error

    async def offer(self, takers: Iterable[str], request: msgspec.Struct, actor: str) -> str:
        """Have the first node that can do so fetch some data. Return why none could, or ""."""
        failures = []
        for taker in takers:
            try:
                while not (await self.ask(taker, request, actor)).is_held:
                    pass  # each response takes a while
            except JobdError as error:
                failures.append(with_node_names(self._view, f"node {taker}: {error.message}"))
            else:
                return ""
        return "; ".join(failures) or NO_TAKER

    async def find(
        self, job_id: str, nodes: Collection[str]
    ) -> tuple[list[tuple[KeptFolder, str]], list[str]]:
        """Return a job's folders on some nodes, each with its node, and the unreachable nodes."""
        folders: list[tuple[KeptFolder, str]] = []
        away: list[str] = []

        async def ask(node: str) -> None:
            try:
                found = await self.ask(node, FindFolders(job_id))
                folders.extend((folder, node) for folder in found.folders)
            except NodeUnreachable:
                away.append(node)

        await asyncio.gather(*map(ask, nodes))
        return folders, sorted(away)

    async def protected(self, job_id: str, checkpoints: bool) -> dict[KeptFolder, str]:
        """Return a job's folders or checkpoints that an adoption protected, with their nodes."""
        found: dict[KeptFolder, str] = {}

        async def ask(node: str) -> None:
            with suppress(NodeUnreachable):
                kept = await self.ask(node, FindFolders(job_id, checkpoints))
                found.update({each: node for each in kept.folders if each.is_protected})

        if is_id(job_id) and self._view.revision >= LEAP:
            nodes = [keys.last(key) for key, _ in self._view.scan(keys.NODES)]
            await asyncio.gather(*map(ask, filter(self.may_keep, nodes)))
        return dict(sorted(found.items(), key=lambda each: (each[0].attempt, each[1])))

    async def describe(self, source: Source) -> FolderSet:
        """Return the set of some files, or after a moment the progress of hashing them."""
        found: FolderSet = await self.ask(source.node, OpenFolder(source.selection))
        return found

    async def digest(self, source: Source) -> str:
        """Wait until some files are hashed, and return the digest of their set."""
        while (summary := (await self.describe(source)).summary) is None:
            pass
        return summary.digest

    async def chunks(self, source: Source, digests: Sequence[str]) -> list[Chunk]:
        """Return the first of these chunks. Raises Busy if the node has yet to reach them."""
        node, selection = source
        return await self._files.others.read_at(
            node, digests, lambda asked: self.ask(node, ReadFolder(selection, asked))
        )

    async def first_chunks(self, source: Source, digests: Sequence[str]) -> list[Chunk]:
        """Return the first of these chunks, or none if the node has yet to reach them."""
        try:
            return await self.chunks(source, digests)
        except Busy:
            await asyncio.sleep(_AGAIN_S)
            return []

    async def read(self, source: Source, digests: Iterable[str]) -> AsyncGenerator[bytes, None]:
        """Yield chunks in order."""
        wanted = deque(digests)
        while wanted:
            for _, data in await self.first_chunks(source, list(islice(wanted, limits.LIST_ITEMS))):
                wanted.popleft()
                yield data

    def tar(self, source: Source, entries: Sequence[FileEntry]) -> AsyncGenerator[bytes, None]:
        """Yield a tar archive of some entries."""
        return tar_of(entries, partial(self.read, source))
