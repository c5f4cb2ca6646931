"""Compare the state of a worker with the backup from which its cluster was restored.

The worker is *ahead* if its adoption would undo something that users can see. Rules:
- The worker compares right before it reports its work, and with the same revision of its state. So
  the result also holds for a worker that wakes up long after its adoption.
- A worker that is ahead follows only if the admin insists. Unless the restore had a hold, a request
  that doesn't choose insists, as it did up to release 0.4.0.
- Datasets don't count, because they survive an adoption. Neither do the places that hooks and
  triggers have reached in the events.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import islice
from typing import Final

import msgspec

from actors.core.cluster.hold import rewritten
from actors.core.job.display.display_name import display_name
from actors.core.store.txn import Txn
from actors.core.store.view import View
from actors.core.text.amounts import first_few
from actors.model import keys
from actors.model.job import TERMINAL, Job

_NAMED: Final = 10
_COMPARED: Final = 2000  # of each list in `BackupRecords`, which has to fit into a message
_DEFINED: Final = (
    *("schedule/", "template/", "pipeline/", "app/", "module/", "topic/"),
    *("secret/", "token/", "clientkey/", "provider/", keys.RETENTION, "kv/"),
)
_ONLY_CHANGED: Final = (keys.RUNS, keys.CURSORS, keys.AUTHORITY)


class AskBackupRecords(msgspec.Struct, frozen=True):
    """A worker asks what the backup with this revision had. Answered with BackupRecords."""

    revision: int


class BackupRecords(msgspec.Struct, frozen=True):
    """What a worker needs to know in addition to the revision, since a deletion leaves no trace."""

    revision: int
    unfinished: dict[str, str]  # the names of jobs, by key
    defined: tuple[str, ...]
    edited_ms: dict[str, int]  # of hooks and triggers
    unsent: tuple[str, ...]  # the keys of deliveries


class Differences(msgspec.Struct, frozen=True):
    """A worker tells what its adoption would undo. Answered with a Verdict."""

    lines: tuple[str, ...]


class Verdict(msgspec.Struct, frozen=True):
    """Whether the worker is to follow. If it is ahead, the admin must insist."""

    may_follow: bool


NEWER_STATE_TYPES: Final = (AskBackupRecords, BackupRecords, Differences, Verdict)


def backup_records(view: View, revision: int) -> BackupRecords:
    """Return what a restored state still shows of its backup."""
    rows = (row for prefix in ("hook/", "trigger/", *_DEFINED) for row in view.scan(prefix))
    defined = (key for key, entry in rows if entry.revision <= revision)
    unsent = (key for key, written in _unsent(view) if written <= revision)
    return BackupRecords(
        revision,
        dict(islice(_unfinished_at(view, revision), _COMPARED)),
        tuple(islice(defined, _COMPARED)),
        {key: edited_ms for key, _, edited_ms in _event_readers(view)},
        tuple(islice(unsent, _COMPARED)),
    )


def _unfinished_at(view: View, revision: int) -> Iterator[tuple[str, str]]:
    """Yield the key and the name of each job that existed at a revision, and had not ended."""
    for key, job in view.scan(keys.JOBS):
        if job.record.state in TERMINAL and job.revision <= revision:
            continue
        spec = view.get(keys.spec(keys.last(key)))
        if spec and spec.revision <= revision:
            yield key, display_name(job.record)


def _unsent(view: View) -> Iterator[tuple[str, int]]:
    for key, entry in view.scan(keys.DELIVERIES):
        if entry.record.state == "pending":
            yield key, entry.revision


def _event_readers(view: View) -> Iterator[tuple[str, int, int]]:
    for hook, entry in view.scan(keys.HOOKS):
        yield hook, entry.revision, entry.record.updated_ms
    for trigger, found in view.scan(keys.TRIGGERS):
        yield trigger, found.revision, found.record.updated_ms


def differences(old: View, backup: BackupRecords) -> tuple[str, ...]:
    """Return what an adoption would undo of a worker's state, as one line for each kind of loss."""
    if old.revision <= backup.revision:
        return ()
    jobs = old.scan(keys.JOBS)
    newer: dict[str, Job] = {key: job.record for key, job in jobs if job.revision > backup.revision}
    started = {key for key, job in newer.items() if job.n or job.started_ms}
    for task_key, task in old.scan(keys.TASKS):
        if task.revision > backup.revision and task.record.n:
            started.add(keys.job(keys.task_parts(task_key)[0]))
    repeated = [
        name for key, name in backup.unfinished.items() if old.get(key) is None or key in started
    ]
    forgotten = []
    for key, job in newer.items():
        is_new = key not in backup.unfinished
        was_cancelled_unstarted = job.cancel_ms and key not in started
        if is_new or was_cancelled_unstarted:
            forgotten.append(display_name(job))
    rows = (row for prefix in (*_DEFINED, *_ONLY_CHANGED) for row in old.scan(prefix))
    changed: list[str] = [key for key, entry in rows if entry.revision > backup.revision]
    for key, revision, edited_ms in _event_readers(old):
        # Their revision also changes with each event that they read.
        if revision > backup.revision and edited_ms > backup.edited_ms.get(key, 0):
            changed.append(key)
    then, now = set(backup.unsent), {key for key, _ in _unsent(old)}
    lists = {
        "jobs that run again or count as lost": repeated,
        "jobs, or their cancellations, that are forgotten": forgotten,
        "records whose changes are forgotten": changed,
        "deleted records that return": [key for key in backup.defined if old.get(key) is None],
        "hooks that send a message again": _hooks_of(then - now),
        "hooks whose unsent messages are forgotten": _hooks_of(now - then),
    }
    return tuple(f"{what}: {_listed(names)}" for what, names in lists.items() if names)


def _hooks_of(deliveries: set[str]) -> list[str]:
    return sorted({key.split("/")[1] for key in deliveries})


def _listed(names: Sequence[str]) -> str:
    return first_few(list(dict.fromkeys(names)), _NAMED, len(names))


def choose(view: View, node: str, now_ms: int, *, insists: bool | None) -> Txn | None:
    """Return the transaction that records whether a worker follows even if it is ahead."""
    if (entry := view.get(keys.RESTORE)) is None:
        return None
    is_careful = entry.record.with_hold if insists is None else not insists
    careful = {*entry.record.careful} - {node} | ({node} if is_careful else set())
    is_same = careful == {*entry.record.careful}
    return None if is_same else rewritten(entry, now_ms, careful=tuple(sorted(careful)))


def record(view: View, node: str, found: Differences, now_ms: int) -> Txn | Verdict:
    """Return the transaction that records a worker's differences, and after that the verdict."""
    if (entry := view.get(keys.RESTORE)) is None:
        return Verdict(may_follow=True)
    if entry.record.ahead.get(node, ()) != found.lines:
        return rewritten(entry, now_ms, ahead=entry.record.ahead | {node: found.lines})
    return Verdict(may_follow=not (found.lines and node in entry.record.careful))
