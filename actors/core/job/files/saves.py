"""Tell a job that has saved something from a job that has failed on a typo.

A job shares its folder with the jobs that it resumes, so the folder's contents speak for them all.
A job that has started counts as having saved unless its node has reported otherwise.

A log is no save, but only names and messages depend on that guess. A folder is cheap only if a
new run would recreate all of its files.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Final

from actors.core.files.kept import KeptFolder, is_job_folder
from actors.core.files.settling import is_log
from actors.core.files.work_port import is_bytecode_or_metadata
from actors.core.job.files.checkpoint import custody_of, directory_of
from actors.core.job.work import Work, load, load_job
from actors.core.store.view import View
from actors.model import keys
from actors.model.leftovers import Unsaved

_EXTENSION_MODULE: Final = re.compile(r"\.(cpython-[\w-]+|abi3)\.so$")
# `is_log` also accepts any table or text, but a script may well continue from `progress.txt`.
_WORD_FOR_LOGS: Final = re.compile(
    r"[/_.-](logs?|stdout|stderr|metrics|tfevents|wandb|nohup)([/_.-]|$)|\.err$"
)
# Hydra, Lightning and W&B log a run's settings when it starts, even if it then fails on a typo.
_LOGGED_SETTINGS: Final = re.compile(
    r"/(\.hydra/\w+|multirun|hparams)\.yaml$|/wandb/latest-run$"
    r"|/wandb/[^/]+/files/(config\.yaml|wandb-metadata\.json)$"
)


def _is_by_product(path: str) -> bool:
    if _EXTENSION_MODULE.search(path):  # the installation of the project has compiled it
        return True
    if _LOGGED_SETTINGS.search(f"/{path}"):
        return True
    return is_log(path) and _WORD_FOR_LOGS.search(f"/{path.lower()}") is not None


def unsaved_after(attempt: int, written: Iterable[str]) -> Unsaved | None:
    """Describe a job folder with these written files, or return None at the first save."""
    has_by_products = False
    for path in written:
        if is_bytecode_or_metadata(path):
            continue
        if not _is_by_product(path):
            return None
        has_by_products = True
    return Unsaved(attempt, has_by_products)


def has_saved(view: View, job: Work) -> bool:
    """Return whether a job, or a job that it resumes, may have saved something to continue from."""
    if job.spec.checkpoint is None:
        return False
    return any(_unsaved(view, job, index) is None for index in range(job.spec.tasks))


def may_have_earlier_saves(view: View, attempt: str) -> bool:
    """Return whether a task may have saves that another node got, before or during an attempt."""
    job_id, index, n = keys.attempt_parts(attempt)
    if (task := load(view, job_id, index)) is None:
        return True
    if custody_of(view, directory_of(job_id, task.job)).copies.kept:
        return True
    if n == 1:
        return bool(task.job.resumes)
    left = task.record.left
    return left is None or left.unsaved is None or left.unsaved.attempt != n - 1


def has_only_sent_files(view: View, job: Work) -> bool:
    """Return whether a new run would recreate all the job folders of a job."""
    custody = custody_of(view, directory_of(job.job_id, job.job))
    has_earlier_states = custody.abandoned or custody.aside or custody.copies.kept
    if has_earlier_states:  # they would be deleted with the folder
        return False
    reports = (_unsaved(view, job, index) for index in range(job.spec.tasks))
    return all(report is not None and not report.has_by_products for report in reports)


def are_cheap(view: View, job_id: str, folders: Iterable[KeptFolder]) -> bool:
    """Return whether a job can do without its job folders on one node."""
    if not all(_is_as_reported(view, job_id, folder) for folder in folders):
        return False
    # The tasks on other nodes count too, because a fan-out is resumed whole or not at all.
    job = load_job(view, job_id)
    return job is not None and has_only_sent_files(view, job)


def _is_as_reported(view: View, job_id: str, folder: KeptFolder) -> bool:
    """Return whether a task's record describes this folder, and not that of another node."""
    if not is_job_folder(folder.attempt) or folder.is_uncollected:
        return False
    index = keys.attempt_parts(folder.attempt)[1]
    task = load(view, job_id, index)
    return task is not None and folder.used_by == keys.attempt(job_id, index, task.record.n)


def _unsaved(view: View, job: Work, index: int) -> Unsaved | None:
    task = load(view, job.job_id, index)
    if task is None or not task.record.n:
        return None if job.job.resumes else Unsaved(attempt=0)
    left = task.record.left
    if left is None or left.unsaved is None:
        return None
    if left.unsaved.attempt != task.record.n:  # a later attempt is running, or was lost
        return None
    return left.unsaved
