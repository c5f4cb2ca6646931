"""Count the records that a stream trigger's group has passed without processing them.

Rules of this file:
- The transaction that passes a record also notes it, in the group of the trigger's topic. That
  group stands for the cursors in the topic of its dead letters too.
- Only the partitions know which records still exist and how old they are, so a measurement adds
  that. It also counts what has expired ahead of a cursor that stands still, and `counted` keeps
  the cursor from counting those records again.
- The records of a job aren't lost yet, because it may have read them.
- A reset takes the skipped records that it delivers again off the list.
- Losses of one kind are news once a day, and are forgotten after `LOST_RECORDS_S`.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import Final, Literal, NamedTuple

from msgspec.structs import replace

from actors import limits
from actors.core.cluster.restore import LEAP
from actors.core.store.txn import Txn, as_read, with_checks
from actors.core.store.view import View
from actors.core.topic.groups import Found, group_at
from actors.core.topic.requests import Describe, Described, Lag
from actors.model import keys
from actors.model.codec import encode
from actors.model.topic import Cursor
from actors.model.trigger import StreamSource
from actors.model.unprocessed import Lost, LostKind, Skipped, Unprocessed

_NOTHING: Final = Unprocessed()
_JITTER_MS: Final = 60_000  # by which two measurements of one record's age may differ


class Passed(NamedTuple):
    """What became of the offsets from `offset` up to `end`. A loop has a `why`, but no `job`."""

    fate: Literal["dead_lettered", "skipped", "paused", "expired"]
    offset: int
    end: int
    why: str = ""
    job: str = ""


class Survey(NamedTuple):
    """The questions for a measurement, whose answers include the news up to `noted_ms`."""

    source: StreamSource
    questions: list[Describe]
    noted_ms: int


def unprocessed_of(view: View, source: StreamSource) -> Unprocessed:
    """Return what is stored about a source's records."""
    found = _group_of(view, source)
    return (found and found.group.unprocessed) or _NOTHING


def may_have_unprocessed(view: View, source: StreamSource) -> bool:
    """Return whether a source needs a measurement, even if retention hasn't overtaken it."""
    if unprocessed_of(view, source).noted_ms or view.get(keys.topic(source.dead_letters)):
        return True
    return any(_cursor(view, source, each).paused for each in _partitions(view, source.topic))


def note_passed(
    view: View, source: StreamSource, partition_id: str, passed: Sequence[Passed], now_ms: int
) -> Txn | None:
    """Return what the transaction that moves a cursor adds for these records."""
    known = unprocessed_of(view, source)
    for each in passed:
        counted = known.counted.get(partition_id, 0)
        if each.fate == "expired":
            records = _between(max(each.offset, counted), each.end)
            known = _with_loss(known, _kind_in(view, source, partition_id), records, now_ms)
            continue
        if each.fate == "skipped" and each.offset >= counted:
            added = Skipped(partition_id, each.offset, each.end, 1, now_ms)
            known = replace(known, skipped=_bounded([*known.skipped, added]))
        if each.job:
            known = replace(known, failure=each.why, job=each.job)
        elif each.why:
            known = replace(known, loop=each.why)
        known = _with_news(known, now_ms)
    return _stored(view, source, known, now_ms)


def note_expired(
    view: View, source: StreamSource, starts: Mapping[str, int], now_ms: int
) -> Txn | None:
    """Return the transaction that counts what has expired below the starts of these partitions."""
    known = _with_expired(view, source, unprocessed_of(view, source), starts, now_ms)
    return _stored(view, source, known, now_ms)


def note_reset(view: View, found: Found, offsets: Mapping[int, int], now_ms: int) -> Txn | None:
    """Return what a reset of the cursors in a topic of dead letters adds for its source's group."""
    topic_name = found.group.topic.removesuffix(StreamSource("", found.name).dead_letters)
    source = StreamSource(topic_name, found.name)
    if topic_name == found.group.topic:
        return None
    known = after_reset(unprocessed_of(view, source), found, offsets)
    return _stored(view, source, known, now_ms)


def after_reset(known: Unprocessed, found: Found, offsets: Mapping[int, int]) -> Unprocessed:
    """Return the records that stay unprocessed if a group continues at these offsets."""
    resets = {found.topic.partition_id(number): offset for number, offset in offsets.items()}
    kept = (_cut(each, resets.get(each.partition_id, each.end))[0] for each in known.skipped)
    return replace(known, skipped=tuple([each for each in kept if each.records]))


