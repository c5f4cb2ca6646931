"""The `/moves` actor: it fetches folders for an evacuation, and reports on transfers."""

from __future__ import annotations

from itertools import count
from typing import Final

import msgspec

from actors import addresses
from actors.core.job.files.moves import Move
from actors.execution.moving.moves import Moves
from actors.execution.results.outbox_sender import AskSending, SendingState
from actors.files.keeper import RunFileTask
from actors.files.messages import SetCopied
from actors.files.node_files import NodeFiles
from actors.files.transfers import Transfer
from actors.runtime import Context, Effects, LoopActor, PassOn, Reply, handles


class FindMoves(msgspec.Struct, frozen=True):
    """Answered with the MoveProgress of all tasks of a job."""

    job_id: str


class MoveProgress(msgspec.Struct, frozen=True):
    """`total_bytes` is 0 until the source has read the files once."""

    done_bytes: int
    total_bytes: int
    is_under_way: bool = False


class TakeState(msgspec.Struct, frozen=True):
    """Fetch a saved state that no attempt is using. Answered like CopySet."""

    move: Move


class TakeFolder(msgspec.Struct, frozen=True):
    """Copy the folder of an attempt from a node. Answered like CopySet."""

    source: str
    attempt: str


MOVE_TYPES: Final = (AskSending, FindMoves, MoveProgress, SendingState, TakeFolder, TakeState)
_ANSWER_S: Final = 2.0
_TASKS: Final = count()  # a task would cancel another task of the same name


class MoveKeeper(LoopActor):
    """One per node."""

    def __init__(self, moves: Moves) -> None:
        super().__init__()
        self._moves = moves

    @handles(FindMoves)
    def find(self, message: FindMoves, context: Context) -> Effects:
        """Report how far the moves of a job have got."""
        return [Reply(context.reply, self._progress(message.job_id))]

    @handles(AskSending)
    def ask(self, message: AskSending, context: Context) -> Effects:
        """Report on the files that other nodes are fetching from this node."""
        return [Reply(context.reply, SendingState(self._moves.sent_bytes))]

    @handles(TakeState, TakeFolder)
    def take(self, message: TakeState | TakeFolder, context: Context) -> Effects:
        """Start or join a transfer."""

        async def transfer(_: Transfer) -> None:
            if isinstance(message, TakeState):
                await self._moves.fetch(message.move)
            else:
                await self._moves.copy_folder(message.source, message.attempt)

        async def advance(files: NodeFiles) -> SetCopied:
            going = await files.fetches.advance(repr(message), transfer, _ANSWER_S)
            return SetCopied(going.task.done(), going.done_bytes)

        return [PassOn(addresses.FILES, RunFileTask(f"{self.address}/{next(_TASKS)}", advance))]

    def _progress(self, job_id: str) -> MoveProgress:
        found = [each for each in self._moves.fetches if each.move.job_id == job_id]
        done_bytes = sum(fetch.done_bytes for fetch in found)
        total_bytes = sum(fetch.total_bytes for fetch in found)
        return MoveProgress(done_bytes, total_bytes, is_under_way=bool(found))
