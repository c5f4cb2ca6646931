"""The methods of `client.groups`: a topic's consumer groups, of jobs or of clients."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime
from typing import TypeAlias, TypeVar

from jobd.api.views.group_views import GroupDetail, GroupMoved, GroupPage, GroupView, Redriven
from jobd.client.endpoints import Ops
from jobd.client.flow import Flow, Items, pages
from jobd.client.json_value import json_of
from jobd.client.operation import Operation
from jobd.client.verb import Section, listing, verb

C = TypeVar("C")
# "earliest", "latest", a moment with its zone, or offsets by partition
StartFrom: TypeAlias = str | datetime | Mapping[int, int]


class Groups(Section[C]):
    """Groups read a topic together, and keep an offset in each partition."""

    @listing
    def list(self, topic: str) -> Items[GroupView]:
        """Yield the groups of a topic by name, with their lag. Raises NotFound."""
        return pages(Ops.list_groups(topic), GroupPage)

    @verb
    def get(self, topic: str, group: str) -> Operation[GroupDetail]:
        """Return a group with its members, offsets and lag. Raises NotFound."""
        return Ops.get_group(topic, group).into(GroupDetail)

    @verb
    def reset(
        self, topic: str, group: str, start_from: StartFrom, *, dry_run: bool = False
    ) -> Operation[GroupMoved]:
        """Move a group to "earliest", "latest", a timestamp or {partition: offset}.

        If the group doesn't exist, it is created as a client group.
        """
        body = json_of({"start_from": start_from, "dry_run": dry_run})
        return Ops.put_group(topic, group, body=body).into(GroupMoved)

    @verb
    def skip(
        self, topic: str, group: str, partition: int, count: int = 1, *, dry_run: bool = False
    ) -> Operation[GroupMoved]:
        """Skip a group's next records. Raises Conflict if there are none to skip."""
        body = json_of({"partition": partition, "count": count, "dry_run": dry_run})
        return Ops.skip_records(topic, group, body=body).into(GroupMoved)

    @verb
    def redrive(self, topic: str, group: str) -> Flow[Redriven]:
        """Send a group's dead letters to its trigger again, once each. Raises NotFound."""
        from jobd.client.started_files import compare_redriven

        redriven: Redriven = yield Ops.redrive_group(topic, group).into(Redriven)
        yield from compare_redriven(topic, group)
        return redriven

    @verb
    def commit(self, token: str, offset: int | None = None) -> Operation[None]:
        """Commit a running job's records up to `offset`, or all. Pass its JOBD_STREAM_TOKEN."""
        return Ops.commit_batch(token.partition(":")[0], body={"token": token, "offset": offset})

    @verb
    def delete(self, topic: str, group: str) -> Operation[None]:
        """Delete a group with its offsets. Raises Conflict while it is in use, NotFound."""
        return Ops.delete_group(topic, group)
