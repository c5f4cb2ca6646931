"""Build the cluster's status as one node sees it: the consensus epoch and each member's state."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from actors.core.cluster.heartbeat import CLOCK_SKEW
from actors.core.consensus.group import GroupStatus
from actors.core.consensus.quorums import Quorums
from jobd.api.gateway.node_view import OUTDATED
from jobd.api.views.cluster_views import ClusterView, ConsensusView, Member, QuorumView
from jobd.api.views.node_views import NodeView

_TWO: Final = "with two voters, neither may fail: add a third"


def executed_by(status: GroupStatus, nodes: Sequence[NodeView], node: str) -> dict[str, int]:
    """Return how many commands each node has executed, as far as `node` knows.

    A voter says so with what it sends, a learner only to whom it asks: the rest know its heartbeat.
    """
    executed = {each.id: max(status.peers.get(each.id, 0), each.executed) for each in nodes}
    executed[node] = status.index
    return executed


def cluster_view(
    status: GroupStatus,
    nodes: Sequence[NodeView],
    *,
    node: str,
    alive: frozenset[str],
    leader: str,
    reachable: bool,
    isolated_ms: int,
    level: int,
    revision: int,
) -> ClusterView:
    """Return the cluster as this node sees it now."""
    epoch = status.epoch
    quorums = Quorums.of(len(epoch.members), epoch.quorum_size)
    executed = executed_by(status, nodes, node)
    furthest = max(executed.values())
    addresses = {member.node: member.address for member in epoch.members}
    silent = len(addresses.keys() - alive - {node})
    members = [
        Member(
            id=each.id,
            name=each.name,
            role=each.role,
            state=each.state,
            alive=each.id in alive,
            address=addresses.get(each.id) or each.addresses.get("cluster", ""),
            version=each.version,
            heard_ms=each.heard_ms,
            executed=executed[each.id],
            lag=furthest - executed[each.id],
        )
        for each in nodes
        if each.role == "voter" or each.state == "up"
    ]
    return ClusterView(
        mode="solo" if status.role == "solo" else "cluster",
        cluster=epoch.cluster,
        epoch=epoch.number,
        node=node,
        leader=leader,
        quorum=epoch.quorum_size,
        quorums=_quorums(quorums, silent),
        reachable=reachable,
        isolated_ms=isolated_ms,
        level=level,
        consensus=_consensus(status),
        members=members,
        warning="; ".join(_warnings(quorums, silent, nodes)),
        revision=revision,
    )


def _warnings(quorums: Quorums, silent: int, nodes: Sequence[NodeView]) -> Iterator[str]:
    if silent:
        yield _silent_voters(quorums, silent)
    if quorums.n == 2:
        yield _TWO
    for node in nodes:
        if any(condition.type == CLOCK_SKEW for condition in node.conditions):
            yield f"the clock of {node.name} is wrong: synchronize it"
        yield from (each.message for each in node.conditions if each.type == OUTDATED)


def _silent_voters(quorums: Quorums, silent: int) -> str:
    fact = f"{silent} of {quorums.n} voters {'is' if silent == 1 else 'are'} not responding"
    if silent > quorums.f:
        return f"{fact}, which is more than the cluster tolerates"
    if silent == quorums.f:
        return f"{fact}, so the cluster cannot tolerate another failure"
    return fact


def _quorums(quorums: Quorums, silent: int) -> QuorumView:
    return QuorumView(
        voters=quorums.n,
        tolerates=quorums.f,
        tolerates_now=max(0, quorums.f - silent),
        fast=quorums.fast,
        slow=quorums.slow,
        recovery=quorums.recovery,
        stability=quorums.stability,
    )


def _consensus(status: GroupStatus) -> ConsensusView:
    return ConsensusView(
        role=status.role,
        executed=status.index,
        fast=status.fast,
        slow=status.slow,
        recovered=status.recovered,
        stable_lag=status.lag,
        unstable_ms=status.unstable_ms,
    )
