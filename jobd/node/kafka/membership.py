"""Kafka's classic group protocol on top of JobD's groups (`actors/core/topic/seats.py`).

In Kafka, the leader of a group computes the assignment. Here every client gets JobD's assignment,
and is told of a leader that is not a member. Only a client that is alone leads, because it gets all
partitions either way. A heartbeat asks a client to join again only if its partitions have changed.
"""

from __future__ import annotations

import asyncio
import hashlib
import logging
import re
import secrets
from collections.abc import Awaitable, Callable, Iterable, Mapping
from contextlib import suppress
from typing import Final

from actors import limits
from actors.core.topic.groups import groups_named
from actors.core.topic.members import Reason
from actors.core.topic.seats import Seated, is_overdue, seats_of
from actors.errors import Conflict, Forbidden, InvalidInput, JobdError, NotFound, TooLarge
from actors.model import keys
from actors.model.ids import GROUP_RE, MEMBER_RE, TOPIC_RE
from actors.model.topic import Seat
from jobd.node.kafka.session import Rejected, Session, code_of
from jobd.node.kafka.wire.codec import Reader, encode
from jobd.node.kafka.wire.codes import Code
from jobd.node.kafka.wire.groups import (
    Assignment,
    HeartbeatRequest,
    JoinedMember,
    JoinGroupRequest,
    JoinGroupResponse,
    LeaveGroupRequest,
    MemberResponse,
    Subscription,
    SyncGroupRequest,
    SyncGroupResponse,
)
from jobd.node.kafka.wire.records import TopicPartitions

_log: Final = logging.getLogger(__name__)
_LEADER: Final = "(jobd)"  # no member can have this id
_UNSEATED: Final = 0  # the generation of a client none of whose topics exists
_HANDOVER_S: Final = 5.0  # longer than the interval of other members' heartbeats, by default
_NAME_CHARS: Final = 64  # that are stored of a client's name and of its strategy
_ASKS_FOR_ID: Final = 4  # from this version on, a new member first asks for its id
_CODES: Final[dict[type[JobdError], Code]] = {
    Forbidden: Code.GROUP_AUTHORIZATION_FAILED,
    NotFound: Code.UNKNOWN_MEMBER_ID,
    InvalidInput: Code.INVALID_REQUEST,
    Conflict: Code.REBALANCE_IN_PROGRESS,
}


def check_group_name(name: str) -> None:
    """Raise Rejected for a name that a group can't have."""
    if not GROUP_RE.fullmatch(name):
        raise _logged(name, f"its name must match {GROUP_RE.pattern}", Code.INVALID_GROUP_ID)


def member_path(topic: str, group: str, member: str) -> str:
    """Return the subject under which the audit trail records a member's changes."""
    return f"/streams/{topic}/groups/{group}/members/{member}"


async def join_group(session: Session, request: JoinGroupRequest) -> JoinGroupResponse:
    """Seat a client in the group of each of its topics, and remove it from the others."""
    id_ = request.member or _new_id(session, request.instance)
    try:
        session.require("write", "join_group", member_path("*", request.group, id_))
        subscription = _subscription(request)
        if not (request.member or request.instance) and session.header.version >= _ASKS_FOR_ID:
            raise Rejected(Code.MEMBER_ID_REQUIRED)  # so a lost response leaves no member behind
        await session.catch_up()
        await session.gateway.groups.balance(request.group)  # members may have left
        generation = await _seat(session, request, id_, subscription)
        await session.gateway.groups.balance(request.group)
        is_idle = not any(each.partitions for each in subscription.owned)
        if is_idle and await _wait_for_partitions(session, request, id_):
            generation = await _seat(session, request, id_, subscription)
    except JobdError as error:
        return JoinGroupResponse(error=_code_of(error), member=id_)
    protocol, seats = request.protocols[0], seats_of(session.view, request.group, id_)
    leads = {len(each.found.group.members) for each in seats} == {1}
    itself = JoinedMember(member=id_, instance=request.instance, subscription=protocol.subscription)
    return JoinGroupResponse(
        generation=generation,
        protocol=protocol.name,
        leader=id_ if leads else _LEADER,
        member=id_,
        members=[itself] if leads else [],
    )


def _new_id(session: Session, instance: str | None) -> str:
    """Return a member's id. A static member gets the same one again, and so its old partitions."""
    name = re.sub(r"[^A-Za-z0-9._-]", "-", instance or session.header.client_id or "")
    unique = hashlib.sha256(instance.encode()).hexdigest() if instance else secrets.token_hex(8)
    return f"{name.lstrip('._-')[:40] or 'consumer'}-{unique[:16]}"


