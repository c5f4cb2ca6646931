"""The methods of `client.schedules`."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, TypeVar

import msgspec

from jobd.api.views.fire_views import Preview, PreviewedFire, Upcoming, UpcomingFire
from jobd.api.views.schedule_views import (
    Backfilled,
    Fired,
    ScheduleDetail,
    SchedulePage,
    ScheduleView,
)
from jobd.client.flow import Flow, Items, mint_key, pages
from jobd.client.json_value import json_of
from jobd.client.operation import (
    Operation,
    condition,
    nothing,
    operation,
    read,
    reads_as,
    reads_items,
)
from jobd.client.sent_files import sent_document
from jobd.client.verb import Section, listing, verb

C = TypeVar("C")


class Schedules(Section[C]):
    """Manage schedules. A job spec with a recurring trigger creates a schedule."""

    @verb
    def upcoming(self, limit: int = 20) -> Operation[list[UpcomingFire]]:
        """Return the upcoming runs of all schedules."""
        return read("list_upcoming", reads_items(Upcoming), query={"limit": limit})

    @verb
    def get(self, name: str) -> Operation[ScheduleDetail]:
        """Return a schedule, its recent runs and why it is waiting. Raises NotFound."""
        return read("get_schedule", reads_as(ScheduleDetail), params={"name": name})

    @verb
    def put(self, spec: Mapping[str, Any], *, if_match: int | None = None) -> Flow[ScheduleDetail]:
        """Create or update a schedule. Raises InvalidSpec, Conflict, PreconditionFailed."""
        body = yield from sent_document(spec)
        answer: ScheduleDetail = yield operation(
            "put_schedule",
            reads_as(ScheduleDetail),
            params={"name": str(spec["name"])},
            body=body,
            headers=condition(if_match),
            again="safe" if if_match is None else "once",
        )
        return answer

    @verb
    def delete(self, name: str, *, if_match: int | None = None) -> Operation[None]:
        """Delete a schedule; jobs that it started continue. Raises NotFound, PreconditionFailed."""
        params, headers = {"name": name}, condition(if_match)
        return operation("delete_schedule", nothing, params=params, headers=headers, again="once")

    @verb
    def pause(self, name: str) -> Operation[ScheduleDetail]:
        """Pause a schedule: it starts nothing until it is resumed. Raises NotFound."""
        return operation("pause_schedule", reads_as(ScheduleDetail), params={"name": name})

    @verb
    def resume(self, name: str) -> Operation[ScheduleDetail]:
        """Resume a paused schedule from now on. Raises NotFound."""
        return operation("resume_schedule", reads_as(ScheduleDetail), params={"name": name})

    @verb
    def fire(self, name: str, given: Any = None) -> Operation[Fired]:
        """Run a schedule's job now, optionally with another input. Raises NotFound, Conflict."""
        params, body = {"name": name}, json_of({"input": given})
        return operation("fire_schedule", reads_as(Fired), params=params, body=body, key=mint_key())

    @verb
    def backfill(
        self, name: str, first: str, last: str, *, at_once: bool = False
    ) -> Operation[Backfilled]:
        """Run a schedule for a past range (RFC 3339). Raises NotFound, InvalidInput, Busy."""
        return operation(
            "backfill_schedule",
            reads_as(Backfilled),
            params={"name": name},
            body=msgspec.json.encode({"from": first, "to": last, "at_once": at_once}),
            key=mint_key(),
        )

    @verb
    def preview(
        self, name: str, count: int = 10, *, after: str | None = None, around_dst: bool = False
    ) -> Operation[list[PreviewedFire]]:
        """Return the next run times, or those around the next clock changes."""
        query = {"count": count, "after": after, "around_dst": around_dst}
        return read("preview_schedule", reads_items(Preview), params={"name": name}, query=query)

    @listing
    def list(self) -> Items[ScheduleView]:
        """Yield the schedules by name."""
        return pages("list_schedules", SchedulePage)
