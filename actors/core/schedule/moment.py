"""Format times, derive the id of a scheduled job or run, and find the nominal time of a job."""

from __future__ import annotations

import datetime
import hashlib
from typing import Final

from actors import limits
from actors.core.records import buckets
from actors.core.store.view import Entry, View
from actors.model import keys
from actors.model.cause import Cause
from actors.model.ids import id_time_ms, make_id
from actors.model.job import Job
from actors.model.run import Run

_EPOCH: Final = datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC)
_RECENT_MS: Final = 600_000


def rfc3339(time_ms: int) -> str:
    """Return a moment in UTC, `2026-11-29T02:00:00Z`, with milliseconds where it has some."""
    moment = _EPOCH + datetime.timedelta(milliseconds=time_ms)
    exact = "milliseconds" if time_ms % 1000 else "seconds"
    return moment.replace(tzinfo=None).isoformat(timespec=exact) + "Z"


def fire_name(schedule: str, nominal_ms: int) -> str:
    """Return a fire's name, the id of a cause: `<schedule>@<nominal time>`."""
    return f"{schedule}@{rfc3339(nominal_ms)}"


def nominal_time(view: View, cause: Cause | None) -> str:
    """Return the nominal time of a job, or of the run that the job belongs to.

    It is "" if no schedule started the chain. A rerun keeps the nominal time of the original.
    """
    for _ in range(limits.CAUSE_DEPTH):
        if cause is None or cause.kind not in ("schedule", "backfill", "run", "retry"):
            return ""
        if cause.kind in ("schedule", "backfill"):
            return cause.id.rpartition("@")[2]
        entry: Entry[Run | Job] | None
        entry = view.get(keys.run(cause.id)) or view.get(keys.job(cause.id))
        cause = entry.record.cause if entry is not None else None
    return ""


def fire_id(view: View, of: str, nominal_ms: int, now_ms: int) -> str:
    """Return the id of a scheduled job or run. `of` names the schedule's generation or a backfill.

    The id normally contains the nominal time, so all nodes derive the same one. If that time is
    long past, or its ids are no longer accepted, the id contains a later time that is accepted.
    """
    wanted_ms = nominal_ms if now_ms - nominal_ms < _RECENT_MS else now_ms
    return make_id(buckets.open_from_ms(view, wanted_ms), _id_bits(of, nominal_ms))


def is_fire_of(work_id: str, of: str, nominal: str) -> bool:
    """Return whether `fire_id` has derived an id from this origin and this RFC 3339 time."""
    nominal_ms = round(datetime.datetime.fromisoformat(nominal).timestamp() * 1000)
    return work_id == make_id(id_time_ms(work_id), _id_bits(of, nominal_ms))


def _id_bits(of: str, nominal_ms: int) -> int:
    digest = hashlib.blake2b(f"{of}\0{nominal_ms}".encode(), digest_size=10, person=b"jobd-fire")
    return int.from_bytes(digest.digest(), "big")
