"""Request that a run stop. Any node can do so, and the run does so itself when it times out.

Rules of this file:
- The request checks `at(run)`, so the caller has seen the run that it stops. `stop_ms` is never
  cleared.
- A second request, while the steps of `finally` are running, stops those steps as well.
- A run that has not started finishes on its next advance, without running any step.
"""

from __future__ import annotations

import msgspec

from actors.core.job.work import brief
from actors.core.store.txn import Txn, at
from actors.core.store.view import View
from actors.model import keys
from actors.model.codec import encode
from actors.model.end_cause import EndCause
from actors.model.run import RUN_TERMINAL, Run

TIMEOUT = "timeout"


def asked_to_stop(run: Run, reason: str, now_ms: int, cause: EndCause = "") -> Run | None:
    """Return the run with a stop request, or None if another request would change nothing."""
    if run.state in RUN_TERMINAL or run.stop_finally:
        return None
    if run.stop_ms:
        return msgspec.structs.replace(run, stop_finally=True)
    return msgspec.structs.replace(
        run, stop_ms=now_ms, stop_reason=brief(reason) or "cancelled", stop_cause=cause
    )


def stop(
    view: View, run_id: str, reason: str, now_ms: int, *, again: bool = False, cause: EndCause = ""
) -> Txn | None:
    """Return the transaction that requests a run's stop, or None if it would change nothing.

    A second request takes effect only with `again`.
    """
    key = keys.run(run_id)
    entry = view.get(key)
    if entry is None or (entry.record.stop_ms and not again):
        return None
    asked = asked_to_stop(entry.record, reason, now_ms, cause)
    if asked is None:
        return None
    return Txn((at(key, entry.revision),), ((key, encode(asked)),), now_ms=now_ms)
