"""Slot loans: an attempt that waits for other jobs frees its slot, and nothing else.

A script lends a slot of its executor. That slot goes first to the newest job started by another job
or a broadcast. Children thus run before further parents, so a queue of parents can't use up the
loans.

A Python function lends a slot of the node, which all work needs. So it always lends, and the node
bounds the waiting processes by holding back the calls that would add to them.
"""

from __future__ import annotations

from collections.abc import Container, Iterator, Sequence
from typing import Final

import msgspec

from actors import limits
from actors.core.job.work import Work
from actors.core.placement import HeldBack, NodeCapacity, NodeRoom, most_processes
from actors.core.python.function_name import function_of
from actors.core.scheduling.wait_graph import Waiter, WaitGraph, attempts_of, first_queued
from actors.model.job import Job
from actors.model.wait import Wait

# Multiples of a node's bound on waiting calls.
_ONE_CHAIN_FROM: Final = 2
_ALL_FUNCTIONS_FROM: Final = 4


class OwnSlots(msgspec.Struct, frozen=True):
    """An executor's `own` slots, how many attempts it holds, and how many of these wait."""

    own: int
    held: int
    waiting: int

    @property
    def total(self) -> int:
        """The slots that any of its jobs may take. Each waiting attempt adds one, up to a limit."""
        return self.own + min(self.waiting, self.own * limits.SCRIPT_LOANS)

    @property
    def has_loan(self) -> bool:
        """Whether a child may start in a lent slot."""
        # If the loans are used up and every attempt is waiting, one more child starts, up to
        # `SCRIPT_NESTING` beyond the loans.
        is_stuck = self.waiting == self.held < most_attempts(self.own)
        return self.own <= self.held and (self.held < self.total or is_stuck)


def most_attempts(own: int) -> int:
    """Return how many attempts an executor with so many slots holds at most."""
    return own * (1 + limits.SCRIPT_LOANS) + limits.SCRIPT_NESTING


def is_child(job: Job) -> bool:
    """Return whether another job is likely to wait for this job."""
    return job.cause is not None and job.cause.kind in ("job", "broadcast")


def most_waiting(node: NodeCapacity) -> int:
    """Return the number of waiting calls at which a node holds their functions back."""
    return most_processes(node, limits.WAITING_CALLS)


def with_loans(room: NodeRoom, waits: Sequence[Wait]) -> NodeRoom:
    """Return a node's room while some of its attempts wait."""
    node = room.capacity
    if not waits and node.slots_free >= 0:
        return room
    functions = [wait.function for wait in waits if wait.function]
    held_back, bound = HeldBack(), most_waiting(node)
    if len(functions) >= bound:
        held_back = HeldBack(frozenset(functions), len(functions) >= _ALL_FUNCTIONS_FROM * bound)
    # A function continues as soon as its wait ends, even if its slot is still in use.
    capacity = node._replace(slots_free=max(node.slots_free + len(functions), 0))
    return room._replace(capacity=capacity, waits=tuple(waits), held_back=held_back)


def is_too_deep(ancestors: Sequence[Waiter], node: NodeCapacity) -> bool:
    """Return whether a chain of calls has as many processes on a node as it may have."""
    return len(_lenders_on(node, ancestors)) >= most_waiting(node) + limits.NESTED_CALLS


def borrowers(graph: WaitGraph, room: NodeRoom, claiming: Container[str]) -> Iterator[Work]:
    """Yield the awaited jobs that may start on a node out of turn, even if they are held back.

    The newest waiter's child comes first, so that chains of calls end before further chains begin.
    """
    waiters = sorted(graph.waiters.values(), key=lambda waiter: -waiter.revision)
    lenders = _lenders_on(room.capacity, waiters)
    for waiter in waiters:
        for child in _unstarted_children(graph, waiter, claiming):
            if room.held_back.covers(child.spec):
                may_start = _may_pass_bound(graph, child, room.capacity, lenders)
            else:
                # The lender has no GPU or permit to give, so their queues keep their order.
                needs_turn = child.spec.gpu or child.spec.concurrency or child.spec.placement.pool
                may_start = _lends_on(room.capacity, waiter) and not needs_turn
            if may_start:
                yield child
            if child.key in claiming:
                break


def _unstarted_children(graph: WaitGraph, waiter: Waiter, claiming: Container[str]) -> list[Work]:
    """A waiter has one slot to lend, so it has no further borrower while a child is running."""
    children = graph.children(waiter)
    if any(attempts_of(graph.view, child) for child in children):
        return []
    queued = [work for child in children if (work := first_queued(graph.view, child))]
    return [] if any(work.key in claiming for work in queued) else queued


def _may_pass_bound(
    graph: WaitGraph, child: Work, node: NodeCapacity, lenders: Sequence[Waiter]
) -> bool:
    function = function_of(child.spec)
    if all(lender.wait.function != function for lender in lenders):
        return True  # nothing suggests that it will wait too
    ancestors = graph.ancestors(child.job_id)
    if is_too_deep(ancestors, node):
        return False
    if len(lenders) < _ONE_CHAIN_FROM * most_waiting(node):
        return True
    if any(ancestor.has_reserved for ancestor in ancestors):
        return True  # the other chains may need those resources
    # All nodes agree on the newest chain, so it can always end, and then frees its processes.
    newest = max(lender.revision for lender in lenders)
    return any(ancestor.revision >= newest for ancestor in ancestors)


def _lenders_on(node: NodeCapacity, waiters: Sequence[Waiter]) -> list[Waiter]:
    return [waiter for waiter in waiters if _lends_on(node, waiter)]


def _lends_on(node: NodeCapacity, waiter: Waiter) -> bool:
    return waiter.attempt.node == node.node and bool(waiter.wait.function)
