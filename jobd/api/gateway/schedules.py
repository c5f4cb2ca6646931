"""Write schedules for the API."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from actors.core import schedule
from actors.core.dag.carried import not_carried
from actors.core.job.files import remove_template
from actors.core.job_schedule import schedule_job
from actors.core.registration import deregister, registered_by
from actors.core.store.state import State
from actors.core.store.txn import Txn, with_checks
from actors.errors import Conflict, InvalidInput
from actors.model import keys
from actors.model.spec import JobSpec
from jobd.api.gateway import RequestKey, Written
from jobd.api.gateway.repeats import Repeats
from jobd.api.gateway.secrets import SpecCheck
from jobd.api.gateway.writer import check_place


class Schedules:
    """Changes schedules; doors read them from the view."""

    def __init__(self, repeats: Repeats, check: SpecCheck) -> None:
        self._repeats = repeats
        self._state = repeats.state
        self._writer = repeats.writer
        self._clock = repeats.clock
        self._check = check

    async def define(self, spec: JobSpec, *, principal: str, request: RequestKey) -> Written:
        """Make or change the schedule of a spec's name, once.

        Raises Conflict (the name is another owner's), InvalidSpec, IdempotencyMismatch, InFlight.
        """
        written, _ = await self._repeats.write(
            lambda: self._definition(spec, principal), request, made=keys.schedule(spec.name)
        )
        return written

    async def put(
        self, spec: JobSpec, *, principal: str, if_match: int | None, if_none_match: bool
    ) -> int:
        """Make or change the schedule of a spec's name. Raises as `define`, PreconditionFailed."""

        def decide() -> Txn | int:
            entry = check_place(self._state, keys.schedule(spec.name), if_match, if_none_match)
            txn = self._definition(spec, principal)
            return txn if txn.ops or entry is None else entry.revision

        return await self._writer.write(decide)

    def _definition(self, spec: JobSpec, principal: str) -> Txn:
        """The schedule and the template of its jobs, in one transaction; no ops when it is so."""
        checks, now_ms = self._check(spec), self._clock.now_ms()
        return with_checks(schedule_job(self._state, spec, principal, now_ms), checks)

    async def delete(self, name: str, *, if_match: int | None) -> int:
        """Delete a schedule and the spec of its jobs. Raises NotFound, PreconditionFailed."""

        def decide() -> Txn:
            entry = check_place(self._state, keys.schedule(name), if_match)
            if entry is not None and registered_by(self._state, name):
                return deregister(self._state, name, self._clock.now_ms())
            checks, ops, events = schedule.delete_schedule(self._state, name)
            if entry is not None and entry.record.target.kind != "job":
                raise Conflict(
                    f"the schedule {name} belongs to the pipeline {name}",
                    remedy="update the pipeline and leave out its schedule",
                )
            template = remove_template(self._state, name)
            return Txn(checks, (*ops, *template), events, now_ms=self._clock.now_ms())

        return await self._writer.write(decide, frees=True)

    async def pause(self, name: str, *, if_match: int | None) -> int:
        """Pause a schedule; one that is stays as it is. Raises NotFound, PreconditionFailed."""
        return await self._change(schedule.pause, name, if_match)

    async def resume(self, name: str, *, if_match: int | None) -> int:
        """Resume a schedule; one that runs stays as it is. Raises NotFound, PreconditionFailed."""
        return await self._change(schedule.resume, name, if_match)

    async def _change(
        self, change: Callable[[State, str, int], Txn | None], name: str, if_match: int | None
    ) -> int:
        def decide() -> Txn | int:
            entry = check_place(self._state, keys.schedule(name), if_match)
            txn = change(self._state, name, self._clock.now_ms())
            if txn is not None:
                return txn
            return entry.revision if entry is not None else 0

        return await self._writer.write(decide, frees=True)


def check_input(given: Any) -> None:
    """Raise InvalidInput for an input that can't be stored."""
    if wrong := not_carried(given):
        raise InvalidInput(f"the input can't be used: {wrong}")
