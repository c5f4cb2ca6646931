"""Find the definitions and the unfinished work that depend on a token."""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache
from typing import Final

from actors.core.security.succession import lineage
from actors.core.store.state import State
from actors.model import keys
from actors.model.app import App
from actors.model.broadcast import BROADCAST_TERMINAL
from actors.model.hook import HookRecord
from actors.model.keys import Key
from actors.model.pipeline import Pipeline
from actors.model.run import RUN_TERMINAL
from actors.model.trigger import TriggerRecord

_Definition = App | Pipeline | TriggerRecord | HookRecord
_DEFINITIONS: Final[list[Key[_Definition]]] = [keys.APPS, keys.PIPELINES, keys.TRIGGERS, keys.HOOKS]


def dependents(state: State) -> Iterator[tuple[str, str]]:
    """Yield the key of each such record with the id of each token that it names, or with ""."""
    for prefix in _DEFINITIONS:
        yield from ((key, entry.record.principal) for key, entry in state.scan(prefix))
    for deploy_key, deploy in state.scan(keys.DEPLOYS):
        if deploy.record.state == "checking":
            yield deploy_key, deploy.record.version.principal
    for key, schedule in state.scan(keys.SCHEDULES):
        yield key, schedule.record.principal
        yield from ((key, each.principal) for each in schedule.record.backfills)
    for broadcast_key, broadcast in state.scan(keys.BROADCASTS):
        if broadcast.record.state not in BROADCAST_TERMINAL:
            yield broadcast_key, broadcast.record.principal
    for run_key, run in state.newest(keys.RUNS):
        if run.record.state not in RUN_TERMINAL:
            yield from ((run_key, run.record.principal), (run_key, run.record.caller))
    yield from state.jobs.tokens()


def dependents_of(state: State, token_id: str) -> dict[str, list[str]]:
    """Return the names of a token's dependents by their kind, including those that it took over."""
    depends = cache(lambda principal: token_id in lineage(state, principal))
    found: dict[str, set[str]] = {}
    for key, principal in dependents(state):
        if principal and depends(principal):
            found.setdefault(keys.kind(key), set()).add(keys.last(key))
    return {kind: sorted(names) for kind, names in found.items()}
