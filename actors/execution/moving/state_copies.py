"""Copy the saved state of a running attempt to another node (`actors/core/job/files/copies.py`).

A draft goes into this node's chunk store, so the job may save again during a slow upload. A pool
chooses the moments itself, and sends its copies to the job folder. They then stay in that store.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine, Iterator
from contextlib import contextmanager, suppress
from typing import Any, Final, NamedTuple, Protocol

from actors import addresses
from actors.core.cluster.node_names import with_node_names
from actors.core.cluster.peers import Peers
from actors.core.files.kept import Selection
from actors.core.files.references import holders_of
from actors.core.files.saved_state import EarlierCopy
from actors.core.files.settling import Cut, Stamps
from actors.core.files.work_port import Check, CopyReport
from actors.core.job.files.copies import copy_every_ms, copy_of, last_copy, record_copy
from actors.core.job.files.moves import awaited_by
from actors.core.job.kept_files.folder_dates import job_folder_of
from actors.core.store.txn import Committed
from actors.errors import JobdError
from actors.execution.folder_service.kept import Membership
from actors.execution.folder_service.remote import JobFolders
from actors.execution.results.run_log import CopyRunningLog
from actors.files.messages import CopySet
from actors.files.node_files import NodeFiles
from actors.files.threads import Worker
from actors.files.transfers import together
from actors.folders.packing import Packed, Store
from actors.model.checkpoint import StateCopy
from actors.model.spec import JobSpec
from actors.runtime import Clock

_AGAIN_S: Final = 0.2
_LOOKS: Final = 30  # for a pool's report, between two of its copies
_MISSED: Final = 3  # copies in a row that the next copy replaces before they are stored
_TOO_OFTEN: Final = (
    "its node has the latest save, but can't keep it as a copy before the next save arrives; "
    "raise `checkpoint.copy_every`"
)


class LiveFolders(Protocol):
    """The job folders of running attempts. Methods block, and raise JobdError."""

    def stamps(self, folder: str, check: Check) -> Stamps:
        """Return the size and the time of each file in a job folder."""

    def snapshot(
        self,
        selection: Selection,
        cut: Cut,
        earlier: EarlierCopy | None,
        store: Store,
        check: Check,
    ) -> Packed:
        """Store the saved state of a running job, in the form in which it moves."""

    def report(self, folder: str) -> CopyReport | None:
        """Return the latest report on the copies that a pool sends to a job folder."""


class StateCopies(NamedTuple):
    """One per node. `regularly` chooses the moments between a job's saves."""

    regularly: Callable[[LiveState, float], Coroutine[Any, Any, None]]
    folders: LiveFolders
    others: JobFolders
    membership: Membership
    peers: Peers
    clock: Clock

    async def run(self, attempt: str, spec: JobSpec, files: NodeFiles) -> None:
        """Keep copying until this is cancelled."""
        state = LiveState(self, attempt, spec, files)
        every_s = copy_every_ms(spec) / 1000
        on_a_node = self.regularly, LiveState.send_log
        tasks = (LiveState.follow_pool,) if spec.placement.pool else on_a_node
        await together((*(task(state, every_s) for task in tasks), state.record_notes()))


