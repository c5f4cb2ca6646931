"""Collect past failures, take back those that were repaired, and group the others."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from actors import limits
from actors.core.attention.item import Item
from actors.core.attention.same_work import as_text, descriptions_of
from actors.core.attention.seen import is_seen
from actors.core.health.apps import app_of
from actors.core.health.origin import origin_of
from actors.core.health.results import is_inconclusive, is_rejected, result_of
from actors.core.health.subjects import notifies, subject_name
from actors.core.health.unprocessed import is_left_to_group, source_of
from actors.core.job.display.display_name import display_name
from actors.core.job.origin.starter import first_cause, starter_of
from actors.core.python.map_progress import map_of
from actors.core.store.view import View
from actors.model import keys
from actors.model.health import HealthFinding, HealthRecord, shortened
from actors.model.job import Job
from actors.model.run import Run
from actors.model.spec import JobSpec


class _Failure(NamedTuple):
    subject: str  # empty for a plain job
    name: str
    input: str
    finding: HealthFinding
    same_work: tuple[object, ...]  # a success with one of these descriptions repairs it


class PastFailures:
    """Takes the failures since `from_ms`, and the successes that may have repaired them."""

    def __init__(self, view: View, from_ms: int) -> None:
        self._view = view
        self._from_ms = from_ms
        self._failures: dict[str, _Failure] = {}
        self._originals: dict[str, str] = {}  # of retries, by their keys
        self._successes: dict[object, int] = {}  # the latest time, by key and by `same_work`
        self.job_names: set[str] = set()

    def add_failure(self, key: str, work: Job | Run, spec: JobSpec | None = None) -> None:
        """Take a failed job with its spec, or a failed run. Call `add_recorded` first."""
        view = self._view
        self._note_original(key, work)
        if work.since_ms <= self._from_ms or _is_part(work) or is_rejected(view, key, work):
            return
        if spec and _calls_deleted_app(view, spec):
            self._failures.pop(key, None)  # the app's health record outlasts the app
            return
        subject, origin = self._subject(work, spec), origin_of(view, key, work.cause)
        is_item = isinstance(work, Job) and map_of(work)
        asks_to_notify = notifies(view, work) if isinstance(work, Run) else spec and spec.notify
        if not asks_to_notify and (is_item or self._is_dealt_with(key, origin.input)):
            return
        # A schedule soon forgets which of its runs were started by hand, unlike its health record.
        is_separate = origin.is_separate or key in self._failures
        if not is_separate or is_inconclusive(view, key, work):
            return
        name = work.pipeline if isinstance(work, Run) else display_name(work)
        same_work = self._same_work(key, work, spec)
        finding = result_of(view, key, work)
        self._failures[key] = _Failure(subject, name, origin.input, finding, same_work)
        if isinstance(work, Job):
            self.job_names.add(work.name)

    def add_recorded(self, subject: str, health: HealthRecord) -> None:
        """Take the failures of a health record. They needn't have a job or run in the store."""
        deliveries = self._view.scan(keys.deliveries_of(keys.last(subject)))
        for _, each in deliveries if keys.is_under(subject, keys.HOOKS) else ():
            if each.record.state == "delivered":
                self._successes[subject, f"event {each.record.event.id}"] = each.record.last_ms
        for i, failure in enumerate(health.separate):
            key = failure.finding.work or f"{subject}/{i}"
            is_recent = failure.finding.at_ms > self._from_ms
            if is_recent and not self._is_dealt_with(key, failure.input):
                same_input = (subject, failure.input) if failure.input else (key,)
                found = _Failure(subject, "", failure.input, failure.finding, (same_input,))
                self._failures.setdefault(key, found)

    def _is_dealt_with(self, key: str, own_input: str) -> bool:
        """An event or a backfill's day is still unprocessed, even if you have watched it fail."""
        return not own_input and is_seen(self._view, key)

    def add_success(self, key: str, work: Job | Run, spec: JobSpec | None = None) -> None:
        """Take a successful job with its spec, or a successful run."""
        if work.since_ms <= self._from_ms or _is_part(work):
            return
        self._note_original(key, work)
        for each in self._first(key), *self._same_work(key, work, spec):
            self._successes[each] = max(work.since_ms, self._successes.get(each, 0))

    def items(self) -> Iterator[Item]:
        """Yield an item for each definition, and for each name of plain jobs."""
        groups: dict[str, dict[str, _Failure]] = {}
        for key, failure in sorted(self._failures.items(), key=lambda each: each[1].finding.at_ms):
            first = self._first(key)
            repaired_ms = max(self._successes.get(each, 0) for each in (first, *failure.same_work))
            if repaired_ms < failure.finding.at_ms and not self._is_left_to_group(failure):
                groups.setdefault(failure.subject or failure.name, {})[first] = failure
        for group in groups.values():
            last = max(reversed(group.values()), key=lambda each: each.finding.at_ms)
            finding = shortened(last.finding)
            yield Item(
                last.subject or finding.work,
                subject_name(self._view, last.subject) if last.subject else last.name,
                f"{finding.state} for {last.input}" if last.input else finding.state,
                finding.detail,
                finding.at_ms,
                work=finding.work,
                failures=len(group),
            )

    def _subject(self, work: Job | Run, spec: JobSpec | None) -> str:
        if isinstance(work, Run):
            return keys.pipeline(work.pipeline)
        if starter := starter_of(self._view, work.cause):
            return starter
        if (cause := first_cause(self._view, work.cause)) and cause.kind == "webhook":
            return keys.trigger(work.name)  # the webhook is gone
        return app_of(work, spec) if spec else ""

    def _same_work(self, key: str, work: Job | Run, spec: JobSpec | None) -> tuple[object, ...]:
        """Return descriptions of which a repeat by hand shares any. Its code may differ."""
        subject = self._subject(work, spec)
        if given := origin_of(self._view, key, work.cause).input:
            return ((subject, given),)
        if isinstance(work, Run):
            return ((subject, work.inputs_digest, as_text(work.inputs)),)
        if spec is None:
            return ()
        calls = descriptions_of(self._view, keys.last(key), spec, is_plain=not subject)
        return tuple((subject, display_name(work), call) for call in calls)

    def _is_left_to_group(self, failure: _Failure) -> bool:
        """A group's unprocessed records stand for its failed batches."""
        if not failure.input or source_of(self._view, failure.subject) is None:
            return False
        if (entry := self._view.get(keys.health(failure.subject))) is None:
            return True
        health = entry.record
        return is_left_to_group(self._view, failure.subject, health.failures, health.success_ms)

    def _note_original(self, key: str, work: Job | Run) -> None:
        if isinstance(work, Run) and work.repeats:
            self._originals[key] = keys.run(work.repeats)
        elif isinstance(work, Job) and work.repeats:
            self._originals[key] = keys.job(work.repeats)

    def _first(self, key: str) -> str:
        """Follow retries back to their original. A retry in between may have been cancelled."""
        for _ in range(limits.CAUSE_DEPTH):
            entry = None if key in self._originals else self._view.get(key)
            if entry and isinstance(entry.record, Job | Run):
                self._note_original(key, entry.record)
            if key not in self._originals:
                break
            key = self._originals[key]
        return key


def is_settled_by_deletion(view: View, failure: Item) -> bool:
    """Return whether a past failure is that of a deleted trigger, schedule or pipeline."""
    kinds = keys.TRIGGERS, keys.SCHEDULES, keys.PIPELINES
    return failure.subject.startswith(kinds) and view.get(failure.subject) is None


def _calls_deleted_app(view: View, spec: JobSpec) -> bool:
    """Only a call by name needs a deployed app. A first deploy has no app until its check ends."""
    if (call := spec.app_call) is None:
        return False
    return view.get(keys.app(call.app)) is None and view.get(keys.deploy(call.app)) is None


def _is_part(work: Job | Run) -> bool:
    return bool(work.of_run if isinstance(work, Run) else work.run or work.parent)
