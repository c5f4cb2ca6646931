"""Judge whether the obstacles that the planner has found outlast the `wait` of a server's request.

Nobody knows when a job will end. A job is expected to run as long again as it has run, and for
at least `_LONG_JOB_MS` if it has a checkpoint, but not beyond its timeout.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

from msgspec.structs import replace

from actors.core.gpu.admission import CardRoom
from actors.core.job.work import Work
from actors.core.placement import NodeRoom, fits
from actors.core.scheduling.plan_reasons import Prospect
from actors.core.scheduling.planner import Plan, Refusal
from actors.model.gpu import Card

NO_CHANCE: Final = "no_chance"
_LONG_JOB_MS: Final = 600_000
_GAME_SHARE: Final = 0.1  # of a GPU's memory; with less, the game has ended
_TOLD: Final = 3


def no_chance(prospects: Sequence[Prospect], now_ms: int) -> list[dict[str, Any]]:
    """Return a reason that names no jobs, if a server's job won't start in time on any node."""
    causes = [_lasting_cause(each, now_ms) for each in prospects]
    if not causes or not all(causes):
        return []
    return [{"code": NO_CHANCE, "message": "; ".join(causes[:_TOLD])}]


def _lasting_cause(prospect: Prospect, now_ms: int) -> str:
    node, answer = prospect
    if isinstance(answer, Plan) or answer.cause != "room":
        return ""
    server, spec = answer.asker.work, answer.asker.spec
    name = node.room.capacity.name or node.room.node

    def has_room(room: NodeRoom, *, after_games: bool = False) -> bool:
        cards = [_at_best(each) for each in room.cards if after_games or not _is_played(each.card)]
        return fits(spec, room._replace(cards=tuple(cards)))

    if not has_room(empty := node.soon(node.tenants), after_games=True):
        return ""  # the obstacle is of another kind
    if not has_room(empty):
        return f"another program is using the GPU of node {name}"
    gone = [
        key
        for key, work, _ in node.tenants.values()
        if key not in answer.refusals or not _stays(work, answer.refusals[key], server, now_ms)
    ]
    loans = [e for e in node.loans_against(server) if _stays(e.lender, "job", server, now_ms)]
    if not has_room(node.beside(node.soon(gone), loans, gone, ())):
        return f"node {name} is occupied by long-running work that the server may not interrupt"
    return ""


def _at_best(room: CardRoom) -> CardRoom:
    """Return a GPU's room without the use of other programs, which may end at any moment."""
    card = replace(room.card, state="ok", foreign_bytes=0, over_bytes=0)
    return room._replace(card=card, free_bytes=card.memory_bytes - room.granted_bytes)


def _is_played(card: Card) -> bool:
    return card.state == "yielding" and card.foreign_bytes >= card.memory_bytes * _GAME_SHARE


def _stays(work: Work, refusal: Refusal, server: Work, now_ms: int) -> bool:
    """Return whether work is expected to hold its room for longer than a request waits."""
    assert server.spec.server is not None, "it is a server's job"
    started_ms = work.record.since_ms if work.record.state == "running" else now_ms
    if work.spec.server is not None:
        left_ms = 0 if refusal == "busy" else work.spec.server.source.idle_ms
    else:
        ran_ms = server.job.submitted_ms - started_ms  # so that waiting doesn't change the verdict
        left_ms = max(ran_ms, _LONG_JOB_MS if work.spec.checkpoint is not None else 0)
    if work.timeout_ms:
        left_ms = min(left_ms, started_ms + work.timeout_ms - now_ms)
    return left_ms > server.spec.server.source.wait_ms
