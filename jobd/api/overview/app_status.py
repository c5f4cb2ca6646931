"""Handlers that show the work of a deployed app, and retry or cancel its calls."""

from __future__ import annotations

import asyncio
from collections import Counter, defaultdict
from collections.abc import AsyncIterator, Iterable
from typing import Annotated, Any, Final

from msgspec import Meta

from actors.core.deploy.definitions import owned
from actors.core.deploy.worker_starts import starts_of
from actors.core.job.apps.deployed import code_of, find_app
from actors.core.job.stopping.cancel import cancel, is_backlog
from actors.core.job.work import Work, part_of
from actors.core.server.status import find_server
from actors.core.store.txn import Txn
from actors.core.store.view import Entry, View
from actors.core.text.spelling import did_you_mean
from actors.errors import InFlight, JobdError, NotFound
from actors.model import keys
from actors.model.job import TERMINAL, Job
from jobd.api.base.catch_up import catch_up_of_request
from jobd.api.base.problem import problem_of
from jobd.api.jobs.job_filter import SCAN_CHUNK
from jobd.api.jobs.jobs import CancelBody
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ChangeQuery, ReadQuery
from jobd.api.schedules.schedule_views import view_of
from jobd.api.triggers.servers import server_view
from jobd.api.view_builders.jobs import job_view
from jobd.api.views.app_status_views import (
    AppStatus,
    CancelledCalls,
    FunctionStatus,
    RetriedCalls,
    RetriedFunction,
)
from jobd.api.views.job_views import JobView

_SHOWN_CALLS: Final = 100
_SHOWN_PARENTS: Final = 10
_FAILED: Final = ("failed", "expired")

ROUTES: Final = Routes()


