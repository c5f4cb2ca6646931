"""Download a file that a spec's `files` names by URL. Every redirect is checked again.

A download that breaks continues where it stopped. It compares no tags, which differ between
mirrors: every such file has a `sha256`, and that also reveals a change during the download.
"""

from __future__ import annotations

import asyncio
import re
import time
from collections.abc import AsyncGenerator, AsyncIterator
from contextlib import asynccontextmanager
from typing import Final

import aiohttp

from actors import limits
from actors.backends.fetch.session import Allowed, ExchangeFailed, cause, exact_url, open_session
from actors.core.files.transient import TRANSIENT_STATUSES
from actors.core.security.request_target import escaped, located, request_target
from actors.core.security.url_policy import parse_url
from actors.errors import InvalidInput

_REDIRECTS: Final = (301, 302, 303, 307, 308)
_RANGE: Final = re.compile(r"bytes (\d{1,20})-\d+/(\d{0,20})")
_PAUSE_S: Final = 2.0
_RECONNECT_S: Final = 60.0  # when a router gets a new address, its connections only fall silent


async def download(allowed: Allowed, text: str) -> AsyncGenerator[bytes, None]:
    """Yield the body at a URL, exactly as the server sends it. Raises InvalidInput."""
    offset, silent_s = 0, float(limits.FILE_SILENT_S)
    progress_s = None  # until the first response, a wrong URL is more likely than an outage
    while True:
        try:
            async with _get(allowed, text, offset, silent_s) as response:
                if offset and response.status == 416:  # the file is complete, or it has shrunk
                    return
                position, size_bytes = _extent(response, offset)
                progress_s = progress_s or time.monotonic()
                if response.status == 206 or response.headers.get("Accept-Ranges") == "bytes":
                    silent_s = min(silent_s, _RECONNECT_S)
                while piece := await _next_piece(response, silent_s):
                    position += len(piece)
                    if position > offset:
                        yield piece[offset - position :]
                        offset, progress_s = position, time.monotonic()
            if offset >= size_bytes:
                return
            why = "the server sent only a part of the file"
        except ExchangeFailed as error:
            if progress_s is None:
                raise
            why = error.message
        if time.monotonic() - progress_s >= limits.FILE_SILENT_S:
            raise InvalidInput(f"the download made no progress for {limits.FILE_SILENT_S} s: {why}")
        await asyncio.sleep(_PAUSE_S)


@asynccontextmanager
async def _get(
    allowed: Allowed, text: str, offset: int, silent_s: float
) -> AsyncIterator[aiohttp.ClientResponse]:
    """Yield the response after all redirects. Errors, also of its body, become InvalidInput."""
    headers = {"User-Agent": "JobD"} | ({"Range": f"bytes={offset}-"} if offset else {})
    try:
        for _ in range(limits.DOWNLOAD_REDIRECTS + 1):
            url = parse_url(text)
            exact = exact_url(url, escaped(request_target(url.text)))
            async with open_session(url, allowed) as session:
                async with asyncio.timeout(silent_s):
                    response = await session.get(exact, headers=headers, allow_redirects=False)
                async with response:
                    if response.status in _REDIRECTS and "Location" in response.headers:
                        text = located(url.text, response.headers["Location"])
                        continue
                    yield response
                    return
    except TimeoutError:
        raise ExchangeFailed(f"the server sent nothing for {silent_s:g} s") from None
    except (aiohttp.ClientError, OSError, ValueError) as error:
        raise cause(error) from None
    raise InvalidInput(f"it was redirected more than {limits.DOWNLOAD_REDIRECTS} times")


def _extent(response: aiohttp.ClientResponse, offset: int) -> tuple[int, int]:
    """Return where a body starts in its file, and the file's size, or 0 if no range names it."""
    if response.status == 200:
        return 0, 0
    if response.status != 206:
        kind = ExchangeFailed if response.status in TRANSIENT_STATUSES else InvalidInput
        raise kind(f"the server responded with {response.status}")
    sent = _RANGE.match(response.headers.get("Content-Range", ""))
    if sent is None or int(sent[1]) > offset:
        raise InvalidInput("the server sent another range than the node requested; retry the job")
    return int(sent[1]), int(sent[2] or 0)


async def _next_piece(response: aiohttp.ClientResponse, silent_s: float) -> bytes:
    async with asyncio.timeout(silent_s):
        return await response.content.read(limits.FILE_CHUNK_BYTES)
