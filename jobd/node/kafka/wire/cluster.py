"""The messages with which a client logs in and finds the nodes and topics."""

from __future__ import annotations

from typing import Annotated

from jobd.node.kafka.wire.codec import Flexible, Int8, Int16, Int32, Int64, Message, Versions


class RequestHeader(Message, frozen=True, kw_only=True):
    """Begins every request. The response begins with the same `correlation_id`."""

    key: Int16
    version: Int16
    correlation_id: Int32
    client_id: str | None


class ApiVersionsRequest(Message, frozen=True, kw_only=True):
    """Asks which requests the node understands."""


class ApiRange(Message, frozen=True, kw_only=True):
    """The versions of one request."""

    key: Int16
    first: Int16
    last: Int16


class ApiVersionsResponse(Message, frozen=True, kw_only=True):
    """The requests that the node understands."""

    error: Int16 = 0
    apis: list[ApiRange]
    throttle_ms: Annotated[Int32, Versions(1)] = 0


class SaslHandshakeRequest(Message, frozen=True, kw_only=True):
    """Chooses how to log in."""

    mechanism: str


class SaslHandshakeResponse(Message, frozen=True, kw_only=True):
    """The mechanisms that the node offers."""

    error: Int16 = 0
    mechanisms: list[str]


class SaslAuthenticateRequest(Message, frozen=True, kw_only=True):
    """Carries the credentials."""

    credentials: bytes


class SaslAuthenticateResponse(Message, frozen=True, kw_only=True):
    """The result of the login."""

    error: Int16 = 0
    message: str | None = None
    challenge: bytes = b""
    lifetime_ms: Annotated[Int64, Versions(1)] = 0


class MetadataRequest(Message, frozen=True, kw_only=True):
    """Asks about some topics, or about all for None. In version 0, an empty list means all."""

    topics: list[str] | None
    may_create: Annotated[bool, Versions(4)] = True
    with_cluster_operations: Annotated[bool, Versions(8)] = False
    with_topic_operations: Annotated[bool, Versions(8)] = False


class Broker(Message, frozen=True, kw_only=True):
    """A node that clients can connect to."""

    id: Int32
    host: str
    port: Int32
    rack: Annotated[str | None, Versions(1)] = None


class PartitionMetadata(Message, frozen=True, kw_only=True):
    """The nodes of a partition. Without a leader epoch, clients don't look for truncated logs."""

    error: Int16 = 0
    partition: Int32
    leader: Int32
    leader_epoch: Annotated[Int32, Versions(7)] = -1
    replicas: list[Int32]
    in_sync: list[Int32]
    offline: Annotated[list[Int32], Versions(5)] = []


class TopicMetadata(Message, frozen=True, kw_only=True):
    """A topic and its partitions."""

    error: Int16 = 0
    name: str
    is_internal: Annotated[bool, Versions(1)] = False
    partitions: list[PartitionMetadata] = []
    operations: Annotated[Int32, Versions(8)] = -(2**31)


class MetadataResponse(Message, frozen=True, kw_only=True):
    """The nodes and the topics."""

    throttle_ms: Annotated[Int32, Versions(3)] = 0
    brokers: list[Broker]
    cluster_id: Annotated[str | None, Versions(2)] = None
    controller: Annotated[Int32, Versions(1)] = -1
    topics: list[TopicMetadata]
    operations: Annotated[Int32, Versions(8)] = -(2**31)


class DescribeClusterRequest(Flexible, frozen=True, kw_only=True):
    """Asks for the brokers (type 1) or the controllers (type 2)."""

    with_operations: bool = False
    type: Annotated[Int8, Versions(1)] = 1
    with_fenced: Annotated[bool, Versions(2)] = False


class DescribedBroker(Flexible, frozen=True, kw_only=True):
    """A node that clients can connect to."""

    id: Int32
    host: str
    port: Int32
    rack: str | None = None
    is_fenced: Annotated[bool, Versions(2)] = False


class DescribeClusterResponse(Flexible, frozen=True, kw_only=True):
    """The cluster and its nodes."""

    throttle_ms: Int32 = 0
    error: Int16 = 0
    message: str | None = None
    type: Annotated[Int8, Versions(1)] = 1
    cluster_id: str = ""
    controller: Int32 = -1
    brokers: list[DescribedBroker] = []
    operations: Int32 = -(2**31)


class FindCoordinatorRequest(Message, frozen=True, kw_only=True):
    """Asks for the node that manages a group (type 0) or a transaction (type 1)."""

    key: str
    type: Annotated[Int8, Versions(1)] = 0


class FindCoordinatorResponse(Message, frozen=True, kw_only=True):
    """The coordinator's address."""

    throttle_ms: Annotated[Int32, Versions(1)] = 0
    error: Int16 = 0
    message: Annotated[str | None, Versions(1)] = None
    id: Int32 = -1
    host: str = ""
    port: Int32 = -1
