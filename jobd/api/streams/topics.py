"""Handlers for /streams: topics, their settings and the status of their partitions."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import islice
from typing import Annotated, Any, Final

import msgspec
from msgspec import Meta

from actors import limits
from actors.core.spec.quantity import DURATION_PATTERN, SIZE_PATTERN, duration_ms, size
from actors.core.store.view import Entry, View
from actors.core.topic.requests import Describe, Described
from actors.core.topic.topics import find_topic, is_awaited
from actors.errors import InvalidInput
from actors.model import keys
from actors.model.ids import TOPIC_RE
from actors.model.topic import Grant, Topic
from jobd.api.base.stamp import stamp
from jobd.api.gateway.gateway import Gateway
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.cursor import page_of
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ChangeQuery, ListQuery, ReadQuery
from jobd.api.views.topic_views import (
    DamageView,
    PartitionView,
    TopicDetail,
    TopicPage,
    TopicSettings,
    TopicView,
)

UNLIMITED: Final = "unlimited"
Retention = Annotated[str, Meta(extra_json_schema={"pattern": f"^{UNLIMITED}$|{DURATION_PATTERN}"})]
Size = Annotated[str, Meta(extra_json_schema={"pattern": f"^{UNLIMITED}$|{SIZE_PATTERN}"})]

ROUTES: Final = Routes()


class TopicQuery(ListQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """Topics whose names begin with `prefix`."""

    prefix: str = ""


class PutQuery(ChangeQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """With `if_awaited`, a missing topic is created only if a trigger waits for it.

    This is for producers that must know the partitions before they send their first record.
    """

    if_awaited: bool = False


class TopicBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A topic's settings. Omitted settings stay unchanged, or get their defaults in a new topic.

    `partitions` defaults to 1 and can't be changed later. `retention` is how long records are kept:
    `7d` by default, or `unlimited` with `compact`. `retention_size` is how much data each partition
    keeps, and defaults to `unlimited`. `compact` keeps only the latest record for each key.
    `allow_loops` lets records start jobs no matter how long the chain of jobs that produced them
    is.
    """

    partitions: Annotated[int, Meta(ge=1, le=limits.TOPIC_PARTITIONS)] | None = None
    retention: Retention | None = None
    retention_size: Size | None = None
    compact: bool | None = None
    allow_loops: bool | None = None


@ROUTES.add("GET", "/streams", "read", "List topics", returns=TopicPage)
async def list_topics(call: Call[TopicQuery, None]) -> Reply:
    """List topics. A partition that doesn't respond within a second is reported as unavailable."""
    found, cursor = page_of(call, keys.topic(call.query.prefix), _settings, root=keys.TOPICS)
    return Reply(TopicPage(await _described(call.gateway, found), cursor))


async def all_topics(gateway: Gateway) -> list[TopicView]:
    """Return every topic with the state of its partitions."""
    stored = gateway.view.scan(keys.TOPICS)
    return await _described(gateway, [_settings(keys.last(key), entry) for key, entry in stored])


async def _described(gateway: Gateway, found: Sequence[TopicSettings]) -> list[TopicView]:
    topics = [find_topic(gateway.view, each.name) for each in found]
    grants = [_grants(gateway.view, topic) for topic in topics]
    asked = [request for topic in topics for request in _questions(topic)]
    answers = iter(await gateway.topics.describe(asked))
    return [
        TopicView(**_fields(each, own, list(islice(answers, each.partition_count))))
        for each, own in zip(found, grants, strict=True)
    ]


@ROUTES.add(
    "GET", "/streams/{topic}", "read", "Get a topic with its partitions", returns=TopicDetail
)
async def get_topic(call: Call[ReadQuery, None]) -> Reply:
    """Return a topic and its partitions.

    A partition that doesn't respond within a second is reported as unavailable.
    """
    name, view = call.path("topic"), call.gateway.view
    topic, settings = find_topic(view, name), _settings_of(view, name)
    grants = _grants(view, topic)
    answers = await call.gateway.topics.describe(_questions(topic))
    partitions = [_partition(n, grants[n], answer) for n, answer in enumerate(answers)]
    return Reply(TopicDetail(**_fields(settings, grants, answers), partitions=partitions))


