"""The stored records of topics: settings, partition owners and the offsets of consumer groups.

A topic's messages are never in the store. They are in the logs of each partition's replicas.
"""

from __future__ import annotations

from typing import Literal

import msgspec

from actors.model.unprocessed import Unprocessed


def partition_id(topic_id: str, number: int) -> str:
    """Return the name of a topic's partition in the store, among actors and on disk."""
    return f"{topic_id}-{number:03d}"


def partition_number(partition_id: str) -> int:
    """Return the number of a partition within its topic."""
    return int(partition_id.rpartition("-")[2])


class Topic(msgspec.Struct, frozen=True, array_like=True):
    """topic/<name>. The `id` distinguishes the topic from a deleted topic of the same name.

    `retention_bytes` applies to each partition. A retention of 0 means no limit.
    """

    id: str
    partitions: int
    created_ms: int
    retention_ms: int = 7 * 24 * 3600 * 1000
    retention_bytes: int = 0
    compact: bool = False  # only the last record of each key is kept
    allow_loops: bool = False

    def partition_id(self, number: int) -> str:
        """Return the id of one of its partitions."""
        return partition_id(self.id, number)


class Grant(msgspec.Struct, frozen=True, array_like=True):
    """partition/<partition id>: the partition's owner in this epoch, and its replicas.

    `session` is the revision of the owner's session, and `granted` the revision at which the epoch
    was decided. The replicas in `next_copies` are filled while those in `copies` acknowledge
    writes. In an epoch that `is_switching`, nothing is acknowledged until the store lists the next
    replicas as `copies`.
    """

    topic: str
    epoch: int
    granted: int
    owner: str
    session: int
    copies: tuple[str, ...]
    next_copies: tuple[str, ...] = ()
    is_switching: bool = False

    @property
    def nodes(self) -> tuple[str, ...]:
        """The nodes that have a replica or are getting one."""
        return (*self.copies, *[node for node in self.next_copies if node not in self.copies])


class Start(msgspec.Struct, frozen=True, array_like=True):
    """Where a group starts to read: at an end of each partition, at `time_ms` or at `offsets`.

    `offsets` are pairs of (partition, offset). In a partition that they don't list, a new group
    starts at the end, and a group that is reset stays where it is.
    """

    at: Literal["earliest", "latest", "time", "offsets"] = "latest"
    time_ms: int = 0
    offsets: tuple[tuple[int, int], ...] = ()


class Seat(msgspec.Struct, frozen=True, array_like=True):
    """What a Kafka client learned when it last joined its group (`actors/core/topic/seats.py`).

    `round` is the generation that the client knows, and `told` was the member's generation at that
    time. `holds` lists the member's pairs of (partition, generation) that the client knows about.
    The client has seats in `topics` topics, and has also subscribed to the `missing` topics, which
    did not exist. `rejoin_ms` is its rebalance timeout, or 0 for none, and `asked_ms` the time at
    which it was asked to join again.
    """

    round: int
    topics: int
    missing: tuple[str, ...] = ()
    client: str = ""
    host: str = ""
    protocol: str = ""
    told: int = 0
    holds: tuple[tuple[int, int], ...] = ()
    rejoin_ms: int = 0
    asked_ms: int = 0


class Member(msgspec.Struct, frozen=True, array_like=True):
    """An external consumer in its group.

    The `session` of `node` receives its heartbeats. `target` lists the partitions that it should
    have. `owns` lists the partitions that it has until it releases them, each with the generation
    that assigned it. It `joined` in one generation of the group, and its assignment last changed in
    `generation`.
    """

    id: str
    node: str
    session: int
    timeout_ms: int
    joined: int = 0
    generation: int = 0
    target: tuple[int, ...] = ()
    owns: tuple[tuple[int, int], ...] = ()
    seat: Seat | None = None  # only a Kafka client has one

    @property
    def reads(self) -> dict[int, int]:
        """The partitions that it owns and keeps, each with the generation that assigned it."""
        target = set(self.target)
        return {number: since for number, since in self.owns if number in target}

    @property
    def gives_up(self) -> list[int]:
        """The partitions that it still owns and that another member waits for."""
        return sorted(dict(self.owns).keys() - self.target)


class Group(msgspec.Struct, frozen=True, array_like=True):
    """group/<topic id>/<name>: a consumer group, either of a trigger's jobs or of clients.

    `generation` counts the changes of the assignment, and `changed_ms` is the time of the last
    change. `behind` lists the cursors, as (partition, offset), that retention had overtaken at
    `expired_ms`.
    """

    kind: Literal["jobs", "clients"]
    created_ms: int
    topic: str = ""
    generation: int = 0
    changed_ms: int = 0
    members: tuple[Member, ...] = ()
    behind: tuple[tuple[int, int], ...] = ()
    expired_ms: int = 0
    unprocessed: Unprocessed | None = None  # only a group of jobs has any


class Span(msgspec.Struct, frozen=True, array_like=True):
    """The records from `offset` up to `end` that a group of jobs has taken but not processed.

    `job` was created for `size` of them. Without a job, they wait for jobs of at most `size`
    records.
    """

    offset: int
    end: int
    size: int
    job: str = ""


class Cursor(msgspec.Struct, frozen=True, array_like=True):
    """cursor/<partition id>/<group>: the next offset that a group has not processed.

    In a Kafka client's group, `updated_ms` is 0 until an offset is committed or set. The fields
    from `end` to `fires` are for groups of jobs. Between `offset` and `end`, everything is
    processed except the `spans`, which are in order. A dead-letter topic is redriven up to `until`.
    """

    offset: int
    updated_ms: int = 0
    end: int = 0
    spans: tuple[Span, ...] = ()
    paused: str = ""  # why no job is started
    until: int = 0
    fires: int = 0  # the jobs that were started
    metadata: str = ""  # that a Kafka client has committed with the offset

    @property
    def job(self) -> str:
        """The first unfinished job, or "". While there is one, retention keeps `offset`."""
        return next((span.job for span in self.spans if span.job), "")


class Batch(msgspec.Struct, frozen=True, array_like=True):
    """The records of one job: the offsets from `offset` up to `end`, of about `size_bytes`."""

    topic: str
    group: str
    partition_id: str
    offset: int
    end: int
    size_bytes: int

    @property
    def partition(self) -> int:
        """The partition's number."""
        return partition_number(self.partition_id)
