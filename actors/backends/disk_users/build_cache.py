"""List and delete the build cache of an engine on which JobD has built an image.

Deleting built images frees nothing while that cache has the same layers.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from pathlib import Path

from actors import limits
from actors.backends.disk_users.engine_store import EngineStore
from actors.core.disk.disk_users import BUILD_CACHE, DiskItem, UnmeasuredError
from actors.model.build import LAST_BUILD, is_built


class BuildCache:
    """Implements `DiskUser`. `images` is the job supervisor's directory with a file per image."""

    def __init__(self, store: EngineStore, images: Path) -> None:
        self._store = store
        self._images = images
        self._built_ms = 0

    def built_ms(self) -> int:
        """Return when a job last needed a build, or 0 if none ever has. This blocks."""
        marker = self._images.with_name(LAST_BUILD)
        with suppress(FileNotFoundError):
            self._built_ms = _modified_ms(marker)
        if not self._built_ms and (built_ms := self._last_image_ms()):
            self._built_ms = built_ms
            with suppress(OSError):  # the disk may be full
                marker.touch()
        return self._built_ms

    def _last_image_ms(self) -> int:
        """Earlier releases leave no marker, but only a file that goes with its image."""
        times = [0]
        for file in self._images.glob("*"):
            with suppress(FileNotFoundError):
                if is_built(file.read_text()):
                    times.append(_modified_ms(file))
        return max(times)

    async def items(self) -> list[DiskItem]:
        """List the cache. Its size includes the layers that it shares with images."""
        if not (used_ms := await asyncio.to_thread(self.built_ms)):
            return []
        try:
            async with asyncio.timeout(limits.DISK_STEP_S * 2 / 3):
                size_bytes = await asyncio.to_thread(self._store.unused_build_cache_bytes)
        except OSError as error:
            cause = str(error) or "measuring it takes too long"
            message = f"the size of the build cache is unknown: {cause}"
            raise UnmeasuredError(message, [_item(0, used_ms)]) from None
        return [_item(size_bytes, used_ms)] if size_bytes else []

    async def delete(self, item: DiskItem, wanted_bytes: int) -> None:
        """Delete all of the cache that no build is using."""
        await asyncio.to_thread(self._store.remove_build_cache)


def _item(size_bytes: int, used_ms: int) -> DiskItem:
    kind, name = BUILD_CACHE
    return DiskItem(
        kind=kind,
        name=name,
        size_bytes=size_bytes,
        used_ms=used_ms,
        is_spare=True,
        is_in_engine=True,
        is_built=True,
    )


def _modified_ms(file: Path) -> int:
    return int(file.stat().st_mtime * 1000)
