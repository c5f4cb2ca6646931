"""The `/trees` actor: it unpacks datasets when they arrive, and deletes outdated trees."""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable
from functools import partial
from typing import ClassVar, Final

import msgspec

from actors import addresses
from actors.core.store.view import Change, View
from actors.errors import JobdError
from actors.execution.inputs.trees import Trees, TreeWait
from actors.files.keeper import RunFileTask
from actors.model import keys
from actors.model.job_files import FileSource
from actors.runtime import After, Context, Effect, Effects, Reply, Tell, handles
from actors.store.store_actor import StoreActor

_log: Final = logging.getLogger(__name__)
_SWEEP_EVERY_S: Final = 600.0


class FindTreeWait(msgspec.Struct, frozen=True):
    """Answered with a TreeWait if a job waits for a dataset on this node, or else with None."""

    job_id: str


TREE_TYPES: Final = (FindTreeWait, TreeWait)


class _Sweep(msgspec.Struct, frozen=True):
    pass


class TreeKeeper(StoreActor):
    """One per node. If it misses a change, the first job unpacks the dataset instead."""

    follows: ClassVar = ("dataset",)

    def __init__(self, view: View, node: str, trees: Trees) -> None:
        super().__init__(view)
        self._node = node
        self._trees = trees

    def rescan(self) -> Effects:
        """Plan the next sweep."""
        return [After(_SWEEP_EVERY_S, _Sweep(), key="sweep")]

    def changed(self, change: Change) -> Effects:
        """Unpack a dataset that this node has received, and stop unpacking its predecessor."""
        if not change.key.startswith(keys.DATASETS):
            return None
        entry = self.view.get(keys.dataset(name := keys.last(change.key)))
        if entry is None or entry.record.node != self._node:
            return [_task(change.key, self._trees.sweep)]
        source = FileSource(dataset=name, set=entry.record.set)
        return [_task(change.key, partial(self._trees.unpack, source))]

    def decide(self) -> Effects:
        """Do nothing, because trees have no records."""
        return None

    @handles(FindTreeWait)
    def find_wait(self, message: FindTreeWait, context: Context) -> Effects:
        """Say which dataset a job is waiting for."""
        return [Reply(context.reply, self._trees.wait_of(message.job_id))]

    @handles(_Sweep)
    def sweep(self, message: _Sweep, context: Context) -> Effects:
        """Delete the trees that were still in use when their datasets changed."""
        return [_task(self.address, self._trees.sweep), *(self.rescan() or ())]


def _task(name: str, work: Callable[[], Awaitable[None]]) -> Effect:
    async def run(_: object) -> None:
        try:
            await work()
        except JobdError as error:
            _log.warning("maintenance of %s failed, and will be tried again: %s", name, error)

    return Tell(addresses.FILES, RunFileTask(name, run))