def _subscription(request: JoinGroupRequest) -> Subscription:
    """Check a request to join, and return what the client subscribes to."""
    check_group_name(request.group)
    if request.member and not MEMBER_RE.fullmatch(request.member):
        raise Rejected(Code.UNKNOWN_MEMBER_ID)
    if not 1_000 <= request.session_timeout_ms <= limits.MEMBER_TIMEOUT_S * 1_000:
        raise Rejected(Code.INVALID_SESSION_TIMEOUT)
    if request.protocol_type != "consumer" or not request.protocols:
        raise Rejected(Code.INCONSISTENT_GROUP_PROTOCOL)
    try:
        subscription = _read(request.protocols[0].subscription)
    except JobdError as error:
        raise _logged(request.group, f"its subscription is unreadable: {error.message}") from None
    if len(subscription.topics) > limits.KAFKA_SUBSCRIBED_TOPICS:
        raise _logged(
            request.group,
            f"a member can subscribe to at most {limits.KAFKA_SUBSCRIBED_TOPICS} topics "
            "(KAFKA_SUBSCRIBED_TOPICS); divide the topics among several groups",
        )
    return subscription


def _read(data: bytes) -> Subscription:
    """Read a subscription. Some clients name a version whose further fields they don't write."""
    if int.from_bytes(data[:2]) >= 1:
        with suppress(InvalidInput):
            return Reader(data).message(Subscription, 1)
    return Reader(data).message(Subscription, 0)


def _logged(group: str, reason: str, code: Code = Code.INVALID_REQUEST) -> Rejected:
    """Log why a client is rejected, because the response has no room for a message."""
    _log.warning("a Kafka client can't use the group %r: %s", group[:256], reason)
    return Rejected(code)


def _rejoin_ms(request: JoinGroupRequest) -> int:
    """Return the rebalance timeout, for which version 0 uses the session timeout."""
    timeout_ms = request.rebalance_timeout_ms
    return timeout_ms if timeout_ms >= 0 else request.session_timeout_ms


async def _seat(
    session: Session, request: JoinGroupRequest, id_: str, subscription: Subscription
) -> int:
    """Take the seats of the next round, and return that round."""
    view, name = session.view, request.group
    wanted = sorted(filter(TOPIC_RE.fullmatch, set(subscription.topics)))
    topics = [topic for topic in wanted if view.get(keys.topic(topic)) is not None]
    before = seats_of(view, name, id_)
    rounds = {each.found.group.topic: each.seat.round for each in before}
    _check_room(session, name, set(topics) - rounds.keys())
    missing = [topic for topic in wanted if topic not in topics]
    seat = Seat(
        round=max(rounds.values(), default=0) + 1,
        topics=len(topics),
        missing=tuple(missing),
        client=(session.header.client_id or "")[:_NAME_CHARS],
        host=session.remote,
        protocol=request.protocols[0].name[:_NAME_CHARS],
        rejoin_ms=_rejoin_ms(request),
    )
    reading = {each.name: set(each.partitions) for each in subscription.owned}
    awaited = before[0].seat.missing if before else session.missing.get((name, id_), ())

    async def take(topic: str) -> None:
        with session.change("join_group", member_path(topic, name, id_)):
            await session.gateway.groups.take_seat(
                topic,
                name,
                id_,
                request.session_timeout_ms,
                seat,
                reading.get(topic, ()),
                last_round=rounds.get(topic, 0),
                has_waited=topic in awaited,
            )

    await _leave(session, [each for each in before if each.found.group.topic not in topics])
    try:
        await _in_each(topics, take)
    except TooLarge as error:
        reason = f"{error.message}; use fewer members, or subscribe to fewer missing topics"
        raise _logged(name, reason, Code.GROUP_MAX_SIZE_REACHED) from None
    session.missing = {(name, id_): seat.missing}
    return seat.round if topics else _UNSEATED


def _check_room(session: Session, name: str, topics: set[str]) -> None:
    """Raise Rejected unless a new member can join the group in each of these topics."""
    for found in groups_named(session.view, name):
        if found.group.topic in topics:
            if found.group.kind == "jobs":
                raise Rejected(Code.INCONSISTENT_GROUP_PROTOCOL)
            if len(found.group.members) >= limits.GROUP_MEMBERS:
                raise Rejected(Code.GROUP_MAX_SIZE_REACHED)


async def _wait_for_partitions(session: Session, request: JoinGroupRequest, id_: str) -> bool:
    """Give the others a moment to hand partitions over. Return whether the member has news.

    Without the wait, the member would start with a part of its share, and have to join again.
    """
    gateway = session.gateway
    patience_ms = min(request.session_timeout_ms, _rejoin_ms(request))
    with suppress(TimeoutError):
        async with asyncio.timeout(min(_HANDOVER_S, patience_ms / 2000)):
            while waiting := _awaited(seats_of(session.view, request.group, id_)):
                topic, generation = waiting[0].found.group.topic, waiting[0].member.generation
                await gateway.groups.heartbeat(topic, request.group, id_, generation, _HANDOVER_S)
    return not all(each.is_settled for each in seats_of(session.view, request.group, id_))


