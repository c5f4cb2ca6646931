"""The artifacts that a step passes on: those of its job, its items or its sub-run."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping

from msgspec.structs import replace

from actors.core.dag.definition import plan_of
from actors.core.files.patterns import Patterns, names_of
from actors.core.files.references import holders_of
from actors.core.job.files.file_sets import numbered
from actors.core.store.view import View
from actors.core.text.artifact_paths import all_as_collected
from actors.errors import NotFound
from actors.model import keys
from actors.model.job import Progress
from actors.model.job_files import FileSource
from actors.model.keys import Key
from actors.model.run import Step


def with_jobs(
    view: View, run_id: str, steps: Mapping[str, Step], files: tuple[FileSource, ...]
) -> tuple[FileSource, ...]:
    """Return a step's `files` with the jobs of the steps that they name.

    Each item of a mapped step gets a folder with its number. Raises NotFound.
    """
    found: list[FileSource] = []
    for source in files:
        found += _of_step(view, run_id, steps, source) if source.step else (source,)
    return tuple(found)


def _of_step(
    view: View, run_id: str, steps: Mapping[str, Step], source: FileSource
) -> list[FileSource]:
    step = steps.get(source.step)
    if step is None:  # a template has named it, so nothing has waited for it
        raise NotFound(f"the step {source.step} has not started")
    jobs = _jobs_of(view, run_id, source.step, step)
    left = [(job, item) for job, item in jobs if _has_artifacts(view, job)]
    if not left and step.members < 0:
        raise NotFound(f"the step {source.step} ({step.state}) has left no artifacts")
    # If no job can have the artifact, the attempt reports that it is missing.
    likely = [(job, item) for job, item in left if _may_have(view, job, source.artifact)]
    chosen = likely or left
    candidates = Counter(item for _, item in chosen)
    sources = []
    for job, item in chosen:
        is_ambiguous = source.artifact and candidates[item] > 1
        step_name = source.step if is_ambiguous else ""
        target = numbered(source, *item) if item else source.target
        sources.append(replace(source, step=step_name, job=job, target=target))
    return sources


def _jobs_of(
    view: View, run_id: str, name: str, step: Step, item: tuple[int, ...] = ()
) -> Iterator[tuple[str, tuple[int, ...]]]:
    """Yield the jobs that did a step in dependency order, each with the numbers of its items."""
    if step.job:
        yield step.job, item
    for index in range(step.members):
        if entry := view.get(keys.step(step.reused or run_id, name, index)):
            yield from _jobs_of(view, run_id, name, entry.record, (*item, index))
    run = view.get(keys.run(step.run)) if step.run else None
    if run is not None and (plan := plan_of(view, run.record.definition)) is not None:
        for inner in (*plan.graph.main, *plan.graph.final):
            if entry := view.get(keys.step(step.run, inner)):
                yield from _jobs_of(view, step.run, inner, entry.record, item)


def has_lost_artifacts(view: View, run_id: str, name: str, step: Step) -> bool:
    """Return whether any of the artifacts that a step passes on have expired or been lost."""
    return any(_lacks_artifacts(view, job) for job, _ in _jobs_of(view, run_id, name, step))


def _lacks_artifacts(view: View, job_id: str) -> bool:
    spec = view.get(keys.spec(job_id))
    if spec is None or spec.record.artifacts is None:
        return False
    for index in range(spec.record.tasks):
        key: Key[Progress] = keys.task(job_id, index) if spec.record.tasks > 1 else keys.job(job_id)
        work, entry = view.get(key), view.get(keys.artifacts(job_id, index))
        is_there = entry is not None and holders_of(view, entry.record.set)
        if work is not None and work.record.state == "succeeded" and not is_there:
            return True
    return False


def _has_artifacts(view: View, job_id: str) -> bool:
    return next(view.scan(keys.artifacts_of(job_id)), None) is not None


def _may_have(view: View, job_id: str, path: str) -> bool:
    """Return whether a job's `artifacts` can include a path, or anything in that folder."""
    spec, names = view.get(keys.spec(job_id)), names_of(path)
    if not names or spec is None or spec.record.artifacts is None:
        return True
    return Patterns(all_as_collected(spec.record.artifacts.paths)).may_cover_inside("/".join(names))
