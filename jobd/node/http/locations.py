"""Keep `Location` headers below the path at which a reverse proxy serves the node."""

from __future__ import annotations

import re
from typing import Final

from aiohttp import web

_PATH: Final = re.compile(r"(/[\w.~%-]+)+", re.ASCII)  # `//host` would be another site


def forwarded_prefix(request: web.Request) -> str:
    """Return the path that a proxy says it has removed. It affects only the sender's response."""
    prefix = request.headers.get("X-Forwarded-Prefix", "").rstrip("/")
    return prefix if _PATH.fullmatch(prefix) else ""


def location_in_server(request: web.Request, root: str, path: str) -> str:
    """Return a reference to a path of the server at `root`, even behind an unannounced prefix."""
    if prefix := forwarded_prefix(request):
        return prefix + root + path
    depth = request.rel_url.raw_path.removeprefix(root).count("/") - 1
    return ("../" * depth or "./") + path[1:]
