"""Serve the static files of the admin UI.

The files contain none of the node's data, so they need no credential. Only a GET or HEAD request
that matched no route is looked up here. The guard treats a missing file like any unknown path.

All URLs of a page are relative to its `<base>`, so a proxy can serve the UI below any path.
"""

from __future__ import annotations

import asyncio
import base64
import gzip
import hashlib
import mimetypes
import re
from functools import lru_cache
from pathlib import Path
from typing import Final, NamedTuple

from aiohttp import web

from jobd.node.http.compression import choose_coding
from jobd.node.http.front import SAFE
from jobd.node.http.sandbox_page import SANDBOX_PATH, sandbox_page

_HASHED: Final = "/_next/static/"  # the names of these files change with their content
_CACHED_FILES: Final = 1_024
_INLINE_SCRIPT: Final = re.compile(rb"<script\b[^>]*>(.*?)</script>", re.DOTALL)
# The editor and the graph set styles inline.
_POLICY: Final = (
    "default-src 'none'; script-src 'self'{hashes}; style-src 'self' 'unsafe-inline'; "
    "img-src 'self' data:; font-src 'self'; connect-src 'self'; manifest-src 'self'; "
    "media-src data:; frame-src 'self'; base-uri 'self'; form-action 'none'; frame-ancestors 'none'"
)
_NOT_BUILT: Final = (
    "JobD is running, but its admin UI is not built.\n"
    "Run `jobctl ui build` on this node's machine, then reload this page.\n"
)


class _File(NamedTuple):
    plain: bytes
    gzipped: bytes
    headers: dict[str, str]


async def page_for(request: web.Request, export: Path) -> web.Response | None:
    """Return the page that is asked for, if one is; the export may be built while the node runs."""
    unrouted = isinstance(request.match_info.http_exception, web.HTTPNotFound)
    if not unrouted or request.method not in SAFE or request.path.startswith("/api/"):
        return None
    if request.path == SANDBOX_PATH:
        return sandbox_page()
    depth = request.rel_url.raw_path.count("/") - 1
    if file := await asyncio.to_thread(_read, export, request.path, depth):
        return _respond(request, file, 200)
    if request.path != "/" and "text/html" not in request.headers.get("Accept", ""):
        return None
    if file := await asyncio.to_thread(_read, export, "/404.html", depth):
        return _respond(request, file, 404)
    return web.Response(text=_NOT_BUILT, status=404)


def _respond(request: web.Request, file: _File, status: int) -> web.Response:
    forever = status == 200 and request.path.startswith(_HASHED)
    caching = "max-age=31536000, immutable" if forever else "no-cache"
    headers = file.headers | {"Cache-Control": caching}
    if status == 200 and headers["ETag"] in request.headers.get("If-None-Match", ""):
        return web.Response(status=304, headers=headers)
    if choose_coding(request.headers.get("Accept-Encoding", "")) != "gzip":
        return web.Response(body=file.plain, status=status, headers=headers)
    headers["Content-Encoding"] = "gzip"
    return web.Response(body=file.gzipped, status=status, headers=headers)


def _read(export: Path, url_path: str, depth: int) -> _File | None:
    name = url_path.strip("/") or "index.html"
    if "/." in f"/{name}":  # hidden, or outside of the export
        return None
    paths = (export / (name + ending) for ending in ("", ".html", "/index.html"))
    try:
        path = next(filter(Path.is_file, paths), None)
        if path is None:
            return None
        return _load(path, path.stat().st_ctime_ns, depth if path.suffix == ".html" else 0)
    except OSError:  # the name is too long, or the export is being replaced
        return None


@lru_cache(_CACHED_FILES)
def _load(path: Path, _changed_ns: int, depth: int) -> _File:
    """Read a file. A page that is `depth` folders below the root gets a link back to the root."""
    content = path.read_bytes()
    if path.suffix == ".html":
        content = content.replace(b"<head>", b'<head><base href="./%s">' % (b"../" * depth), 1)
    media_type = mimetypes.guess_type(path)[0] or "application/octet-stream"
    headers = {
        "Content-Type": media_type + ("; charset=utf-8" if media_type.startswith("text/") else ""),
        "ETag": f'W/"{_digest(content)}"',
        "Vary": "Accept-Encoding",
    }
    if path.suffix == ".html":
        scripts = filter(None, _INLINE_SCRIPT.findall(content))
        hashes = "".join(f" 'sha256-{_digest(script)}'" for script in scripts)
        headers["Content-Security-Policy"] = _POLICY.format(hashes=hashes)
    return _File(content, gzip.compress(content, mtime=0), headers)


def _digest(content: bytes) -> str:
    return base64.b64encode(hashlib.sha256(content).digest()).decode()
