"""List a run's notices: its own, those of its steps, and those of their jobs and sub-runs.

A finished run has the list in its record, so that it outlasts the jobs and reaches the history.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping

from msgspec.structs import replace

from actors import limits
from actors.core.dag.definition import plan_of
from actors.core.dag.missing_values import prefixed
from actors.core.dag.stored_steps import stored_steps
from actors.core.job.display.notices import job_notices, with_remedy
from actors.core.job.notice_groups import by_code, ignoring, listed, within
from actors.core.store.view import View
from actors.core.text.stored_notices import stored_notice
from actors.model import keys
from actors.model.added_keys import own_codes
from actors.model.codec import encode
from actors.model.notice import NoticeGroup, StoredNotice
from actors.model.run import Run, Step


def run_notices(view: View, run_id: str, run: Run, steps: Mapping[str, Step]) -> list[NoticeGroup]:
    """Return the notices of a run whose steps have these records."""
    if run.notices is not None:
        return list(run.notices)
    plan = plan_of(view, run.definition)
    own = [_group(stored) for stored in run.warnings]
    of_work: list[NoticeGroup] = []
    for name, step in steps.items():
        found = list(_of_work(view, run_id, name, step))
        if not (found or step.warnings):
            continue
        ignored = plan.graph.nodes[name].spec.job.get("ignore") or () if plan else ()
        of_work += ignoring(ignored, found)
        # A step's record repeats some notices of its job or its sub-run.
        codes = {group.first.code for group in found}
        for group in ignoring(ignored, map(_group, step.warnings)):
            if group.first.code not in codes:
                own += within(f"step {name}", [group])
    of_pipeline = own_codes(plan.spec) if plan else ()
    return listed([*ignoring(of_pipeline, own), *by_code(ignoring(of_pipeline, of_work))])


def with_notices(view: View, run_id: str, run: Run, steps: Mapping[str, Step]) -> Run:
    """Put the notices of a run that has just finished into its record, if they fit."""
    noticed = replace(run, notices=tuple(run_notices(view, run_id, run, steps)))
    if noticed.notices and len(encode(noticed)) > limits.VALUE_BYTES:
        return run
    return noticed


def _group(stored: StoredNotice) -> NoticeGroup:
    return NoticeGroup(with_remedy(stored_notice(stored)))


def _of_work(view: View, run_id: str, name: str, step: Step) -> Iterator[NoticeGroup]:
    """Yield the notices of a step's job or sub-run, or of those of its items."""
    if step.members < 0:
        yield from within(f"step {name}", _of_one(view, step))
        return
    for key, entry in view.scan(keys.members_of(step.reused or run_id, name)):
        if groups := _of_one(view, entry.record):
            yield from within(f"step {name}/{keys.step_parts(key)[2]}", groups)


def _of_one(view: View, step: Step) -> Iterable[NoticeGroup]:
    if step.job and (job := view.get(keys.job(step.job))):
        return job_notices(view, step.job, job.record, reads_tasks=True)
    if step.run and (run := view.get(keys.run(step.run))):
        return _of_sub_run(view, step.run, run.record)
    return ()


def _of_sub_run(view: View, run_id: str, run: Run) -> list[NoticeGroup]:
    steps = stored_steps(view, run_id, run) if run.notices is None else {}
    return [_with_inner_step(group) for group in run_notices(view, run_id, run, steps)]


def _with_inner_step(group: NoticeGroup) -> NoticeGroup:
    if not group.where:
        return group
    return group._replace(first=prefixed(f"in its {group.where[0]}", group.first))
