"""Find entries of a stored set by a binary search over its pages, without reading all of them."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Callable, Sequence
from itertools import compress
from typing import Final, Self

from actors import limits
from actors.core.files.listing import FileEntry, append_rows, read_page, read_root

ReadChunks = Callable[[Sequence[str]], AsyncGenerator[bytes, None]]
_AFTER_SLASH: Final = chr(ord("/") + 1)


class ListingPages:
    """The listing of one set, for one request. Its methods raise the errors of `read`.

    The set must come from `build_listing`, as artifacts do, so that no page is empty.
    """

    def __init__(self, pages: list[str], read: ReadChunks) -> None:
        self._pages = pages
        self._read = read
        self._rows: dict[int, list[FileEntry]] = {}

    @classmethod
    async def open(cls, digest: str, read: ReadChunks) -> Self:
        """Read the root of a set."""
        (root,) = [data async for data in read([digest])]
        return cls([page for page, _ in read_root(digest, root).pages], read)

    async def select(
        self, path: str, after: str = "", limit: int = limits.FILE_SET_ENTRIES
    ) -> list[FileEntry]:
        """Return the first entries at or below `path` whose paths sort after `after`."""
        least = f"{after}\0"
        if not path:
            return await self._between(least, None, limit)
        # Other names, such as `a.txt`, sort between the folder `a` and its contents.
        found = await self._between(path, f"{path}\0", 1) if path > after else []
        if len(found) < limit and (not found or found[0].kind == "directory"):
            low, high = max(f"{path}/", least), path + _AFTER_SLASH
            found += await self._between(low, high, limit - len(found))
        return found

    async def _between(self, low: str, high: str | None, limit: int) -> list[FileEntry]:
        entries: list[FileEntry] = []
        first = await self._first_page(low)
        for number in range(first, len(self._pages)):
            rows = await self._page(number, ahead=number - first)
            is_wanted = (low <= row.path and (high is None or row.path < high) for row in rows)
            append_rows(entries, compress(rows, is_wanted))
            # The last entry may continue on the next page.
            if len(entries) > limit or (high is not None and rows[-1].path >= high):
                break
        return entries[:limit]

    async def _first_page(self, path: str) -> int:
        """Return the number of the first page that reaches a path."""
        low, high = 0, len(self._pages)
        while low < high:
            middle = (low + high) // 2
            if (await self._page(middle))[-1].path < path:
                low = middle + 1
            else:
                high = middle
        return low

    async def _page(self, number: int, ahead: int = 0) -> list[FileEntry]:
        """Return the rows of a page. Reading `ahead` saves round trips to another node."""
        if number not in self._rows:
            pages = [data async for data in self._read(self._pages[number : number + 1 + ahead])]
            self._rows.update(
                enumerate(await asyncio.to_thread(list, map(read_page, pages)), number)
            )
        return self._rows[number]
