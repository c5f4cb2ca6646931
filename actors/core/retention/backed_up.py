"""Find the costly and kept results that a backup of one node lacks.

A backup has the node's file sets. It has no folders or checkpoints, not even the node's own.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from actors.core.files.references import holders_of
from actors.core.job.display.display_name import named
from actors.core.job.files.artifact_records import name_and_cost
from actors.core.job.keeping import kept_until_ms
from actors.core.job.work import load_job
from actors.core.retention.costly import CostlyResult, of_record, on_nodes
from actors.core.store.view import View, walk
from actors.core.text.sizes import size_text
from actors.model import keys
from actors.model.job import TERMINAL

_NAMED: Final = 3


def lacked_by(view: View, node: str, now_ms: int) -> Iterator[CostlyResult | None]:
    """Yield the results, and None for other records. The state may change at each yield."""
    for key, entry in walk(view, keys.ARTIFACTS):
        record, holders = entry.record, holders_of(view, entry.record.set)
        is_kept = record.files > 0 and kept_until_ms(view, keys.task_parts(key)[0]) > now_ms
        is_wanted = is_kept or name_and_cost(view, key, record)[1]
        yield (
            of_record(view, key, record) if is_wanted and holders and node not in holders else None
        )
    for job_key, job in walk(view, keys.JOBS):
        if job.record.state in TERMINAL and (work := load_job(view, keys.last(job_key))):
            yield from on_nodes(view, work)
        yield None


def lacked_text(view: View, lacked: Sequence[CostlyResult]) -> str:
    """Return a sentence with the number and the size of some results and the largest, or ""."""
    if not lacked:
        return ""
    largest = sorted(lacked, key=lambda result: -result.size_bytes)[:_NAMED]
    names = [f"the {result.kind} of {named(view, result.job_id)}" for result in largest]
    if more := len(lacked) - len(largest):
        names.append(f"and {more:,} more")
    results = "result" if len(lacked) == 1 else "results"
    size_bytes = sum(result.size_bytes for result in lacked)
    at_least = "" if all(result.size_bytes for result in lacked) else "at least "
    size = f" ({at_least}{size_text(size_bytes)})" if size_bytes else ""
    return f"the backup lacks {len(lacked):,} costly or kept {results}{size}: {', '.join(names)}"
