"""Enforce a pipeline's concurrency limit: at most `max` runs with the same key are active.

Rules of this file:
- A run takes a free slot i < `max` under `absent(runslot/<hash>/<i>)`, so two runs never take the
  same slot.
- The transaction that finishes a run releases its slot (`end.py`), so no slot leaks.
- Each pipeline has its own keys, unless its limit is `shared`.
- Within a run that holds a shared key, nested runs compete only with each other for that key.
  Otherwise they would wait forever for the run that waits for them.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

import msgspec

from actors.core.dag.carried import whole
from actors.core.dag.draft import Draft
from actors.core.dag.states import move_run
from actors.core.dag.stop import stop
from actors.core.dag.template import Ref, as_text, fill
from actors.core.job.origin.starter import runs_around
from actors.core.job.waiting.permits import key_hash
from actors.core.store.view import View
from actors.model import keys
from actors.model.json_path import MISSING, follow
from actors.model.notice import Notice
from actors.model.pipeline import PipelineSpec, RunLimit
from actors.model.run import Run, RunSlot, RunState

_SHARED: Final = "*"  # no pipeline's name begins with it


def admit(draft: Draft) -> bool:
    """Return whether the run may start now; if not, the draft says what happens to it."""
    run = draft.run
    if run.stop_ms:
        _end(draft, "cancel", "cancelled", "cancelled", run.stop_reason)
        return False
    limit, slot = draft.plan.spec.concurrency, ""
    if limit is not None:
        key = _of_inputs(draft.view, limit, run)
        hashed = key_hash(key)
        slot = _free_place(draft.view, hashed, limit.max)
        if not slot:
            _wait(draft, limit, key)
            return False
        draft.take(slot, RunSlot(key, draft.run_id))
    began = move_run(
        run, "begin", "running", now_ms=draft.now_ms, started_ms=draft.now_ms, slot=slot, reason=""
    )
    draft.put_run(began, "started")
    return True


def line_of(view: View, spec: PipelineSpec, run: Run) -> str:
    """Return the prefix of the places that a run of a limited pipeline waits for, "" without one.

    What names the line is of the run's own inputs, so that it never moves.
    """
    if spec.concurrency is None:
        return ""
    return keys.run_slots_of(key_hash(_of_inputs(view, spec.concurrency, run)))


def sharing_warning(spec: PipelineSpec, other: PipelineSpec) -> Notice | None:
    """Return a warning if two pipelines have the same key, but not the same limit."""
    ours, theirs = spec.concurrency, other.concurrency
    if ours is None or theirs is None or spec.name == other.name or ours.key != theirs.key:
        return None
    same = f"the pipeline {other.name} has the same key"
    if ours.shared and theirs.shared:
        if ours.max == theirs.max:
            return None
        return Notice("unshared_limit", f"{same}, but another max", "give both the same max")
    if ours.shared or theirs.shared or (ours.key and "${" not in ours.key):
        remedy = "set `shared: true` in both pipelines"
        return Notice("unshared_limit", f"{same}, but its runs don't count", remedy)
    return None


def _of_inputs(view: View, limit: RunLimit, run: Run) -> str:
    def resolve(ref: Ref) -> Any:
        found = follow(whole(view, run).inputs, ref.path)
        return None if found is MISSING else found

    key = as_text(fill(limit.key, resolve))
    return f"{_shared_scope(view, run, key) if limit.shared else run.pipeline} {key}"


def _shared_scope(view: View, run: Run, key: str) -> str:
    """Return the scope of a shared key: the nearest enclosing run that holds it, if any."""
    _, *enclosing = runs_around(view, run)
    for outer in enclosing:
        slot = view.get(outer.slot) if outer.slot else None
        if slot is not None and isinstance(slot.record, RunSlot):
            scope, _, held = slot.record.key.partition(" ")
            if scope.startswith(_SHARED) and held == key:
                return f"{_SHARED}{slot.record.run}"
    return _SHARED


def _free_place(view: View, hashed: str, most: int) -> str:
    places = (keys.run_slot(hashed, i) for i in range(most))
    return next((key for key in places if view.get(key) is None), "")


def _holders(view: View, hashed: str) -> Iterator[str]:
    for _, entry in view.scan(keys.run_slots_of(hashed)):
        yield entry.record.run


def _wait(draft: Draft, limit: RunLimit, key: str) -> None:
    """Do what `on_limit` says of a run that finds no room."""
    detail = f"{limit.max} other runs are already active"
    if limit.shared:
        detail += " in the pipelines that share its key"
    match limit.on_limit:
        case "cancel_new":
            _end(draft, "limit", "cancelled", "concurrency", detail)
            return
        case "fail":
            _end(draft, "limit", "failed", "concurrency", detail)
            return
        case "cancel_running":
            _stop_oldest(draft, key_hash(key))
    if draft.run.reason != "concurrency":
        draft.put_run(msgspec.structs.replace(draft.run, reason="concurrency", detail=detail))


def _stop_oldest(draft: Draft, hashed: str) -> None:
    """Ask the oldest run that goes to end, if it is older and none is on its way out."""
    older = []
    for run_id in _holders(draft.view, hashed):
        entry = draft.view.get(keys.run(run_id))
        if entry is None:
            continue
        if entry.record.stop_ms:
            return
        if run_id < draft.run_id:
            older.append(run_id)
    txn = stop(draft.view, min(older), "concurrency", draft.now_ms) if older else None
    if txn is not None:
        draft.merge(txn)


def _end(draft: Draft, cause: str, target: RunState, reason: str, detail: str) -> None:
    ended = move_run(draft.run, cause, target, now_ms=draft.now_ms, reason=reason, detail=detail)
    draft.put_run(ended, target)
