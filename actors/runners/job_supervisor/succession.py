"""Take over the attempts of a dead job supervisor: resume or kill each, and record the result.

An attempt with a recorded exit keeps it. Any other attempt continues if its runner can resume it.
Otherwise the runner kills its remaining processes, and it is `lost` because its result is unknown.
"""

from __future__ import annotations

import time
from collections.abc import Iterator
from pathlib import Path

from actors.backends.spool.spool import Entry, Spool, left_directory, logged_seq
from actors.core.supervisor.supervisor_protocol import ExitRecord
from actors.runners.job_supervisor.runner import Left, Runner


def take_over(
    spool: Spool, runner: Runner, boot: str
) -> Iterator[tuple[str, int, ExitRecord | None]]:
    """Yield (attempt, fence, exit record) of everything an earlier instance held.

    An attempt that can be continued has no exit record.
    """
    open_ones: list[Entry] = []
    for entry in spool.found():
        if entry.exit is None:
            open_ones.append(entry)
        else:
            yield entry.attempt, entry.fence, entry.exit
    left = [
        Left(
            each.attempt,
            each.spawned if each.boot_id == boot else None,
            was_restarted=each.boot_id not in ("", boot),
        )
        for each in open_ones
    ]
    goes_on = runner.recover(left)
    for entry, (_, _, was_restarted) in zip(open_ones, left, strict=True):
        if entry.attempt in goes_on:
            yield entry.attempt, entry.fence, None
            continue
        detail = "the machine was restarted" if was_restarted else "its job supervisor died"
        if entry.spawned is None:
            detail += " while the attempt was starting"
        lost = ExitRecord(
            reason="lost",
            detail=detail,
            ended_ms=time.time_ns() // 1_000_000,
            left_in=left_directory(spool.path(entry.attempt)),
            may_have_metrics=True,
            log_seq=logged_seq(Path(spool.path(entry.attempt))),
        )
        spool.record(entry.attempt, lost)
        yield entry.attempt, entry.fence, lost
