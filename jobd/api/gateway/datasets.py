"""Write the records of datasets, and pass pushes on to their nodes without storing anything."""

from __future__ import annotations

import asyncio
from collections import Counter
from contextlib import suppress
from typing import Any, Final

from actors import addresses, limits
from actors.core.cluster.node_names import name_of, with_node_names
from actors.core.cluster.peers import Peers
from actors.core.files import datasets
from actors.core.files.listing import check_size
from actors.core.files.references import holders_of
from actors.core.store.txn import Txn
from actors.errors import (
    Busy,
    JobdError,
    NodeUnreachable,
    NotFound,
    ReadOnly,
    TooLarge,
    Unavailable,
)
from actors.execution.inputs.tree_keeper import FindTreeWait
from actors.execution.inputs.trees import TreeWait
from actors.files.pushes import (
    BeginPush,
    CheckPush,
    EndPush,
    JoinSets,
    PushChecked,
    PushStep,
)
from actors.model import keys
from actors.model.dataset import Dataset
from actors.model.job_files import ArtifactRecord
from actors.runtime import LoopHost
from actors.runtime.messages.address import at_node
from jobd.api.gateway.peer_reader import AWAY, READ_S
from jobd.api.gateway.repeats import Repeats

_STEP_S: Final = 120.0  # a slow link may have other bundles ahead


class Datasets:
    """The cluster's datasets."""

    def __init__(self, repeats: Repeats, host: LoopHost, peers: Peers) -> None:
        self._state = repeats.state
        self._writer = repeats.writer
        self._clock = repeats.clock
        self._host = host
        self._peers = peers
        self._relayed: dict[str, asyncio.Semaphore] = {}

    async def begin(self, node: str, push: BeginPush) -> str:
        """Check that a push can succeed, and return the contents that it will replace."""
        datasets.check_count(self._state, push.name)
        replaced = datasets.contents_of(self._state, push.name)
        await self.ask(node, push)
        return replaced

    async def finish(self, node: str, name: str, digest: str, replaces: str) -> PushChecked:
        """Have a node check a pushed set, and name the set if it is complete. Raises Conflict."""

        def decide() -> Txn:
            datasets.check_unchanged(self._state, name, (replaces, digest))
            record = Dataset(digest, found.files, found.size_bytes, node, self._clock.now_ms())
            return datasets.put(self._state, name, record)

        found: PushChecked = await self.ask(node, CheckPush(digest))
        if found.is_held:
            await self._writer.write(decide)
            with suppress(JobdError):  # the pin also expires
                await self.ask(node, EndPush(name))
        return found

    async def ask(self, node: str, step: PushStep) -> Any:
        """Have a node take one step of a push. Raises its error, NodeUnreachable."""
        address = self._at(node, addresses.FILES)
        name = name_of(self._state, node)
        try:
            async with self._relayed.setdefault(node, asyncio.Semaphore(limits.DATASET_BUNDLES)):
                if node == self._peers.node or node in self._peers.reachable():
                    return await self._host.ask(address, step, timeout_s=_STEP_S)
            cause = ""
        except AWAY as error:
            cause = f": {error.message}"
        except ReadOnly as error:  # clients would wait for a read-only node, or try another node
            remedy = f"See `jobctl node disk {name}`, free some space, and try again."
            raise TooLarge(with_node_names(self._state, error.message), remedy=remedy) from None
        # Clients wait for an unavailable node, which is worthwhile only in the middle of a push.
        away = (NodeUnreachable if isinstance(step, BeginPush | JoinSets) else Unavailable)(
            f"node {name} can't be reached{cause}",
            remedy="Check that its machine is awake and online, and try again to continue.",
        )
        if isinstance(away, NodeUnreachable):
            away.node = node
        raise away

    def _at(self, node: str, address: str) -> str:
        return address if node == self._peers.node else at_node(node, address)

    async def waits_of(self, job_id: str) -> dict[str, TreeWait]:
        """Return a job's wait for a dataset on each node. Unreachable nodes are left out."""

        async def ask(node: str) -> Any:
            with suppress(*AWAY):
                address = self._at(node, addresses.TREES)
                return await self._host.ask(address, FindTreeWait(job_id), timeout_s=READ_S)

        spec = self._state.get(keys.spec(job_id))
        if spec is None or not spec.record.datasets:
            return {}
        running = {entry.record.node for _, entry in self._state.scan(keys.attempts_of(job_id))}
        nodes = sorted(running & {self._peers.node, *self._peers.reachable()})
        waits = await asyncio.gather(*map(ask, nodes))
        return {node: wait for node, wait in zip(nodes, waits, strict=True) if wait is not None}

    async def join(self, by_task: dict[int, ArtifactRecord]) -> ArtifactRecord:
        """Put each task's artifacts into a numbered folder of one set. Raises Busy meanwhile.

        The set is on the node that has made the most bytes, or else on a holder of their copies.
        """
        records = by_task.values()
        check_size(sum(each.files for each in records), sum(each.size_bytes for each in records))
        made_bytes: Counter[str] = Counter()
        for each in records:
            holders = self._holders(each)
            made_bytes[each.node if each.node in holders else holders[0]] += each.size_bytes
        ((node, _),) = made_bytes.most_common(1)
        step = JoinSets({str(task): each.set for task, each in by_task.items()})
        made: PushChecked = await self.ask(node, step)
        if made.is_checking:
            raise Busy(
                f"node {name_of(self._state, node)} is still gathering the artifacts of the tasks",
                remedy="It continues meanwhile, so repeat the request.",
            )
        return ArtifactRecord(
            set=made.joined, files=made.files, size_bytes=made.size_bytes, node=node
        )

    def _holders(self, kept: ArtifactRecord) -> tuple[str, ...]:
        if holders := holders_of(self._state, kept.set):
            return holders
        raise NotFound(
            "the job's artifacts are lost, because no node of the cluster has them",
            remedy="Run the job again.",
        )

    async def name_artifacts(self, name: str, kept: ArtifactRecord) -> Dataset:
        """Create or replace a dataset with the artifacts of a job. Raises Conflict, NotFound."""
        now_ms = self._clock.now_ms()
        record = Dataset(kept.set, kept.files, kept.size_bytes, kept.node, now_ms, is_from_job=True)
        if not kept.files:
            raise NotFound(
                "the job's artifacts contain no files",
                remedy="Check the job's `artifacts` patterns, and run it again.",
            )

        def decide() -> Txn:
            self._holders(kept)
            return datasets.put(self._state, name, record)

        await self._writer.write(decide)
        return record

    async def delete(self, name: str) -> int:
        """Delete a dataset, and return the revision. Raises NotFound."""
        revision: int = await self._writer.write(
            lambda: datasets.delete(self._state, name, self._clock.now_ms()), frees=True
        )
        return revision
