"""Free a file set that only finished work refers to, for a node that needs the room.

A set is freed only if all of its references can go. No job or run goes with it. Spare copies, such
as caches, need none of this (`actors/core/files/holders.py`).

A node gives up only its own copy of a result, and the result's record ends with the last copy. A
copy on a drained node counts too. Such a copy may soon be gone, but these results are ones that
may be deleted even if no other copy exists.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import cached_property
from typing import Final

from msgspec.structs import replace

from actors import limits
from actors.core.dag.reuses import Reuses
from actors.core.files import holders, references
from actors.core.files.originals import is_cache, makers_of
from actors.core.job.caching import cache
from actors.core.job.files.artifact_records import expires_ms, runs_of
from actors.core.records.retention_policy import same_policy
from actors.core.retention.artifacts import deletion, result_of
from actors.core.retention.inputs import OldInputs
from actors.core.store.txn import Txn, as_read, with_checks
from actors.core.store.view import View
from actors.core.worth import Result, Worth, worth_of
from actors.model import keys
from actors.model.job_files import ArtifactRecord
from actors.model.keeping import FOREVER_MS, Reason
from actors.model.keys import Key

_MOST_OWNERS: Final = 1_000  # reading more of them would stall the loop


class DeletionRules:
    """Decides from one revision of a view. At a later revision, its answers are estimates."""

    def __init__(self, view: View, node: str, now_ms: int) -> None:
        self._view = view
        self._node = node
        self._now_ms = now_ms
        self._inputs = OldInputs(view, now_ms)

    def is_old_input(self, digest: str) -> bool:
        """Return whether a set is only the input of work that can do without it."""
        owners = self._owners(digest)
        return bool(owners) and all(map(self._inputs.can_do_without, owners))

    def is_aged(self, digest: str) -> bool:
        """Return whether a set may go, and is only the artifacts of cheap work after their date."""
        result = self.result(digest)
        return result is not None and worth_of(result, self._now_ms) == Worth.AGED

    def result(self, digest: str) -> Result | None:
        """Return a set of artifacts that may go, as the result of the most worth that it is."""
        record, owners = holders.record_of(self._view, digest), self._owners(digest)
        if record is None or not any(map(_is_result, owners)):
            return None
        if is_cache(self._view, digest, self._node) or not all(map(self._may_go, owners)):
            return None
        results = (self._as_result(digest, owner) for owner in owners if _is_result(owner))
        result = max(results, key=lambda each: (worth_of(each, self._now_ms), each.ended_ms))
        is_original = self._node in makers_of(self._view, digest)
        return replace(
            result,
            key=digest,
            size_bytes=record.size_bytes,
            is_file_set=True,
            is_second_copy=self._has_other_copy(digest) and not is_original,
        )

    def free(self, digest: str, reason: Reason, *, is_for_new_files: bool = False) -> Txn | None:
        """Return the next transaction that ends the use of a set, or None if `release` is next."""
        if not references.is_referenced(self._view, digest):
            return references.expire(self._view, digest, self._now_ms)  # marks it as idle
        owners = self._owners(digest)
        if not owners or not all(map(self._may_go, owners)):
            return None
        result = next(filter(_is_result, owners), None)
        if result is None:
            return self._unless_kept(self._drop_inputs(digest, owners))
        if self._has_other_copy(digest):
            return None
        if keys.is_under(result, keys.ARTIFACTS):
            txn = deletion(
                self._view,
                result,
                self._now_ms,
                reason,
                self._node,
                is_for_new_files=is_for_new_files,
            )
            # Another node may be about to get a copy.
            return txn and with_checks(txn, [as_read(self._view, keys.file_set(digest))])
        assert keys.is_under(result, keys.CACHED), "there is no other kind of result"
        return self._unless_kept(cache.delete(self._view, result, self._now_ms))

    def release(self, digest: str, voters: Sequence[str]) -> Txn | None:
        """Return the transaction after which the node may delete a set, or None if it must not.

        If another node has artifacts that may go, only this node's copy goes.
        """
        if self._has_other_copy(digest) and self.result(digest) is not None:
            txn = holders.leave(self._view, digest, self._node, voters, self._now_ms)
            return self._unless_kept(txn)
        return holders.release(self._view, digest, self._node, voters, self._now_ms)

    def _unless_kept(self, txn: Txn | None) -> Txn | None:
        """Make a transaction conflict with `jobctl job keep`, which rewrites the policy."""
        return txn and with_checks(txn, [same_policy(self._view)])

    def _drop_inputs(self, digest: str, owners: list[str]) -> Txn:
        owners = owners[: limits.TXN_OPS // 4]
        # A new run changes the revision of its definition, and a rerun that of the old run.
        checks = tuple(as_read(self._view, owner) for owner in owners)
        ops = tuple(op for owner in owners for op in references.drop(owner, [digest]))
        return Txn(checks, ops, now_ms=self._now_ms)

    def _has_other_copy(self, digest: str) -> bool:
        return any(node != self._node for node in references.holders_of(self._view, digest))

    def _owners(self, digest: str) -> list[str]:
        prefix = keys.file_references_of(digest)
        if self._view.count(prefix) > _MOST_OWNERS:
            return []
        return [key.removeprefix(prefix) for key, _ in self._view.scan(prefix)]

    def _may_go(self, owner: str) -> bool:
        """Return whether the reference of the record with this key may go."""
        if keys.is_under(owner, keys.CACHED):  # its job can run again
            return True
        if keys.is_under(owner, keys.ARTIFACTS) and (entry := self._view.get(owner)):
            return self._may_delete(owner, entry.record)
        return self._inputs.can_do_without(owner)

    def _may_delete(self, key: Key[ArtifactRecord], record: ArtifactRecord) -> bool:
        result = self._result(key, record)
        worth = worth_of(result, self._now_ms)
        if result.is_costly:
            return worth == Worth.OVERDUE
        if result.is_newest:
            return False
        if worth in (Worth.AGED, Worth.CHEAP):
            return record.created_ms + limits.TERMINAL_KEEP_S * 1000 <= self._now_ms
        if worth >= Worth.KEPT or self._now_ms < expires_ms(self._view, record):
            return False
        # Only a failed run still holds these artifacts, and its rerun can repeat the step.
        runs = runs_of(self._view, keys.task_parts(key)[0])
        return self._inputs.settled_run(next(iter(runs), "")) is not None

    def _as_result(self, digest: str, owner: str) -> Result:
        """Return what a set is to one of its owners. Unless it is past its date, it is cheap."""
        if keys.is_under(owner, keys.ARTIFACTS) and (entry := self._view.get(owner)):
            result = self._result(owner, entry.record)
            if worth_of(result, self._now_ms) in (Worth.AGED, Worth.OVERDUE):
                return result
        return Result(key=digest, name=digest, ended_ms=0, until_ms=FOREVER_MS)

    def _result(self, key: Key[ArtifactRecord], record: ArtifactRecord) -> Result:
        reuses = self._reuses if runs_of(self._view, keys.task_parts(key)[0]) else Reuses()
        return result_of(self._view, key, record, reuses, self._now_ms)

    @cached_property
    def _reuses(self) -> Reuses:
        return Reuses.of(self._view)


def _is_result(owner: str) -> bool:
    return owner.startswith((keys.ARTIFACTS, keys.CACHED))
