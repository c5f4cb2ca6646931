"""Tell a restored cluster about the work and the data of a worker that are newer than the backup.

The worker reports them from its old state before it fetches the new state, so it never acts on a
state that lacks them. A repeated report changes nothing.

Rules:
- An attempt that both states show as running continues. If only the backup shows it, it has ended,
  and is recorded as lost. Otherwise the worker would start it a second time.
- A job's attempt numbers continue after those that the worker has used. The worker stops an attempt
  that only the old state shows, with its grace period, before it claims work again. If a task
  doesn't exist yet or is running elsewhere, all of its job's tasks skip those numbers.
- A dataset that was pushed after the backup gets its name back. If the restored cluster has used
  that name since, or if the files are unknown artifacts, the name begins with `RECOVERED`.
- A checkpoint that no job of the restored cluster owns stays until a user deletes it.
- So does the folder of an attempt whose end the restored cluster has missed.
- The logs and large outputs of such attempts are copied into a dataset, which never expires. Those
  that still grow during their grace period are copied once they have ended.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import chain
from typing import Final

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.core.files import datasets, holders
from actors.core.files.listing import Summary as SetSummary
from actors.core.files.references import holders_of, is_referenced
from actors.core.job.files.checkpoint import is_kept
from actors.core.job.finish import LOST, finish, with_cause
from actors.core.job.stopping.end_causes import cause_of, sentence
from actors.core.job.work import load, load_job, put
from actors.core.store.txn import Txn
from actors.core.store.view import View
from actors.model import keys
from actors.model.dataset import RECOVERED, Dataset
from actors.model.job import TERMINAL, Summary

_PAGE: Final = 200


class HeldFiles(msgspec.Struct, frozen=True):
    """A dataset with its revision, or the artifacts of the job `name`, whose revision is 0."""

    name: str
    revision: int
    contents: Dataset


class Carryover(msgspec.Struct, frozen=True):
    """A page of a worker's report. Answered with CarriedOver.

    Every page lists all `running` attempts. `used` has the worker's last attempt of each task.
    `folders` and `logs` also name attempts of jobs that the old state has evicted.
    """

    running: frozenset[str]
    used: Sequence[str] = ()
    files: Sequence[HeldFiles] = ()
    checkpoints: Sequence[tuple[str, int]] = ()
    folders: Sequence[str] = ()
    logs: Sequence[str] = ()


class CarriedOver(msgspec.Struct, frozen=True):
    """The index from which a snapshot includes a page, and that page's unknown data."""

    index: int
    unknown: tuple[tuple[str, int], ...]
    unknown_folders: tuple[str, ...]
    unknown_logs: tuple[str, ...]


CARRYOVER_TYPES: Final = (Carryover, CarriedOver)


def report(
    old: View,
    node: str,
    checkpoints: Sequence[tuple[str, int]],
    folders: Sequence[str] = (),
    logs: Sequence[str] = (),
) -> list[Carryover]:
    """Return a worker's report. Checkpoints come last, as the used attempts give some an owner."""
    running = frozenset(key for key, entry in old.scan(keys.ATTEMPTS) if entry.record.node == node)
    used, files = [*sorted(running), *_ended(old, node)], list(_held(old, node))
    kept = [each for each in checkpoints if is_kept(old, node, *each)]
    return [
        Carryover(running),
        *(Carryover(running, used=used[page]) for page in _pages(len(used))),
        *(Carryover(running, files=files[page]) for page in _pages(len(files))),
        *(Carryover(running, folders=folders[page]) for page in _pages(len(folders))),
        *(Carryover(running, logs=logs[page]) for page in _pages(len(logs))),
        *(Carryover(running, checkpoints=kept[page]) for page in _pages(len(kept))),
    ]


def held_logs(node: str, copy: SetSummary, now_ms: int) -> HeldFiles:
    """Describe a copy of unknown logs, which is kept like unknown artifacts."""
    return HeldFiles("logs", 0, Dataset(copy.digest, copy.files, copy.size_bytes, node, now_ms))


def _pages(count: int) -> list[slice]:
    return [slice(start, start + _PAGE) for start in range(0, count, _PAGE)]


def _ended(old: View, node: str) -> Iterator[str]:
    jobs = ((keys.last(key), 0, entry.record.last) for key, entry in old.scan(keys.JOBS))
    tasks = ((*keys.task_parts(key), entry.record.last) for key, entry in old.scan(keys.TASKS))
    for job_id, index, last in chain(jobs, tasks):
        if numbers := [each.n for each in last if each.node == node]:
            yield keys.attempt(job_id, index, max(numbers))


