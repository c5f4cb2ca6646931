"""Commit the records of a running job, or the first few, so that they are not delivered again.

The transaction checks the attempt, so an abandoned attempt commits nothing. The job's span stays
until the job finishes, even if it is empty, because the next job must not run at the same time.

A job without a token marks its progress in its output instead, as `{"commit": OFFSET}`. If its
attempt doesn't succeed, the transaction that ends the attempt commits up to that mark.
"""

from __future__ import annotations

from msgspec.structs import replace

from actors.core.consumer.consumer import with_spans
from actors.core.job.finish import Ending, finish
from actors.core.job.output import marked_offset
from actors.core.store.txn import Txn, at, merged
from actors.core.store.view import Entry, View
from actors.errors import Conflict, InvalidInput, NotFound
from actors.model import keys
from actors.model.codec import encode
from actors.model.job import Attempt
from actors.model.keys import Key
from actors.model.topic import Batch, Cursor, Span


def span_of(view: View, job_id: str, batch: Batch) -> tuple[Entry[Cursor], Span]:
    """Return the cursor and the span of a batch's job. Raises Conflict when it has none."""
    entry = view.get(keys.cursor(batch.partition_id, batch.group))
    for span in entry.record.spans if entry is not None else ():
        if span.job == job_id:
            assert entry is not None, "it has the span"
            return entry, span
    raise Conflict(f"the group {batch.group} has moved past this batch, or was reset or deleted")


def commit(view: View, job_id: str, n: int, offset: int | None, now_ms: int) -> Txn | None:
    """Return what commits an attempt's records up to and with one at an offset, by default all.

    None when they are committed. Raises NotFound, Conflict, InvalidInput.
    """
    spec, attempt_key = view.get(keys.spec(job_id)), keys.attempt(job_id, 0, n)
    if spec is None:
        raise NotFound(f"there is no job {job_id}")
    batch = spec.record.batch
    if batch is None:
        raise Conflict(f"job {job_id} has no records to commit: no stream trigger started it")
    attempt = view.get(attempt_key)
    if attempt is None:
        raise Conflict(f"attempt {n} of job {job_id} is not running, so it can't commit")
    if offset is not None and type(offset) is not int:
        raise InvalidInput(f"an offset must be an integer, not {offset!r}")
    if offset is not None and not batch.offset <= offset < batch.end:
        raise InvalidInput(
            f"the batch has the offsets {batch.offset} to {batch.end - 1}, not {offset}",
            remedy="give the offset of the last record that the job has processed",
        )
    entry, span = span_of(view, job_id, batch)
    rest = replace(span, offset=span.end if offset is None else offset + 1)
    if rest.offset <= span.offset:
        return None
    spans = [rest if each is span else each for each in entry.record.spans]
    key = keys.cursor(batch.partition_id, batch.group)
    moved = with_spans(entry.record, spans, entry.record.end, now_ms)
    checks = (at(attempt_key, attempt.revision), at(key, entry.revision))
    return Txn(checks, ((key, encode(moved)),), now_ms=now_ms)


def finish_batch(
    view: View, attempt: Key[Attempt], ending: Ending, output: bytes, *, now_ms: int, rand: float
) -> Txn | None:
    """Like `finish`, but also commit up to the mark in the attempt's `output`, if it has one."""
    marked, offset = None, marked_offset(output)
    if offset is not None and ending.outcome != "succeeded":
        job_id, _, n = keys.attempt_parts(attempt)
        try:
            marked = commit(view, job_id, n, offset, now_ms)
        except (Conflict, InvalidInput) as error:
            note = f"nothing was committed, because {error.message}"
            ending = replace(ending, detail="; ".join(filter(None, (ending.detail, note))))
    ended = finish(view, attempt, ending, now_ms=now_ms, rand=rand)
    return merged(now_ms, ended, marked) if ended and marked else ended
