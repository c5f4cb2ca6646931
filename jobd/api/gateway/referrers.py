"""Find the definitions that name an object, without stalling a node that has thousands of them."""

from __future__ import annotations

import asyncio

from actors.core.health.references import means, references_of
from actors.core.health.subjects import DEFINED_KINDS
from actors.core.store.view import View


async def referrers_of(view: View, wanted: str) -> list[str]:
    """Return the keys of the definitions that name the object with the key `wanted`."""
    found: list[str] = []
    for kind in DEFINED_KINDS:
        for key, _ in list(view.scan(f"{kind}/")):  # the view may change while others run
            if any(means(view, reference, wanted) for reference in references_of(view, key)):
                found.append(key)
            await asyncio.sleep(0)
    return found
