"""The notices about data that a read lacks, which both the library and `jobctl` give."""

from __future__ import annotations

from typing import Final

from actors.errors import Incomplete
from actors.model.notice import Notice

_KEEP_RECORDS: Final = "raise the stream's retention, or read it more often"


def missing_history(noun: str) -> Notice:
    """Say what a partial page lacks."""
    text = f"the history is not responding, so finished {noun}s may have been overlooked"
    return Notice("history_unavailable", text, "try again later")


def expired_log(job_id: str, way_to_keep: str) -> Notice:
    """Say why an old job's log is empty."""
    text = (
        f"the log of job {job_id} is older than the retention period, so any lines have been "
        "deleted"
    )
    return Notice("log_expired", text, f"to keep logs longer, use {way_to_keep}")


def incomplete_log(job_id: str) -> Notice:
    """Say that a log lacks lines."""
    remedy = "if its node is away, read it again later; keep important output in `artifacts`"
    return Notice("incomplete_log", f"some lines of the log of job {job_id} are missing", remedy)


def incomplete_comparison(sent: Notice) -> Notice:
    """Complete the node's warning about a comparison, which may lack a remedy or a code."""
    remedy = sent.remedy or "`jobctl get JOB` shows a single job"
    return Notice("incomplete_comparison", sent.text, remedy)


def removed_records(text: str) -> Notice:
    """Say that a stream has dropped records before a group could read them."""
    return Notice("records_removed", text, _KEEP_RECORDS)


def is_from_oldest(after: str | None) -> bool:
    """Return whether a list of events begins with whichever are still kept."""
    return not (after or "").strip("0-")


def lost_events() -> Incomplete:
    """Say that a list lacks events that it was asked for."""
    remedy = "if a node or the history is down, try again later"
    return Incomplete("some of these events are no longer kept", remedy=remedy)


def lost_records(partition: int, offset: int, start: int, *, rest: object = None) -> Incomplete:
    """Say that a partition's records now start after the offset that a read was asked for."""
    from actors.core.topic.damage import offsets_text  # most commands read no topic

    text = f"retention has removed {offsets_text(offset, start)} of partition {partition}"
    return Incomplete(text, remedy=_KEEP_RECORDS, result=rest)
