"""The `/files` actor: it runs the upkeep of file sets, and serves other actors and other nodes.

Each request runs in its own task, so a long transfer delays nothing else.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Iterator
from typing import ClassVar, Final, get_args

import msgspec

from actors.core.cluster.peers import Peers
from actors.core.store.view import Change, View
from actors.errors import Cancelled, JobdError
from actors.files.messages import AskFileRoom, CopySet, ReadChunks, TakeSet
from actors.files.node_files import NodeFiles
from actors.files.pushes import Pushes, PushStep
from actors.files.upkeep import Upkeep
from actors.model import keys
from actors.runtime import Context, Effect, Effects, LoopHost, ReplyTo, handles
from actors.store.store_actor import StoreActor

_log: Final = logging.getLogger(__name__)
_STAY_AWAKE_EVERY_S: Final = 10.0


class RunFileTask(msgspec.Struct, frozen=True):
    """Answered with the result of `work`.

    It cancels earlier tasks that have the same name, and starts once they have stopped using the
    disk. Their asks fail with Cancelled.
    """

    name: str
    work: Callable[[NodeFiles], Awaitable[object]]


class FileKeeper(StoreActor):
    """One per node. `stay_awake` is called regularly while chunks leave or a dataset arrives."""

    follows: ClassVar = ("fileset", "node", "session")
    mailbox_limit = 10_000

    def __init__(
        self,
        host: LoopHost,
        view: View,
        peers: Peers,
        files: NodeFiles,
        stay_awake: Callable[[], None] = lambda: None,
    ) -> None:
        super().__init__(view)
        self._host = host
        self._files = files
        self._stay_awake = stay_awake
        self._next_call_s = 0.0
        self._upkeep = Upkeep(host, view, peers, files, stay_awake)
        self._pushes = Pushes(view, peers.node, files, host.clock)
        self._tasks: set[asyncio.Task[object]] = set()
        self._named: dict[str, set[asyncio.Task[object]]] = {}

    def rescan(self) -> Effects:
        """Have all sets checked."""
        self._upkeep.look_at_all()
        return None

    def changed(self, change: Change) -> Effects:
        """Have a changed set checked, or all sets if a node has changed."""
        if change.key.startswith(keys.FILE_SETS):
            self._upkeep.look_at(keys.last(change.key))
        elif change.key.startswith((keys.NODES, keys.SESSIONS)):
            self._upkeep.look_at_all()
        return None

    def decide(self) -> Effects:
        """Do nothing: the upkeep submits its own transactions."""
        return None

    def on_start(self) -> Iterator[Effect]:
        """Start the upkeep, then follow the change feed."""
        self._tasks.add(self._host.beside(self._upkeep.run()))
        return super().on_start()

    def on_stop(self) -> None:
        """Cancel all tasks."""
        for task in self._tasks:
            task.cancel()

    @handles(RunFileTask)
    def run_task(self, message: RunFileTask, context: Context) -> Effects:
        """Start a task, after its predecessors of the same name have stopped."""
        named = self._named.setdefault(message.name, set())
        earlier = set(named)
        for task in earlier:
            task.cancel()

        async def work() -> object:
            if earlier:
                await asyncio.wait(earlier)
            return await message.work(self._files)

        def forget(task: asyncio.Task[object]) -> None:
            named.remove(task)
            if not named:
                del self._named[message.name]

        task = self._answer(work, context.reply)
        named.add(task)
        task.add_done_callback(forget)
        return None

    @handles(ReadChunks)
    def read_chunks(self, message: ReadChunks, context: Context) -> Effects:
        """Send chunks to another node."""
        self._keep_awake()
        self._answer(lambda: self._files.serve(message), context.reply)
        return None

    @handles(*get_args(PushStep))
    def push(self, message: PushStep, context: Context) -> Effects:
        """Receive a part of a dataset."""
        self._keep_awake()
        self._answer(lambda: self._pushes.answer(message), context.reply)
        return None

    def _keep_awake(self) -> None:
        if (now_s := self.clock.monotonic_s()) >= self._next_call_s:
            self._next_call_s = now_s + _STAY_AWAKE_EVERY_S
            self._stay_awake()

    @handles(CopySet)
    def copy_set(self, message: CopySet, context: Context) -> Effects:
        """Fetch and hold a set for the node that received it."""
        self._answer(lambda: self._files.copy(message.digest), context.reply)
        return None

    @handles(TakeSet)
    def take_set(self, message: TakeSet, context: Context) -> Effects:
        """Fetch and hold a set of a node that is being evacuated."""
        self._answer(lambda: self._files.take_over(message.digest), context.reply)
        return None

    @handles(AskFileRoom)
    def tell_room(self, message: AskFileRoom, context: Context) -> Effects:
        """Tell an evacuation how many more files fit."""
        self._answer(self._files.room, context.reply)
        return None

    def _answer(
        self, work: Callable[[], Awaitable[object]], reply: ReplyTo | None
    ) -> asyncio.Task[object]:
        async def run() -> object:
            return await work()

        def answer(task: asyncio.Task[object]) -> None:
            self._tasks.discard(task)
            error = Cancelled("the task was cancelled") if task.cancelled() else task.exception()
            if error is not None and not isinstance(error, JobdError):
                _log.error("a file operation failed unexpectedly", exc_info=error)
                error = JobdError(f"a file operation failed unexpectedly: {error!r}")
            if reply is not None and error is not None:
                reply.fail(error)
            elif reply is not None:
                reply.set(task.result())

        task = asyncio.ensure_future(run())
        self._tasks.add(task)
        task.add_done_callback(answer)
        return task
