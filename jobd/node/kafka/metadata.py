"""Tell clients which nodes and topics exist, and which node to use for a partition or a group."""

from __future__ import annotations

import logging
from collections.abc import Mapping
from contextlib import suppress
from typing import Final

from actors.core.cluster.availability import is_up
from actors.core.store.view import View
from actors.core.topic.topics import check_room, is_awaited
from actors.errors import Busy, Forbidden, JobdError, NoQuorum, NotFound, PreconditionFailed
from actors.model import keys
from actors.model.ids import TOPIC_RE
from actors.model.topic import Topic
from jobd.node.kafka.brokers import broker_id, chosen
from jobd.node.kafka.session import Session, code_of, explained
from jobd.node.kafka.topic_admin import create_topic
from jobd.node.kafka.wire.cluster import (
    Broker,
    DescribeClusterRequest,
    DescribeClusterResponse,
    DescribedBroker,
    FindCoordinatorRequest,
    FindCoordinatorResponse,
    MetadataRequest,
    MetadataResponse,
    PartitionMetadata,
    TopicMetadata,
)
from jobd.node.kafka.wire.codes import Code

NO_TRANSACTIONS: Final = "JobD has no transactions; remove transactional.id from the client"
_log: Final = logging.getLogger(__name__)
_GROUP: Final = 0
_BROKERS: Final = 1
_CODES: Final[dict[type[JobdError], Code]] = {
    Forbidden: Code.TOPIC_AUTHORIZATION_FAILED,
    NotFound: Code.UNKNOWN_TOPIC_OR_PARTITION,
    Busy: Code.UNKNOWN_TOPIC_OR_PARTITION,
}


async def metadata(session: Session, request: MetadataRequest) -> MetadataResponse:
    """Describe the nodes and the topics, and create missing topics on first use."""
    brokers = _brokers(session)
    service, names = session.service, request.topics
    may_create = bool(names and request.may_create)
    if names is None or (not names and session.header.version == 0):
        listed = session.view.scan(keys.TOPICS) if session.principal.may("read") else ()
        names = [keys.last(key) for key, _ in listed]
    return MetadataResponse(
        brokers=list(brokers.values()),
        cluster_id=service.cluster,
        controller=brokers[service.node].id,
        topics=[
            await _topic(session, name, brokers, may_create=may_create)
            async for name in session.each(dict.fromkeys(names))
        ],
    )


def _brokers(session: Session) -> dict[str, Broker]:
    """Return the nodes that the client can use.

    Raises NoQuorum at a node that is cut off, which closes the connection: the client must ask a
    node that knows the current owners.
    """
    if session.gateway.cluster.stale_ms:
        raise NoQuorum("this node has no contact with a majority of the voters")
    return session.service.brokers()


async def _topic(
    session: Session, name: str, brokers: Mapping[str, Broker], *, may_create: bool
) -> TopicMetadata:
    if not TOPIC_RE.fullmatch(name):
        return TopicMetadata(name=name, error=Code.INVALID_TOPIC_EXCEPTION)
    try:
        if not session.principal.may("write"):  # a producer needs the partitions too
            session.require("read", "get_topic", f"/streams/{name}")
            may_create = False
        topic = await (_used(session, name) if may_create else session.topic(name))
    except JobdError as error:
        return TopicMetadata(name=name, error=code_of(error, _CODES, Code.LEADER_NOT_AVAILABLE))
    partitions = [_partition(session.view, topic, n, brokers) for n in range(topic.partitions)]
    return TopicMetadata(name=name, partitions=partitions)


async def _used(session: Session, name: str) -> Topic:
    """Return a topic. Create it if the listener creates all, or if a trigger waits for it."""
    partitions = session.service.auto_create_partitions
    try:
        return await session.topic(name)
    except NotFound:
        if not partitions and not is_awaited(session.view, name):
            raise
    await _create(session, name, partitions or 1)
    return await session.topic(name)


async def _create(session: Session, name: str, partitions: int) -> None:
    try:
        check_room(session.view, partitions)  # or a client's retries would fill the audit trail
        with suppress(PreconditionFailed):  # another client was first
            await create_topic(session, name, {"partitions": partitions})
    except JobdError as error:  # the response has no room for the reason
        _log.warning("can't create the topic %s on first use: %s", name, explained(error))
        raise


def _partition(
    view: View, topic: Topic, number: int, brokers: Mapping[str, Broker]
) -> PartitionMetadata:
    partition = topic.partition_id(number)
    entry = view.get(keys.partition(partition))
    assert entry is not None, "a topic goes with its grants"
    grant = entry.record
    leader = grant.owner if grant.owner in brokers else chosen(partition, brokers)
    up = [node for node in grant.copies if is_up(view, node)]
    return PartitionMetadata(
        partition=number,
        leader=brokers[leader].id,
        replicas=[broker_id(node) for node in grant.copies],
        in_sync=[broker_id(node) for node in up],
        offline=[broker_id(node) for node in grant.copies if node not in up],
    )


async def describe_cluster(
    session: Session, request: DescribeClusterRequest
) -> DescribeClusterResponse:
    """Describe the nodes, as `metadata` does."""
    if request.type != _BROKERS:
        message = "JobD has no separate controllers; use bootstrap.servers"
        return DescribeClusterResponse(error=Code.UNSUPPORTED_ENDPOINT_TYPE, message=message)
    brokers = _brokers(session)
    return DescribeClusterResponse(
        cluster_id=session.service.cluster,
        controller=brokers[session.service.node].id,
        brokers=[DescribedBroker(id=b.id, host=b.host, port=b.port) for b in brokers.values()],
    )


async def find_coordinator(
    session: Session, request: FindCoordinatorRequest
) -> FindCoordinatorResponse:
    """Name the node for a group. For a transaction, send the error that no client retries."""
    if request.type != _GROUP:
        error = Code.TRANSACTIONAL_ID_AUTHORIZATION_FAILED
        return FindCoordinatorResponse(error=error, message=NO_TRANSACTIONS)
    if session.gateway.cluster.stale_ms:
        return FindCoordinatorResponse(error=Code.COORDINATOR_NOT_AVAILABLE)
    brokers = session.service.brokers()
    broker = brokers[chosen(request.key, brokers)]
    return FindCoordinatorResponse(id=broker.id, host=broker.host, port=broker.port)
