"""The handler for /jobs/compare, which collects a row for each job, task or item of a map."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from functools import partial
from itertools import islice, pairwise
from typing import Any, Final

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.core.job import output_of
from actors.core.job.origin.shared_code import with_shared_code
from actors.core.metrics.series import merged
from actors.core.python.groups import ERRORS, FIRST, ITEMS, VALUES
from actors.core.python.map_progress import RANGE, REPEATS, TOTAL
from actors.core.scheduling.waiting import spec_of
from actors.core.store.view import View
from actors.errors import InvalidInput
from actors.model import keys
from actors.model.job import TERMINAL, Progress
from jobd.api.base.reading import beside_loop
from jobd.api.history.past_jobs import merged_jobs, view_of
from jobd.api.jobs.job_filter import JobList, matching_jobs, past_filter
from jobd.api.jobs.job_metrics import latest_findings, resumed_metrics
from jobd.api.jobs.pools import waits_in_all_pools
from jobd.api.jobs.written_job import written_job
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.private_variables import without_values
from jobd.api.routing.query import ReadQuery
from jobd.api.view_builders.comparison import (
    RESUMED_TRAINER,
    comparison_of,
    numbers_in,
    origin_values,
    parameters_of,
)
from jobd.api.view_builders.jobs import find_job, progress_of
from jobd.api.view_builders.metrics import metric_views
from jobd.api.views.comparison_views import ComparedJob, Comparison

_TOO_MANY: Final = f"only {limits.COMPARED_ROWS} rows were compared (COMPARED_ROWS)"

ROUTES: Final = Routes()


class CompareQuery(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """The jobs with the ids in `job`, and those that match `label` as in a list of jobs.

    `sort` is a parameter, a result or `duration`. With a leading `-`, the order is descending.
    By default, the best run comes first.
    """

    job: list[str] = []
    label: list[str] = []
    sort: str = ""


@ROUTES.add(
    "GET",
    "/jobs/compare",
    "read",
    "Compare the parameters and results of jobs",
    returns=Comparison,
    errors=("not_found",),
)
async def compare_jobs(call: Call[CompareQuery, None]) -> Reply:
    """Return a table of the parameters in which jobs differ, and of their results.

    A fan-out has a row for each task, and a Python map has a row for each item.
    """
    warnings: set[str] = set()
    found: list[tuple[View, ComparedJob]] = []
    for job_id in await _chosen(call, warnings):
        view = await view_of(call.gateway, job_id)
        of_job = _rows(view, job_id, warnings, has_values=call.principal.sees_values)
        for row in islice(of_job, limits.COMPARED_ROWS + 1 - len(found)):
            found.append((view, row))
            await asyncio.sleep(0)
        if len(found) > limits.COMPARED_ROWS:
            warnings.add(_TOO_MANY)
            found.pop()
            break
    rows = await asyncio.gather(*[_with_metrics(call, view, row, warnings) for view, row in found])
    waits = {(e.job, e.task): e.message for e in await waits_in_all_pools(call.gateway)}
    rows = [
        replace(row, pool_wait=waits.get((row.id, row.task or 0)))
        if row.state == "running"
        else row
        for row in rows
    ]
    return Reply(await beside_loop(lambda: comparison_of(rows, call.query.sort, sorted(warnings))))


async def _chosen(call: Call[CompareQuery, None], warnings: set[str]) -> list[str]:
    """Return the given ids, and then those of the labeled jobs, oldest first."""
    ids = list(call.query.job)
    if call.query.label:
        query, now_ms = JobList(label=call.query.label), call.clock()
        present = partial(matching_jobs, call.gateway, query, now_ms)
        asked = past_filter(query, now_ms, limits.COMPARED_ROWS)
        page = await merged_jobs(call.gateway, present, asked, "")
        ids += [job.id for job in reversed(page.items)]
        if page.is_partial:
            warnings.add("the history is not responding, so finished jobs may be missing")
        elif page.place is not None:
            warnings.add(_TOO_MANY)
    elif not ids:
        raise InvalidInput("there is nothing to compare", remedy="Name some jobs, or a label.")
    return list(dict.fromkeys(ids))


async def _with_metrics(
    call: Call[CompareQuery, None], view: View, row: ComparedJob, warnings: set[str]
) -> ComparedJob:
    if row.item is not None and not _is_only_item(view, row):
        return row  # the log mixes the numbers of several items
    earlier = await resumed_metrics(call.gateway, view, row.id, row.task or 0)
    findings, is_outdated = await latest_findings(call.gateway, view, row.id, row.task or 0)
    if is_outdated:
        warnings.add("a node is not responding, so some running jobs lack their latest metrics")
    results: dict[str, int | float | str] = {}
    for name, metric in metric_views(merged((*earlier, *findings.metrics))).items():
        results[name] = metric.last
        if metric.best is not None:
            results[f"{name}.best"] = metric.best
    results |= row.results
    progress = progress_of(view, row.id, row.task or 0)
    if "train_runtime" in results and (earlier or (progress and progress.n > 1)):
        warnings.add(RESUMED_TRAINER)
    return replace(row, results=results)


def _is_only_item(view: View, row: ComparedJob) -> bool:
    entry = view.get(keys.job(row.id))
    return entry is not None and entry.record.labels.get(RANGE) == f"{row.item}-{row.item}"


def _rows(
    view: View, job_id: str, warnings: set[str], *, has_values: bool
) -> Iterator[ComparedJob]:
    job, spec = find_job(view, job_id).record, with_shared_code(view, spec_of(view, job_id))
    labels = {k: v for k, v in spec.labels.items() if k not in (RANGE, REPEATS, TOTAL)}
    written = written_job(replace(spec, labels=labels)) | origin_values(spec.origin)
    if not has_values:
        written = {} if spec.withheld else without_values(written)
    parameters = parameters_of(written)
    for task in range(job.tasks):
        progress, stored = progress_of(view, job_id, task), output_of(view, job_id, task)
        if stored is not None and stored.json is None:
            warnings.add("large outputs were left out (INLINE_OUTPUT_BYTES)")
        if spec.withheld and not has_values:
            stored = None
        output = _decoded(stored.json, warnings) if stored and stored.json else None
        unstarted = job.state if job.state in TERMINAL else "pending"
        row = ComparedJob(
            id=job_id,
            name=job.name,
            task=task if job.tasks > 1 else None,
            state=progress.state if progress else unstarted,
            duration_ms=_duration_ms(progress) if progress else None,
            parameters=parameters,
            results=numbers_in(output),
        )
        yield from _items(row, written, output)


def _duration_ms(progress: Progress) -> int | None:
    """Leave out the waits between attempts, as far as the record still has those attempts."""
    if progress.state not in TERMINAL or not progress.last:
        return None
    waits_ms = sum(b.started_ms - a.ended_ms for a, b in pairwise(progress.last))
    return progress.last[-1].ended_ms - progress.started_ms - waits_ms


def _decoded(text: bytes, warnings: set[str]) -> Any:
    try:
        return msgspec.json.decode(text)
    except msgspec.DecodeError as error:  # such as a number beyond the range of floats
        warnings.add(f"an output was left out: {error}")
        return None


class _GroupInput(msgspec.Struct, rename={"items": ITEMS, "first": FIRST}):
    items: list[Any]
    first: int


class _GroupOutput(msgspec.Struct, rename={"values": VALUES, "errors": ERRORS}):
    values: list[Any]
    errors: dict[str, Any] = {}


def _items(row: ComparedJob, written: dict[str, Any], output: Any) -> Iterator[ComparedJob]:
    """Split the row of a map's job into its items. Yield any other row unchanged."""
    try:
        group = msgspec.convert(written.get("input"), _GroupInput)
        done = msgspec.convert(output or {VALUES: [None] * len(group.items)}, _GroupOutput)
    except msgspec.ValidationError:
        yield row
        return
    # The items without a value were left to other jobs.
    for position, (item, value) in enumerate(zip(group.items, done.values, strict=False)):
        yield replace(
            row,
            item=group.first + position,
            state="failed" if str(position) in done.errors else row.state,
            duration_ms=row.duration_ms if len(done.values) == 1 else None,
            parameters=parameters_of(written | {"input": item}),
            results=numbers_in(value),
        )
