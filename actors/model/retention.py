"""`cluster/retention`: how long the cluster keeps finished work, logs and artifacts."""

from __future__ import annotations

import msgspec


class RetentionPolicy(msgspec.Struct, frozen=True, array_like=True, tag="retention"):
    """The ages are one record, so that voters can't disagree about them."""

    finished_ms: int
    logs_ms: int
    artifacts_ms: int
    budget_bytes: int  # for the finished jobs and runs that are kept beyond their first hour
    raised: dict[str, int] = {}  # when an admin raised each of these fields from its default
