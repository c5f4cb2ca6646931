"""Name the artifacts that a run's jobs didn't leave, for the `detail` of a step and of the run.

Clients show the run's notices instead, but those before 0.8.0 read only the detail.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from actors.core.dag.stored_steps import stored_steps
from actors.core.store.view import View
from actors.core.text.unmatched import unmatched_note
from actors.model import keys
from actors.model.run import RUN_SUCCEEDED, Step


def notes_of_run(view: View, run_id: str, steps: Mapping[str, Step]) -> Iterator[str]:
    """Yield the notes about the steps that have succeeded, in the order of `steps`."""
    for name, step in steps.items():
        if step.state != "succeeded":
            continue
        if step.members < 0:
            yield from (f"{name}: {note}" for note in _of_work(view, step))
        elif note := note_of_map(view, step.reused or run_id, name):
            yield f"{name}: {note}"


def note_of_map(view: View, run_id: str, name: str) -> str:
    """Return the note about the first item that lacks an artifact, or ""."""
    for key, entry in view.scan(keys.members_of(run_id, name)):
        if note := next(_of_work(view, entry.record), ""):
            return f"item {keys.step_parts(key)[2]}: {note}"
    return ""


def note_of_job(view: View, job_id: str) -> str:
    """Return the note about the first task that lacks an artifact, or ""."""
    records = (entry.record for _, entry in view.scan(keys.artifacts_of(job_id)))
    return next((unmatched_note(each.unmatched) for each in records if each.unmatched), "")


def _of_work(view: View, step: Step) -> Iterator[str]:
    """The work's own state counts, because the view may not have the end of its item yet."""
    job = view.get(keys.job(step.job)) if step.job else None
    if job and job.record.state == "succeeded" and (note := note_of_job(view, step.job)):
        yield note
    run = view.get(keys.run(step.run)) if step.run else None
    if run and run.record.state in RUN_SUCCEEDED:
        yield from notes_of_run(view, step.run, stored_steps(view, step.run, run.record))
