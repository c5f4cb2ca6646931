"""Handlers for /streams/{topic}/groups: consumer groups of jobs or clients, and their members."""

from __future__ import annotations

import re
from typing import Annotated, Any, Final

import msgspec
from msgspec import Meta
from msgspec.structs import replace

from actors import limits
from actors.core.spec.problems import Problems, TooManyProblemsError
from actors.core.spec.quantity import DURATION_PATTERN, duration_ms, moment_ms
from actors.core.spec.stream import START
from actors.core.topic.groups import find_group
from actors.core.topic.members import find_member
from actors.core.topic.topics import find_topic
from actors.errors import InvalidInput, NotFound
from actors.model import keys
from actors.model.ids import GROUP_RE, MEMBER_RE
from actors.model.topic import Start
from actors.model.trigger import StreamSource
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.cursor import page_of
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ChangeQuery, ListQuery, Number, ReadQuery, Wait, wait_seconds
from jobd.api.streams.group_views import group_detail, group_moved, group_view
from jobd.api.streams.topic_records import Partition
from jobd.api.views.group_views import Assignment, GroupDetail, GroupMoved, GroupPage, Share

_GROUPS: Final = "/streams/{topic}/groups"
_GROUP: Final = _GROUPS + "/{group}"
_MEMBER: Final = _GROUP + "/members/{member}"

StartFrom = Annotated[Any, Meta(extra_json_schema=START.schema)]
_RESET_SCHEMA: Final = {
    "anyOf": [*START.schema["anyOf"], {"type": "string", "pattern": DURATION_PATTERN}]
}

ROUTES: Final = Routes()


