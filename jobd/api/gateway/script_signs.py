"""Read the scripts of work that is being saved, for the paths and addresses of its machine."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import aclosing, suppress
from functools import partial
from typing import Final

from msgspec.structs import replace

from actors.core.job.origin.modules import code_of
from actors.core.job.usual_node.part import Part
from actors.core.spec.scripts import Script, scripts_of
from actors.core.store.view import View
from actors.core.text.decoding import decoded
from actors.errors import NotFound
from actors.files.listing_pages import ListingPages
from actors.files.node_files import NodeFiles
from actors.model import keys
from actors.model.saved_place import Saver
from jobd.api.base.pacing import paced

_READ_BYTES: Final = 64 * 1024  # of each script


async def with_signs(view: View, files: NodeFiles, saver: Saver, parts: Iterable[Part]) -> Saver:
    """Return a saver with the signs in the parts' scripts. Raises NodeUnreachable, Corrupt."""
    scripts: dict[str, Script] = {}
    async for part in paced(parts):
        if not part.placement:
            scripts |= {script.key: script for script in scripts_of(part.spec, part.is_server)}
    reader, signs = _Reader(view, files), {}
    async for key, script in paced(scripts.items()):
        with suppress(NotFound):  # a plan has uploaded nothing, and a module may come later
            signs[key] = script.sign_in(await reader.text_of(script))
    return replace(saver, signs={key: sign for key, sign in signs.items() if sign})


class _Reader:
    def __init__(self, view: View, files: NodeFiles) -> None:
        self._view = view
        self._files = files
        self._listings: dict[str, ListingPages] = {}

    async def text_of(self, script: Script) -> str:
        digest = script.set
        if not digest:
            module = code_of(self._view, script.path)
            if not (digest := module.get("set", "")):
                return "\n".join([module["code"], *module.get("modules", {}).values()])
        if self._view.get(keys.file_set(digest)) is None:
            return ""
        read = partial(self._files.read, digest)
        if digest not in self._listings:
            self._listings[digest] = await ListingPages.open(digest, read)
        for entry in await self._listings[digest].select(script.path, limit=1):
            if entry.path == script.path and entry.chunks:
                async with aclosing(read(entry.chunks[:1])) as chunks:
                    return decoded((await anext(chunks))[:_READ_BYTES], "replace")
        return ""
