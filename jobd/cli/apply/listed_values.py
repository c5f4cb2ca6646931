"""Read a namespace of the key-value store with its values, instead of a request for each key."""

from __future__ import annotations

from base64 import b64decode

from actors import limits
from actors.errors import InvalidInput, NotFound
from jobd.cli.base.client import Client
from jobd.client.endpoints import Ops
from jobd.client.flow import all_items
from jobd.client.operation import body_of


class ListedValues:
    """The keys and values of a namespace, as they were at its listing. Raises Forbidden."""

    def __init__(self, client: Client, namespace: str) -> None:
        self._client, self._namespace = client, namespace
        listing = Ops.list_values(namespace, limit=limits.LIST_ITEMS)
        try:
            items = client.run(all_items(listing.with_query(values=True)))
        except InvalidInput:  # the node awaits its upgrade
            items = client.run(all_items(listing))
        self.encoded: dict[str, str | None] = {item["key"]: item.get("value") for item in items}

    def get(self, key: str) -> bytes:
        """Return a value. Raises NotFound."""
        if key not in self.encoded:
            raise NotFound(f"there is no key {key!r} in the namespace {self._namespace}")
        if (encoded := self.encoded[key]) is not None:
            return b64decode(encoded)
        return bytes(self._client.call(Ops.get_value(self._namespace, key).reading(body_of)))
