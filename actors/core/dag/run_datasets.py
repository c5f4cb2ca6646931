"""Give all steps of a run the same contents of each dataset, even if it is pushed meanwhile."""

from __future__ import annotations

from msgspec.structs import replace

from actors.core.dag.step_files import entries_of
from actors.core.files.datasets import as_seen, check_held, contents_of
from actors.core.files.references import gain, holders_of
from actors.core.records.content import Change
from actors.core.store.view import View
from actors.model import keys
from actors.model.job_files import FileSource
from actors.model.pipeline import PipelineSpec
from actors.model.run import Run


def keep_datasets(view: View, run_id: str, run: Run, spec: PipelineSpec) -> tuple[Run, Change]:
    """Return a new run with the contents of its datasets, and the references to them.

    Sub-runs and reruns take the contents from their origin, unless those are lost.
    """
    names = (name for step in spec.steps for _, name in entries_of(step.job, "dataset"))
    found = {name: digest for name in names if (digest := contents_of(view, name))}
    seen = [as_seen(view, name) for name in found]
    if origin := view.get(keys.run(run.of_run or run.parent_run)):
        found |= {name: old for name, old in origin.noun.datasets.items() if holders_of(view, old)}
    checks, ops = gain(view, keys.run(run_id), found.values())
    return replace(run, datasets=found), Change((*seen, *checks), ops)


def with_datasets(view: View, run: Run, files: tuple[FileSource, ...]) -> tuple[FileSource, ...]:
    """Return a step's `files` with the contents of its datasets. Raises NotFound.

    A dataset that a template names, or that is younger than the run, has its current contents.
    """

    def resolved(source: FileSource) -> FileSource:
        digest = run.datasets.get(source.dataset) or contents_of(view, source.dataset)
        check_held(view, source.dataset, digest)
        return replace(source, set=digest)

    return tuple(resolved(source) if source.dataset else source for source in files)
