"""Delete pipelines, start and stop runs, and approve or reject gates for the API."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterator
from functools import partial
from typing import Any

from actors.core import dag
from actors.core.dag.evict import in_use
from actors.core.dag.narrow import trigger_for
from actors.core.define.removal import remove_definition
from actors.core.records.names import find_pipeline
from actors.core.store.txn import Txn
from actors.core.store.view import Entry
from actors.core.trigger.start import Refused
from actors.errors import Conflict, Forbidden, NotFound
from actors.model import keys
from actors.model.cause import Cause
from actors.model.run import RUN_TERMINAL, Run
from actors.runtime.messages.trace import CURRENT
from jobd.api.gateway import RequestKey, Written
from jobd.api.gateway.eviction import evict_now
from jobd.api.gateway.refusal import refusal
from jobd.api.gateway.repeats import Repeats
from jobd.api.gateway.writer import check_match

Wait = Callable[[str, Callable[[], bool], float], Awaitable[None]]


class Pipelines:
    """Changes pipelines and their runs."""

    def __init__(self, repeats: Repeats, wait: Wait) -> None:
        self._repeats = repeats
        self._state = repeats.state
        self._writer = repeats.writer
        self._clock = repeats.clock
        self._new_id = repeats.new_id
        self._wait = wait

    def newest_runs(self, before: str = "") -> Iterator[tuple[str, Entry[Run]]]:
        """Yield runs, the newest first."""
        start = keys.run(before) if before else ""
        for key, entry in self._state.newest(keys.RUNS, start):
            yield keys.last(key), entry

    # -- definitions

    async def delete(self, name: str, *, if_match: int | None = None) -> int:
        """Delete a pipeline with its schedule; its runs continue.

        Raises NotFound, PreconditionFailed.
        """
        key = keys.pipeline(name)

        def decide() -> Txn:
            entry = find_pipeline(self._state, name)
            check_match(entry.revision, if_match)
            return remove_definition(self._state, key, self._clock.now_ms())

        return await self._writer.write(decide, frees=True)

    def _run(self, run_id: str) -> Entry[Run]:
        entry = self._state.get(keys.run(run_id))
        if entry is None:
            raise NotFound(
                f"there is no run {run_id!r}", remedy="`jobctl runs list` lists the runs"
            )
        return entry

    # -- runs

    async def trigger(
        self,
        name: str,
        inputs: dict[str, Any],
        *,
        principal: str,
        request: RequestKey,
        cause: Cause | None = None,
        date: str = "",
        is_narrow: bool = False,
        no_cache: bool = False,
    ) -> tuple[Written, str]:
        """Start a run once; return its id. Raises NotFound, InvalidInput (the inputs)."""
        run_id, now_ms = self._new_id(), self._clock.now_ms()

        def decide() -> Txn:
            if not is_narrow:
                find_pipeline(self._state, name)  # its error suggests the names of other pipelines
            start = (
                partial(trigger_for, caller=principal)
                if is_narrow
                else partial(dag.trigger, principal=principal, date=date)
            )
            return _begun(
                start(
                    self._state,
                    name,
                    run_id=run_id,
                    inputs=inputs,
                    no_cache=no_cache,
                    now_ms=now_ms,
                    cause=cause or Cause("request", ""),
                    trace=CURRENT.get() or "",
                )
            )

        return await self._repeats.write(decide, request, made=run_id)

    async def rerun(
        self,
        run_id: str,
        since: str | None,
        *,
        principal: str,
        request: RequestKey,
        cause: Cause | None = None,
        no_cache: bool = False,
        resume: bool = False,
        latest: bool = False,
        commits: dict[str, str] | None = None,
    ) -> tuple[Written, str]:
        """Run an ended run again once; return the new id. Raises NotFound, Conflict."""
        new_id, now_ms = self._new_id(), self._clock.now_ms()

        def decide() -> Txn:
            self._run(run_id)
            return _begun(
                dag.rerun(
                    self._state,
                    run_id,
                    run_id=new_id,
                    since=since,
                    resume=resume,
                    latest=latest,
                    commits=commits,
                    no_cache=no_cache,
                    now_ms=now_ms,
                    cause=cause,
                    principal=principal,
                    trace=CURRENT.get() or "",
                )
            )

        return await self._repeats.write(decide, request, made=new_id)

    async def stop(
        self, run_id: str, reason: str, *, if_match: int | None = None, is_narrow: bool = False
    ) -> int:
        """Ask a run to end; a second call also ends its `finally`. Raises NotFound, Forbidden.

        A narrow token must not be able to skip a pipeline's checks or its cleanup. It therefore
        can't end `finally`, and can't stop a sub-run by itself.
        """

        def decide() -> Txn | int:
            entry = self._run(run_id)
            if is_narrow and entry.record.of_run:
                raise Forbidden(
                    f"run {run_id} is a step of another run, so a narrow token can't cancel it",
                    remedy="Cancel the run that you started.",
                )
            check_match(entry.revision, if_match)
            txn = dag.stop(self._state, run_id, reason, self._clock.now_ms(), again=not is_narrow)
            return txn if txn is not None else entry.revision

        return await self._writer.write(decide, frees=True)

    async def delete_run(self, run_id: str) -> None:
        """Evict a finished run, which releases its jobs and sub-runs. Raises Conflict."""

        def decide() -> Txn | None:
            if (entry := self._state.get(keys.run(run_id))) is None:
                return None
            if entry.record.state not in RUN_TERMINAL:
                raise Conflict(f"run {run_id} has not finished", remedy="cancel it first")
            if self._state.get(keys.run(entry.record.of_run)) is not None:
                raise Conflict(
                    f"run {run_id} is a step of run {entry.record.of_run}", remedy="delete that run"
                )
            if run_id in (reused := in_use(self._state)):
                raise Conflict(
                    f"run {reused[run_id]} is reusing the steps of run {run_id}",
                    remedy="wait for the rerun to finish, or cancel it",
                )
            return dag.evict_runs(self._state, [run_id], now_ms=self._clock.now_ms(), reused=reused)

        await evict_now(self._repeats, keys.run(run_id), decide)

    async def answer(
        self, run_id: str, step: str, *, approve: bool, comment: str, principal: str
    ) -> int:
        """Answer a gate. Raises NotFound, Conflict (it waits for no answer)."""

        def decide() -> Txn:
            run = self._run(run_id)
            plan = dag.plan_of(self._state, run.record.definition)
            if plan is not None and step not in plan.graph.nodes:
                raise NotFound(
                    f"run {run_id} has no step {step!r}",
                    remedy=f"`jobctl runs graph {run_id}` shows its steps",
                )
            entry = self._state.get(keys.step(run_id, step))
            txn = dag.answer_gate(
                self._state,
                run_id,
                step,
                approve=approve,
                by=principal,
                comment=comment,
                now_ms=self._clock.now_ms(),
            )
            if txn is None:
                state = entry.record.state if entry is not None else "not started yet"
                raise Conflict(
                    f"step {step} of run {run_id} is not waiting for approval: it is {state}",
                    remedy="`jobctl runs get` shows which steps are waiting",
                )
            return txn

        return await self._writer.write(decide)

    async def wait(self, run_id: str, timeout_s: float) -> None:
        """Return once a run has ended, or at the timeout."""

        def ended() -> bool:
            entry = self._state.get(keys.run(run_id))
            return entry is None or entry.record.state in RUN_TERMINAL

        await self._wait(run_id, ended, timeout_s)


def _begun(made: Txn | dag.NotBegun) -> Txn:
    """Return the transaction of a run, or raise why there is none."""
    if isinstance(made, Txn):
        return made
    if made.reason == "pipeline":
        raise NotFound(made.detail)
    raise refusal(Refused(*made))
