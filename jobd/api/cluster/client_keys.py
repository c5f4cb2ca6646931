"""Handlers for /cluster/keys: the client keys that nodes accept on encrypted cluster ports."""

from __future__ import annotations

from typing import Annotated, Final

import msgspec
from msgspec import Meta

from actors.core.text.valid_names import valid_name
from actors.model import keys
from jobd.api.base.stamp import stamp
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ChangeQuery, ReadQuery
from jobd.api.views.access_views import ClientKeyPage, ClientKeyPut, ClientKeyView

_KEY: Final = "^[0-9a-fA-F]{64}$"

ROUTES: Final = Routes()


class ClientKeyBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A client's public key, as `jobd keys new --client FILE` prints it."""

    key: Annotated[str, Meta(pattern=_KEY)]


@ROUTES.add("GET", "/cluster/keys", "admin", "List client keys", returns=ClientKeyPage)
async def list_client_keys(call: Call[ReadQuery, None]) -> Reply:
    """List the client keys that every node accepts."""
    items = []
    for place, entry in call.gateway.view.scan(keys.client_key("")):
        known = entry.record
        items.append(
            ClientKeyView(
                name=keys.last(place),
                key=known.key.hex(),
                created_at=stamp(known.created_ms),
                revision=entry.revision,
            )
        )
    return Reply(ClientKeyPage(items, None))


@ROUTES.add(
    "PUT",
    "/cluster/keys/{name}",
    "admin",
    "Create or update a client key",
    example={"key": "5f" * 32},
    returns=ClientKeyPut,
    etag=True,
    errors=("conflict",),
)
async def put_client_key(call: Call[ChangeQuery, ClientKeyBody]) -> Reply:
    """Make every node accept a client's public key."""
    name = _name(call.path("name"))
    revision = await call.gateway.cluster.put_client_key(name, bytes.fromhex(call.body.key))
    return Reply(ClientKeyPut(name, revision), revision=revision, etag=revision)


@ROUTES.add("DELETE", "/cluster/keys/{name}", "admin", "Delete a client key", status=204)
async def delete_client_key(call: Call[ChangeQuery, None]) -> Reply:
    """Revoke a client key. Its connections close within seconds."""
    name = _name(call.path("name"))
    return Reply(revision=await call.gateway.cluster.delete_client_key(name))


def _name(name: str) -> str:
    return valid_name(name, "key")
