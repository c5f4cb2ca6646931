"""The consensus group of a node that has no peers."""

from actors.core.consensus.chain import Chain
from actors.core.consensus.executed_commands import ExecutedCommands
from actors.core.consensus.executed_ids import ExecutedIds
from actors.core.consensus.journal import Journal
from actors.core.consensus.solo import Solo
from actors.model.epoch import Epoch, Member


def alone(node: str, last_index: int = 0, *, cluster: str = "", incarnation: int = 1) -> Chain:
    """Return the group of a node alone; `last_index` is its log's last durable record."""
    epoch = Epoch(1, cluster or node, (Member(node),), 1)
    journal, executed = Journal(last_index), ExecutedCommands(last_index, ids=ExecutedIds())
    return Chain(
        node, Solo(epoch, journal, executed), epoch, journal, executed, incarnation=incarnation
    )
