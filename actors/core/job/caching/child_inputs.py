"""Collect the inputs of a job's descendants, which its own cache key can't cover.

A durable function collects them from its calls. Once it has finished, it keeps them in its record,
because its children may leave the store before its own parent finishes. Other submissions have no
call records, so a new job adds its inputs to the records of its ancestors that have `cache`.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator, Mapping
from typing import Final

from msgspec.structs import asdict, replace

from actors import limits
from actors.core.files.datasets import as_seen, contents_of
from actors.core.job.caching.cache_key import secret_revisions
from actors.core.job.children.calls import children_of
from actors.core.job.work import Work, load_job, put
from actors.core.records.content import Change, combined
from actors.core.spec.cache import unseen_inputs
from actors.core.store.txn import Check, at
from actors.core.store.view import View
from actors.model import keys
from actors.model.cache import Cache
from actors.model.call import ChildInputs
from actors.model.cause import Cause
from actors.model.job import TERMINAL, Job
from actors.model.notice import Notice
from actors.model.spec import JobSpec

_UNCACHEABLE: Final = "jobd.uncacheable"  # early releases stored this label instead of the inputs
_UNRECORDED: Final = "an older version of JobD didn't record its children's inputs"
_MIXED: Final = "mixed"  # the version of an input that changed while the function ran


def collect(view: View, job_id: str) -> ChildInputs:
    """Return the inputs of the descendants of a function that is finishing."""
    return merged(_parts(view, job_id))


def add_to_ancestors(view: View, spec: JobSpec, job: Job) -> Change:
    """Return the change that adds a new job's inputs to its unfinished ancestors with `cache`."""
    changes = []
    for work in _ancestors(view, job.cause):
        if work.spec.cache is None:
            continue
        known = work.job.child_inputs or ChildInputs()
        inputs = merged((known, _own_inputs(view, spec), job.child_inputs))
        if inputs != known and not known.gap:
            record = replace(work.job, child_inputs=inputs)
            changes.append(Change(tuple(work.checks()), (put(work.key, record),)))
    return combined(*changes)


def added_to(job: Job) -> ChildInputs | None:
    """Return the inputs that `add_to_ancestors` has recorded for a job."""
    return ChildInputs(gap=_UNRECORDED) if _UNCACHEABLE in job.labels else job.child_inputs


def _ancestors(view: View, cause: Cause | None) -> Iterator[Work]:
    """Follow the submitters until a finished job, which can no longer pass on any result."""
    while cause is not None:
        work = load_job(view, cause.id) if cause.kind == "job" else None
        if work is not None and work.job.state not in TERMINAL:
            yield work
            cause = work.job.cause
        else:
            run = view.get(keys.run(cause.id)) if cause.kind == "run" else None
            cause = run.record.cause if run is not None else None


def merged(parts: Iterable[ChildInputs | None]) -> ChildInputs:
    """Return the inputs of several descendants together."""
    versions: dict[str, str] = {}
    unseen = gap = ""
    for part in filter(None, parts):
        unseen, gap = unseen or part.unseen, gap or part.gap
        for key, version in part.versions.items():
            versions[key] = version if versions.get(key, version) == version else _MIXED
    if len(versions) > limits.CHILD_INPUTS:
        many = f"more than {limits.CHILD_INPUTS} datasets and secrets (CHILD_INPUTS)"
        return ChildInputs(gap=f"its children used {many}; cache the children instead")
    return ChildInputs(versions, unseen, gap)


def _parts(view: View, job_id: str) -> Iterator[ChildInputs]:
    descendants = children_of(view, job_id)
    for each in descendants:
        job, spec = view.get(keys.job(each)), view.get(keys.spec(each))
        if job is None or spec is None or len(descendants) > 2 * limits.DURABLE_CALLS:
            yield ChildInputs(gap=f"JobD can't check the inputs of its descendant {each}")
            return
        yield _own_inputs(view, spec.record, spec.revision)
        if job.record.child_inputs is not None:
            yield job.record.child_inputs
        elif spec.record.durable:  # it was cancelled, or finished before an upgrade
            descendants.extend(children_of(view, each))


def _own_inputs(view: View, spec: JobSpec, accepted_revision: float = math.inf) -> ChildInputs:
    versions: dict[str, str] = {keys.dataset(each.dataset): each.set for each in spec.datasets}
    for key, revision in secret_revisions(view, spec).items():
        versions[key] = str(revision) if revision < accepted_revision else _MIXED
    has_version = spec.cache is not None and bool(spec.cache.version)
    return ChildInputs(versions, "" if has_version else next(unseen_inputs(asdict(spec)), ""))


def mixture_notice(inputs: ChildInputs) -> Notice | None:
    """Return a notice if the descendants got several versions of a dataset."""
    for key, version in inputs.versions.items():
        if version == _MIXED and keys.kind(key) == "dataset":
            return Notice(
                "mixed_datasets",
                f"its children got different contents of the dataset {keys.last(key)}",
                "to prevent that, list the dataset in the function's own `files`",
            )
    return None


def why_uncacheable(inputs: ChildInputs, cache: Cache) -> str:
    """Return why a result with these inputs could go stale unnoticed, or ""."""
    if inputs.unseen and not cache.version:
        return f"JobD can't tell when {inputs.unseen} changes for a child; set cache.version"
    return inputs.gap


def why_outdated(view: View, inputs: ChildInputs | None, kept: Mapping[str, str]) -> str:
    """Return why new children would get other inputs, or "". `kept` overrides datasets."""
    if inputs is None:
        return _UNRECORDED
    for key, version in inputs.versions.items():
        name = keys.last(key)
        if keys.kind(key) == "dataset":
            now = kept.get(name) or contents_of(view, name)
        else:
            now = str(entry.revision) if (entry := view.get(keys.secret(name))) else ""
        if now != version:
            return f"the {keys.kind(key)} {name}, which a child used, has changed"
    return ""


def as_checked(view: View, inputs: ChildInputs) -> tuple[Check, ...]:
    """Return the checks that inputs which aren't outdated in this view haven't changed since."""
    return tuple(
        as_seen(view, keys.last(key)) if keys.kind(key) == "dataset" else at(key, int(version))
        for key, version in inputs.versions.items()
    )
