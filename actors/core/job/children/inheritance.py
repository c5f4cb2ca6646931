"""Pass a durable function's datasets and its `refresh` on to its descendants.

As in a pipeline run, a dataset keeps its contents if it is known at the start. Other datasets have
their current contents, so a function that loops for months can follow them.
"""

from __future__ import annotations

from collections.abc import Iterator

from msgspec.structs import replace

from actors.core.job.children.calls import records_options
from actors.core.job.work import load_job
from actors.core.python.variables import MARK_UNSET
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import Job
from actors.model.run import Run
from actors.model.spec import JobSpec


def as_child(view: View, spec: JobSpec, parent_id: str) -> JobSpec:
    """Return a child's spec with the settings that it inherits."""
    if (parent := load_job(view, parent_id)) is None:
        return spec
    if spec.datasets:
        kept = kept_datasets(view, parent.job, parent.spec)
        files = (replace(each, set=kept.get(each.dataset, each.set)) for each in spec.files)
        spec = replace(spec, files=tuple(files))
    if spec.cache and any(_refreshes(*each) for each in _lineage(view, parent.job, parent.spec)):
        spec = replace(spec, cache=replace(spec.cache, refresh=True))
    if MARK_UNSET in spec.environment and not records_options(view, parent_id):
        variables = {name: each for name, each in spec.environment.items() if name != MARK_UNSET}
        spec = replace(spec, environment=variables)  # JobD 0.3.0 may replay the parent
    return spec


def kept_datasets(view: View, job: Job, spec: JobSpec) -> dict[str, str]:
    """Return the contents that a job's children get for the datasets that it keeps or inherits."""
    kept: dict[str, str] = {}
    for _, each, run in _lineage(view, job, spec):
        listed = {source.dataset: source.set for source in each.datasets}
        kept = (run.datasets if run else {}) | listed | kept
    return kept


def _refreshes(job: Job, spec: JobSpec, run: Run | None) -> bool:
    """A retry replaces only its own result, because it shouldn't repeat finished steps."""
    return bool((spec.cache and spec.cache.refresh and not job.retry_of) or (run and run.no_cache))


def _lineage(view: View, job: Job, spec: JobSpec) -> Iterator[tuple[Job, JobSpec, Run | None]]:
    while job.parent and (parent := load_job(view, job.parent)):
        yield job, spec, None
        job, spec = parent.job, parent.spec
    run = view.get(keys.run(job.run)) if job.run else None
    yield job, spec, run.record if run else None
