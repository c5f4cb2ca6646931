"""The messages of consumer groups: membership and committed offsets."""

from __future__ import annotations

from typing import Annotated

from jobd.node.kafka.wire.codec import Int16, Int32, Int64, Message, Versions
from jobd.node.kafka.wire.records import TopicPartitions


class Subscription(Message, frozen=True, kw_only=True):
    """A consumer's topics and, from `version` 1 on, the partitions that it is still reading."""

    version: Int16
    topics: list[str]
    user_data: bytes | None = None
    owned: Annotated[list[TopicPartitions], Versions(1)] = []


class Assignment(Message, frozen=True, kw_only=True):
    """The partitions that a consumer may read."""

    version: Int16 = 0
    topics: list[TopicPartitions]
    user_data: bytes = b""


class GroupProtocol(Message, frozen=True, kw_only=True):
    """An assignment strategy, with an encoded `Subscription`."""

    name: str
    subscription: bytes


class JoinGroupRequest(Message, frozen=True, kw_only=True):
    """Joins a group, or joins it again to learn of a new assignment."""

    group: str
    session_timeout_ms: Int32
    rebalance_timeout_ms: Annotated[Int32, Versions(1)] = -1
    member: str
    instance: Annotated[str | None, Versions(5)] = None
    protocol_type: str
    protocols: list[GroupProtocol]


class JoinedMember(Message, frozen=True, kw_only=True):
    """A member, as Kafka shows it to the member that assigns the partitions."""

    member: str
    instance: Annotated[str | None, Versions(5)] = None
    subscription: bytes


class JoinGroupResponse(Message, frozen=True, kw_only=True):
    """The member's id and generation."""

    throttle_ms: Annotated[Int32, Versions(2)] = 0
    error: Int16 = 0
    generation: Int32 = -1
    protocol: str = ""
    leader: str = ""
    member: str
    members: list[JoinedMember] = []


class MemberAssignment(Message, frozen=True, kw_only=True):
    """An encoded `Assignment` that a client has computed."""

    member: str
    assignment: bytes


class SyncGroupRequest(Message, frozen=True, kw_only=True):
    """Asks for the assignment after joining."""

    group: str
    generation: Int32
    member: str
    instance: Annotated[str | None, Versions(3)] = None
    assignments: list[MemberAssignment]


class SyncGroupResponse(Message, frozen=True, kw_only=True):
    """An encoded `Assignment`."""

    throttle_ms: Annotated[Int32, Versions(1)] = 0
    error: Int16 = 0
    assignment: bytes = b""


class HeartbeatRequest(Message, frozen=True, kw_only=True):
    """Renews a member's lease."""

    group: str
    generation: Int32
    member: str
    instance: Annotated[str | None, Versions(3)] = None


class LeaveGroupRequest(Message, frozen=True, kw_only=True):
    """Removes a member."""

    group: str
    member: str


class MemberResponse(Message, frozen=True, kw_only=True):
    """The response to a heartbeat, or to leaving a group."""

    throttle_ms: Annotated[Int32, Versions(1)] = 0
    error: Int16 = 0


class CommitPartition(Message, frozen=True, kw_only=True):
    """The next offset to process."""

    partition: Int32
    offset: Int64
    leader_epoch: Annotated[Int32, Versions(6)] = -1
    metadata: str | None


class CommitTopic(Message, frozen=True, kw_only=True):
    """The offsets in one topic."""

    name: str
    partitions: list[CommitPartition]


class OffsetCommitRequest(Message, frozen=True, kw_only=True):
    """Commits offsets. The generation is negative if the client is not a member."""

    group: str
    generation: Int32
    member: str
    instance: Annotated[str | None, Versions(7)] = None
    retention_ms: Annotated[Int64, Versions(2, 4)] = -1
    topics: list[CommitTopic]


class CommittedPartition(Message, frozen=True, kw_only=True):
    """The result of a commit in one partition."""

    partition: Int32
    error: Int16 = 0


class CommittedTopic(Message, frozen=True, kw_only=True):
    """The results in one topic."""

    name: str
    partitions: list[CommittedPartition]


class OffsetCommitResponse(Message, frozen=True, kw_only=True):
    """The result for each partition."""

    throttle_ms: Annotated[Int32, Versions(3)] = 0
    topics: list[CommittedTopic]


class OffsetFetchRequest(Message, frozen=True, kw_only=True):
    """Asks for a group's committed offsets, or for all of them with None."""

    group: str
    topics: list[TopicPartitions] | None


class PartitionOffset(Message, frozen=True, kw_only=True):
    """A committed offset, or -1 if there is none."""

    partition: Int32
    offset: Int64 = -1
    leader_epoch: Annotated[Int32, Versions(5)] = -1
    metadata: str = ""
    error: Int16 = 0


class TopicOffsets(Message, frozen=True, kw_only=True):
    """The committed offsets in one topic."""

    name: str
    partitions: list[PartitionOffset]


class OffsetFetchResponse(Message, frozen=True, kw_only=True):
    """A group's committed offsets."""

    throttle_ms: Annotated[Int32, Versions(3)] = 0
    topics: list[TopicOffsets]
    error: Annotated[Int16, Versions(2)] = 0
