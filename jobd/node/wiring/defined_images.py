"""Keep the list of the images that definitions name up to date."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import Final

from actors.backends.reports.defined_images import DefinedImages
from actors.core.defined_images import NAMING_KINDS, images_by_definition
from actors.core.store.view import View

_LOOK_S: Final = 5.0


async def list_defined_images(view: View, listed: DefinedImages) -> None:
    """Write the list now, and whenever it changes."""
    written: set[str] | None = None
    seen: int | None = None
    while True:
        revision = view.revision
        with suppress(OSError):  # the disk is full, so the next round tries again
            is_current = seen is not None and view.changes(seen, 1, NAMING_KINDS) == []
            if not is_current and (names := await _names(view)) != written:
                await asyncio.to_thread(listed.write, names)
                written = names
            seen = revision
        await asyncio.sleep(_LOOK_S)


async def _names(view: View) -> set[str]:
    names: set[str] = set()
    for images in images_by_definition(view):
        names |= images
        await asyncio.sleep(0)  # there may be thousands
    return names
