"""Build the status report of a consensus group."""

from __future__ import annotations

from typing import Final

from actors.core.consensus.group import GroupStatus
from actors.core.consensus.known_command import KnownCommand, Phase
from actors.core.consensus.learner import Learner
from actors.core.consensus.solo import Solo
from actors.core.consensus.tempo import Tempo
from actors.model.epoch import Epoch
from actors.model.reports import CommandPhase, PendingCommand

_PHASES: Final[dict[Phase, CommandPhase]] = {
    Phase.START: "announced",
    Phase.PAYLOAD: "received",
    Phase.PROPOSED: "proposed",
    Phase.RECOVERING: "recovering",
    Phase.COMMITTED: "committed",
}


def status_of(
    group: Solo | Tempo | Learner, epoch: Epoch, index: int, peers: dict[str, int], now_ms: int
) -> GroupStatus:
    """Return a group's status. `index` and `peers` count each node's executed commands."""
    if not isinstance(group, Tempo):
        lag = max([*peers.values(), index]) - index
        return GroupStatus(role=group.role, epoch=epoch, index=index, lag=lag, peers=peers)
    oldest = min((c.born_ms for c in group.replica.known.values()), default=now_ms)
    return GroupStatus(
        role=group.role,
        epoch=epoch,
        index=index,
        fast=group.rounds.fast,
        slow=group.rounds.slow,
        recovered=group.rounds.recovered,
        lag=max([len(group.replica.known), *(at - index for at in peers.values())]),
        unstable_ms=now_ms - oldest,
        peers=peers,
    )


def pending_of(group: Solo | Tempo | Learner, epoch: Epoch, now_ms: int) -> list[PendingCommand]:
    """Return the commands that a voter of a cluster knows and has not executed, oldest first."""
    known = group.replica.known.values() if isinstance(group, Tempo) else ()
    return [_pending(each, epoch, now_ms) for each in sorted(known, key=lambda each: each.born_ms)]


def _pending(command: KnownCommand, epoch: Epoch, now_ms: int) -> PendingCommand:
    phase, acks = _PHASES[command.phase], set(command.acks or ())
    if command.accepting is not None:
        phase, acks = "accepting", command.accepting.acks
    elif command.recovering is not None:
        phase, acks = "recovering", set(command.recovering.acks)
    return PendingCommand(
        id=".".join(map(str, command.id)),
        coordinator=epoch.node_of(command.id[0]),
        phase=phase,
        ballot=command.ballot,
        acknowledged_by=tuple(map(epoch.node_of, sorted(acks))),
        age_s=(now_ms - command.born_ms) / 1000,
    )
