"""The actor that records the report of an adopted worker (`core/job/outages/carryover.py`)."""

from __future__ import annotations

from collections.abc import Callable

import msgspec

from actors import addresses
from actors.core.alert.held_runs import with_hold_alert
from actors.core.cluster.adoption import former_of
from actors.core.job.outages.carryover import (
    CarriedOver,
    Carryover,
    next_txn,
    unknown_attempts,
    unknown_checkpoints,
)
from actors.core.job.outages.newer_state import (
    AskBackupRecords,
    Differences,
    backup_records,
    record,
)
from actors.core.store.txn import Txn
from actors.core.store.view import View
from actors.core.upgrade.gate import admitted
from actors.errors import Forbidden, JobdError
from actors.runtime import (
    Answered,
    Ask,
    Context,
    Effect,
    Effects,
    Fail,
    Failed,
    LoopActor,
    Reply,
    ReplyTo,
    handles,
)
from actors.runtime.messages.address import node_of
from actors.store.replica_messages import SubmitTxn


class _Request(msgspec.Struct, frozen=True):
    node: str
    page: Carryover | Differences
    reply: ReplyTo


class CarryoverDoor(LoopActor):
    """One per node. Guests can't reach it, so the sender has proved its key.

    `executed` returns the number of commands that this node has executed.
    """

    def __init__(self, view: View, executed: Callable[[], int]) -> None:
        super().__init__()
        self._view = view
        self._executed = executed

    @handles(AskBackupRecords)
    def tell_records(self, message: AskBackupRecords, context: Context) -> Effects:
        """Tell a worker what it needs to compare its state with the backup."""
        return [Reply(context.reply, backup_records(self._view, message.revision))]

    @handles(Carryover, Differences)
    def record(self, message: Carryover | Differences, context: Context) -> Effects:
        """Record a page, one transaction at a time."""
        assert context.reply is not None, "both are asks"
        return [self._step(_Request(node_of(context.sender or ""), message, context.reply))]

    @handles(Answered)
    def answered(self, message: Answered, context: Context) -> Effects:
        """Decide again, whether the transaction has committed or conflicted."""
        assert isinstance(message.tag, _Request), "only the replica is asked here"
        return [self._step(message.tag)]

    @handles(Failed)
    def failed(self, message: Failed, context: Context) -> Effects:
        """Tell the worker, which starts over."""
        assert isinstance(message.tag, _Request), "only the replica is asked here"
        return [Fail(message.tag.reply, message.error)]

    def _step(self, request: _Request) -> Effect:
        node, page, reply = request.node, request.page, request.reply
        former = former_of(self._view, node)
        if former is None or not former.is_adopted:
            return Fail(reply, Forbidden(f"node {node} is not being adopted"))
        if isinstance(page, Differences):
            step = record(self._view, node, page, self.clock.now_ms())
            if isinstance(step, Txn):
                return Ask(addresses.REPLICA, SubmitTxn(step), request)
            return Reply(reply, step)
        try:
            txn = with_hold_alert(self._view, next_txn(self._view, node, page, self.clock.now_ms()))
        except JobdError as error:
            return Fail(reply, error)
        if txn is not None:
            return Ask(addresses.REPLICA, SubmitTxn(admitted(self._view, txn)), request)
        unknown = unknown_checkpoints(self._view, node, page)
        folders = unknown_attempts(self._view, node, page.folders)
        logs = unknown_attempts(self._view, node, page.logs)
        return Reply(reply, CarriedOver(self._executed(), unknown, folders, logs))
