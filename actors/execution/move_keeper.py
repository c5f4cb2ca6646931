"""The `/moves` actor: it tells other nodes about the saved state that this node is fetching."""

from __future__ import annotations

from typing import Final

import msgspec

from actors.execution.moves import Moves
from actors.runtime import Context, Effects, LoopActor, Reply, handles


class FindMoves(msgspec.Struct, frozen=True):
    """Answered with the MoveProgress of all tasks of a job."""

    job_id: str


class MoveProgress(msgspec.Struct, frozen=True):
    """`total_bytes` is 0 until the source has read the files once."""

    done_bytes: int
    total_bytes: int


MOVE_TYPES: Final = (FindMoves, MoveProgress)


class MoveKeeper(LoopActor):
    """One per node."""

    def __init__(self, moves: Moves) -> None:
        super().__init__()
        self._moves = moves

    @handles(FindMoves)
    def find(self, message: FindMoves, context: Context) -> Effects:
        """Report how far the moves of a job have got."""
        return [Reply(context.reply, self._progress(message.job_id))]

    def _progress(self, job_id: str) -> MoveProgress:
        found = [each for each in self._moves.fetches if each.move.job_id == job_id]
        return MoveProgress(sum(e.done_bytes for e in found), sum(e.total_bytes for e in found))
