"""The methods of `client.groups`: a topic's consumer groups, of jobs or of clients."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime
from typing import TypeAlias, TypeVar

import msgspec

from jobd.api.views.group_views import GroupDetail, GroupMoved, GroupPage, GroupView
from jobd.client.flow import Items, pages
from jobd.client.operation import Operation, nothing, operation, read, reads_as
from jobd.client.verb import Section, listing, verb

C = TypeVar("C")
# "earliest", "latest", a moment with its zone, or offsets by partition
StartFrom: TypeAlias = str | datetime | Mapping[int, int]


class Groups(Section[C]):
    """Groups read a topic together, and keep an offset in each partition."""

    @listing
    def list(self, topic: str) -> Items[GroupView]:
        """Yield the groups of a topic by name, with their lag. Raises NotFound."""
        return pages("list_groups", GroupPage, params={"topic": topic})

    @verb
    def get(self, topic: str, group: str) -> Operation[GroupDetail]:
        """Return a group with its members, offsets and lag. Raises NotFound."""
        return read("get_group", reads_as(GroupDetail), params={"topic": topic, "group": group})

    @verb
    def reset(
        self, topic: str, group: str, start_from: StartFrom, *, dry_run: bool = False
    ) -> Operation[GroupMoved]:
        """Move a group to "earliest", "latest", a timestamp or {partition: offset}.

        If the group doesn't exist, it is created as a client group.
        """
        body = msgspec.json.encode({"start_from": start_from, "dry_run": dry_run})
        params = {"topic": topic, "group": group}
        return operation("put_group", reads_as(GroupMoved), params=params, body=body, again="once")

    @verb
    def skip(
        self, topic: str, group: str, partition: int, count: int = 1, *, dry_run: bool = False
    ) -> Operation[GroupMoved]:
        """Skip a group's next records. Raises Conflict if there are none to skip."""
        body = msgspec.json.encode({"partition": partition, "count": count, "dry_run": dry_run})
        params = {"topic": topic, "group": group}
        return operation(
            "skip_records", reads_as(GroupMoved), params=params, body=body, again="once"
        )

    @verb
    def delete(self, topic: str, group: str) -> Operation[None]:
        """Delete a group with its offsets. Raises Conflict while it is in use, NotFound."""
        params = {"topic": topic, "group": group}
        return operation("delete_group", nothing, params=params, again="once")
