"""Give all steps of a run the same contents of each dataset, even if it is pushed meanwhile."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from typing import Final

from msgspec.structs import replace

from actors.core.dag.definition import PipelinePlan, current_plan
from actors.core.dag.step_files import entries_of
from actors.core.dag.template import Ref, TemplateError, fill, refs_in
from actors.core.dag.values import Values
from actors.core.files.datasets import as_seen, check_held, contents_of
from actors.core.files.references import gain, holders_of
from actors.core.records.content import Change
from actors.core.store.view import View
from actors.model import keys
from actors.model.job_files import FileSource
from actors.model.pipeline import PipelineSpec
from actors.model.run import Run

_MOST_PIPELINES: Final = 32  # reading more definitions for one run could stall the loop


def keep_datasets(view: View, run_id: str, run: Run, plan: PipelinePlan) -> tuple[Run, Change]:
    """Return a new run with the contents of its datasets, and the references to them.

    Sub-runs and plain reruns take the contents from their origin, unless those are lost.
    """
    names = _known_names(view, run_id, run, plan) if view.count("dataset") else ()
    found = {name: digest for name in names if (digest := contents_of(view, name))}
    seen = [as_seen(view, name) for name in found]
    if origin := view.get(keys.run(run.of_run or ("" if run.latest else run.parent_run))):
        found |= {
            name: old for name, old in origin.record.datasets.items() if holders_of(view, old)
        }
    checks, ops = gain(view, keys.run(run_id), found.values())
    return replace(run, datasets=found), Change((*seen, *checks), ops)


def _known_names(view: View, run_id: str, run: Run, plan: PipelinePlan) -> Iterator[str]:
    """Yield the names that are known before any step has run."""
    yield from (written := _written_names(plan.spec))
    with suppress(TemplateError):  # the step reports it
        values = Values(view, run_id, run, plan, {})
        filled = fill(list(filter(_needs_only_inputs, written)), values.resolve)
        yield from (name for name in filled if isinstance(name, str))
    if not run.of_run:
        for spec in _pipelines_within(view, plan.spec):
            yield from _written_names(spec)


def _written_names(spec: PipelineSpec) -> list[str]:
    return sorted({name for step in spec.steps for _, name in entries_of(step.job, "dataset")})


def _needs_only_inputs(text: str) -> bool:
    return {ref.root for _, ref in refs_in(text) if isinstance(ref, Ref)} == {"inputs"}


def _pipelines_within(view: View, top: PipelineSpec) -> list[PipelineSpec]:
    """Return the pipelines that a pipeline runs, directly or not, nearest first."""
    specs, seen = [top], set[str]()
    for name in (step.pipeline for spec in specs for step in spec.steps):
        if name and name not in seen and len(seen) < _MOST_PIPELINES:
            seen.add(name)
            if plan := current_plan(view, name):
                specs.append(plan.spec)
    return specs[1:]


def with_datasets(view: View, run: Run, files: tuple[FileSource, ...]) -> tuple[FileSource, ...]:
    """Return a step's `files` with the contents of its datasets. Raises NotFound.

    A dataset that was unknown when the run began has its current contents.
    """

    def resolved(source: FileSource) -> FileSource:
        digest = run.datasets.get(source.dataset) or contents_of(view, source.dataset)
        check_held(view, source.dataset, digest)
        return replace(source, set=digest)

    return tuple(resolved(source) if source.dataset else source for source in files)