class StatusQuery(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """`function` leaves out the calls of the app's other functions."""

    function: str | None = None


class ChangeCallsQuery(ChangeQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """With `function`, only the calls of that function are affected."""

    function: Annotated[str, Meta(min_length=1)] | None = None


async def _unsettled_calls(call: Call[Any, Any]) -> AsyncIterator[tuple[str, str, Entry[Job]]]:
    """Yield the function, id and job of each unfinished or unretried call, the oldest first."""
    view, index = call.gateway.view, call.gateway.job_index
    for number, key in enumerate(sorted((*index.calls(), *index.failed())), 1):
        if number % SCAN_CHUNK == 0:
            await asyncio.sleep(0)
        job_id = keys.last(key)
        if (function := _unsettled_function(call, job_id)) and (entry := view.get(key)):
            yield function, job_id, entry


def _unsettled_function(call: Call[Any, Any], job_id: str) -> str:
    """Return the function of a job if the request is about it, or "". A step is left to its run."""
    view = call.gateway.view
    if (entry := view.get(keys.job(job_id))) is None or not (job := entry.record).caller:
        return ""
    if job.state in TERMINAL and (
        job.state not in _FAILED or part_of(job) or call.gateway.job_index.retried_by(job_id)
    ):
        return ""
    called = (spec := view.get(keys.spec(job_id))) and spec.record.app_call
    if not called or called.app != call.path("name"):
        return ""
    return called.function if call.query.function in (None, called.function) else ""


def _is_left(call: Call[Any, Any], job: Job) -> bool:
    """Return whether a call has failed, but the request leaves it to its parent."""
    return job.state in _FAILED and call.gateway.jobs.is_left_to_parent(
        job, lambda parent_id: bool(_unsettled_function(call, parent_id))
    )


def _failed_parents(view: View, job_ids: Iterable[str]) -> list[str]:
    """Return the names of the jobs that have submitted these calls, and then failed."""
    calls = filter(None, (view.get(keys.job(job_id)) for job_id in job_ids))
    parents = filter(None, (view.get(keys.job(each.record.submitted_by)) for each in calls))
    return sorted({each.record.name for each in parents if each.record.state in _FAILED})


def _functions(call: Call[Any, Any], *, has_calls: bool) -> list[str]:
    """Return the current functions that a request is about. Raises NotFound."""
    view, app, wanted = call.gateway.view, call.path("name"), call.query.function
    functions = code_of(view, find_app(view, app).record).functions
    if wanted is None:
        return [name for name, each in functions.items() if not each.private]
    if wanted not in functions and not has_calls:
        raise NotFound(
            f"the app {app} has no function {wanted}" + did_you_mean(wanted, list(functions))
        )
    return [wanted]


@ROUTES.add(
    "GET",
    "/apps/{name}/status",
    "read",
    "Get the calls, classes and schedules of an app",
    returns=AppStatus,
)
async def get_app_status(call: Call[StatusQuery, None]) -> Reply:
    """Return the waiting, running and failed calls of an app, and its classes and schedules."""
    view, app = call.gateway.view, call.path("name")
    calls = [each async for each in _unsettled_calls(call) if not _is_left(call, each[2].record)]
    functions = {
        name: FunctionStatus(name=name) for name in _functions(call, has_calls=bool(calls))
    }
    waiting: dict[str, str] = {}
    failed: dict[str, str] = {}
    for name, job_id, entry in calls:
        status = functions.setdefault(name, FunctionStatus(name=name))
        if entry.record.state in _FAILED:
            status.failed, failed[name] = status.failed + 1, job_id
        elif entry.record.state == "running":
            status.running += 1
        else:
            status.waiting += 1
            waiting.setdefault(name, job_id)

    def shown(job_id: str | None) -> JobView | None:
        entry = view.get(keys.job(job_id)) if job_id else None
        return job_view(view, job_id, entry) if job_id and entry else None

    for name, status in functions.items():
        status.first_waiting, status.last_failed = shown(waiting.get(name)), shown(failed.get(name))
    for starts in starts_of(view, app):
        if counted := functions.get(starts.function):
            counted.worker_starts, counted.worker_reason = starts.count, starts.reason or None
    names = list(owned(view, app))
    classes = [server_view(view, server) for name in names if (server := find_server(view, name))]
    stored = {name: view.get(keys.schedule(name)) for name in names}
    schedules = [view_of(view, name, schedule) for name, schedule in stored.items() if schedule]
    deployers = {}
    for version in find_app(view, app).record.versions:
        if token := view.get(keys.token(version.principal)):
            deployers[version.principal] = token.record.name
    newest = [shown(job_id) for _, job_id, _ in calls[::-1][:_SHOWN_CALLS]]
    return Reply(
        AppStatus(
            functions=[functions[name] for name in sorted(functions)],
            calls=list(filter(None, newest)),
            classes=classes,
            schedules=schedules,
            deployers=deployers,
        )
    )


@ROUTES.add(
    "POST",
    "/apps/{name}/retry",
    "run",
    "Retry the failed calls of an app",
    returns=RetriedCalls,
    errors=("conflict",),
)
async def retry_app_calls(call: Call[ChangeCallsQuery, None]) -> Reply:
    """Retry all failed calls of an app that haven't been retried, on its current version.

    A call is left to its parent if that parent is unfinished, or is retried by this request.
    """
    await catch_up_of_request().by(call.gateway.barrier)  # another node may have retried some
    functions, left = dict[str, str](), 0  # by the id of the call
    async for function, job_id, entry in _unsettled_calls(call):
        if _is_left(call, entry.record):
            left += 1
        elif entry.record.state in _FAILED:
            functions[job_id] = function
    failed = list(functions)
    _functions(call, has_calls=bool(failed or left))
    parents = _failed_parents(call.gateway.view, failed)[:_SHOWN_PARENTS]
    retries, errors = list[str](), list[JobdError]()
    counts, children = Counter[str](), defaultdict[str, Counter[str]](Counter)

    async def retry(job_id: str) -> str:
        if call.gateway.job_index.retried_by(job_id):
            return ""
        try:
            made = await call.gateway.jobs.retry(
                job_id,
                principal=call.principal.token_id,
                idempotency_key=f"retry/{job_id}",  # in case of two requests at the same time
            )
        except (NotFound, InFlight):
            return ""
        except JobdError as error:
            errors.append(error)
            return ""
        if made.replayed:
            return ""
        counts[functions[job_id]] += 1
        children[functions[job_id]].update(call.gateway.jobs.repeated_children(job_id))
        return made.job_id

    for start in range(0, len(failed), SCAN_CHUNK):
        retries += filter(
            None, await asyncio.gather(*map(retry, failed[start : start + SCAN_CHUNK]))
        )
        if any(error.retryable for error in errors):
            break
    if errors and not retries:
        raise errors[0]
    listed = [RetriedFunction(name, counts[name], dict(children[name])) for name in sorted(counts)]
    problem = problem_of(errors[0]) if errors else None
    return Reply(RetriedCalls(len(failed), retries, problem, listed, left, parents))


@ROUTES.add(
    "POST",
    "/apps/{name}/cancel",
    "run",
    "Cancel the backlog of an app",
    returns=CancelledCalls,
)
async def cancel_app_calls(call: Call[ChangeCallsQuery, CancelBody]) -> Reply:
    """Cancel the calls of an app that are due, but have never started."""
    await catch_up_of_request().by(call.gateway.barrier)  # another node may have accepted some
    jobs = {job_id: entry.record async for _, job_id, entry in _unsettled_calls(call)}
    unfinished = [job_id for job_id, job in jobs.items() if job.state not in TERMINAL]
    _functions(call, has_calls=bool(unfinished))
    backlog = [job_id for job_id in unfinished if is_backlog(jobs[job_id])]

    def unless_started(view: View, work: Work, now_ms: int) -> Txn | None:
        if not is_backlog(work.job):
            return None
        return cancel(view, work.job_id, call.body.reason, now_ms)

    async def try_cancel(job_id: str) -> bool:
        try:
            await call.gateway.jobs.steer(job_id, unless_started, None)
            return call.gateway.jobs.find(job_id).record.state == "cancelled"
        except NotFound:  # it has finished and been deleted in the meantime
            return False

    outcomes: list[bool] = []
    for start in range(0, len(backlog), SCAN_CHUNK):
        outcomes += await asyncio.gather(*map(try_cancel, backlog[start : start + SCAN_CHUNK]))
    return Reply(CancelledCalls(len(unfinished), outcomes.count(True)))
