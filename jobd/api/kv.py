"""Handlers for /kv, the users' key-value store. A value's revision is its ETag."""

from __future__ import annotations

import re
from typing import Final

from msgspec import UNSET

from actors import limits
from actors.core.store.view import Entry
from actors.core.text.valid_names import valid_name
from actors.errors import InvalidInput, NotFound, TooLarge
from actors.model import keys
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.cursor import make_cursor, page_of, read_cursor
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ChangeQuery, ListQuery, ReadQuery
from jobd.api.routing.route import JSON
from jobd.api.views.kv_views import KvItem, KvPage, Namespace, NamespacePage

BYTES: Final = "application/octet-stream"
KEY_RE: Final = re.compile(r"[!-~]{1,256}")
_LISTED_BYTES: Final = 8 * 1024
_ABOVE_KEYS: Final = "\x7f"
VALUE_BYTES: Final = limits.VALUE_BYTES - 16  # the store's own head of a value comes on top

ROUTES: Final = Routes()


class KvListQuery(ListQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """Keys that begin with `prefix`. With `values`, each comes with its value, up to 8 KiB."""

    prefix: str = ""
    values: bool = False


@ROUTES.add("GET", "/kv", "read", "List namespaces", returns=NamespacePage)
async def list_namespaces(call: Call[ListQuery, None]) -> Reply:
    """List the namespaces of the key-value store."""
    view, name = call.gateway.view, read_cursor(call.query)
    items: list[Namespace] = []
    while first := next(view.scan("kv/", name and keys.kv(name, _ABOVE_KEYS)), None):
        if len(items) == call.query.limit:
            return Reply(NamespacePage(items, make_cursor(name, call.query)))
        name = first[0].split("/")[1]
        items.append(Namespace(name, view.count(keys.kv(name, ""))))
    return Reply(NamespacePage(items, None))


@ROUTES.add("GET", "/kv/{namespace}", "read", "List the keys of a namespace", returns=KvPage)
async def list_values(call: Call[KvListQuery, None]) -> Reply:
    """List the keys in a namespace."""
    namespace, _ = _place(call.path("namespace"), "-")

    def shown(key: str, entry: Entry[bytes]) -> KvItem:
        is_shown = call.query.values and len(entry.record) <= _LISTED_BYTES
        return KvItem(key, entry.revision, len(entry.record), entry.record if is_shown else UNSET)

    page = page_of(call, keys.kv(namespace, call.query.prefix), shown, root=keys.kv(namespace, ""))
    return Reply(KvPage(*page))


@ROUTES.add(
    "GET",
    "/kv/{namespace}/{key:.+}",
    "read",
    "Get a value",
    returns=bytes,
    produces=BYTES,
    etag=True,
)
async def get_value(call: Call[ReadQuery, None]) -> Reply:
    """Return a value exactly as it is stored."""
    namespace, key = _place(call.path("namespace"), call.path("key"))
    entry = call.gateway.view.get(keys.kv(namespace, key))
    if entry is None:
        raise NotFound(f"there is no key {key!r} in the namespace {namespace}")
    return Reply(entry.record, etag=entry.revision)


@ROUTES.add(
    "PUT",
    "/kv/{namespace}/{key:.+}",
    "write",
    "Create or update a value",
    accepts=(BYTES, JSON),
    returns=KvItem,
    etag=True,
    conditional=True,
)
async def put_value(call: Call[ChangeQuery, bytes]) -> Reply:
    """Create or update a value. Supports `If-Match` and `If-None-Match: *`."""
    namespace, key = _place(call.path("namespace"), call.path("key"))
    if len(call.body) > VALUE_BYTES:
        raise TooLarge(
            f"a value can be at most {VALUE_BYTES} bytes, which are stored as {limits.VALUE_BYTES} "
            "(VALUE_BYTES)",
            remedy="Split the value over several keys, or keep it in a file.",
        )
    revision = await call.gateway.kv.put(
        namespace, key, call.body, if_match=call.if_match, if_none_match=call.if_none_match
    )
    return Reply(KvItem(key, revision, len(call.body)), revision=revision, etag=revision)


@ROUTES.add(
    "DELETE", "/kv/{namespace}/{key:.+}", "write", "Delete a value", status=204, conditional=True
)
async def delete_value(call: Call[ChangeQuery, None]) -> Reply:
    """Delete a value. Supports `If-Match`."""
    namespace, key = _place(call.path("namespace"), call.path("key"))
    revision = await call.gateway.kv.delete(namespace, key, if_match=call.if_match)
    return Reply(revision=revision)


def _place(namespace: str, key: str) -> tuple[str, str]:
    valid_name(namespace, "namespace")
    if not KEY_RE.fullmatch(key):
        raise InvalidInput("a key must be 1 to 256 visible ASCII characters")
    return namespace, key
