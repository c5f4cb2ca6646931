"""Planted bugs of pipelines: each takes one duty away from the product, and a scenario sees it."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any, Final
from unittest import mock

from actors.controllers.runs import RunHome
from actors.core.dag.draft import Draft
from actors.core.store.txn import ABSENT
from actors.model import keys


def _rest_on_the_view(draft: Draft, name: str, index: int | None = None) -> None:
    key = keys.step(draft.run_id, name, index)
    entry = draft.view.get(key)
    draft._checks[key, entry.revision if entry is not None else ABSENT] = None


def _has_ended_once_stopped(real: Callable[..., bool]) -> Callable[..., bool]:
    def has_ended(draft: Draft, name: str) -> bool:
        return real(draft, name) or (name in draft.steps and draft.run.stop_ms > 0)

    return has_ended


# name → whose method it replaces, and by what
BUGS: Final[dict[str, tuple[type, str, Any]]] = {
    # what a home has not heard of yet is started again
    "standing_trusted": (Draft, "rest_on", _rest_on_the_view),
    # a stopped run ends while its jobs go on, and their retries with them
    "retry_outlives_run": (Draft, "has_ended", _has_ended_once_stopped(Draft.has_ended)),
    # a run is not told that its jobs have ended
    "ends_untold": (RunHome, "_update_job", lambda home, key: None),
}


@contextmanager
def planted(name: str) -> Iterator[None]:
    """Have the product with a bug."""
    owner, method, instead = BUGS[name]
    with mock.patch.object(owner, method, instead):
        yield
