"""Find the definitions that name an object, without stalling a node that has thousands of them."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator

from actors.core.health.references import means, references_of
from actors.core.health.subjects import DEFINED_KINDS
from actors.core.job.apps.deployed import code_of, stored_spec
from actors.core.store.view import View
from actors.model import keys
from actors.model.app import App


async def referrers_of(view: View, wanted: str) -> list[str]:
    """Return the keys of the definitions that name the object with the key `wanted`."""
    found: list[str] = []
    for kind in DEFINED_KINDS:
        for key, _ in list(view.scan(f"{kind}/")):  # the view may change while others run
            if any(means(view, reference, wanted) for reference in references_of(view, key)):
                found.append(key)
            await asyncio.sleep(0)
    return found


def apps_with_dataset(view: View, name: str) -> list[str]:
    """Return the keys of the apps that have a function with a dataset."""
    return [key for key, app in view.scan(keys.APPS) if name in _datasets_of(view, app.record)]


def _datasets_of(view: View, app: App) -> Iterator[str]:
    for name, function in code_of(view, app).functions.items():
        for base in (function.base, *function.queues.values()):
            yield from (use.dataset for use in stored_spec(view, app, name, base).datasets)
