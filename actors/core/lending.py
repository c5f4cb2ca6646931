"""How scripts that wait for other jobs lend their slots.

Rules of this file:
L1  Each waiting script adds a slot to its node, up to SCRIPT_LOANS for each of the node's own.
L2  A lent slot goes first to the newest script that a job or a broadcast has started: children run
    before further parents, so that a queue of parents can't use up the loans.
L3  When the loans are used up and every script waits, one more such child starts, at most
    SCRIPT_NESTING beyond the loans.
"""

from __future__ import annotations

import msgspec

from actors import limits
from actors.model.job import Job

__all__ = ["ScriptSlots", "is_child_script", "most_scripts"]


class ScriptSlots(msgspec.Struct, frozen=True):
    """A node's `own` slots for scripts, how many scripts it holds, and how many of these wait."""

    own: int
    held: int
    waiting: int

    @property
    def total(self) -> int:
        """The slots that any script may take (L1)."""
        return self.own + min(self.waiting, self.own * limits.SCRIPT_LOANS)

    @property
    def has_loan(self) -> bool:
        """Whether a child may start in a lent slot (L2, L3)."""
        is_stuck = self.waiting == self.held < most_scripts(self.own)
        return self.own <= self.held and (self.held < self.total or is_stuck)


def most_scripts(own: int) -> int:
    """Return how many scripts a node with so many slots for them holds at most."""
    return own * (1 + limits.SCRIPT_LOANS) + limits.SCRIPT_NESTING


def is_child_script(job: Job) -> bool:
    """Return whether a job is a script that another one is likely to wait for."""
    return job.type == "js" and job.cause is not None and job.cause.kind in ("job", "broadcast")
