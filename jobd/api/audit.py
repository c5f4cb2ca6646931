"""What doors tell the audit trail.

A door says where a request came from (`Origin`); `perform` records every change with its outcome,
and code that refuses a request calls `deny`. A handler records nothing by itself.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Final, Protocol

import msgspec
from msgspec.structs import replace

from actors.core.audit import AuditDraft, AuditRecord, Head, Verdict
from actors.core.audit_port import AuditPage
from actors.errors import JobdError

__all__ = ["SUBJECT_CHARS", "Audit", "Origin", "recorded"]

SUBJECT_CHARS: Final = 256  # the rest of a longer path is cut off


class Origin(msgspec.Struct, frozen=True):
    """Where a request came from: the door, the other end's address, the request's id."""

    door: str
    remote: str = ""
    request: str = ""


class Audit(Protocol):
    """The audit trail of a node. All but the reads return at once."""

    def admit(self) -> None:
        """Let a change pass that can be recorded. Raises ReadOnly, Busy."""

    def note(self, draft: AuditDraft) -> None:
        """Record what was done, or what it failed with."""

    def deny(self, draft: AuditDraft) -> None:
        """Record a refusal; repeats are counted."""

    def count(self, draft: AuditDraft) -> None:
        """Record what is done many times a second; repeats are counted."""

    async def read(
        self, before: int, limit: int, wanted: Callable[[AuditRecord], bool]
    ) -> AuditPage:
        """Return wanted records with numbers below `before` (0: all), the newest first."""

    async def verify(self, kept: Head | None) -> Verdict:
        """Walk over the whole chain; `kept` is a head that was noted elsewhere."""


@contextmanager
def recorded(
    audit: Audit, draft: AuditDraft, *, by_anybody: bool = False, counted: bool = False
) -> Iterator[None]:
    """Record what is done within, with its outcome. Raises ReadOnly and Busy before it is done.

    What was broken off, by its caller or by a fault, has the outcome `unknown`. `by_anybody`: it
    needs no credential, so what fails is counted as a refusal: else anybody could fill the trail.
    What is `counted` would fill it, too.
    """
    audit.admit()
    outcome = "unknown"
    try:
        yield
        outcome = "ok"
    except JobdError as error:
        outcome = error.code
        raise
    finally:
        told = replace(draft, subject=draft.subject[:SUBJECT_CHARS], outcome=outcome)
        if by_anybody and outcome not in ("ok", "unknown"):
            audit.deny(replace(told, decision="denied"))
        elif counted:
            audit.count(told)
        else:
            audit.note(told)
