"""Create, describe, change and delete topics for Kafka's admin tools."""

from __future__ import annotations

import math
from collections import Counter
from contextlib import suppress
from typing import Any, Final

from actors import limits
from actors.core.topic.requests import Describe
from actors.core.topic.topics import check_room
from actors.errors import Busy, Forbidden, JobdError, NotFound, PreconditionFailed
from actors.model import keys
from actors.model.ids import TOPIC_RE
from actors.model.topic import Topic
from jobd.node.kafka.session import Rejected, Session, code_of, explained
from jobd.node.kafka.topic_settings import FIXED, POLICY, fields_of, policies_of, settings_of
from jobd.node.kafka.wire.admin import (
    AlterConfigsRequest,
    AlterConfigsResponse,
    AlteredResource,
    CreatedTopic,
    CreateTopicsRequest,
    CreateTopicsResponse,
    Deleted,
    DeleteTopicsRequest,
    DeleteTopicsResponse,
    DescribeConfigsRequest,
    DescribeConfigsResponse,
    DescribedResource,
    DescribedSetting,
    IncrementalAlterConfigsRequest,
    NewTopic,
    Resource,
    ResourceChanges,
    ResourceSettings,
)
from jobd.node.kafka.wire.codes import Code

_TOPIC: Final = 2  # the type of a resource
_DEFAULT: Final = -1
_SET, _DELETE, _APPEND, _SUBTRACT = range(4)
_BY_DEFAULT: Final = 5  # the source of a setting
_FIXED: Final = [
    DescribedSetting(name=name, value=value, is_read_only=True, source=_BY_DEFAULT)
    for name, value in FIXED.items()
]
_CODES: Final[dict[type[JobdError], Code]] = {
    Forbidden: Code.TOPIC_AUTHORIZATION_FAILED,
    NotFound: Code.UNKNOWN_TOPIC_OR_PARTITION,
    PreconditionFailed: Code.TOPIC_ALREADY_EXISTS,
    Busy: Code.POLICY_VIOLATION,
}


async def create_topics(session: Session, request: CreateTopicsRequest) -> CreateTopicsResponse:
    """Create topics, or only check that they could be created."""
    results = []
    mentions = Counter(new.name for new in request.topics)
    async for new in session.each({new.name: new for new in request.topics}.values()):
        try:
            if mentions[new.name] > 1:
                raise Rejected(Code.INVALID_REQUEST, "the request names the topic more than once")
            await _create(session, new, only_check=request.validate_only)
        except JobdError as error:
            failed = CreatedTopic(name=new.name, error=_code_of(error), message=explained(error))
            results.append(failed)
        else:
            results.append(CreatedTopic(name=new.name))
    return CreateTopicsResponse(topics=results)


async def _create(session: Session, new: NewTopic, *, only_check: bool) -> None:
    session.require("write", "put_topic", f"/streams/{new.name}")
    fields = _fields(new, session.service.auto_create_partitions or 1)
    await session.catch_up()
    if session.view.get(keys.topic(new.name)) is not None:
        raise Rejected(Code.TOPIC_ALREADY_EXISTS, f"the topic {new.name} already exists")
    if only_check:
        check_room(session.view, fields["partitions"])
    else:
        await create_topic(session, new.name, fields)


async def create_topic(session: Session, name: str, fields: dict[str, Any]) -> None:
    """Create a topic for the client. Raises Forbidden, PreconditionFailed, Busy."""
    with session.change("put_topic", f"/streams/{name}"):
        await session.gateway.topics.put(name, fields, if_none_match=True)
    # While a partition opens, a write could overtake a consumer's earlier lookup of the end.
    topic = await session.topic(name)
    partitions = map(topic.partition_id, range(topic.partitions))
    await session.gateway.topics.describe([Describe(each) for each in partitions])


def _fields(new: NewTopic, default_partitions: int) -> dict[str, Any]:
    """Return the fields of the topic that a client asks for. Raises Rejected."""
    if not TOPIC_RE.fullmatch(new.name):
        message = f"the name of a topic must match {TOPIC_RE.pattern}"
        raise Rejected(Code.INVALID_TOPIC_EXCEPTION, message)
    if new.placements:
        raise Rejected(
            Code.INVALID_REPLICA_ASSIGNMENT,
            "you can't assign replicas, because JobD chooses their nodes",
        )
    if not (new.partitions == _DEFAULT or 1 <= new.partitions <= limits.TOPIC_PARTITIONS):
        message = f"a topic has 1 to {limits.TOPIC_PARTITIONS} partitions (TOPIC_PARTITIONS)"
        raise Rejected(Code.INVALID_PARTITIONS, message)
    if not (new.replicas == _DEFAULT or 1 <= new.replicas <= limits.TOPIC_COPIES):
        message = f"a partition has a replica on each of up to {limits.TOPIC_COPIES} voters"
        raise Rejected(Code.INVALID_REPLICATION_FACTOR, message)
    partitions = default_partitions if new.partitions == _DEFAULT else new.partitions
    return {"partitions": partitions} | fields_of({each.name: each.value for each in new.settings})


