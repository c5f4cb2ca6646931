"""The notices about data that a read lacks, which both the library and `jobctl` give."""

from __future__ import annotations

from actors.model.notice import Notice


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
    remedy = "raise the stream's retention, or read it more often"
    return Notice("records_removed", text, remedy)
