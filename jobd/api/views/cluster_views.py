"""API response types for the cluster: its epoch, members and consensus status."""

from __future__ import annotations

from typing import Literal

import msgspec

from jobd.api.base.stamp import Stamp


class Member(msgspec.Struct, frozen=True, kw_only=True):
    """A member of the cluster: a voter or a worker.

    `heard_ms` is the time since the responding node last heard from the member. It is 0 for the
    responding node itself, and null if there has been no contact. `lag` is how many commands the
    member is behind the most up-to-date node. `version` is the member's JobD version, and is empty
    until there has been contact.
    """

    id: str
    name: str
    role: Literal["voter", "worker"]
    state: Literal["starting", "up", "lost", "left"]
    alive: bool
    address: str
    version: str
    heard_ms: int | None
    executed: int
    lag: int


class QuorumView(msgspec.Struct, frozen=True, kw_only=True):
    """The number of voters that each phase of the consensus protocol needs.

    `tolerates` is how many voters may fail when all of them are up. `tolerates_now` is how many
    more may fail, given the voters that are not responding at the moment.
    """

    voters: int
    tolerates: int
    fast: int
    slow: int
    recovery: int
    stability: int
    tolerates_now: int | None = None


class ConsensusView(msgspec.Struct, frozen=True, kw_only=True):
    """The state of the consensus protocol on the responding node.

    `role` is `solo`, `voter` or `learner` (a worker). `fast`, `slow` and `recovered` count the
    commands of the current epoch since the node started. `stable_lag` is the number of commands
    that the node knows of but has not executed, and `unstable_ms` is the age of the oldest.
    """

    role: str
    executed: int
    fast: int
    slow: int
    recovered: int
    stable_lag: int
    unstable_ms: int


class RestoreView(msgspec.Struct, frozen=True, kw_only=True):
    """The state of a restore. `hold` says why the cluster starts nothing, or is empty.

    `ahead` has what the adoption of a worker undoes, by the worker's id. The workers in `refused`
    don't follow for that reason, until they are adopted with `force`.
    """

    hold: str
    ahead: dict[str, tuple[str, ...]]
    refused: list[str]


class ClusterView(msgspec.Struct, frozen=True, kw_only=True):
    """The cluster, as seen by the responding node. A single node has the mode `solo`.

    `reachable` is true if the node is in contact with a majority of the voters, and `isolated_ms`
    is how long it has been out of contact. `leader` is the node that starts the recovery of
    unfinished writes; it decides nothing on its own. `warning` describes a problem that needs
    attention, such as a wrong clock. `level` is the cluster schema version, which rises once every
    node supports a newer schema.

    `quorum` is one more than the number of voters that may fail, like `cluster.quorum_size`. For
    the number of voters that a write needs, see `quorums`. With two voters, `quorum` is 1, but
    every write needs both voters.
    """

    mode: Literal["solo", "cluster"]
    cluster: str
    epoch: int
    node: str
    leader: str
    quorum: int
    quorums: QuorumView
    reachable: bool
    isolated_ms: int
    level: int
    consensus: ConsensusView
    members: list[Member]
    warning: str
    restore: RestoreView | None = None
    revision: int


class RetentionView(msgspec.Struct, frozen=True, kw_only=True):
    """How long the cluster keeps finished jobs and runs, job logs, and artifacts.

    Jobs and runs can be run again while they are kept. After their first hour they must fit in
    `budget_bytes`, of which they now use `used_bytes`. `raised_at` says when `finished`, `logs` or
    `artifacts` was raised from its default. Earlier costly results still stay while there is room.
    """

    finished_ms: int
    logs_ms: int
    artifacts_ms: int
    budget_bytes: int
    used_bytes: int
    raised_at: dict[str, Stamp] = {}


class DoomedResult(msgspec.Struct, frozen=True, kw_only=True):
    """A costly result of a job. `kind` is a word such as `artifacts`, `checkpoint` or `logs`."""

    job: str
    name: str
    kind: str
    size_bytes: int | None


class DoomedResults(msgspec.Struct, frozen=True):
    """The largest of the `total` costly results that new ages would delete at once."""

    items: list[DoomedResult]
    total: int
