"""Derive the trace spans of runs, jobs and attempts from the state alone.

Rules:
- A job's span is a child of the submitting request, whose trace context is kept in the job's
  record. A job without a context is the root of its own trace.
- A span's id is a hash of the job or attempt that it describes. So every node computes the same id
  without storing it, even after a restart, and a span exported twice is still one span.
"""

from __future__ import annotations

import hashlib
from functools import lru_cache
from typing import Final

from actors.model.trace import SpanContext

_RECENT: Final = 1_024


@lru_cache(_RECENT)  # each event of a job names it
@lru_cache(maxsize=256)  # each of a job's events needs it
def job_span(job_id: str, trace: str) -> SpanContext:
    """Return the span of a job; `trace` is the context in its record, "" for none."""
    return _span("job", job_id, trace)


def run_span(run_id: str, trace: str) -> SpanContext:
    """Return the span of a run, like that of a job."""
    return _span("run", run_id, trace)


def _span(kind: str, work_id: str, trace: str) -> SpanContext:
    parent, span_id = SpanContext.parse(trace), _hash(f"{kind} {work_id}", 8)
    if parent is None:
        return SpanContext(_hash(f"trace {work_id}", 16), span_id)
    return SpanContext(parent.trace_id, span_id, parent.flags)


def attempt_span(job: SpanContext, attempt_key: str) -> SpanContext:
    """Return the span of an attempt, a child of its job's."""
    return SpanContext(job.trace_id, _hash(attempt_key, 8), job.flags, job.state)


def _hash(text: str, size: int) -> str:
    return hashlib.blake2b(text.encode(), digest_size=size, person=b"jobd-trace").hexdigest()
