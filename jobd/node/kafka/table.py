"""The requests that the listener understands: their keys, their versions and their handlers."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from functools import partial
from typing import Any, Final, NamedTuple

from jobd.node.kafka import group_admin, membership, offsets, topic_admin
from jobd.node.kafka.commits import Committing
from jobd.node.kafka.fetch import Fetching, list_offsets
from jobd.node.kafka.login import Login
from jobd.node.kafka.metadata import describe_cluster, find_coordinator, metadata
from jobd.node.kafka.produce import Producing, init_producer_id
from jobd.node.kafka.session import Session
from jobd.node.kafka.wire import admin, cluster, groups, records
from jobd.node.kafka.wire.codec import Message, Versions

# A handler returns a future if the connection may go on to the next request in the meantime.
Handler = Callable[[Any], Awaitable[Message | asyncio.Future[Any]]]


class Api(NamedTuple):
    """A kind of request, with the versions that the listener accepts."""

    request: type[Message]
    versions: Versions
    needs_login: bool = True


API_VERSIONS: Final = 18
APIS: Final = {
    # Versions 0 to 2 carry formats that are rejected, but librdkafka compresses only if it sees 0.
    0: Api(records.ProduceRequest, Versions(0, 8)),
    1: Api(records.FetchRequest, Versions(4, 11)),
    2: Api(records.ListOffsetsRequest, Versions(1, 5)),
    3: Api(cluster.MetadataRequest, Versions(0, 8)),
    8: Api(groups.OffsetCommitRequest, Versions(2, 7)),
    9: Api(groups.OffsetFetchRequest, Versions(1, 5)),
    10: Api(cluster.FindCoordinatorRequest, Versions(0, 2)),
    11: Api(groups.JoinGroupRequest, Versions(0, 5)),
    12: Api(groups.HeartbeatRequest, Versions(0, 3)),
    13: Api(groups.LeaveGroupRequest, Versions(0, 2)),
    14: Api(groups.SyncGroupRequest, Versions(0, 3)),
    15: Api(admin.DescribeGroupsRequest, Versions(0, 4)),
    16: Api(admin.ListGroupsRequest, Versions(0, 2)),
    17: Api(cluster.SaslHandshakeRequest, Versions(0, 1), needs_login=False),
    API_VERSIONS: Api(cluster.ApiVersionsRequest, Versions(0, 2), needs_login=False),
    19: Api(admin.CreateTopicsRequest, Versions(0, 4)),
    20: Api(admin.DeleteTopicsRequest, Versions(0, 3)),
    22: Api(records.InitProducerIdRequest, Versions(0, 1)),
    32: Api(admin.DescribeConfigsRequest, Versions(1, 2)),
    33: Api(admin.AlterConfigsRequest, Versions(0, 1)),
    36: Api(cluster.SaslAuthenticateRequest, Versions(0, 1), needs_login=False),
    42: Api(admin.DeleteGroupsRequest, Versions(0, 1)),
    44: Api(admin.IncrementalAlterConfigsRequest, Versions(0, 0)),
    60: Api(cluster.DescribeClusterRequest, Versions(0, 2)),
}
RANGES: Final = [
    cluster.ApiRange(key=key, first=api.versions.first, last=api.versions.last)
    for key, api in APIS.items()
]


def handlers_of(
    session: Session, login: Login, commits: Committing
) -> Mapping[type[Message], Handler]:
    """Return the handlers of one connection."""
    return {
        cluster.ApiVersionsRequest: _api_versions,
        cluster.SaslHandshakeRequest: login.handshake,
        cluster.SaslAuthenticateRequest: login.authenticate,
        cluster.MetadataRequest: partial(metadata, session),
        cluster.DescribeClusterRequest: partial(describe_cluster, session),
        cluster.FindCoordinatorRequest: partial(find_coordinator, session),
        records.InitProducerIdRequest: init_producer_id,
        records.ProduceRequest: Producing(session).produce,
        records.FetchRequest: Fetching(session).fetch,
        records.ListOffsetsRequest: partial(list_offsets, session),
        groups.JoinGroupRequest: partial(membership.join_group, session),
        groups.SyncGroupRequest: partial(membership.sync_group, session),
        groups.HeartbeatRequest: partial(membership.heartbeat, session),
        groups.LeaveGroupRequest: partial(membership.leave_group, session),
        groups.OffsetCommitRequest: commits.commit,
        groups.OffsetFetchRequest: partial(offsets.fetch_offsets, session),
        admin.CreateTopicsRequest: partial(topic_admin.create_topics, session),
        admin.DeleteTopicsRequest: partial(topic_admin.delete_topics, session),
        admin.DescribeConfigsRequest: partial(topic_admin.describe_configs, session),
        admin.AlterConfigsRequest: partial(topic_admin.alter_configs, session),
        admin.IncrementalAlterConfigsRequest: partial(topic_admin.alter_configs, session),
        admin.ListGroupsRequest: partial(group_admin.list_groups, session),
        admin.DescribeGroupsRequest: partial(group_admin.describe_groups, session),
        admin.DeleteGroupsRequest: partial(group_admin.delete_groups, session),
    }


async def _api_versions(request: cluster.ApiVersionsRequest) -> cluster.ApiVersionsResponse:
    return cluster.ApiVersionsResponse(apis=RANGES)
