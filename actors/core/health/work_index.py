"""An index of each subject's unfinished work, and of its results that may still have to count."""

from __future__ import annotations

from itertools import chain, islice
from typing import Final, NamedTuple

from actors.core.health.references import Reference, missing, references_of
from actors.core.health.subjects import subjects_of_job, subjects_of_run
from actors.core.job.work import peek_spec
from actors.core.store.state import State
from actors.core.store.view import Entry
from actors.core.trigger.health_subject import subject_of
from actors.model import keys
from actors.model.hook import HookRecord
from actors.model.job import TERMINAL, Job
from actors.model.run import RUN_TERMINAL, Run
from actors.model.schedule import Schedule
from actors.model.trigger import TriggerRecord

_ENDED: Final = TERMINAL | RUN_TERMINAL
_OLDEST: Final = 32  # of a subject's unfinished jobs and runs are checked for delays
_RESULTS: Final = 256  # are counted at once, with all others of the last one's commit


class SubjectWork(NamedTuple):
    """A subject's oldest unfinished work, and its next results in the order of their commits.

    `starters` are the triggers and hooks whose events have failed, by their keys. `missing` has the
    broken references of all definitions that share the subject.
    """

    open: dict[str, Job | Run]
    finished: dict[str, Entry[Job | Run]]
    starters: dict[str, TriggerRecord | HookRecord]
    missing: tuple[Reference, ...] = ()


class WorkIndex:
    """Holds only keys and revisions. Jobs without a subject leave no trace in it."""

    def __init__(self, state: State) -> None:
        self._state = state
        self._subjects: dict[str, tuple[str, ...]] = {}  # of unfinished work
        self._open: dict[str, dict[str, None]] = {}
        self._finished: dict[str, dict[str, int]] = {}
        self._failing: dict[str, str] = {}  # the subjects of definitions whose events have failed
        self._missing: dict[str, tuple[str, list[Reference]]] = {}  # with the subject

    def is_open(self, key: str) -> bool:
        """Return whether a job or run was unfinished when it was last read."""
        return key in self._subjects

    def has_work(self, subject: str) -> bool:
        """Return whether a subject has unfinished work or uncounted results."""
        return subject in self._open or subject in self._finished

    def read(self, key: str) -> tuple[str, ...]:
        """Read a new or changed job or run, and return its subjects."""
        entry = self._peek(key)
        subjects = self._subjects.pop(key, ()) or (self._find(key, entry.record) if entry else ())
        for subject in subjects:
            unfinished = self._open.setdefault(subject, {})
            if entry is not None and entry.record.state not in _ENDED:
                self._subjects[key], unfinished[key] = subjects, None
                continue
            unfinished.pop(key, None)
            if not unfinished:
                del self._open[subject]
            if entry is not None and (subject == key or not _is_step(entry.record)):
                self._finished.setdefault(subject, {})[key] = entry.revision
        return subjects

    def read_definition(self, key: str) -> str:
        """Read a new, changed or deleted definition, and return its subject."""
        entry, subject = self._state.get(key), subject_of(self._state, key)
        record = entry.record if entry is not None else None
        if isinstance(record, TriggerRecord | HookRecord) and record.failed_events:
            self._failing[key] = record.failed_events.subject
        elif isinstance(record, TriggerRecord) and record.events and record.refused_ms:
            self._failing[key] = subject
        else:
            self._failing.pop(key, None)
        self._missing.pop(key, None)
        is_paused = isinstance(record, Schedule | TriggerRecord) and record.paused
        if not is_paused and (found := missing(self._state, references_of(self._state, key))):
            self._missing[key] = subject, found
        return subject

    def lacking(self, key: str) -> list[str]:
        """Return the definitions that name a key which didn't exist when they were read."""
        return [at for at, (_, found) in self._missing.items() if any(e.key == key for e in found)]

    def last_subject(self, key: str) -> str:
        """Return the subject for which a definition's broken references count, or ""."""
        return self._missing[key][0] if key in self._missing else ""

    def work_of(self, subject: str) -> SubjectWork:
        """Return the records from which to assess a subject."""
        oldest_open = {}
        for key in islice(self._open.get(subject, ()), _OLDEST):
            if entry := self._peek(key):
                oldest_open[key] = entry.record
        results = {}
        for revision, key in self._next_results(subject):
            if entry := self._peek(key):
                results[key] = Entry(revision, entry.record)
        failing = {}
        for key, its_subject in self._failing.items():
            held = self._state.get(key) if its_subject == subject else None
            if held and isinstance(held.record, TriggerRecord | HookRecord):
                failing[key] = held.record
        missing = [found for its_subject, found in self._missing.values() if its_subject == subject]
        return SubjectWork(oldest_open, results, failing, tuple(chain.from_iterable(missing)))

    def forget(self, subject: str, upto: int) -> None:
        """Drop a subject's results up to a revision, once they have been counted."""
        if left := {key: at for key, at in self._finished.pop(subject, {}).items() if at > upto}:
            self._finished[subject] = left

    def reach(self, subject: str) -> int:
        """Return the revision up to which `work_of` returns a subject's results."""
        return max(sorted(self._finished.get(subject, {}).values())[:_RESULTS], default=0)

    def _next_results(self, subject: str) -> list[tuple[int, str]]:
        upto = self.reach(subject)
        return sorted(
            (at, key) for key, at in self._finished.get(subject, {}).items() if at <= upto
        )

    def _peek(self, key: str) -> Entry[Job | Run] | None:
        if keys.is_under(key, keys.JOBS):
            return self._state.peek(key)
        return self._state.peek(keys.run(keys.last(key)))

    def _find(self, key: str, work: Job | Run) -> tuple[str, ...]:
        if isinstance(work, Run):
            return subjects_of_run(self._state, key, work)
        spec = peek_spec(self._state, keys.job(keys.last(key)))
        return subjects_of_job(self._state, key, work, spec)


def _is_step(work: Job | Run) -> bool:
    return bool(work.run if isinstance(work, Job) else work.of_run)
