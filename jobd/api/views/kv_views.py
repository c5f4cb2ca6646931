"""The entries of the key-value store as the API returns them."""

from __future__ import annotations

import msgspec

from jobd.api.views.page import Page


class KvItem(msgspec.Struct, frozen=True):
    """A key in a namespace. It has a `value` only if you have asked for that."""

    key: str
    revision: int
    size_bytes: int
    value: bytes | msgspec.UnsetType = msgspec.UNSET


class KvPage(Page[KvItem], frozen=True):
    """A page of keys, in sorted order."""


class Namespace(msgspec.Struct, frozen=True):
    """A namespace and the number of its keys."""

    name: str
    keys: int


class NamespacePage(Page[Namespace], frozen=True):
    """The namespaces that contain keys."""
