"""Start runs for narrow tokens, and find the pipelines that their grants reach.

Rules of this file:
- A run of a narrow token acts as the token that defined the pipeline. The narrow token is its
  `caller`, and also the caller of its sub-runs.
- A token has `RUNS_PER_NARROW_TOKEN` seats, each of which names the run that took it last. A new
  run takes a seat whose run has finished, and checks the seat's revision. The limit therefore holds
  across nodes, and a finishing run has nothing to release.
- Revoking a token deletes its seats. The run controller deletes those of expired tokens.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import islice
from typing import Any
from zlib import crc32

from msgspec.structs import replace

from actors import limits
from actors.core.dag.definition import plan_of
from actors.core.dag.trigger import NotBegun, is_open, trigger
from actors.core.store.txn import Txn, absent, at
from actors.core.store.view import View
from actors.model import keys
from actors.model.cause import Cause
from actors.model.codec import encode
from actors.model.job import TERMINAL
from actors.model.keys import Key
from actors.model.pipeline import PipelineSpec


def trigger_for(
    view: View,
    name: str,
    *,
    caller: str,
    run_id: str,
    inputs: Any,
    now_ms: int,
    cause: Cause,
    trace: str,
    no_cache: bool = False,
) -> Txn | NotBegun:
    """Return the transaction that starts a run for a narrow token."""
    pipeline = view.get(keys.pipeline(name))
    begun = trigger(
        view,
        name,
        run_id=run_id,
        inputs=inputs,
        now_ms=now_ms,
        cause=cause,
        principal=pipeline.record.principal if pipeline is not None else "",
        caller=caller,
        trace=trace,
        no_cache=no_cache,
    )
    if isinstance(begun, NotBegun):
        return begun
    return seated(view, begun, caller, run_id)


def seated(view: View, begun: Txn, caller: str, run_id: str) -> Txn | NotBegun:
    """Add a seat to the transaction that starts a run of a pipeline or of a saved job."""
    seats = [(key, view.get(key)) for key in seats_of(caller)]
    free = [(key, held) for key, held in seats if held is None or not _is_open(view, held.record)]
    if not free:
        return NotBegun(
            "busy", f"this token already has {len(seats)} unfinished runs (RUNS_PER_NARROW_TOKEN)"
        )
    key, held = free[crc32(run_id.encode()) % len(free)]  # simultaneous requests rarely conflict
    check = absent(key) if held is None else at(key, held.revision)
    return replace(begun, checks=(*begun.checks, check), ops=(*begun.ops, (key, encode(run_id))))


def _is_open(view: View, work_id: str) -> bool:
    if job := view.get(keys.job(work_id)):
        return job.record.state not in TERMINAL
    return is_open(view, work_id)


def seats_of(token_id: str) -> list[Key[str]]:
    """Return the keys of all of a token's seats, whether or not they have been used."""
    return [keys.seat(token_id, i) for i in range(limits.RUNS_PER_NARROW_TOKEN)]


def free_expired_seats(view: View, now_ms: int) -> Txn | None:
    """Return a transaction that deletes seats of expired tokens, as many as fit into it."""
    ops = tuple((key, None) for key in islice(_expired_seats(view, now_ms), limits.TXN_OPS))
    return Txn((), ops, now_ms=now_ms) if ops else None


def _expired_seats(view: View, now_ms: int) -> Iterator[str]:
    after = ""
    while first := next(iter(view.scan(keys.SEATS, after)), None):
        token_id = first[0].split("/")[1]
        token, prefix = view.get(keys.token(token_id)), f"{keys.SEATS}{token_id}/"
        if token is None or token.record.has_expired(now_ms):
            yield from (key for key, _ in view.scan(prefix))
        after = f"{prefix}~"  # skips the token's other seats


def reached_from(view: View, names: Iterable[str]) -> dict[str, PipelineSpec | None]:
    """Return some pipelines and all that their steps run, with None for those that don't exist."""
    found: dict[str, PipelineSpec | None] = {}
    ahead = list(names)
    for name in ahead:
        if name not in found:
            entry = view.get(keys.pipeline(name))
            plan = plan_of(view, entry.record.definition) if entry is not None else None
            found[name] = plan.spec if plan is not None else None
            ahead += children_of(plan.spec) if plan is not None else ()
    return found


def children_of(spec: PipelineSpec) -> list[str]:
    """Return the names of the pipelines that a pipeline's steps run."""
    return [step.pipeline for step in spec.steps if step.pipeline]