def survey(view: View, source: StreamSource) -> Survey:
    """Return what to ask the partitions of a source and of its dead letters."""
    known = unprocessed_of(view, source)
    skipped = first_skipped(known)
    questions = []
    for partition_id in (*_partitions(view, source.topic), *_partitions(view, source.dead_letters)):
        offset = _cursor(view, source, partition_id).offset
        questions.append(Describe(partition_id, (offset, skipped.get(partition_id, offset))))
    return Survey(source, questions, known.noted_ms)


def letter_questions(view: View, source: StreamSource) -> list[Describe]:
    """Return the questions for the dead letters that no redrive has processed."""
    partitions = _partitions(view, source.dead_letters)
    return [Describe(each, (_cursor(view, source, each).offset,)) for each in partitions]


def first_skipped(known: Unprocessed) -> dict[str, int]:
    """Return the offset of the first skipped record, by partition id."""
    by_offset = sorted(known.skipped, key=lambda each: -each.offset)
    return {each.partition_id: each.offset for each in by_offset}


def measured(view: View, asked: Survey, answers: Sequence[Described], now_ms: int) -> Unprocessed:
    """Return a source's unprocessed records as they are now."""
    source, before = asked.source, unprocessed_of(view, asked.source)
    found = {each.partition: answer for each, answer in zip(asked.questions, answers, strict=True)}
    of_letters = list(_partitions(view, source.dead_letters))
    if found.keys() != {*_partitions(view, source.topic), *of_letters}:
        return before  # a topic has been created or deleted meanwhile
    starts = {partition_id: answer.start for partition_id, answer in found.items()}
    known = _with_expired(view, source, _without_old(before, now_ms), starts, now_ms)
    letters = [found[each].lags[0] for each in of_letters]
    skipped = [found[each].lags[1] for each in first_skipped(known) if each in found]
    is_current = before.noted_ms == asked.noted_ms
    is_paused = any(_cursor(view, source, each).paused for each in found)
    if not known.noted_ms and (is_paused or any(lag.records for lag in letters)):
        known = _with_news(known, now_ms)  # an earlier release has left these records
    still_skipped = [each for each in known.skipped if each.partition_id in found]
    known = replace(
        known,
        letters=sum([lag.records for lag in letters]),
        letters_ms=_appended_ms(letters, known.letters_ms, now_ms),
        skipped=tuple(still_skipped),
        skipped_ms=_appended_ms(skipped, known.skipped_ms, now_ms),
        counted=_ahead_of_cursors(view, source, known.counted, found),
        measured_ms=known.noted_ms if is_current else asked.noted_ms,
    )
    if known.letters or known.skipped or is_paused or not is_current:
        return known
    if known.lost:
        return replace(known, failure="", job="", loop="")
    return Unprocessed(counted=known.counted)


def _ahead_of_cursors(
    view: View, source: StreamSource, offsets: dict[str, int], partitions: dict[str, Described]
) -> dict[str, int]:
    """Return the offsets in these partitions that the source's cursors haven't reached."""
    return {
        partition_id: offset
        for partition_id, offset in offsets.items()
        if partition_id in partitions and _cursor(view, source, partition_id).offset < offset
    }


def record_measured(
    view: View, asked: Survey, answers: Sequence[Described], now_ms: int
) -> Txn | None:
    """Return the transaction that stores a measurement, or None if nothing has changed."""
    return _stored(view, asked.source, measured(view, asked, answers, now_ms), now_ms)


def _stored(view: View, source: StreamSource, known: Unprocessed, now_ms: int) -> Txn | None:
    """A cursor in which losses were counted must not have passed them meanwhile."""
    found, before = _group_of(view, source), unprocessed_of(view, source)
    if found is None or known == before:
        return None
    group = replace(found.group, unprocessed=None if known == _NOTHING else known)
    txn = Txn((found.unchanged,), ((found.key, encode(group)),), now_ms=now_ms)
    moved = [each for each, offset in known.counted.items() if offset != before.counted.get(each)]
    return with_checks(txn, [as_read(view, keys.cursor(each, source.group)) for each in moved])


