"""The methods of `client.schedules`."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, TypeVar

from jobd.api.views.fire_views import Preview, PreviewedFire, Upcoming, UpcomingFire
from jobd.api.views.job_views import Source
from jobd.api.views.schedule_views import (
    Backfilled,
    BackfillWork,
    Fired,
    ScheduleDetail,
    SchedulePage,
    ScheduleView,
)
from jobd.client.endpoints import Ops
from jobd.client.flow import Flow, Items, pages
from jobd.client.json_value import json_of
from jobd.client.operation import Operation
from jobd.client.sent_files import with_run_changes, with_spec
from jobd.client.verb import Section, listing, verb

C = TypeVar("C")


class Schedules(Section[C]):
    """Manage schedules. A job spec with a recurring trigger creates a schedule."""

    @verb
    def upcoming(self, limit: int = 20) -> Operation[list[UpcomingFire]]:
        """Return the upcoming runs of all schedules."""
        return Ops.list_upcoming(limit=limit).into_items(Upcoming)

    @verb
    def get(self, name: str) -> Operation[ScheduleDetail]:
        """Return a schedule, its recent runs and why it is waiting. Raises NotFound."""
        return Ops.get_schedule(name).into(ScheduleDetail)

    @verb
    def source(self, name: str) -> Operation[Source]:
        """Return a schedule's spec as YAML. Raises NotFound."""
        return Ops.get_schedule_source(name).into(Source)

    @verb
    def put(self, spec: Mapping[str, Any], *, if_match: int | None = None) -> Flow[ScheduleDetail]:
        """Create or update a schedule. Raises InvalidSpec, Conflict, PreconditionFailed."""
        operation = Ops.put_schedule(str(spec["name"])).only_if(if_match).into(ScheduleDetail)
        return with_spec(operation, spec)

    @verb
    def delete(self, name: str, *, if_match: int | None = None) -> Operation[None]:
        """Delete a schedule; jobs that it started continue. Raises NotFound, PreconditionFailed."""
        return Ops.delete_schedule(name).only_if(if_match)

    @verb
    def pause(self, name: str) -> Operation[ScheduleDetail]:
        """Pause a schedule: it starts nothing until it is resumed. Raises NotFound."""
        return Ops.pause_schedule(name).into(ScheduleDetail)

    @verb
    def resume(self, name: str) -> Operation[ScheduleDetail]:
        """Resume a paused schedule from now on. Raises NotFound."""
        return Ops.resume_schedule(name).into(ScheduleDetail)

    @verb
    def fire(
        self,
        name: str,
        given: Any = None,
        *,
        merge_input: bool = True,
        environment: Mapping[str, str] | None = None,
        args: Sequence[str] | None = None,
        tasks: int | None = None,
        files: Sequence[Any] = (),
    ) -> Flow[Fired]:
        """Run a schedule's job now, with changes for this run. Raises NotFound, Conflict."""
        fire = Ops.fire_schedule(name).into(Fired)
        changes = {"environment": environment, "args": args, "tasks": tasks}
        return with_run_changes(fire, files, input=given, merge_input=merge_input, **changes)

    @verb
    def backfill(
        self, name: str, first: str, last: str, given: Any = None, *, at_once: bool = False
    ) -> Operation[Backfilled]:
        """Run a schedule for past dates or RFC 3339 times. Raises NotFound, InvalidInput, Busy."""
        body = {"from": first, "to": last, "at_once": at_once}
        body |= {} if given is None else {"input": given}
        return Ops.backfill_schedule(name, body=json_of(body)).into(Backfilled)

    @verb
    def get_backfill(self, backfill_id: str) -> Operation[BackfillWork]:
        """Return the work that a backfill has left. Raises NotFound once it has finished."""
        return Ops.get_backfill(backfill_id).into(BackfillWork)

    @verb
    def cancel_backfill(self, backfill_id: str) -> Operation[BackfillWork]:
        """Cancel a backfill with its unfinished jobs or runs. Raises NotFound."""
        return Ops.cancel_backfill(backfill_id).into(BackfillWork)

    @verb
    def preview(
        self, name: str, count: int = 10, *, after: str | None = None, around_dst: bool = False
    ) -> Operation[list[PreviewedFire]]:
        """Return the next run times, or those around the next clock changes."""
        query = {"count": count, "after": after, "around_dst": around_dst}
        return Ops.preview_schedule(name, **query).into_items(Preview)

    @listing
    def list(self) -> Items[ScheduleView]:
        """Yield the schedules by name."""
        return pages(Ops.list_schedules(), SchedulePage)
