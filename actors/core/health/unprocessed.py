"""Describe a stream trigger's unprocessed records, with the commands that recover them."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import UTC, datetime
from typing import Final, NamedTuple

from actors.core.consumer.consumer import Consumer, consumers_of
from actors.core.health.results import with_log
from actors.core.store.view import View
from actors.core.text.amounts import count
from actors.core.topic.unprocessed import first_skipped, unprocessed_of
from actors.model import keys
from actors.model.health import UNPROCESSED, HealthFinding
from actors.model.trigger import StreamSource
from actors.model.unprocessed import LostKind, Unprocessed

_LOST: Final[dict[LostKind, tuple[str, str]]] = {
    "unread": ("record", "while the trigger was paused or behind"),
    "dead_letter": ("dead letter", "before any redrive"),
    "skipped": ("skipped record", "before any reset"),
}


class RecordProblem(NamedTuple):
    """`problem` has the number, as in `2 dead letters`. `job` is the last that failed, or ""."""

    problem: str
    detail: str
    at_ms: int
    job: str = ""


def source_of(view: View, subject: str) -> StreamSource | None:
    """Return what a subject reads, if it is a stream trigger."""
    entry = view.get(subject) if keys.is_under(subject, keys.TRIGGERS) else None
    return entry.record.stream if entry is not None else None


def is_left_to_group(view: View, subject: str, failures: int, success_ms: int) -> bool:
    """Return whether a stream trigger's unprocessed records stand for so many failures in a row.

    They don't if it keeps failing, and has passed none since its last success. It may commit its
    records first, for example.
    """
    source = source_of(view, subject)
    if source is None:
        return False
    return failures < 2 or unprocessed_of(view, source).noted_ms > success_ms


def records_finding(view: View, subject: str) -> HealthFinding | None:
    """Return the numbers of a subject's unprocessed records, at the time of their latest news."""
    source = source_of(view, subject)
    known = unprocessed_of(view, source) if source is not None else Unprocessed()
    if not known.measured_ms or not (problems := list(record_problems(view, subject, known))):
        return None
    numbers = ", ".join([each.problem for each in problems])
    return HealthFinding(UNPROCESSED, known.measured_ms, numbers)


def records_news(view: View, subject: str) -> HealthFinding | None:
    """Return all that an alert says about a subject's unprocessed records."""
    if (source := source_of(view, subject)) is None:
        return None
    known = unprocessed_of(view, source)
    text = ". ".join(f"{e.problem}: {e.detail}" for e in record_problems(view, subject, known))
    work = keys.job(known.job) if known.job else ""
    return with_log(view, HealthFinding(UNPROCESSED, known.measured_ms, text, work))


def record_problems(view: View, subject: str, known: Unprocessed) -> Iterator[RecordProblem]:
    """Yield a problem for each way in which a stream trigger has left records unprocessed."""
    trigger = view.get(keys.trigger(keys.last(subject)))
    if trigger is None or (source := trigger.record.stream) is None:
        return
    consumers, topic = list(consumers_of(view, source)), view.get(keys.topic(source.topic))
    is_refused = known.loop and topic is not None and not topic.record.allow_loops
    allow = [f"stream create {source.topic} --allow-loops"] if is_refused else []
    resume = [f"resume {subject}"]

    def recoverable(records: int, noun: str, commands: list[str], until: str) -> RecordProblem:
        them = "it" if records == 1 else "them"
        if noun != "dead letter":
            them += " and all later records again"
        steps = _listed(allow + commands + (resume if trigger.record.paused else []))
        detail = f"{_reasons(known)}to process {them}, run {steps}{until}"
        return RecordProblem(count(records, noun), detail, known.noted_ms, known.job)

    if paused := [each.cursor.paused for each in consumers if each.cursor.paused]:
        detail = f"{paused[0]}; to try again, run {_listed(allow + resume)}"
        problem = f"{count(len(paused), 'partition')} paused"
        yield RecordProblem(problem, detail, known.noted_ms, known.job)
    if known.letters:
        until = _until(view, source.dead_letters, known.letters_ms)
        redrive = f"stream redrive {source.topic} {source.group}"
        yield recoverable(known.letters, "dead letter", [redrive], until)
    if resets := _resets(consumers, known):
        until = _until(view, next(iter(resets)), known.skipped_ms)
        records = sum([each.records for each in known.skipped])
        yield recoverable(records, "skipped record", list(resets.values()), until)
    yield from _losses(known, is_compacted=topic is not None and topic.record.compact)


def _reasons(known: Unprocessed) -> str:
    failure = f"the last failure was: {known.failure.rstrip('.')}; " if known.failure else ""
    return f"{known.loop}; {failure}" if known.loop else failure


def _resets(consumers: list[Consumer], known: Unprocessed) -> dict[str, str]:
    """Return the reset for each topic. It must not pass an earlier record that is still open."""
    first, places = first_skipped(known), dict[str, list[str]]()
    for each in consumers:
        if each.partition_id in first:
            offset = min(first[each.partition_id], each.cursor.offset)
            places.setdefault(each.topic_name, []).append(f"{each.partition}={offset}")
    return {
        topic: f"stream reset {topic} {consumers[0].group} --to {','.join(offsets)}"
        for topic, offsets in places.items()
    }


def _losses(known: Unprocessed, *, is_compacted: bool) -> Iterator[RecordProblem]:
    for kind, (noun, when) in _LOST.items():
        if lost := [each for each in known.lost if each.kind == kind]:
            records = sum([each.records for each in lost])
            about = "up to " if is_compacted and kind == "unread" else ""  # offsets were counted
            problem = f"{about}{count(records, noun)} expired"
            them = "it" if records == 1 else "them"
            detail = f"retention removed {them} {when}, so nothing can recover {them}"
            yield RecordProblem(problem, detail, lost[-1].at_ms)


def _until(view: View, topic_name: str, appended_ms: int) -> str:
    topic = view.get(keys.topic(topic_name))
    if topic is None or not topic.record.retention_ms or not appended_ms:
        return ""
    last = datetime.fromtimestamp((appended_ms + topic.record.retention_ms) // 1000, UTC)
    return f" before {last:%Y-%m-%d %H:%M} UTC"


def _listed(commands: list[str]) -> str:
    return " and ".join([f"`jobctl {command}`" for command in commands])
