"""Create, describe and delete topics for Kafka's admin tools."""

from __future__ import annotations

import re
from typing import Any, Final

from actors import limits
from actors.errors import Busy, Forbidden, JobdError, NotFound, PreconditionFailed
from actors.model import keys
from actors.model.ids import TOPIC_RE
from actors.model.topic import Topic
from jobd.kafka.session import Rejected, Session, code_of, explained
from jobd.kafka.wire.admin import (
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
    NewTopic,
    Resource,
    Setting,
)
from jobd.kafka.wire.codes import Code

_TOPIC: Final = 2  # the type of a resource
_DEFAULT: Final = -1
_RETENTIONS: Final = {  # the field of a topic, and its largest value
    "retention.ms": ("retention_ms", limits.DURATION_MS),
    "retention.bytes": ("retention_bytes", 2**53 - 1),
}
_CODES: Final[dict[type[JobdError], Code]] = {
    Forbidden: Code.TOPIC_AUTHORIZATION_FAILED,
    NotFound: Code.UNKNOWN_TOPIC_OR_PARTITION,
    PreconditionFailed: Code.TOPIC_ALREADY_EXISTS,
    Busy: Code.POLICY_VIOLATION,
}


async def create_topics(session: Session, request: CreateTopicsRequest) -> CreateTopicsResponse:
    """Create topics, or only check that they could be created."""
    results = []
    async for new in session.each(request.topics):
        try:
            await _create(session, new, only_check=request.validate_only)
        except JobdError as error:
            failed = CreatedTopic(name=new.name, error=_code_of(error), message=explained(error))
            results.append(failed)
        else:
            results.append(CreatedTopic(name=new.name))
    return CreateTopicsResponse(topics=results)


async def _create(session: Session, new: NewTopic, *, only_check: bool) -> None:
    session.require("write", "put_topic", f"/streams/{new.name}")
    fields = _fields(new)
    await session.catch_up()
    if session.view.get(keys.topic(new.name)) is not None:
        raise Rejected(Code.TOPIC_ALREADY_EXISTS, f"the topic {new.name} already exists")
    if not only_check:
        await create_topic(session, new.name, fields)


async def create_topic(session: Session, name: str, fields: dict[str, Any]) -> None:
    """Create a topic for the client. Raises Forbidden, PreconditionFailed, Busy."""
    with session.change("put_topic", f"/streams/{name}"):
        await session.gateway.topics.put(name, fields, if_none_match=True)


def _fields(new: NewTopic) -> dict[str, Any]:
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
    fields: dict[str, Any] = {"partitions": max(new.partitions, 1)}
    for setting in new.settings:
        fields |= _field(setting)
    policies = [each.value or "" for each in new.settings if each.name == "cleanup.policy"]
    if policies and "delete" not in policies[-1]:  # Kafka applies no retention then
        fields |= {"retention_ms": 0, "retention_bytes": 0}
    elif policies:
        fields.setdefault("retention_ms", Topic("", 1, 0).retention_ms)
    return fields


def _field(setting: Setting) -> dict[str, Any]:
    name, value = setting.name, setting.value or ""
    if name == "cleanup.policy":
        policies = set(value.replace(" ", "").split(","))
        if policies <= {"compact", "delete"}:
            return {"compact": "compact" in policies}
    elif name in _RETENTIONS:
        field, most = _RETENTIONS[name]
        if re.fullmatch(r"-1|[1-9][0-9]{0,18}", value) and int(value) <= most:
            return {field: max(int(value), 0)}
    else:
        raise Rejected(
            Code.INVALID_CONFIG,
            f"JobD's topics have no setting {name[:80]!r}",
            remedy="use only cleanup.policy, retention.ms and retention.bytes",
        )
    raise Rejected(Code.INVALID_CONFIG, f"{value[:80]!r} is not a valid value for {name}")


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
    expires = topic.retention_ms or topic.retention_bytes
    compaction = "compact,delete" if expires else "compact"
    values = {"cleanup.policy": compaction if topic.compact else "delete"}
    values |= {key: str(getattr(topic, field) or -1) for key, (field, _) in _RETENTIONS.items()}
    settings = [
        DescribedSetting(name=key, value=value, is_read_only=True)
        for key, value in values.items()
        if not resource.keys or key in resource.keys
    ]
    return DescribedResource(type=kind, name=name, settings=settings)


def _code_of(error: JobdError) -> Code:
    return code_of(error, _CODES, Code.REQUEST_TIMED_OUT)