@ROUTES.add(
    "PUT",
    "/streams/{topic}",
    "write",
    "Create or update a topic",
    example={"partitions": 3, "retention": "7d"},
    returns=TopicSettings,
    others=(201,),
    errors=("conflict",),
    etag=True,
    conditional=True,
)
async def put_topic(call: Call[PutQuery, TopicBody]) -> Reply:
    """Create a topic (201), or update the settings given in the body (200).

    Supports `If-Match` and `If-None-Match: *`.
    """
    name, body = call.path("topic"), call.body
    if not TOPIC_RE.fullmatch(name):
        raise InvalidInput(
            f"{name[:80]!r} is not a valid name for a topic, such as orders.created",
            remedy="Use up to 200 letters, digits, dots, hyphens and underscores.",
        )
    if call.query.if_awaited and not is_awaited(call.gateway.view, name):
        find_topic(call.gateway.view, name)
    settings = {
        "partitions": body.partitions,
        "retention_ms": _retention_ms(body.retention),
        "retention_bytes": _retention_bytes(body.retention_size),
        "compact": body.compact,
        "allow_loops": body.allow_loops,
    }
    is_new = await call.gateway.topics.put(
        name,
        {field: value for field, value in settings.items() if value is not None},
        if_match=call.if_match,
        if_none_match=call.if_none_match,
    )
    shown = _settings_of(call.gateway.view, name)
    return Reply(shown, status=201 if is_new else 200, etag=shown.revision)


@ROUTES.add("DELETE", "/streams/{topic}", "write", "Delete a topic", status=204, conditional=True)
async def delete_topic(call: Call[ChangeQuery, None]) -> Reply:
    """Delete a topic and all its records. Supports `If-Match`."""
    revision = await call.gateway.topics.delete(call.path("topic"), if_match=call.if_match)
    return Reply(revision=revision)


def _retention_ms(text: str | None) -> int | None:
    if text is None:
        return None
    ms = duration_ms(text)
    if text != UNLIMITED and not 0 < (ms or 0) <= limits.DURATION_MS:
        wanted = f"{UNLIMITED}, or a duration from 1ms to ten years such as 7d"
        raise InvalidInput(f"retention must be {wanted}, not {text[:40]!r}")
    return ms or 0


def _retention_bytes(text: str | None) -> int | None:
    if text is None:
        return None
    size_bytes = size(text)
    if text != UNLIMITED and not 0 < (size_bytes or 0) < 2**53:
        wanted = f"{UNLIMITED}, or a size from 1B to 9000TB such as 10GiB"
        raise InvalidInput(f"retention_size must be {wanted}, not {text[:40]!r}")
    return size_bytes or 0


def _questions(topic: Topic) -> list[Describe]:
    return [Describe(topic.partition_id(number)) for number in range(topic.partitions)]


def _grants(view: View, topic: Topic) -> list[Grant]:
    return [entry.record for _, entry in view.scan(keys.partition(topic.id))]


def _settings_of(view: View, name: str) -> TopicSettings:
    find_topic(view, name)
    entry = view.get(keys.topic(name))
    assert entry is not None, "it was found"
    return _settings(name, entry)


def _settings(name: str, entry: Entry[Topic]) -> TopicSettings:
    topic = entry.record
    return TopicSettings(
        name=name,
        id=topic.id,
        revision=entry.revision,
        created_at=stamp(topic.created_ms),
        partition_count=topic.partitions,
        retention_ms=topic.retention_ms or None,
        retention_bytes=topic.retention_bytes or None,
        compact=topic.compact,
        allow_loops=topic.allow_loops,
    )


def _fields(
    settings: TopicSettings, grants: Sequence[Grant], answers: Sequence[Described | None]
) -> dict[str, Any]:
    """Return the fields of a TopicView."""
    known = [answer for answer in answers if answer is not None]
    return msgspec.structs.asdict(settings) | {
        "records": sum(answer.records for answer in known),
        "size_bytes": sum(answer.size_bytes for answer in known),
        "unavailable": len(answers) - len(known),
        "lagging": sum(_is_lagging(*each) for each in zip(grants, answers, strict=True)),
        "damaged": sum(bool(answer.damaged) for answer in known),
    }


def _is_lagging(grant: Grant, answer: Described | None) -> bool:
    return answer is not None and not set(grant.nodes) <= set(answer.in_sync)


def _partition(number: int, grant: Grant, answer: Described | None) -> PartitionView:
    shown = PartitionView(partition=number, owner=grant.owner, copies=grant.nodes, available=False)
    if answer is None:
        return shown
    return msgspec.structs.replace(
        shown,
        available=True,
        in_sync=answer.in_sync,
        replica_ends=answer.ends,
        start=answer.start,
        end=answer.end,
        records=answer.records,
        size_bytes=answer.size_bytes,
        damaged=tuple([DamageView(*each) for each in answer.damaged]),
    )
