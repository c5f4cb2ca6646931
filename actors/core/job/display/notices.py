"""List a job's notices from its stored records. Every client shows this one list."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from actors.core.job.caching.cache import lookup_of
from actors.core.job.display.idle_actor import idle_actor_notice
from actors.core.job.display.started_over import started_over_notice
from actors.core.job.display.unused_gpu import unused_gpu_notice
from actors.core.job.files.checkpoint_wait import checkpoint_notices
from actors.core.job.files.copies import copy_notice
from actors.core.job.files.missing_results import unmatched_by_all
from actors.core.job.files.moves import where_earlier
from actors.core.job.files.workspace_turns import failure_notice
from actors.core.job.notice_groups import by_code, ignoring, listed, within
from actors.core.job.output import output_notice, truncation_notice
from actors.core.store.view import View
from actors.core.text.stored_notices import stored_notice
from actors.core.text.unmatched import CHECK_THE_PATH, unmatched_note
from actors.model import keys
from actors.model.added_keys import own_codes
from actors.model.cache import CACHED
from actors.model.job import TERMINAL, Job, Task
from actors.model.notice import Notice, NoticeGroup

# Records hold these texts without a remedy.
_REMEDIES: Final = {
    "fresh_start": "to lose less work, set `checkpoint.copy_every` or a longer `checkpoint.wait`",
    "malformed_date": "correct the value",
    "mismatched_types": "correct the condition, or the value that it reads",
    "missed_event": "send a smaller event, or continue with `jobctl runs approve RUN STEP`",
    "missing_value": "give it a value, or correct its name",
    "other": "see the job's log",
    "process_out_of_memory": "check the job's results, and raise `resources.memory`",
    "skipped_links": "copy the files instead of linking to them",
    "stranded_artifacts": "`jobctl job files ID --folder --attempt N` lists an attempt's files",
    "uncopied_checkpoint": "until that changes, losing its node would lose its latest saves",
    "unmatched_artifacts": CHECK_THE_PATH,
    "unmoved_checkpoint": "`jobctl job why ID` shows what the job waits for",
    "unwritten_artifacts": CHECK_THE_PATH,
}
_ABOUT_ARTIFACTS: Final = ("stranded_artifacts", "unwritten_artifacts")


def job_notices(view: View, job_id: str, job: Job, *, reads_tasks: bool) -> list[NoticeGroup]:
    """Return a job's notices. `reads_tasks` adds those of a fan-out, which is slow for a list."""
    own = list(_of_job(view, job_id, job, reads_tasks=reads_tasks))
    if job.tasks == 1:
        own = _with_others(own, _of_attempts(view, job_id, 0, _producer(view, job_id, job)))
    groups = [NoticeGroup(with_remedy(notice)) for notice in own]
    if job.tasks > 1 and reads_tasks:
        groups += by_code(_of_tasks(view, job_id))
    if groups and (spec := view.get(keys.spec(job_id))):
        groups = ignoring(own_codes(spec.record), groups)
    return listed(groups)


def artifact_notices(view: View, job_id: str) -> list[Notice]:
    """Return the notices that matter to another job which uses this job's artifacts."""
    job = view.get(keys.job(job_id))
    if job is None:
        return []
    tasks = (entry.record for _, entry in view.scan(keys.tasks_of(job_id)))
    records: tuple[Job | Task, ...] = (job.record, *tasks)
    stored = (each for task in records if task.left for each in task.left.warnings)
    by_its_code = {notice.code: notice for notice in map(stored_notice, stored)}
    return [with_remedy(by_its_code[code]) for code in _ABOUT_ARTIFACTS if code in by_its_code]


def with_remedy(notice: Notice) -> Notice:
    """Give a notice the usual remedy of its code, unless it has its own."""
    return notice._replace(remedy=notice.remedy or _REMEDIES.get(notice.code, ""))


def _of_job(view: View, job_id: str, job: Job, *, reads_tasks: bool) -> Iterator[Notice]:
    is_single_and_over = job.state in TERMINAL and job.tasks == 1
    recorded = (
        output_notice(view, job_id, job) if is_single_and_over else None,
        unused_gpu_notice(view, job_id, job),
        idle_actor_notice(view, job_id, job),
        *checkpoint_notices(view, job_id, job),
        copy_notice(view, job_id, job),
        _image_notice(job),
    )
    for notice in filter(None, recorded):
        if notice.code == "fresh_start" and (earlier := where_earlier(view, job_id, job)):
            yield notice._replace(text=f"{notice.text}; {earlier}")
        else:
            yield notice
    if started_over := started_over_notice(view, job_id, job):
        yield started_over
    if earlier_failure := failure_notice(job):
        yield earlier_failure
    is_readable = job.state == "succeeded" and (reads_tasks or job.tasks == 1)
    if is_readable and (patterns := unmatched_by_all(view, job_id, job.tasks)):
        yield Notice("unmatched_artifacts", unmatched_note(patterns))


def _of_tasks(view: View, job_id: str) -> Iterator[NoticeGroup]:
    for key, entry in view.scan(keys.tasks_of(job_id)):
        index, task = int(keys.last(key)), entry.record
        truncation = truncation_notice(view, job_id, index)
        of_attempts = _of_attempts(view, job_id, index, task)
        notices = filter(None, (truncation, _image_notice(task), *of_attempts))
        # The fan-out as a whole has this notice, if no task has matched a pattern.
        if groups := [
            NoticeGroup(with_remedy(notice))
            for notice in notices
            if notice.code != "unmatched_artifacts"
        ]:
            yield from within(f"task {index}", groups)


def _producer(view: View, job_id: str, job: Job) -> Job:
    """Return the job itself or, after a hit in the cache, the job that has made its result."""
    spec = view.get(keys.spec(job_id)) if job.reason == CACHED else None
    lookup = lookup_of(spec.record, job) if spec else None
    origin = view.get(keys.job(lookup.origin)) if lookup else None
    return origin.record if origin else job


def _of_attempts(view: View, job_id: str, index: int, record: Job | Task) -> list[Notice]:
    """Return the notices that the attempts of a task have left in its record."""
    notices = list(record.last[-1].notices) if record.last else []
    if record.left:
        known = [notice for attempt in record.last for notice in attempt.notices]
        of_folders = [stored_notice(each, known) for each in record.left.warnings]
        notices = _with_others(notices, of_folders)
    if record.state != "succeeded":
        return list(_without_success(view, job_id, index, record, notices))
    return notices


def _without_success(
    view: View, job_id: str, index: int, record: Job | Task, notices: list[Notice]
) -> Iterator[Notice]:
    """A failure explains why a task has written nothing, but sent files may pass for results."""
    for notice in notices:
        if notice.code != "unwritten_artifacts":
            yield notice
        elif record.state in TERMINAL:
            artifacts = view.get(keys.artifacts(job_id, index))
            if artifacts and artifacts.record.files:
                yield notice._replace(remedy="don't take them for its results")


def _image_notice(record: Job | Task) -> Notice | None:
    image = record.last[-1].image if record.last else None
    if image is None or not image.warning:
        return None
    return stored_notice(image.warning, record.last[-1].notices)


def _with_others(notices: list[Notice], others: list[Notice]) -> list[Notice]:
    """Add the notices with new codes."""
    codes = {notice.code for notice in notices}
    return [*notices, *(notice for notice in others if notice.code not in codes)]
