"""Read the cluster's retention policy, which has defaults until somebody changes it."""

from __future__ import annotations

from typing import Literal

from actors import limits
from actors.core.store.txn import Check, absent, at
from actors.core.store.view import View
from actors.model import keys
from actors.model.retention import RetentionPolicy

Age = Literal["finished_ms", "logs_ms", "artifacts_ms"]


def default_policy() -> RetentionPolicy:
    """Return the policy of a cluster that has no record of one."""
    return RetentionPolicy(
        finished_ms=limits.FINISHED_KEEP_S * 1000,
        logs_ms=limits.LOG_KEEP_S * 1000,
        artifacts_ms=limits.ARTIFACT_KEEP_S * 1000,
        budget_bytes=limits.KEPT_BYTES,
    )


def stays_when_overdue(policy: RetentionPolicy, age: Age, ended_ms: int) -> bool:
    """Return whether the results of costly work that ended at this time outlast an age."""
    if getattr(policy, age) == getattr(default_policy(), age):  # even if an admin has set it
        return True
    # An admin's age ends results on time. But raising the default must not shorten their lives.
    return age in policy.raised and ended_ms <= policy.raised[age]


def policy_of(view: View) -> RetentionPolicy:
    """Return the policy that is in force."""
    entry = view.get(keys.RETENTION)
    return default_policy() if entry is None else entry.record


def same_policy(view: View) -> Check:
    """Return the check that keeps a node which is behind from acting on an earlier policy."""
    entry = view.get(keys.RETENTION)
    return absent(keys.RETENTION) if entry is None else at(keys.RETENTION, entry.revision)