class LiveState:
    """Implements `RunningState`."""

    def __init__(self, parts: StateCopies, attempt: str, spec: JobSpec, files: NodeFiles) -> None:
        self._parts, self._attempt, self._files = parts, attempt, files
        self._node, self._view, _, self._submit = parts.membership
        self._folder = job_folder_of(self._view, attempt)
        self._selection = Selection(self._folder, tuple(each.folder for each in spec.datasets))
        self._stamps: Stamps = {}
        self._draft: StateCopy | None = None
        self._notes: asyncio.Queue[str] = asyncio.Queue()

    def note(self, text: str) -> None:
        """Say why the latest save has no copy."""
        self._notes.put_nowait(text)

    @contextmanager
    def _failing(self) -> Iterator[None]:
        try:
            yield
        except JobdError as error:
            raise OSError(with_node_names(self._view, error.message)) from error

    async def look(self) -> Stamps:
        """Return the size and the time of each file."""
        if self._view.get(self._attempt) is None or awaited_by(self._view, self._attempt):
            return self._stamps
        with self._failing():
            self._stamps = await self._files.threads.run_long(
                "disk", lambda worker: self._parts.folders.stamps(self._folder, worker.check)
            )
        return self._stamps

    async def draft(self, cut: Cut) -> None:
        """Make a copy on this node."""
        await self._drop_draft()
        if not self._takers():
            raise OSError("the cluster has no other node that is up and not drained")
        earlier = last_copy(self._view, self._attempt) if cut.held else ""
        self._draft = await self._take(self._parts.clock.now_ms(), cut, earlier)

    async def _take(self, taken_ms: int, cut: Cut, earlier: str = "") -> StateCopy:
        async def read(digest: str) -> bytes:
            return b"".join([data async for data in self._files.read(earlier, [digest])])

        def make(store: Store, worker: Worker) -> Packed:
            copy = EarlierCopy(entries, lambda each: worker.call(read(each))) if earlier else None
            return self._parts.folders.snapshot(self._selection, cut, copy, store, worker.check)

        with self._failing():
            entries = await self._files.entries(earlier) if earlier else []
            digest = (await self._files.take_from("disk", make)).summary.digest
        return await self._files.threads.run(copy_of, digest, taken_ms, cut.taken, cut.busy)

    async def keep(self) -> None:
        """Have another node fetch the draft, and record it."""
        assert self._draft is not None, "a draft comes first"
        digest = self._draft.set
        await self._send_log()
        with self._failing(), self._files.using(digest):
            problem = await self._parts.others.offer(
                self._takers(), CopySet(digest), addresses.FILES
            )
            if not problem:
                await self._record(self._draft)
        await self._drop_draft()  # so the other node has the last copy, and can't evict it
        if problem:
            raise OSError(problem)

    async def send_log(self, every_s: float) -> None:
        """Send the new lines of the log to a voter in each interval, until this is cancelled."""
        while True:
            await asyncio.sleep(every_s)
            await self._send_log()

    async def _send_log(self) -> None:
        has_voter = any(voter != self._node for voter in self._parts.peers.voters())
        if has_voter:
            with suppress(JobdError):  # the next copy tries again
                asked = CopyRunningLog(self._attempt)
                await self._parts.others.ask(self._node, asked, addresses.RUN_LOG)

    async def follow_pool(self, every_s: float) -> None:
        """Record each copy that a pool sends, or why it sends none, until this is cancelled."""
        seen, missed = None, 0
        while True:
            await asyncio.sleep(every_s / _LOOKS)
            if (report := await self._report()) is not None and report != seen:
                problem = report.problem or await self._keep_arrived(report)
                missed = missed + 1 if problem is None else 0
                if problem or missed == _MISSED:
                    self.note(problem or _TOO_OFTEN)
                seen = report

    async def _report(self) -> CopyReport | None:
        report = await self._files.threads.run(self._parts.folders.report, self._folder)
        return report if report is not None and report.attempt == self._attempt else None

    async def _keep_arrived(self, report: CopyReport) -> str | None:
        """Record the job folder. Return why that failed, "", or None if it was replaced first."""
        try:
            self._draft = await self._take(report.at_ms, Cut(await self.look(), busy=report.busy))
            if await self._report() == report:
                with self._failing(), self._files.using(self._draft.set):
                    await self._record(self._draft)
                self._draft = None
                return ""
        except OSError as error:
            if await self._report() == report:
                return f"its node has the latest save, but can't keep it as a copy: {error}"
        finally:
            await self._drop_draft()
        return None

    def _takers(self) -> list[str]:
        voters, nodes = self._parts.peers.voters(), self._parts.others.staying() - {self._node}
        return sorted(nodes, key=lambda node: (node not in voters, node))

    async def _drop_draft(self) -> None:
        draft, self._draft = self._draft, None
        if draft is not None and self._node in holders_of(self._view, draft.set):
            with suppress(JobdError):  # it then goes when the node needs room
                await self._files.holdings.release(draft.set, "room")

    async def _record(self, outcome: StateCopy | str) -> None:
        while txn := record_copy(self._view, self._attempt, outcome, self._parts.clock.now_ms()):
            if not txn.ops or isinstance(await self._submit(txn), Committed):
                return
            await asyncio.sleep(_AGAIN_S)

    async def record_notes(self) -> None:
        """Store each reason for a missing copy."""
        while True:
            with suppress(JobdError):  # the age of the last copy still shows that it is missing
                await self._record(await self._notes.get())
