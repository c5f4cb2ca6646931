"""Define pipelines, start and stop runs, and approve or reject gates for the API."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterator, Sequence
from functools import partial
from typing import Any, Final

from actors import limits
from actors.core import dag, schedule
from actors.core.dag.evict import in_use
from actors.core.dag.narrow import trigger_for
from actors.core.dag.step_files import refer_to_sets
from actors.core.pipeline_spec import ReadPipeline
from actors.core.records.names import unknown
from actors.core.records.source_text import with_source
from actors.core.registration import unregistered
from actors.core.security.expired_tokens import has_ended
from actors.core.store.txn import Txn, absent, at
from actors.core.store.view import Entry
from actors.core.trigger.definition import (
    Change,
    define_trigger,
    remove_trigger,
)
from actors.core.trigger.start import Refused
from actors.core.trigger.step_webhooks import define_step_webhooks
from actors.errors import Busy, Conflict, Forbidden, NotFound
from actors.model import keys
from actors.model.cause import Cause
from actors.model.codec import encode
from actors.model.origin import Origin
from actors.model.pipeline import Pipeline
from actors.model.run import RUN_TERMINAL, Run
from actors.model.target import Target
from actors.model.trigger import TriggerRecord, WebhookSource
from actors.runtime.messages.trace import CURRENT
from jobd.api.gateway import RequestKey, Written
from jobd.api.gateway.eviction import evict_now
from jobd.api.gateway.refusal import refusal
from jobd.api.gateway.repeats import Repeats
from jobd.api.gateway.writer import check_match, check_place

_OWN: Final = "of the pipeline"  # in the spec of a trigger that is put and deleted with it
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

    async def put(
        self,
        read: ReadPipeline,
        text: bytes = b"",
        *,
        principal: str,
        if_match: int | None = None,
        if_none_match: bool = False,
        origin: Origin | None = None,
    ) -> int:
        """Put a pipeline; the same content changes nothing. Raises PreconditionFailed, TooLarge."""
        spec, key = read.spec, keys.pipeline(read.spec.name)
        digest, ops = dag.define(spec, origin)
        warnings = tuple([f"{warning.path}: {warning.message}" for warning in read.warnings])

        def decide() -> Txn | int:
            entry = check_place(self._state, key, if_match, if_none_match)
            starts_itself = read.recurrence is not None or read.source is not None
            free = [unregistered(self._state, spec.name)] if starts_itself else []
            timed, started = self._schedule(read, principal), self._trigger(read, principal)
            if entry is None and self._state.count("pipeline") >= limits.PIPELINES:
                raise Busy(
                    f"the limit of {limits.PIPELINES} pipelines has been reached",
                    remedy="delete the pipelines that you no longer need",
                )
            now_ms = self._clock.now_ms()
            record = Pipeline(
                definition=digest,
                steps=len(spec.steps),
                updated_ms=now_ms,
                created_ms=now_ms if entry is None else entry.record.created_ms,
                principal=principal,
                labels=spec.labels,
                description=spec.description,
                warnings=warnings,
            )
            record = with_source(self._state, record, text)
            started = self._with_webhooks(started, spec.name, read.webhooks, principal)
            is_same = entry is not None and _is_same(entry.record, record)
            if entry and is_same and not (timed[1] or started.ops or self._is_orphan(entry.record)):
                return entry.revision
            seen = absent(key) if entry is None else at(key, entry.revision)
            checks, puts, events = timed
            files = refer_to_sets(self._state, keys.definition(digest), spec)
            put = (*ops, *files.ops, (key, encode(record)), *puts, *started.ops)
            checks = (seen, *free, *checks, *started.checks, *files.checks)
            return Txn(checks, put, events, now_ms=now_ms)

        return await self._writer.write(decide)

    def _is_orphan(self, pipeline: Pipeline) -> bool:
        """Return whether the token that defined a pipeline has ended, so that a put takes it over.

        The runs of narrow tokens act as that token.
        """
        return has_ended(self._state, pipeline.principal, self._clock.now_ms())

    def _schedule(self, read: ReadPipeline, principal: str) -> schedule.Parts:
        """Return what makes the schedule of a pipeline what its spec says; no ops when it is so.

        Raises Conflict for the schedule of a job of that name.
        """
        name = read.spec.name
        target = Target("pipeline", name)
        if read.recurrence is not None:
            now_ms = self._clock.now_ms()
            return schedule.define_schedule(
                self._state, name, read.recurrence, target, now_ms=now_ms, principal=principal
            )
        return self._unschedule(target)

    def _unschedule(self, target: Target) -> schedule.Parts:
        entry = self._state.get(keys.schedule(target.name))
        if entry is None or entry.record.target != target:
            return (), (), ()
        return schedule.delete_schedule(self._state, target.name)

    def _trigger(self, read: ReadPipeline, principal: str) -> Change:
        """Return what makes the trigger of a pipeline what its spec says; no ops when it is so.

        One that was put by itself is left alone, unless the spec has one too.
        """
        name, source, now_ms = read.spec.name, read.source, self._clock.now_ms()
        entry = self._state.get(keys.trigger(name))
        if source is None:
            return self._untrigger(name)
        record = TriggerRecord(
            principal=principal,
            created_ms=now_ms,
            updated_ms=now_ms,
            target=Target("pipeline", name),
            events=source.events,
            webhook=source.webhook,
            spec={_OWN: read.spec.trigger},
        )
        if (
            entry is not None
            and entry.record.target == record.target
            and ((entry.record.events, entry.record.webhook) == (record.events, record.webhook))
            and not has_ended(self._state, entry.record.principal, now_ms)
        ):
            return Change((at(keys.trigger(name), entry.revision),), ())
        return define_trigger(self._state, name, record)

    def _with_webhooks(
        self, change: Change, name: str, webhooks: Sequence[WebhookSource], principal: str
    ) -> Change:
        """Add what makes the webhooks of a pipeline's steps those that its spec names."""
        now_ms = self._clock.now_ms()
        more = define_step_webhooks(self._state, name, webhooks, principal=principal, now_ms=now_ms)
        return Change((*change.checks, *more.checks), (*change.ops, *more.ops))

    def _untrigger(self, name: str) -> Change:
        entry = self._state.get(keys.trigger(name))
        if entry is None or _OWN not in entry.record.spec:
            return Change((), ())
        return remove_trigger(self._state, name)

    async def delete(self, name: str, *, if_match: int | None = None) -> int:
        """Delete a pipeline with its schedule; its runs continue.

        Raises NotFound, PreconditionFailed.
        """
        key = keys.pipeline(name)

        def decide() -> Txn:
            entry = self._pipeline(name)
            check_match(entry.revision, if_match)
            checks, ops, events = self._unschedule(Target("pipeline", name))
            started = self._with_webhooks(self._untrigger(name), name, (), "")
            return Txn(
                (at(key, entry.revision), *checks, *started.checks),
                ((key, None), *ops, *started.ops),
                events,
                now_ms=self._clock.now_ms(),
            )

        return await self._writer.write(decide, frees=True)

    def _pipeline(self, name: str) -> Entry[Pipeline]:
        entry = self._state.get(keys.pipeline(name))
        if entry is None:
            raise NotFound(
                unknown(self._state, "pipeline", name),
                remedy="`jobctl definitions` lists the pipelines",
            )
        return entry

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
                self._pipeline(name)  # its error suggests the names of other pipelines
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
        since: str,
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


def _is_same(stored: Pipeline, new: Pipeline) -> bool:
    """Return whether a put changes nothing. A changed comment counts, the same as JSON does not."""
    return stored.definition == new.definition and new.source in ("", stored.source)