async def delete_topics(session: Session, request: DeleteTopicsRequest) -> DeleteTopicsResponse:
    """Delete topics with their records and their groups."""
    results = []
    async for name in session.each(request.names):
        try:
            with session.change("delete_topic", f"/streams/{name}"):
                await session.gateway.topics.delete(name)
        except JobdError as error:
            results.append(Deleted(name=name, error=_code_of(error)))
        else:
            results.append(Deleted(name=name))
    return DeleteTopicsResponse(topics=results)


async def describe_configs(
    session: Session, request: DescribeConfigsRequest
) -> DescribeConfigsResponse:
    """Return the settings of topics. Other resources, such as brokers, have none."""
    return DescribeConfigsResponse(
        resources=[await _describe(session, each) async for each in session.each(request.resources)]
    )


async def _describe(session: Session, resource: Resource) -> DescribedResource:
    kind, name = resource.type, resource.name
    if kind != _TOPIC:
        return DescribedResource(type=kind, name=name)
    try:
        session.require("read", "get_topic", f"/streams/{name}")
        topic = await session.topic(name)
    except JobdError as error:
        code = _code_of(error)
        return DescribedResource(type=kind, name=name, error=code, message=explained(error))
    own = [DescribedSetting(name=key, value=value) for key, value in settings_of(topic).items()]
    settings = [each for each in own + _FIXED if not resource.keys or each.name in resource.keys]
    return DescribedResource(type=kind, name=name, settings=settings)


async def alter_configs(
    session: Session, request: AlterConfigsRequest | IncrementalAlterConfigsRequest
) -> AlterConfigsResponse:
    """Change the settings of topics, or only check that they could be changed."""
    resources: list[ResourceSettings | ResourceChanges] = [*request.resources]
    results = []
    async for each in session.each(resources):
        code, message = Code.NONE, None
        try:
            await _alter(session, each, only_check=request.validate_only)
        except JobdError as error:
            code, message = _code_of(error), explained(error)
        results.append(AlteredResource(error=code, message=message, type=each.type, name=each.name))
    return AlterConfigsResponse(resources=results)


async def _alter(
    session: Session, resource: ResourceSettings | ResourceChanges, *, only_check: bool
) -> None:
    name, path = resource.name, f"/streams/{resource.name}"
    if resource.type != _TOPIC:
        raise Rejected(Code.INVALID_REQUEST, "only topics have settings that you can change")
    session.require("write", "put_topic", path)
    await session.catch_up()
    while entry := session.view.get(keys.topic(name)):
        fields = fields_of(_altered(settings_of(entry.record), resource))
        _check_retention(entry.record, fields["retention_ms"], resource)
        with suppress(PreconditionFailed):  # the topic has just changed
            if not only_check:
                with session.change("put_topic", path):
                    await session.gateway.topics.put(name, fields, if_match=entry.revision)
            return
    raise NotFound(f"there is no topic {name[:80]!r}")


def _check_retention(
    topic: Topic, retention_ms: int, resource: ResourceSettings | ResourceChanges
) -> None:
    """Raise Rejected if a request would shorten the retention merely by leaving it out."""
    is_shorter = 0 < retention_ms < (topic.retention_ms or math.inf)
    if is_shorter and all(each.name != "retention.ms" for each in resource.settings):
        raise Rejected(
            Code.INVALID_CONFIG,
            "AlterConfigs resets the settings that you leave out, which would delete older records",
            remedy="include retention.ms and cleanup.policy, or use IncrementalAlterConfigs",
        )


def _altered(
    current: dict[str, str], resource: ResourceSettings | ResourceChanges
) -> dict[str, str | None]:
    """Return the settings that a topic is to have. Raises Rejected."""
    if len({each.name for each in resource.settings}) < len(resource.settings):
        raise Rejected(Code.INVALID_REQUEST, "the request names a setting more than once")
    if isinstance(resource, ResourceSettings):
        return {each.name: each.value for each in resource.settings}
    settings: dict[str, str | None] = dict(current)
    for each in resource.settings:
        if each.operation == _SET:
            settings[each.name] = each.value
        elif each.operation == _DELETE:
            settings.pop(each.name, None)
        elif each.operation in (_APPEND, _SUBTRACT) and each.name == POLICY:
            old, named = policies_of(current[POLICY]), policies_of(each.value)
            settings[POLICY] = ",".join(old | named if each.operation == _APPEND else old - named)
        else:
            raise Rejected(Code.INVALID_CONFIG, f"you can only set or delete {each.name[:80]!r}")
    return settings


def _code_of(error: JobdError) -> Code:
    return code_of(error, _CODES, Code.REQUEST_TIMED_OUT)