def _held(old: View, node: str) -> Iterator[HeldFiles]:
    for place, dataset in old.scan(keys.DATASETS):
        if node in holders_of(old, dataset.record.set):
            yield HeldFiles(keys.last(place), dataset.revision, dataset.record)
    for key, entry in old.scan(keys.ARTIFACTS):
        left = entry.record
        if left.files and node in holders_of(old, left.set):
            contents = Dataset(left.set, left.files, left.size_bytes, node, left.created_ms)
            yield HeldFiles(keys.task_parts(key)[0], 0, contents)


def next_txn(view: View, node: str, page: Carryover, now_ms: int) -> Txn | None:
    """Return the next transaction for a page, or None once it is recorded. Raises Busy."""
    used = chain(page.used, page.folders, page.logs)
    txns = chain(
        _losses(view, node, page.running, now_ms),
        (_skip_to(view, node, attempt, now_ms) for attempt in used),
        (keep_files(view, node, held, now_ms) for held in page.files),
    )
    return next((txn for txn in txns if txn is not None), None)


def unknown_checkpoints(view: View, node: str, page: Carryover) -> tuple[tuple[str, int], ...]:
    """Return the checkpoints that the worker has to protect from its own cleaning."""
    return tuple(each for each in page.checkpoints if not is_kept(view, node, *each))


def unknown_attempts(view: View, node: str, attempts: Sequence[str]) -> tuple[str, ...]:
    """Return the attempts whose folders or logs the worker has to protect.

    They may have the only copy of a result that the worker could no longer record.
    """
    return tuple(attempt for attempt in attempts if not _is_known(view, node, attempt))


def _is_known(view: View, node: str, attempt: str) -> bool:
    """The restored cluster may have given the same number to an attempt on another node."""
    job_id, index, n = keys.attempt_parts(attempt)
    if (running := view.get(keys.attempt(job_id, index, n))) is not None:
        return running.record.node == node
    work = load(view, job_id, index)
    ended = work.record.last if work is not None else ()
    recorded = (each for each in ended if cause_of(each) != "restore")
    return any((each.n, each.node) == (n, node) for each in recorded)


def _losses(view: View, node: str, running: frozenset[str], now_ms: int) -> Iterator[Txn | None]:
    """Record as lost the attempts that only the backup shows, or the worker would repeat them.

    An attempt in a pool belongs to the pool's current holder.
    """
    for key, entry in view.scan(keys.ATTEMPTS):
        if entry.record.node == node and not entry.record.pool and key not in running:
            yield finish(view, key, with_cause(LOST, "restore"), now_ms=now_ms, rand=0)


def _skip_to(view: View, node: str, attempt: str, now_ms: int) -> Txn | None:
    """Let a task's attempt numbers continue after an attempt that the worker has used.

    The summary also tells the job's next attempt where its checkpoint is.
    """
    job_id, index, n = keys.attempt_parts(attempt)
    work = load(view, job_id, index)
    if work is not None and (work.record.n >= n or work.record.state in TERMINAL):
        return None
    if work is None or work.record.state == "running":
        return _skip_in_all_tasks(view, job_id, n, now_ms)
    detail = sentence("restore")
    undone = Summary(n, "lost", LOST.reason, node, now_ms, now_ms, detail=detail, cause="restore")
    last = (*work.record.last, undone)[-limits.ATTEMPT_SUMMARIES :]
    return Txn(work.checks(), (put(work.key, replace(work.record, n=n, last=last)),), (), now_ms)


def _skip_in_all_tasks(view: View, job_id: str, n: int, now_ms: int) -> Txn | None:
    work = load_job(view, job_id)
    if work is None or work.job.undone_n >= n or work.job.state in TERMINAL:
        return None
    return Txn(work.checks(), (put(work.key, replace(work.job, undone_n=n)),), (), now_ms)


def keep_files(view: View, node: str, held: HeldFiles, now_ms: int) -> Txn | None:
    """Return the next transaction that keeps a worker's newer files as a dataset.

    This may exceed `DATASETS`, because the alternative is to lose the files.
    """
    contents, name = held.contents, held.name
    known = view.get(keys.dataset(name))
    if not held.revision or (known is not None and known.revision >= held.revision):
        if (datasets.dataset_of if held.revision else is_referenced)(view, contents.set):
            return None
        name = f"{RECOVERED}{name[:40]}-{contents.set[:8]}"
    summary = SetSummary(contents.set, size_bytes=contents.size_bytes, files=contents.files)
    if (holds := holders.hold(view, summary, node, now_ms)) is not None:
        return holds
    return replace(datasets.name_set(view, name, replace(contents, node=node)), now_ms=now_ms)
