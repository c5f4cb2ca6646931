"""Read the status and the output of each node in a broadcast from that node's job."""

from __future__ import annotations

from collections import Counter
from typing import Any, Final, NamedTuple

from actors import limits
from actors.core.broadcast.targets import share
from actors.core.job.output import is_withheld, output_of, value_of_output
from actors.core.job.stopping.failure_text import failure_text
from actors.core.store.view import View
from actors.errors import InvalidInput, TooLarge
from actors.model import keys
from actors.model.broadcast import Broadcast, Member, MemberState, NodeCounts
from actors.model.job import TERMINAL

_MISSING: Final = {
    "cancelled": "the broadcast was stopped",
    "cordoned": "the node is cordoned",
    "executor": "the node can't run jobs of this type",
    "left": "the node was shut down",
    "lost": "the node is lost",
    "not_needed": "the outcome was already certain without this node",
    "timeout": "no result within the broadcast's timeout",
    "unreachable": "the node has not responded, so its labels are unknown",
}


class Status(NamedTuple):
    """The state of a member, and why it failed or is missing."""

    state: MemberState
    reason: str = ""
    detail: str = ""

    @property
    def is_open(self) -> bool:
        """Whether a result may still come."""
        return self.state in ("pending", "running")


def status(view: View, member: Member) -> Status:
    """Return how a member stands."""
    if reason := member.missing:
        return Status(
            "missing",
            reason,
            _MISSING.get(reason, f"the node doesn't meet the job's {reason} requirement"),
        )
    entry = view.get(keys.job(member.job))
    if entry is None:
        return Status("pending")
    job = entry.record
    if job.state not in TERMINAL:
        return Status("running" if job.state == "running" else "pending")
    if job.state == "succeeded":
        return Status("ok")
    if job.reason == "node_lost":
        return Status("missing", "lost", job.detail)
    return Status("failed", job.reason, failure_text(job))


def count(view: View, record: Broadcast) -> NodeCounts:
    """Count the members by their states."""
    states = Counter(status(view, member).state for member in record.members)
    total, least = len(record.members), record.policy.min_success
    needed = least if isinstance(least, int) else share(total, int(least.removesuffix("%")))
    pending = states["pending"] + states["running"]
    return NodeCounts(total, needed, states["ok"], states["failed"], states["missing"], pending)


def outputs(view: View, record: Broadcast) -> list[tuple[Member, Any]]:
    """Return the members that succeeded with their outputs. Raises TooLarge, InvalidInput."""
    ok = [member for member in record.members if status(view, member).state == "ok"]
    size = sum(output_bytes(view, member.job) for member in ok)
    if size > limits.BROADCAST_RESULT_BYTES:
        raise TooLarge(
            f"the outputs total {size} bytes, but the limit is {limits.BROADCAST_RESULT_BYTES} "
            "(BROADCAST_RESULT_BYTES); read each one with `jobctl job output`"
        )
    return [(member, read_output(view, member.job)) for member in ok]


def has_withheld_output(view: View, record: Broadcast) -> bool:
    """Return whether a broadcast's result may contain a secret."""
    jobs = (*(member.job for member in record.members), record.reducer_job)
    return any(is_withheld(view, job_id) for job_id in jobs if job_id)


def output_bytes(view: View, job_id: str) -> int:
    """Return the size of a job's output, 0 without one."""
    output = output_of(view, job_id, 0)
    return output.size_bytes if output is not None else 0


def read_output(view: View, job_id: str) -> Any:
    """Return a job's output, None without one. Raises TooLarge, InvalidInput."""
    try:
        return value_of_output(view, job_id, 0)
    except TooLarge:
        size = output_bytes(view, job_id)
        raise TooLarge(f"the {size} bytes of job {job_id}'s output don't fit the store") from None
    except (ValueError, RecursionError) as error:
        raise InvalidInput(f"the output of job {job_id} can't be read: {error}") from None