class GroupReset(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """Where a group should continue: `earliest`, `latest`, a time, or offsets by partition.

    A duration such as `10m` means that long ago.
    """

    start_from: Annotated[Any, Meta(extra_json_schema=_RESET_SCHEMA)]
    dry_run: bool = False


class GroupSkip(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The number of offsets that a group should skip in a partition."""

    partition: Partition
    count: Annotated[int, Meta(ge=1, lt=2**53)] = 1
    dry_run: bool = False


class Joining(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A request to join a group.

    `start_from` applies only to a new group, which needs it if the topic has records. `timeout_ms`
    is the length of the member's lease.
    """

    start_from: StartFrom = msgspec.UNSET
    timeout_ms: Annotated[int, Meta(ge=1_000, le=limits.MEMBER_TIMEOUT_S * 1_000)] = 10_000


class Beat(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A heartbeat. It confirms that the member reads only what this generation assigned to it."""

    generation: Number


class BeatQuery(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """With `wait` the answer comes when the assignment changes; after half the lease at most."""

    wait: Wait = "0"


class PartitionOffset(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The next offset to process in a partition."""

    partition: Partition
    offset: Number


class Commit(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The offsets to commit, for partitions that were assigned to the member in this generation."""

    generation: Number
    offsets: Annotated[list[PartitionOffset], Meta(max_length=limits.TOPIC_PARTITIONS)]


@ROUTES.add("GET", _GROUPS, "read", "List a topic's consumer groups", returns=GroupPage)
async def list_groups(call: Call[ListQuery, None]) -> Reply:
    """List a topic's consumer groups and their lag."""
    topic = find_topic(call.gateway.view, call.path("topic"))
    page, cursor = page_of(call, keys.group(topic.id, ""), lambda name, entry: (name, entry.record))
    standings = await call.gateway.groups.standings(topic, [name for name, _ in page])
    items = [
        group_view(call.gateway.view, name, group, [each[name] for each in standings])
        for name, group in page
        if all(name in each for each in standings)
    ]
    return Reply(GroupPage(items, cursor))


@ROUTES.add("GET", _GROUP, "read", "Get a consumer group", returns=GroupDetail)
async def get_group(call: Call[ReadQuery, None]) -> Reply:
    """Return a consumer group with its members, and its offset and lag in each partition."""
    topic, name, group, _ = find_group(call.gateway.view, *_names(call))
    standings = await call.gateway.groups.standings(topic, [name])
    if not all(standings):
        raise NotFound(f"the group {name} has just been deleted")
    detail = group_detail(call.gateway.view, name, group, [each[name] for each in standings])
    letters = await call.gateway.consumers.dead_letters(StreamSource(group.topic, name))
    return Reply(replace(detail, dead_letters=letters))


@ROUTES.add(
    "PUT",
    _GROUP,
    "write",
    "Reset or create a consumer group",
    example={"start_from": "earliest", "dry_run": True},
    returns=GroupMoved,
)
async def put_group(call: Call[ChangeQuery, GroupReset]) -> Reply:
    """Reset a consumer group's offsets, or create a group for clients.

    The group's members and jobs continue from the new offsets automatically. An offset outside its
    partition is moved to the nearest end. With `dry_run`, nothing is changed.
    """
    start, dry_run = _place_of_reset(call.body.start_from, call.clock()), call.body.dry_run
    moved = await call.gateway.groups.reset(*_names(call), start, dry_run=dry_run)
    return Reply(group_moved(moved, dry_run=dry_run))


@ROUTES.add("DELETE", _GROUP, "write", "Delete a consumer group", status=204, errors=("conflict",))
async def delete_group(call: Call[ChangeQuery, None]) -> Reply:
    """Delete an unused consumer group and its offsets."""
    await call.gateway.groups.delete(*_names(call))
    return Reply()


@ROUTES.add(
    "POST",
    _GROUP + "/skip",
    "write",
    "Skip records for a consumer group",
    example={"partition": 0},
    returns=GroupMoved,
    errors=("conflict",),
)
async def skip_records(call: Call[ChangeQuery, GroupSkip]) -> Reply:
    """Skip a consumer group's next records in a partition. With `dry_run`, nothing is changed."""
    body, groups = call.body, call.gateway.groups
    moved = await groups.skip(*_names(call), body.partition, body.count, dry_run=body.dry_run)
    return Reply(group_moved(moved, dry_run=body.dry_run))


@ROUTES.add(
    "PUT",
    _MEMBER,
    "write",
    "Join a consumer group",
    example={"start_from": "earliest"},
    returns=Assignment,
    errors=("conflict",),
)
async def join_group(call: Call[ChangeQuery, Joining]) -> Reply:
    """Join a consumer group as a client, creating the group if it doesn't exist.

    You choose the member's id. An existing member with the same id is replaced.
    """
    given, id_ = call.body.start_from, _member_id(call)
    start = None if given is msgspec.UNSET else _start(given)
    await call.gateway.groups.join(*_names(call), id_, call.body.timeout_ms, start)
    return _assignment(call)


@ROUTES.add(
    "POST",
    _MEMBER + "/heartbeat",
    "write",
    "Renew a member's lease",
    example={"generation": 1},
    returns=Assignment,
    errors=("conflict", "no_quorum", "outcome_unknown", "read_only"),
)
async def send_heartbeat(call: Call[BeatQuery, Beat]) -> Reply:
    """Renew a member's lease and return its assigned partitions. Any node accepts heartbeats.

    If the response is 404, the member must join the group again.
    """
    wait_s, generation = wait_seconds(call.query.wait), call.body.generation
    await call.gateway.groups.heartbeat(*_names(call), _member_id(call), generation, wait_s)
    return _assignment(call)


@ROUTES.add(
    "POST",
    _MEMBER + "/commit",
    "write",
    "Commit a member's offsets",
    example={"generation": 1, "offsets": [{"partition": 0, "offset": 0}]},
    status=204,
    errors=("conflict",),
    counted=True,
)
async def commit_offsets(call: Call[ChangeQuery, Commit]) -> Reply:
    """Commit offsets. If the member has lost any of the partitions, nothing is committed.

    An offset that is not above the committed offset has no effect, so you can safely repeat a
    commit.
    """
    offsets = {each.partition: each.offset for each in call.body.offsets}
    await call.gateway.groups.commit(*_names(call), _member_id(call), call.body.generation, offsets)
    return Reply()


@ROUTES.add("DELETE", _MEMBER, "write", "Leave a consumer group", status=204)
async def leave_group(call: Call[ChangeQuery, None]) -> Reply:
    """Remove a member from its group. Its partitions are reassigned immediately."""
    await call.gateway.groups.leave(*_names(call), _member_id(call))
    return Reply()


def _assignment(call: Call[Any, Any]) -> Reply:
    view = call.gateway.view
    found = find_group(view, *_names(call))
    member = find_member(found, _member_id(call))
    shares = [
        Share(number, found.cursor(view, number).record.offset, since)
        for number, since in member.reads.items()
    ]
    return Reply(Assignment(member.generation, shares, member.gives_up, found.topic.id))


def _names(call: Call[Any, Any]) -> tuple[str, str]:
    name = _checked(call.path("group"), GROUP_RE, "the name of a group")
    return call.path("topic"), name


def _member_id(call: Call[Any, Any]) -> str:
    return _checked(call.path("member"), MEMBER_RE, "the id of a member")


def _checked(text: str, pattern: re.Pattern[str], what: str) -> str:
    if not pattern.fullmatch(text):
        raise InvalidInput(f"{text[:140]!r} is not {what}: it must match {pattern.pattern}")
    return text


def _place_of_reset(value: Any, now_ms: int) -> Start:
    is_like_a_start = not isinstance(value, str) or value in ("earliest", "latest")
    if is_like_a_start or moment_ms(value) is not None:
        return _start(value)
    if (ago_ms := duration_ms(value)) is None:
        raise InvalidInput(
            f"{value[:140]!r} is not a place in the topic",
            remedy="Give earliest, latest, a time such as 2026-12-01T09:00:00Z, a duration such as "
            "10m, or offsets by partition.",
        )
    return Start("time", time_ms=max(0, now_ms - ago_ms))


def _start(value: Any) -> Start:
    problems = Problems()
    try:
        start: Start = START.read(value, ("start_from",), problems)
    except TooManyProblemsError:
        raise InvalidInput("start_from must map partition numbers to offsets") from None
    for problem in problems.listed(lambda _: (0, 0)):
        raise InvalidInput(f"{problem.path}: {problem.message}")
    return start
