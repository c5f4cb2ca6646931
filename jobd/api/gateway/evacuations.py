"""List the data that only one node has, and have other nodes fetch it.

An evacuation is a task of the node that got the request, and stores nothing. Only the list says
whether data is safe, so an interrupted evacuation can simply be repeated.

Results go to the node with the most room. An original goes even if another node has a cache.
Folders go last, because they only get what the file sets leave of a node's share for files.

After a restore, the folders of jobs that the backup didn't contain are neither copied nor listed.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Iterator, Sequence
from contextlib import suppress
from itertools import islice
from typing import Any, Final

import msgspec

from actors import addresses, limits
from actors.core.cluster.node_names import name_of
from actors.core.cluster.node_state import is_draining, running_on
from actors.core.cluster.peers import Peers
from actors.core.files.holders import awaits_copy
from actors.core.files.originals import makers_of
from actors.core.files.references import holders_of
from actors.core.job.display.display_name import named
from actors.core.job.files.checkpoint_wait import way_out
from actors.core.job.files.copies import copies_of
from actors.core.job.files.moves import (
    earlier_move,
    is_current,
    move_of,
    why_immovable,
    workspace_move,
)
from actors.core.job.files.workspace import workspace_of
from actors.core.job.work import load_job
from actors.core.retention.room import DeletionRules
from actors.core.retention.sole_copies import (
    SoleCopy,
    by_room,
    hand_over,
    may_have_folder,
    of_set,
    of_task,
    of_workspace,
    takers,
    to_evacuate,
    why_unfit,
)
from actors.core.store.txn import Txn
from actors.core.store.view import View
from actors.errors import JobdError
from actors.execution.folder_service.remote import NO_TAKER, JobFolders
from actors.execution.moving.move_keeper import TakeFolder, TakeState
from actors.execution.results.outbox_sender import AskSending, SendingState
from actors.files.messages import AskFileRoom, CopySet, TakeSet
from actors.model import keys
from actors.model.job import TERMINAL
from actors.runtime import LoopHost
from jobd.api.gateway.writer import Writer
from jobd.api.views.node_views import MovedWorkspaceView, SoleCopies, SoleCopyView

_PAGE: Final = 100  # records between two turns of the loop
_LOOK_S: Final = 0.5
_TEXTS: Final = {
    "artifacts": "the artifacts of {job}",
    "output": "the output of {job}",
    "dataset": "the dataset {name}",
    "files": "the file set {digest}",
    "checkpoint": "the saved state of {job}",
    "abandoned": "the earlier saved state of {job}",
    "folder": "the files that attempt {n} of {job} wrote",
    "workspace": "the workspace {name}",
    "logs": "logs and large outputs of jobs",
}
_LOGS_STAY: Final = (
    "only a worker that is up copies them; save those that you need with `jobctl job logs`"
)
_MOVE_BY_RUN: Final = "to move it anyway, run `jobctl run --workspace DIR --node NODE -- true`"


class Evacuations:
    """One per node."""

    def __init__(
        self, host: LoopHost, view: View, peers: Peers, folders: JobFolders, writer: Writer
    ) -> None:
        self._writer = writer
        self._host = host
        self._view = view
        self._peers = peers
        self._folders = folders
        self._tasks: dict[str, asyncio.Task[None]] = {}
        self._problems: dict[str, dict[SoleCopy, str]] = {}  # of each node's last evacuation
        self._workspaces: dict[str, set[str]] = {}  # that each node's last evacuation has found

    # -- listing

    async def report(self, node: str) -> SoleCopies:
        """Return the data that only a node has."""
        is_evacuating, problems = self._is_evacuating(node), self._problems.get(node, {})
        items = await self._find(node, with_originals=is_evacuating or self._has_failed(node))
        views = [
            self._shown(each, self._is_on_its_way(node, each), problems.get(each))
            for each in items[: limits.LIST_ITEMS - 1]
        ]
        omitted, logs, files = len(items) - len(views), SendingState(0), SendingState(0)
        has_answered = False
        if self._folders.may_keep(node):
            with suppress(JobdError):
                logs = await self._folders.ask(node, AskSending(), addresses.OUTBOX_SENDER)
                files = await self._folders.ask(node, AskSending(), addresses.MOVES)
                has_answered = True
        if logs.has_more or node in self._peers.voters():
            problem = None if logs.has_more else _LOGS_STAY
            views.append(self._shown(SoleCopy("logs"), logs.has_more, problem))
        progress = logs.progress + files.progress if has_answered else None
        stranded, moved = await self._stranded(node), list(self._moved(node))
        return SoleCopies(views, omitted, is_evacuating, progress, stranded, moved)

    def _moved(self, node: str) -> Iterator[MovedWorkspaceView]:
        for id_ in sorted(self._workspaces.get(node, ())):
            workspace = workspace_of(self._view, id_)
            if workspace is not None and workspace.node != node:
                yield MovedWorkspaceView(
                    id=id_,
                    description=self._description(SoleCopy("workspace", id_)),
                    size_bytes=workspace.size_bytes or None,
                    node=name_of(self._view, workspace.node),
                    problem=why_unfit(self._view, id_, workspace.node) or None,
                )

    async def _stranded(self, node: str) -> dict[str, str]:
        found: dict[str, str] = {}
        async for job_id, job in self._scan(keys.JOBS):
            work = load_job(self._view, job_id) if job.state not in TERMINAL else None
            if work and (other := way_out(self._view, node, work.spec)) is not None:
                found[job_id] = other
            if len(found) == limits.LIST_ITEMS:
                break
        return found

    def _shown(self, item: SoleCopy, is_copying: bool, problem: str | None) -> SoleCopyView:
        name, size_bytes = item.name or None, item.size_bytes or None
        moves = item.kind == "workspace"
        kind = "folder" if moves else item.kind  # clients know only those
        text = self._description(item)
        return SoleCopyView(kind, name, text, size_bytes, is_copying, problem, moves)

    def _description(self, item: SoleCopy) -> str:
        job = named(self._view, item.name) + (f", task {item.task}" if item.task else "")
        text = _TEXTS["output" if item.is_output else item.kind].format(job=job, **item._asdict())
        entry = self._view.get(keys.job(item.name)) if item.kind == "checkpoint" else None
        if entry is not None and copies_of(self._view, item.name, entry.record).kept:
            text = f"the changes to {text} since its last copy"
        if item.kind == "workspace" and (workspace := workspace_of(self._view, item.name)):
            text += f" of {workspace.folder}" if workspace.folder else ""
        return text

    def _is_on_its_way(self, node: str, item: SoleCopy) -> bool:
        if item.digest:
            return awaits_copy(self._view, item.digest, node, self._peers.voters())
        move = move_of(self._view, item.name, item.task)
        return item.kind == "checkpoint" and move is not None and move.is_awaited

    async def _find(self, node: str, *, with_originals: bool) -> list[SoleCopy]:
        view, now_ms = self._view, self._host.clock.now_ms()
        items: list[SoleCopy] = []
        async for job_id, job in self._scan(keys.JOBS):
            for index in range(job.tasks if job.started_ms or job.resumes else 0):
                items += of_task(view, node, job_id, index, now_ms)
                if index % _PAGE == _PAGE - 1:
                    await asyncio.sleep(0)
        async for workspace_id, _ in self._scan(keys.WORKSPACES):
            items += of_workspace(view, node, workspace_id)
        async for digest, _ in self._scan(keys.FILE_SETS):
            items += (to_evacuate if with_originals else of_set)(view, node, digest)
        # Aged artifacts come last, so that they take only the room that the rest has left.
        rules = DeletionRules(view, node, now_ms)
        items.sort(key=lambda item: item.kind == "artifacts" and rules.is_aged(item.digest))
        return [e for e in items if e.kind != "folder" or await self._has_alone(node, e, now_ms)]

    async def _scan(self, prefix: Any) -> AsyncIterator[tuple[str, Any]]:
        after = ""
        while page := list(islice(self._view.scan(prefix, after), _PAGE)):
            for key, entry in page:
                yield keys.last(key), entry.record
            after = page[-1][0]
            await asyncio.sleep(0)

    async def _has_alone(self, node: str, item: SoleCopy, now_ms: int) -> bool:
        attempt = keys.attempt(item.name, item.task, item.n)
        found, away = await self._folders.find(item.name, {node, *self._folders.staying()})
        holders = {holder for folder, holder in found if folder.attempt == attempt}
        if node in away and may_have_folder(self._view, node, item, now_ms):
            holders.add(node)
        return holders == {node}

    # -- copying

    def start(self, node: str) -> None:
        """Evacuate a drained node in the background, unless that is under way."""
        if not self._is_evacuating(node):
            self._problems[node], self._workspaces[node] = {}, set()
            self._tasks[node] = self._host.beside(self._evacuate(node))

    def _is_evacuating(self, node: str) -> bool:
        return node in self._tasks and not self._tasks[node].done()

    def _has_failed(self, node: str) -> bool:
        return bool(self._problems.get(node)) and is_draining(self._view, node)

    async def _evacuate(self, node: str) -> None:
        view, problems = self._view, self._problems[node]
        while is_draining(view, node):
            is_idle = not running_on(view, node)
            found = await self._find(node, with_originals=True)
            self._workspaces[node].update(e.name for e in found if e.kind == "workspace")
            items = [item for item in found if item not in problems]
            items.sort(key=lambda item: not item.digest)
            if is_idle and not items:
                return
            for item in items if is_idle else ():
                if not is_draining(view, node):
                    return
                is_fetched = not item.digest and self._is_on_its_way(node, item)  # by its job
                if not is_fetched and (problem := await self._copy(node, item)):
                    problems[item] = problem
            await asyncio.sleep(_LOOK_S)

    async def _copy(self, node: str, item: SoleCopy) -> str:
        """Have another node fetch an item. Return why no node could, or "" to look again."""
        view, actor = self._view, addresses.FILES if item.digest else addresses.MOVES
        if node != self._peers.node and node not in self._peers.reachable():
            return f"node {name_of(view, node)} can't be reached"
        if item.digest and makers_of(view, item.digest):
            return await self._move_original(node, item)
        if isinstance(request := self._request(node, item), str):
            return request
        able = takers(view, item, await self._staying(node, item), self._peers.voters())
        problem = await self._folders.offer(able, request, actor)
        if isinstance(request, TakeState) and not is_current(view, request.move):
            return ""
        if problem and able and item.kind == "workspace":
            return f"{problem}; {_MOVE_BY_RUN}"
        return problem

    async def _move_original(self, node: str, item: SoleCopy) -> str:
        """Give artifacts to the node with the most room. Return why no node took them, or ""."""
        problems = []
        earlier = holders_of(self._view, item.digest)
        for taker in await self._staying(node, item):
            problem = await self._folders.offer([taker], TakeSet(item.digest), addresses.FILES)
            if not problem:
                return await self._hand_over(item.digest, taker, earlier)
            problems.append(problem)
        return "; ".join(problems) or NO_TAKER

    async def _staying(self, node: str, item: SoleCopy) -> list[str]:
        """Return the other nodes, the most room first. Those that can't tell are last."""
        staying, rooms = self._folders.staying() - {node}, {}
        for other in staying:
            with suppress(JobdError):  # it is still offered the data, and then says what is wrong
                room = await self._folders.ask(other, AskFileRoom(), addresses.FILES)
                rooms[other] = room.size_bytes
        return [*by_room(self._view, item, rooms), *sorted(staying.difference(rooms))]

    async def _hand_over(self, digest: str, taker: str, earlier: Sequence[str]) -> str:
        view = self._view

        def decide() -> Txn | int:
            now_ms = self._host.clock.now_ms()
            return hand_over(view, digest, taker, earlier, now_ms) or view.revision

        try:
            await self._writer.barrier()  # this node's view may not show the taker's copy yet
            await self._writer.write(decide, frees=True)
        except JobdError as error:
            return error.message
        return ""

    def _request(self, node: str, item: SoleCopy) -> msgspec.Struct | str:
        """Return the message for a taker, or why there is none."""
        if item.digest:
            return CopySet(item.digest)
        if item.kind == "workspace":
            resting = workspace_move(self._view, item.name)
            return TakeState(resting) if resting and resting.source == node else ""
        if item.kind == "folder":
            return TakeFolder(node, keys.attempt(item.name, item.task, item.n))
        work, move = load_job(self._view, item.name), move_of(self._view, item.name, item.task)
        if item.kind == "abandoned":
            move = earlier_move(self._view, item.name, item.task, node)
        if work is None or move is None:
            return "its task has yet to be queued" if item.kind == "checkpoint" else ""
        return why_immovable(work.spec) or (TakeState(move) if move.source == node else "")
