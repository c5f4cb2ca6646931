"""Find the work that has a definition's newest successful artifacts, which don't age."""

from __future__ import annotations

from collections.abc import Iterator

from actors.core.dag.definition import plan_of
from actors.core.store.level import level_of
from actors.core.store.view import View
from actors.model import keys
from actors.model.health import NEWEST_ARTIFACTS_SCHEMA, HealthFinding, HealthRecord
from actors.model.run import Run, Step


def artifacts_after(view: View, health: HealthRecord, success: HealthFinding) -> tuple[int, ...]:
    """Return what `artifacts_ms` becomes with a success."""
    if level_of(view) < NEWEST_ARTIFACTS_SCHEMA or (entry := view.get(success.work)) is None:
        return health.artifacts_ms
    work_id, run = keys.last(success.work), entry.record if isinstance(entry.record, Run) else None
    jobs = _jobs_with_patterns(view, work_id) if run else [work_id]
    records = (each for job_id in jobs for _, each in view.scan(keys.artifacts_of(job_id)))
    if not any(each.record.files for each in records):
        return health.artifacts_ms or ((health.success_ms,) if health.success_ms else ())
    earlier = (view.get(keys.run(each)) for each in (run.reuses if run else ()))
    reused = [each.record.since_ms for each in earlier if each is not None]
    return (*reused, success.at_ms) if reused else ()


def _jobs_with_patterns(view: View, run_id: str) -> Iterator[str]:
    """Yield the jobs of a run and its sub-runs that name artifacts, including reused jobs."""
    run = view.get(keys.run(run_id))
    plan = plan_of(view, run.record.definition) if run else None
    for spec in plan.spec.steps if plan else ():
        if not (spec.pipeline or spec.job.get("artifacts")):
            continue
        for step in _step_and_items(view, run_id, spec.name):
            if step.job:
                yield step.job
            elif step.run:
                yield from _jobs_with_patterns(view, step.run)


def _step_and_items(view: View, run_id: str, name: str) -> Iterator[Step]:
    if (entry := view.get(keys.step(run_id, name))) is not None:
        yield entry.record
        items = view.scan(keys.members_of(entry.record.reused or run_id, name))
        yield from (item.record for _, item in items)
