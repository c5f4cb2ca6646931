"""Decide what a request to a server does next, on the node that received the request.

Rules:
- A job is accepted only if the trigger's last job has ended, in a transaction that checks
  `at(trigger)` and names the new job as the last. Simultaneous requests therefore start one job.
- A job that hasn't started yet is cancelled in that transaction if the definition has changed.
- After a failed start, no job is accepted until the backoff of the spec's `retry` has passed. A
  changed definition ends the backoff. It lasts the whole `max_delay` while the server could
  displace work that has started on its node since, such as the job that it had interrupted.
- A request fails with the start for which it has waited, instead of causing start after start.
- A server's job holds a concurrency key, so it can't overlap with the job of a deleted trigger of
  the same name, which may listen on the same port.
- A request from a running job marks the server's pending job, which then takes no slot, and may use
  the room that its caller has borrowed.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import NamedTuple

from msgspec.structs import replace

from actors.core.job import cancel
from actors.core.job.work import Work, is_queued, put
from actors.core.server.status import Server, attempt_of, has_given_up, state_of
from actors.core.server.waiting import Refusal, failed_start
from actors.core.store.txn import Txn, at
from actors.core.store.view import View
from actors.core.trigger.start import Refused, start
from actors.model import keys
from actors.model.cause import Cause
from actors.model.job import CALLERS, TERMINAL
from actors.model.spec import Concurrency, JobSpec


class Connect(NamedTuple):
    """The server is ready: connect to this attempt."""

    attempt: str


class Wait(NamedTuple):
    """Wait for this job to become ready, or to end if it is stopping."""

    job_id: str
    is_starting: bool


Step = Txn | Connect | Wait | Refusal


def next_step(
    view: View, server: Server, *, awaited: str, new_id: Callable[[], str], now_ms: int, caller: str
) -> Step:
    """Return a request's next step. `awaited` is the job for whose start it has waited, if any.

    `caller` is the job that sent the request, if any.
    """
    if server.record.paused:
        return Refusal(
            f"the server {server.name} is paused",
            remedy=f"Resume it with `jobctl resume {server.name}`.",
        )
    work, current = server.work, server.current
    if work is not None and work.job.state == "running":
        if state_of(view, server) == "ready":
            return Connect(attempt_of(work))
        return Wait(work.job_id, is_starting=not (server.record.is_ready or work.stopping))
    if current is not None and current.job.state not in TERMINAL:
        return _mark_awaited(view, current, caller, now_ms) or Wait(
            current.job_id, is_starting=True
        )
    has_failed = current is not None and current.job_id == awaited and has_given_up(current.job)
    left_ms = server.next_start_ms(view) - now_ms
    if has_failed or left_ms > 0:
        return failed_start(server, left_ms)
    return _start(view, server, new_id(), now_ms)


def _mark_awaited(view: View, work: Work, caller: str, now_ms: int) -> Txn | None:
    job = work.job
    if not is_queued(job):
        return None
    if not caller or not view.count(keys.attempts_of(caller)):
        return None
    marked = replace(job, is_awaited=True)
    if caller not in job.callers:
        marked = replace(marked, callers=(*job.callers, caller)[:CALLERS])
    return None if marked == job else Txn(work.checks(), (put(work.key, marked),), now_ms=now_ms)


def _start(view: View, server: Server, job_id: str, now_ms: int) -> Txn | Refusal:
    record, key = server.record, keys.trigger(server.name)
    assert record.target is not None, "a server has a template"
    made = start(
        view,
        record.target,
        new_id=job_id,
        cause=Cause("request", key),
        now_ms=now_ms,
        principal=record.principal,
        adapt=partial(_as_server, server),
    )
    if isinstance(made, Refused):
        return Refusal(f"the server {server.name} can't start", made.detail)
    started = replace(
        record,
        fires=record.fires + 1,
        last=job_id,
        last_ms=now_ms,
        is_ready=False,
        failed_starts=record.failed_starts + (server.failed_start is not None),
    )
    outdated = server.work and cancel(view, record.last, "the definition has changed", now_ms)
    before = outdated or Txn((), ())
    return Txn(
        (at(key, server.revision), *before.checks, *made.checks),
        (*before.ops, *made.ops, put(key, started)),
        (*before.events, *made.events),
        now_ms=now_ms,
    )


def _as_server(server: Server, template: JobSpec) -> JobSpec:
    alone = Concurrency(f"jobd:server:{server.name}", 1)
    return replace(
        template,
        server=server.definition,
        expires_ms=server.source.wait_ms + server.saving_ms,
        concurrency=(*template.concurrency, alone),
    )
