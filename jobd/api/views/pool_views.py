"""Pools as the API returns them."""

from __future__ import annotations

import msgspec

from jobd.api.views.page import Page


class PoolLargest(msgspec.Struct, frozen=True):
    """The most that one attempt may ask of a pool. Null means that there is no limit."""

    cpu: float | None = None
    memory_bytes: int | None = None
    gpu: int | None = None


class PoolProblem(msgspec.Struct, frozen=True):
    """Why a pool takes no new attempts. The message has the cause and the remedy.

    `code` is `connecting`, `secret`, `unreachable`, `credential`, `fenced`, `unusable` or
    `no_holder`. Later releases may add codes.
    """

    code: str
    message: str


class PoolView(msgspec.Struct, frozen=True, kw_only=True):
    """A pool, as its `holder` last reported it. Without a report, `kind` is null.

    `running` and `waiting` attempts have been handed over, and use the pool's `slots`. At most
    `ahead` attempts wait in the pool. `queued` attempts are still in JobD's queue, and `unfit` of
    those can never run in the pool. `version` is that of Ray or Kubernetes.
    """

    name: str
    kind: str | None = None
    version: str = ""
    holder: str | None
    holder_name: str
    slots: int = 0
    ahead: int = 0
    running: int = 0
    waiting: int = 0
    queued: int
    unfit: int
    largest: PoolLargest = PoolLargest()
    problem: PoolProblem | None


class PoolWait(msgspec.Struct, frozen=True):
    """An attempt that has been handed over to a pool, and what it is waiting for there."""

    job: str
    task: int
    attempt: int
    message: str


class PoolDetail(PoolView, frozen=True, kw_only=True):
    """A pool with up to 500 of its waiting attempts, if its holder responds."""

    waits: list[PoolWait]


class PoolPage(Page[PoolView], frozen=True):
    """The pools of the cluster, sorted by name."""
