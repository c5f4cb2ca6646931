"""Tell the path of a reverse proxy from a stray path, such as that of a page in the admin UI."""

from __future__ import annotations

from contextlib import closing
from urllib.parse import urlsplit

from actors.errors import ActorUnavailable, NotFound, Unauthenticated
from jobd.api.base.exchange import ApiReply, ClientRequest
from jobd.api.base.failure import error_of
from jobd.transport.http_connection import HttpConnection, Warn


def api_root(url: str, token: str, ca: str, timeout_s: float, warn: Warn) -> str:
    """Return the URL without any end that JobD itself rejects. Raises ActorUnavailable.

    A shorter URL may lead to another application, so it gets no token until JobD responds there.
    """
    root, reply = url, _health(url, token, ca, timeout_s, warn)
    while _is_rejected_by_node(reply) and urlsplit(root).path:
        root = root.rpartition("/")[0]
        reply = _health(root, "", ca, timeout_s, warn)
    return root if "X-JobD-Revision" in reply.headers else url


def _is_rejected_by_node(reply: ApiReply) -> bool:
    return isinstance(error_of(reply.status, reply.body), NotFound | Unauthenticated)


def _health(url: str, token: str, ca: str, timeout_s: float, warn: Warn) -> ApiReply:
    try:
        with closing(HttpConnection(url, token, ca, timeout_s, warn)) as connection:
            return connection.ask(ClientRequest.raw("GET", "/healthz"), timeout_s)
    except ActorUnavailable as error:
        error.maybe_executed = False  # the caller's own request hasn't been sent
        raise