def _with_expired(
    view: View, source: StreamSource, known: Unprocessed, starts: Mapping[str, int], now_ms: int
) -> Unprocessed:
    for partition_id, start in starts.items():
        cursor, counted = _cursor(view, source, partition_id), known.counted.get(partition_id, 0)
        below = min([start, *[span.offset for span in cursor.spans if span.job]])
        if below <= max(cursor.offset, counted):
            continue
        waiting = [(span.offset, span.end) for span in cursor.spans]
        waiting.append((max(cursor.offset, cursor.end), below))
        records = sum([_between(max(offset, counted), min(end, below)) for offset, end in waiting])
        known = _with_loss(known, _kind_in(view, source, partition_id), records, now_ms)
        known = replace(known, counted=known.counted | {partition_id: below})
    parts = [_cut(each, starts.get(each.partition_id, 0)) for each in known.skipped]
    known = replace(known, skipped=tuple([kept for _, kept in parts if kept.records]))
    return _with_loss(known, "skipped", sum([gone.records for gone, _ in parts]), now_ms)


def _with_loss(known: Unprocessed, kind: LostKind, records: int, now_ms: int) -> Unprocessed:
    if not records:
        return known
    for today in known.lost:
        if today.kind == kind and now_ms < today.since_ms + limits.ATTENTION_S * 1000:
            more = replace(today, records=today.records + records, at_ms=now_ms)
            return replace(known, lost=(*[each for each in known.lost if each is not today], more))
    first = Lost(kind, records, now_ms, now_ms)
    return _with_news(replace(known, lost=(*known.lost, first)), now_ms)


def _with_news(known: Unprocessed, now_ms: int) -> Unprocessed:
    return replace(known, noted_ms=max(now_ms, known.noted_ms + 1))


def _without_old(known: Unprocessed, now_ms: int) -> Unprocessed:
    lost_ms, skipped_ms = limits.LOST_RECORDS_S * 1000, limits.SKIPPED_RECORDS_S * 1000
    return replace(
        known,
        lost=tuple([each for each in known.lost if now_ms < each.at_ms + lost_ms]),
        skipped=tuple([each for each in known.skipped if now_ms < each.at_ms + skipped_ms]),
    )


def _bounded(skipped: list[Skipped]) -> tuple[Skipped, ...]:
    """Make room by joining the two first ranges of the partition that has the most."""
    if len(skipped) <= limits.SKIPPED_RANGES:
        return tuple(skipped)
    [(fullest, _)] = Counter([each.partition_id for each in skipped]).most_common(1)
    its = [each for each in skipped if each.partition_id == fullest]
    one, other, *_ = sorted(its, key=lambda each: each.offset)
    records, at_ms = one.records + other.records, max(one.at_ms, other.at_ms)
    joined = Skipped(fullest, one.offset, max(one.end, other.end), records, at_ms)
    return tuple([joined if each is one else each for each in skipped if each is not other])


def _cut(skipped: Skipped, offset: int) -> tuple[Skipped, Skipped]:
    """Return the parts below an offset and from it on. Joined ranges are shared out evenly."""
    offset = min(max(offset, skipped.offset), skipped.end)
    below = skipped.records * (offset - skipped.offset) // (skipped.end - skipped.offset)
    return (
        replace(skipped, end=offset, records=below),
        replace(skipped, offset=offset, records=skipped.records - below),
    )


def _between(offset: int, end: int) -> int:
    """Count the offsets in a range, apart from those over which a restore has leapt."""
    return max(0, end - offset) % LEAP


def _appended_ms(lags: Sequence[Lag], known_ms: int, now_ms: int) -> int:
    oldest_ms = min([now_ms - lag.age_ms for lag in lags if lag.records], default=0)
    return known_ms if abs(oldest_ms - known_ms) < _JITTER_MS else oldest_ms


def _kind_in(view: View, source: StreamSource, partition_id: str) -> LostKind:
    grant = view.get(keys.partition(partition_id))
    return "dead_letter" if grant and grant.record.topic == source.dead_letters else "unread"


def _group_of(view: View, source: StreamSource) -> Found | None:
    topic = view.get(keys.topic(source.topic))
    found = group_at(view, keys.group(topic.record.id, source.group)) if topic else None
    return found if found is not None and found.group.kind == "jobs" else None


def _partitions(view: View, topic_name: str) -> Iterator[str]:
    if topic := view.get(keys.topic(topic_name)):
        yield from map(topic.record.partition_id, range(topic.record.partitions))


def _cursor(view: View, source: StreamSource, partition_id: str) -> Cursor:
    """Until its first redrive, a group has no cursor among its dead letters."""
    entry = view.get(keys.cursor(partition_id, source.group))
    return entry.record if entry is not None else Cursor(0)
