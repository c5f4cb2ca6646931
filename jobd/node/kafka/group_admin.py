"""List, describe and delete groups for Kafka's admin tools. JobD's own groups are included."""

from __future__ import annotations

from collections import defaultdict
from typing import Final

from actors.core.store.view import View
from actors.core.topic.groups import Found, group_at
from actors.core.topic.seats import Seated
from actors.errors import Conflict, Forbidden, JobdError, NotFound
from actors.model import keys
from actors.model.topic import Member
from jobd.node.kafka.brokers import chosen
from jobd.node.kafka.session import Session, code_of
from jobd.node.kafka.wire.admin import (
    Deleted,
    DeleteGroupsRequest,
    DeleteGroupsResponse,
    DescribedGroup,
    DescribedMember,
    DescribeGroupsRequest,
    DescribeGroupsResponse,
    ListedGroup,
    ListGroupsRequest,
    ListGroupsResponse,
)
from jobd.node.kafka.wire.codec import encode
from jobd.node.kafka.wire.codes import Code
from jobd.node.kafka.wire.groups import Assignment, Subscription
from jobd.node.kafka.wire.records import TopicPartitions

_CODES: Final[dict[type[JobdError], Code]] = {
    Forbidden: Code.GROUP_AUTHORIZATION_FAILED,
    NotFound: Code.GROUP_ID_NOT_FOUND,
    Conflict: Code.NON_EMPTY_GROUP,
}


async def list_groups(session: Session, request: ListGroupsRequest) -> ListGroupsResponse:
    """List the groups for which this node is the coordinator. Clients ask every node."""
    try:
        groups = await _groups(session, "read", "list_groups")
    except JobdError as error:
        return ListGroupsResponse(error=_code_of(error))
    brokers, own = session.service.brokers(), session.service.node
    return ListGroupsResponse(
        groups=[ListedGroup(name=name) for name in sorted(groups) if chosen(name, brokers) == own]
    )


async def describe_groups(
    session: Session, request: DescribeGroupsRequest
) -> DescribeGroupsResponse:
    """Return the state and the members of groups."""
    names = dict.fromkeys(request.names)
    try:
        groups = await _groups(session, "read", "get_group")
    except JobdError as error:
        failed = [DescribedGroup(name=name, error=_code_of(error)) for name in names]
        return DescribeGroupsResponse(groups=failed)
    return DescribeGroupsResponse(groups=[_group(name, groups.get(name, [])) for name in names])


def _group(name: str, groups: list[Found]) -> DescribedGroup:
    if not groups:
        return DescribedGroup(name=name)
    members: dict[str, dict[str, Member]] = defaultdict(dict)  # by id and topic
    is_stable, protocol = True, ""
    for found in groups:
        for member in found.group.members:
            members[member.id][found.group.topic] = member
            if member.seat is None:
                is_stable &= not member.gives_up
            else:
                is_stable &= Seated(found, member, member.seat).is_settled
                protocol = member.seat.protocol
    if not members:
        state = "Empty"
    elif is_stable:
        state = "Stable"
    else:
        state = "PreparingRebalance"
    return DescribedGroup(
        name=name,
        state=state,
        protocol_type="consumer",
        protocol=protocol,
        members=[_member(id_, topics) for id_, topics in members.items()],
    )


def _member(id_: str, topics: dict[str, Member]) -> DescribedMember:
    seat = next(iter(topics.values())).seat
    reads = [TopicPartitions(name=name, partitions=[*each.reads]) for name, each in topics.items()]
    return DescribedMember(
        member=id_,
        client=seat.client if seat else "jobd",
        host=seat.host if seat else "",
        subscription=encode(Subscription(version=0, topics=[*topics]), 0),
        assignment=encode(Assignment(topics=[each for each in reads if each.partitions]), 0),
    )


async def delete_groups(session: Session, request: DeleteGroupsRequest) -> DeleteGroupsResponse:
    """Delete groups that are not in use, in all their topics."""
    names = dict.fromkeys(request.names)
    try:
        groups = await _groups(session, "write", "delete_group")
    except JobdError as error:
        return DeleteGroupsResponse(groups=[Deleted(name=n, error=_code_of(error)) for n in names])
    results = [Deleted(name=n, error=await _delete(session, groups.get(n, []))) for n in names]
    return DeleteGroupsResponse(groups=results)


async def _delete(session: Session, groups: list[Found]) -> Code:
    if not groups:
        return Code.GROUP_ID_NOT_FOUND
    if any(found.group.members for found in groups):
        return Code.NON_EMPTY_GROUP
    try:
        # A trigger may still need its group, so those go first, before other offsets are lost.
        for found in sorted(groups, key=lambda each: each.group.kind != "jobs"):
            topic, name = found.group.topic, found.name
            with session.change("delete_group", f"/streams/{topic}/groups/{name}"):
                await session.gateway.groups.delete(topic, name)
    except JobdError as error:
        return _code_of(error)
    return Code.NONE


async def _groups(session: Session, scope: str, operation: str) -> dict[str, list[Found]]:
    """Return the groups of all topics by their names. Raises Forbidden, Unavailable."""
    session.require(scope, operation, "/streams/*/groups")
    await session.catch_up()
    return _by_name(session.view)


def _by_name(view: View) -> dict[str, list[Found]]:
    groups: dict[str, list[Found]] = {}
    for key, _ in view.scan(keys.GROUPS):
        if found := group_at(view, key):
            groups.setdefault(found.name, []).append(found)
    return groups


def _code_of(error: JobdError) -> Code:
    return code_of(error, _CODES, Code.COORDINATOR_NOT_AVAILABLE)
