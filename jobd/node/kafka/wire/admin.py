"""The messages with which admin tools manage topics and groups."""

from __future__ import annotations

from typing import Annotated

from jobd.node.kafka.wire.codec import Int8, Int16, Int32, Message, Versions


class Placement(Message, frozen=True, kw_only=True):
    """The nodes that a client wants for a partition."""

    partition: Int32
    brokers: list[Int32]


class Setting(Message, frozen=True, kw_only=True):
    """A topic's setting, under its name in Kafka."""

    name: str
    value: str | None


class NewTopic(Message, frozen=True, kw_only=True):
    """A topic to create. The number -1 asks for the default."""

    name: str
    partitions: Int32
    replicas: Int16
    placements: list[Placement]
    settings: list[Setting]


class CreateTopicsRequest(Message, frozen=True, kw_only=True):
    """Creates topics."""

    topics: list[NewTopic]
    timeout_ms: Int32
    validate_only: Annotated[bool, Versions(1)] = False


class CreatedTopic(Message, frozen=True, kw_only=True):
    """The result of creating a topic."""

    name: str
    error: Int16 = 0
    message: Annotated[str | None, Versions(1)] = None


class CreateTopicsResponse(Message, frozen=True, kw_only=True):
    """The result for each topic."""

    throttle_ms: Annotated[Int32, Versions(2)] = 0
    topics: list[CreatedTopic]


class DeleteTopicsRequest(Message, frozen=True, kw_only=True):
    """Deletes topics."""

    names: list[str]
    timeout_ms: Int32


class Deleted(Message, frozen=True, kw_only=True):
    """The result of deleting a topic or a group."""

    name: str
    error: Int16 = 0


class DeleteTopicsResponse(Message, frozen=True, kw_only=True):
    """The result for each topic."""

    throttle_ms: Annotated[Int32, Versions(1)] = 0
    topics: list[Deleted]


class Resource(Message, frozen=True, kw_only=True):
    """A topic (type 2) or a broker (type 4), and the settings to describe. None means all."""

    type: Int8
    name: str
    keys: list[str] | None


class DescribeConfigsRequest(Message, frozen=True, kw_only=True):
    """Asks for settings."""

    resources: list[Resource]
    with_synonyms: Annotated[bool, Versions(1)] = False


class Synonym(Message, frozen=True, kw_only=True):
    """Another place that gives a setting a value."""

    name: str
    value: str | None
    source: Int8


class DescribedSetting(Message, frozen=True, kw_only=True):
    """A setting. The source 1 means that the topic itself has this value."""

    name: str
    value: str | None
    is_read_only: bool = False
    source: Int8 = 1
    is_sensitive: bool = False
    synonyms: list[Synonym] = []


class DescribedResource(Message, frozen=True, kw_only=True):
    """The settings of a topic or a broker."""

    error: Int16 = 0
    message: str | None = None
    type: Int8
    name: str
    settings: list[DescribedSetting] = []


class DescribeConfigsResponse(Message, frozen=True, kw_only=True):
    """The settings of each resource."""

    throttle_ms: Int32 = 0
    resources: list[DescribedResource]


class ResourceSettings(Message, frozen=True, kw_only=True):
    """All settings of a resource. Those that are left out return to their defaults."""

    type: Int8
    name: str
    settings: list[Setting]


class AlterConfigsRequest(Message, frozen=True, kw_only=True):
    """Replaces the settings of resources."""

    resources: list[ResourceSettings]
    validate_only: bool = False


class SettingChange(Message, frozen=True, kw_only=True):
    """Sets (0) or deletes (1) a setting, or adds to (2) or removes from (3) a list."""

    name: str
    operation: Int8
    value: str | None


class ResourceChanges(Message, frozen=True, kw_only=True):
    """Changes to some settings of a resource."""

    type: Int8
    name: str
    settings: list[SettingChange]


class IncrementalAlterConfigsRequest(Message, frozen=True, kw_only=True):
    """Changes some settings of resources, and keeps the others."""

    resources: list[ResourceChanges]
    validate_only: bool = False


class AlteredResource(Message, frozen=True, kw_only=True):
    """The result of changing a resource."""

    error: Int16
    message: str | None
    type: Int8
    name: str


class AlterConfigsResponse(Message, frozen=True, kw_only=True):
    """The result for each resource, for both ways to change settings."""

    throttle_ms: Int32 = 0
    resources: list[AlteredResource]


class ListGroupsRequest(Message, frozen=True, kw_only=True):
    """Asks for the groups that a node coordinates."""


class ListedGroup(Message, frozen=True, kw_only=True):
    """A group's name."""

    name: str
    protocol_type: str = "consumer"


class ListGroupsResponse(Message, frozen=True, kw_only=True):
    """The groups that a node coordinates."""

    throttle_ms: Annotated[Int32, Versions(1)] = 0
    error: Int16 = 0
    groups: list[ListedGroup] = []


class DescribeGroupsRequest(Message, frozen=True, kw_only=True):
    """Asks for the members of groups."""

    names: list[str]
    with_operations: Annotated[bool, Versions(3)] = False


class DescribedMember(Message, frozen=True, kw_only=True):
    """A member, with its encoded subscription and assignment."""

    member: str
    instance: Annotated[str | None, Versions(4)] = None
    client: str
    host: str
    subscription: bytes
    assignment: bytes


class DescribedGroup(Message, frozen=True, kw_only=True):
    """A group. Kafka calls a group that doesn't exist dead."""

    error: Int16 = 0
    name: str
    state: str = "Dead"
    protocol_type: str = ""
    protocol: str = ""
    members: list[DescribedMember] = []
    operations: Annotated[Int32, Versions(3)] = -(2**31)


class DescribeGroupsResponse(Message, frozen=True, kw_only=True):
    """The description of each group."""

    throttle_ms: Annotated[Int32, Versions(1)] = 0
    groups: list[DescribedGroup]


class DeleteGroupsRequest(Message, frozen=True, kw_only=True):
    """Deletes groups with their offsets."""

    names: list[str]


class DeleteGroupsResponse(Message, frozen=True, kw_only=True):
    """The result for each group."""

    throttle_ms: Int32 = 0
    groups: list[Deleted]
