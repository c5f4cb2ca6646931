"""Delete a definition or a topic, and warn about the records that no trigger will process."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from actors.core.text.amounts import count
from actors.core.text.left_records import left_text, takeover_advice
from actors.errors import JobdError
from actors.model.notice import Notice
from jobd.client.endpoints import Endpoint, Ops
from jobd.client.flow import Flow, all_items
from jobd.client.operation import Operation
from jobd.notices import report

if TYPE_CHECKING:
    from jobd.client.json_views import GroupDetailJson, GroupJson, StreamJson, TriggerDetailJson


def deleting(delete: Endpoint[None], name: str, if_match: int | None = None) -> Flow[None]:
    """Delete an object through its endpoint. Raises NotFound."""
    stream: StreamJson | None = None
    if delete is Ops.delete_trigger:
        with suppress(JobdError):  # the deletion gives the error
            trigger: TriggerDetailJson = yield Ops.get_trigger(name)
            stream = trigger.get("stream")
    yield delete(name).only_if(if_match)
    if stream is None:
        return
    topic, group = stream["topic"], stream["group"]
    waiting, letters = yield from backlog_of(topic, group)
    if waiting or letters:
        text = left_text(name, topic, group, waiting, letters)
        report(Notice("left_records", text, takeover_advice(topic, group, letters)))


def deleting_topic(topic: str, deletion: Operation[None]) -> Flow[None]:
    """Perform the deletion of a topic. Raises NotFound."""
    groups: list[GroupJson] = []
    with suppress(JobdError):  # the deletion gives the error
        groups = yield from all_items(Ops.list_groups(topic))
    yield deletion
    for group in groups:
        if group["trigger"] and (waiting := group["lag_records"]):
            text = (
                f"deleting the topic {topic} has dropped {count(waiting, 'record')} that the "
                f"trigger {group['trigger']} hadn't processed"
            )
            report(Notice("left_records", text, "produce that data again if you still need it"))


def backlog_of(topic: str, group: str) -> Flow[tuple[int, int]]:
    """Return the numbers of a group's waiting records and dead letters, as far as they're known."""
    try:
        left: GroupDetailJson = yield Ops.get_group(topic, group)
    except JobdError:  # the topic may not exist
        return 0, 0
    return left["lag_records"] or 0, left.get("dead_letters") or 0
