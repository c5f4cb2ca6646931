"""Decide which jobs a consumer group starts in a partition, and how far its cursor moves.

A span is a range of unprocessed offsets in the cursor, with the job that processes them, if any.

Rules of this file:
- The transaction that creates a job and its span checks `at(cursor)`. So a record has one job at a
  time, whichever node decides.
- A span is removed only when its job has succeeded or committed it, when its record has become a
  dead letter or is skipped by policy, or when its records no longer exist. A job that no longer
  exists counts as having processed nothing.
- Jobs are created for the first records that have no job, at most `concurrency` at a time.
- If a job fails, is cancelled or expires, its records go to jobs of half its size, which get one
  attempt. A record is given up only after it has failed all attempts in a batch of its own.
- A changed trigger replaces its jobs that aren't running. One transaction cancels such a job and
  frees its span, whose records keep their place and count no failure.
- A record whose chain of causes is a loop is given up without a job. All records of a batch have
  passed the trigger equally often, so that no record lengthens another's chain.
- The transaction that passes a record without processing it also counts it, and has an event.
- Damage pauses a partition only once all earlier records are processed. The cursor is then at the
  damage, so skipping the damage passes no good record.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final, Literal, NamedTuple

from msgspec.structs import replace

from actors import limits
from actors.core.consumer.consumer import Consumer, with_spans
from actors.core.consumer.dead_letters import Failure
from actors.core.consumer.window import Seen, Window
from actors.core.job import accept, cancel, within
from actors.core.job.stopping.failure_text import failure_text
from actors.core.job.work import brief
from actors.core.store.txn import Txn, at, merged
from actors.core.store.view import View
from actors.core.topic.damage import Damaged, skip_command
from actors.core.topic.unprocessed import Passed, note_passed
from actors.core.trigger.firing import chained
from actors.core.trigger.start import Refused, too_deep
from actors.model import keys
from actors.model.cause import Cause
from actors.model.codec import encode
from actors.model.event import EventDraft
from actors.model.job import TERMINAL, Job
from actors.model.topic import Batch, Span
from actors.model.trigger import StreamSource

_REPLACED: Final = "its trigger has changed, so a new job gets its records"


class Known(NamedTuple):
    """What the deciding node knows beside the store.

    `copied` is the offset of a record that is among the dead letters now, `missing` that of one
    which could not be copied since it is gone; the window is read again then. `obstacle` is what
    only a person can remove. `damage` is why the last read at the end of the window has failed.
    """

    window: Window = Window()
    copied: int = -1
    missing: int = -1
    obstacle: str = ""
    damage: Damaged | None = None


class ConsumerPlan(NamedTuple):
    """What to do: submit `txn`; else read on at the end of `window`, copy a dead letter, wait."""

    txn: Txn | None
    window: Window
    reads: bool = False
    letter: Failure | None = None
    due_ms: int | None = None


def advance(
    view: View, consumer: Consumer, known: Known, *, new_id: Callable[[], str], now_ms: int
) -> ConsumerPlan:
    """Return the next step of a consumer."""
    draft = _Draft(view, consumer, known, now_ms)
    if known.obstacle:
        draft.pause(known.obstacle, None)
    for span in consumer.cursor.spans:
        draft.settle(span)
    source = consumer.source
    if source is None or draft.is_paused:
        return ConsumerPlan(draft.txn(), Window())
    draft.take_next(source, new_id)
    return ConsumerPlan(draft.txn(), draft.window, draft.reads, draft.letter, draft.due_ms)


class _Draft:
    """One step in the making."""

    def __init__(self, view: View, consumer: Consumer, known: Known, now_ms: int) -> None:
        self._view = view
        self._consumer = consumer
        self._known = known
        self._now_ms = now_ms
        self._spans = list(consumer.cursor.spans)
        self._end = max(consumer.cursor.offset, consumer.cursor.end)
        self._paused = consumer.cursor.paused
        self._events: list[EventDraft] = []
        self._passed: list[Passed] = []
        self._job: Txn | None = None
        self._cancels: list[Txn | None] = []
        self._has_changed = False
        self.window = known.window
        self.reads = False
        self.letter: Failure | None = None
        self.due_ms: int | None = None

    @property
    def is_paused(self) -> bool:
        """Whether the partition or the whole trigger is paused."""
        trigger = self._consumer.trigger
        return bool(self._paused) or (trigger is not None and trigger.record.paused)

    # -- jobs that have ended

    def settle(self, span: Span) -> None:
        """Pass the records of a job that has ended, or leave them to other jobs."""
        if not span.job:
            return
        entry = self._view.get(keys.job(span.job))
        job = entry.record if entry is not None else None
        state = job.state if job is not None else ""
        if state == "succeeded" or (span.offset == span.end and state != "running"):
            self._put(span)
        elif job is None:
            self._put(span, replace(span, job=""))
        elif state not in TERMINAL:
            self._replace_if_outdated(span, job)
        elif span.size > 1:
            half = (min(span.size, span.end - span.offset) + 1) // 2
            self._put(span, Span(span.offset, span.end, half))
        else:
            cause = within(self._view, span.job)
            failure = Failure(span.offset, job.reason, failure_text(job), span.job, job.n, cause)
            if self._give_up(failure):
                self._put(span)
            elif self._consumer.source is None or self.is_paused or self._is_missing(failure):
                self._put(span, replace(span, job=""))

    def _replace_if_outdated(self, span: Span, job: Job) -> None:
        source = self._consumer.source
        if source is None or job.state == "running" or job.is_held:
            return
        template = self._view.get(keys.template(keys.last(self._consumer.trigger_key)))
        spec = self._view.get(keys.spec(span.job))
        assert template is not None and spec is not None, "a trigger and a job have their specs"
        may_have_saved = job.n > 0 and spec.record.checkpoint is not None
        is_outdated = template.revision > spec.revision or span.size > source.batch_size
        if is_outdated and not may_have_saved:
            self._cancels.append(cancel(self._view, span.job, _REPLACED, self._now_ms))
            self._put(span, Span(span.offset, span.end, source.batch_size))

    def _give_up(self, failure: Failure) -> bool:
        """Do with a record what the policy says; return whether the cursor may pass it."""
        source = self._consumer.source
        if source is None or self._is_missing(failure):
            return False
        if source.on_failure == "skip":
            self._report("skipped", failure)
            return True
        if failure.offset == self._known.copied:
            self._report("dead_lettered", failure, dead_letters=source.dead_letters)
            return True
        if source.on_failure == "pause":
            why = failure.detail or failure.reason
            self.pause(f"the record at offset {failure.offset} has failed: {why}", failure)
        elif self.letter is None:
            self.letter = failure
        return False

    def _is_missing(self, failure: Failure) -> bool:
        return failure.offset == self._known.missing

    def pause(self, why: str, failure: Failure | None) -> None:
        """Start no more jobs in this partition."""
        if not self._paused:
            self._paused, self._has_changed = brief(why), True
            self._report("paused", failure, detail=self._paused)

    # -- the next job

    def take_next(self, source: StreamSource, new_id: Callable[[], str]) -> None:
        """Make a job for the first records without one, or say what it waits for."""
        waiting = next((span for span in self._spans if not span.job), None)
        span = waiting or Span(self._end, self._consumer.until, source.batch_size)
        if span.offset >= span.end:
            return
        window = self.window = self.window.at(span.offset)
        if window.start > span.offset:
            gone = min(window.start, span.end)
            expired = {"partition": self._consumer.partition, "from": span.offset, "to": gone}
            self._tell("records_expired", None, partitions=[expired])
            self._passed.append(Passed("expired", span.offset, gone))
            self._take(span, gone)
            return
        records, is_full = self._batch(span)
        damage = self._known.damage if window.next == self._known.window.next else None
        is_full |= damage is not None
        self.reads = not is_full
        if not records:
            if window.next > span.offset:
                self._take(span, min(window.next, span.end))
            elif damage is not None and all(each.offset >= span.offset for each in self._spans):
                self._pause_at(damage, span.offset)
            return
        if sum([bool(each.job) for each in self._spans]) >= source.concurrency:
            return
        cause = self._cause(records)
        if isinstance(cause, Refused):
            first = records[0]
            if self._give_up(Failure(first.offset, *cause, "", 0, first.cause)):
                self._take(span, first.offset + 1)
            return
        due_ms = window.since_ms(records[0].offset) + source.batch_timeout_ms
        is_caught_up = window.next >= window.ends[-1][0]
        if not is_full and not (is_caught_up and self._now_ms >= due_ms):
            self.due_ms = due_ms if is_caught_up else None
            return
        taken = Span(records[0].offset, records[-1].offset + 1, len(records), new_id())
        self._job = self._accept(taken, records, cause, is_half=span.size < source.batch_size)
        self._take(span, taken.end)
        self._spans.append(taken)

    def _pause_at(self, damage: Damaged, offset: int) -> None:
        consumer = self._consumer
        where = (consumer.topic_name, consumer.group, consumer.partition)
        skip = skip_command(*where, damage.end - offset)
        self.pause(f"{damage.message}. To continue without them: `{skip}`", None)

    def _batch(self, span: Span) -> tuple[Sequence[Seen], bool]:
        """Return the records of a span's next job, and whether no later one could join them."""
        records, size_bytes = self.window.records, 0
        passes = self._passes(records[0]) if records else 0
        for count, record in enumerate(records):
            size_bytes += record.size_bytes
            is_other = size_bytes > limits.CONSUMER_BATCH_BYTES or self._passes(record) != passes
            if record.offset >= span.end or (count and is_other):
                return records[:count], True
            if count + 1 == span.size:
                return records[: count + 1], True
        return records, self.window.next >= span.end

    def _behind(self, record: Seen) -> Cause | None:
        """Return the chain that a record continues; an allowed loop and a redrive have none."""
        is_new = self._consumer.topic.allow_loops or self._consumer.is_redrive
        return None if is_new else record.cause

    def _passes(self, record: Seen) -> int:
        """Return how often a record's chain has passed the trigger, -1 if it is too long."""
        behind = self._behind(record) if record.cause is not None else None
        if behind is None:
            return 0
        is_too_long = behind.depth >= limits.CAUSE_DEPTH
        return -1 if is_too_long else behind.via.count(self._consumer.trigger_key)

    def _cause(self, records: Sequence[Seen]) -> Cause | Refused:
        """Return the cause of a batch's job, behind the longest chain of its records."""
        consumer = self._consumer
        deepest = max(records, key=lambda record: record.cause.depth if record.cause else -1)
        offsets = f"{records[0].offset}-{records[-1].offset}"
        id_ = f"{consumer.topic_name}/{consumer.partition}/{offsets}"
        if deepest.cause is not None:
            id_ += f"/{deepest.cause.id}"
        cause = chained("stream", id_, consumer.trigger_key, self._behind(deepest))
        return cause if isinstance(cause, Refused) else too_deep(cause) or cause

    def _accept(self, span: Span, records: Sequence[Seen], cause: Cause, *, is_half: bool) -> Txn:
        consumer = self._consumer
        template = self._view.get(keys.template(keys.last(consumer.trigger_key)))
        assert template is not None and consumer.trigger is not None, "they go together"
        size_bytes = sum([record.size_bytes for record in records])
        where = (consumer.topic_name, consumer.group, consumer.partition_id)
        batch = Batch(*where, span.offset, span.end, size_bytes)
        spec = replace(template.record, source="", batch=batch)
        if is_half and span.size > 1:
            spec = replace(spec, retry=replace(spec.retry, max_attempts=1))
        return accept(
            self._view,
            spec,
            span.job,
            now_ms=self._now_ms,
            principal=consumer.trigger.record.principal,
            body_hash="",
            cause=cause,
        )

    # -- the transaction

    def _take(self, span: Span, end: int) -> None:
        """Take the offsets below `end` off a span that waits, or off what is ahead of all spans."""
        if span not in self._spans:
            self._end, self._has_changed = end, True
        elif end < span.end:
            self._put(span, replace(span, offset=end))
        else:
            self._put(span)

    def _put(self, span: Span, *instead: Span) -> None:
        index = self._spans.index(span)
        self._spans[index : index + 1] = instead
        self._has_changed = True

    def _report(
        self,
        fate: Literal["dead_lettered", "skipped", "paused"],
        failure: Failure | None,
        **data: object,
    ) -> None:
        self._tell(fate, failure, **data)
        if failure is None:
            self._passed.append(Passed(fate, 0, 0))
        else:
            why = brief(failure.detail or failure.reason)
            self._passed.append(Passed(fate, failure.offset, failure.offset + 1, why, failure.job))

    def _tell(self, word: str, failure: Failure | None, **data: object) -> None:
        consumer = self._consumer
        about: dict[str, object] = {
            "topic": consumer.topic_name,
            "group": consumer.group,
            "partition": consumer.partition,
        }
        if failure is not None:
            about |= {"offset": failure.offset, "reason": failure.reason, "detail": failure.detail}
            about |= {"job": failure.job} if failure.job else {}
        subject = keys.group(consumer.topic.id, consumer.group)
        cause = failure.cause if failure is not None else None
        self._events.append(EventDraft(f"jobd:stream:{word}", subject, about | data, cause=cause))

    def txn(self) -> Txn | None:
        """Return the transaction, or None. It checks the cursor, so no record gets two jobs."""
        if not self._has_changed:
            return None
        consumer, job = self._consumer, merged(self._now_ms, *self._cancels, self._job)
        cursor = replace(
            with_spans(consumer.cursor, self._spans, self._end, self._now_ms),
            paused=self._paused,
            fires=consumer.cursor.fires + (self._job is not None),
        )
        checks = [at(consumer.key, consumer.revision), *job.checks]
        if consumer.trigger is not None:
            checks.append(at(consumer.trigger_key, consumer.trigger.revision))
        ops = (*job.ops, (consumer.key, encode(cursor)))
        txn = Txn(tuple(checks), ops, (*job.events, *self._events), now_ms=self._now_ms)
        if not self._passed or consumer.source is None:
            return txn
        where = (self._view, consumer.source, consumer.partition_id)
        return merged(self._now_ms, txn, note_passed(*where, self._passed, self._now_ms))