def _awaited(seats: list[Seated]) -> list[Seated]:
    """Return the seats that lack partitions, or none if the member would keep others waiting."""
    if any(each.member.gives_up for each in seats):
        return []
    return [each for each in seats if len(each.member.reads) < len(each.member.target)]


async def sync_group(session: Session, request: SyncGroupRequest) -> SyncGroupResponse:
    """Return the partitions that the member was given when it joined."""
    try:
        seats = await renew(session, request.group, request.member, request.generation)
    except JobdError as error:
        return SyncGroupResponse(error=_code_of(error))
    return SyncGroupResponse(assignment=_assignment(seats, request))


def _assignment(seats: list[Seated], request: SyncGroupRequest) -> bytes:
    """Encode a member's partitions. A leader that agrees gets its own bytes, with its user data."""
    given = {each.found.group.topic: each.partitions for each in seats if each.partitions}
    for own in request.assignments[:1]:
        with suppress(JobdError):
            topics = Reader(own.assignment).message(Assignment, 0).topics
            if {each.name: sorted(each.partitions) for each in topics if each.partitions} == given:
                return own.assignment
    topics = [TopicPartitions(name=name, partitions=numbers) for name, numbers in given.items()]
    return encode(Assignment(topics=topics), 0)


async def heartbeat(session: Session, request: HeartbeatRequest) -> MemberResponse:
    """Renew a member's leases, and ask it to join again if its partitions have changed."""
    try:
        seats = await renew(session, request.group, request.member, request.generation)
        if _is_settled(session, seats) if seats else _has_no_topic(session, request):
            return MemberResponse()
        if is_overdue(seats, session.service.clock()):
            await _leave(session, seats, "expired")
            raise Rejected(Code.UNKNOWN_MEMBER_ID)
        if seats:
            await session.gateway.groups.ask_to_join(seats[0])
    except JobdError as error:
        return MemberResponse(error=_code_of(error))
    return MemberResponse(error=Code.REBALANCE_IN_PROGRESS)


def _is_settled(session: Session, seats: list[Seated]) -> bool:
    return (
        len(seats) == seats[0].seat.topics
        and all(each.is_settled for each in seats)
        and not any(session.view.get(keys.topic(name)) for name in seats[0].seat.missing)
    )


def _has_no_topic(session: Session, request: HeartbeatRequest) -> bool:
    """Return whether a member's topics are all missing. Only its connection knows their names."""
    names = session.missing.get((request.group, request.member))
    return names is not None and not any(session.view.get(keys.topic(name)) for name in names)


async def _current_seats(session: Session, name: str, id_: str, generation: int) -> list[Seated]:
    """Return the seats of a member. Raises Rejected unless they are of this generation."""
    seats = seats_of(session.view, name, id_)
    if {each.seat.round for each in seats} != {generation}:
        await session.catch_up()  # it may have joined at another node
        seats = seats_of(session.view, name, id_)
    if not seats and generation != _UNSEATED:
        raise Rejected(Code.UNKNOWN_MEMBER_ID)
    if any(each.seat.round != generation for each in seats):
        raise Rejected(Code.ILLEGAL_GENERATION)
    return seats


async def renew(session: Session, name: str, id_: str, generation: int) -> list[Seated]:
    """Renew a member's leases, and return its seats."""
    session.require("write", "send_heartbeat", member_path("*", name, id_))
    seats = await _current_seats(session, name, id_, generation)
    for found, member, _ in seats:  # the generation in which it joined releases no partition
        await session.gateway.groups.heartbeat(found.group.topic, name, id_, member.joined, 0)
    return seats


async def leave_group(session: Session, request: LeaveGroupRequest) -> MemberResponse:
    """Remove a member, whose partitions go to the others at once."""
    try:
        session.require("write", "leave_group", member_path("*", request.group, request.member))
        await session.catch_up()
        await _leave(session, seats_of(session.view, request.group, request.member))
    except JobdError as error:
        return MemberResponse(error=_code_of(error))
    return MemberResponse()


async def _leave(session: Session, seats: list[Seated], reason: Reason = "left") -> None:
    by_topic: Mapping[str, Seated] = {each.found.group.topic: each for each in seats}

    async def leave(topic: str) -> None:
        name, id_ = by_topic[topic].found.name, by_topic[topic].member.id
        with suppress(NotFound), session.change("leave_group", member_path(topic, name, id_)):
            await session.gateway.groups.leave(topic, name, id_, reason)

    await _in_each(by_topic, leave)


async def _in_each(topics: Iterable[str], change: Callable[[str], Awaitable[None]]) -> None:
    """Make a change in all topics at once. Raises the first error after all have finished."""
    for result in await asyncio.gather(*map(change, topics), return_exceptions=True):
        if result is not None:
            raise result


def _code_of(error: JobdError) -> Code:
    return code_of(error, _CODES, Code.NOT_COORDINATOR)
