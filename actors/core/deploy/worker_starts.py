"""Count the workers that the functions of a deployed app start."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from actors.core.job.work import put
from actors.core.python.app_name import APP
from actors.core.store.txn import Txn, as_read, exists
from actors.core.store.view import View
from actors.model import keys
from actors.model.spec import JobSpec
from actors.model.worker_starts import Starts, WorkerStarts

# Together, these bounds keep the record within the size of a value.
_FUNCTIONS: Final = 50
_REASON_BYTES: Final = 300


def app_and_function(spec: JobSpec) -> tuple[str, str]:
    """Return the names for a call, whether it came by name or with its code."""
    if spec.app_call is not None:
        return spec.app_call.app, spec.app_call.function
    return spec.labels.get(APP, ""), spec.backend["function"]


def starts_of(view: View, app: str) -> tuple[Starts, ...]:
    """Return the stored counts of an app."""
    entry = view.get(keys.worker_starts(app))
    return entry.record.functions if entry is not None else ()


def added_up(counts: Iterable[Starts]) -> tuple[Starts, ...]:
    """Return one count for each of the latest functions. `counts` has the oldest first."""
    totals: dict[str, Starts] = {}
    for new in counts:
        old = totals.pop(new.function, Starts(new.function))
        reason = new.reason.encode()[:_REASON_BYTES].decode(errors="ignore")
        totals[new.function] = Starts(new.function, old.count + new.count, reason or old.reason)
    return tuple(totals.values())[-_FUNCTIONS:]


def count_starts(view: View, app: str, new: Iterable[Starts], now_ms: int) -> Txn | None:
    """Return the transaction that adds to an app's counts, or None if it can't have any."""
    if view.get(keys.app(app)) is None:
        return None
    key = keys.worker_starts(app)
    record = WorkerStarts(added_up((*starts_of(view, app), *new)))
    return Txn((as_read(view, key), exists(keys.app(app))), (put(key, record),), now_ms=now_ms)


def forget_starts(view: View, app: str) -> Txn:
    """Return the part of a transaction that deletes an app's counts."""
    key = keys.worker_starts(app)
    return Txn((as_read(view, key),), ((key, None),) if view.get(key) is not None else ())
