"""Handlers for /secrets: set, list and delete secrets. Their values are never returned."""

from __future__ import annotations

from typing import Final

from actors.core.security.sealing import exposed_generations
from actors.core.store.view import Entry
from actors.core.text.valid_names import valid_name
from actors.errors import InvalidInput
from actors.model import keys
from actors.model.secret import Secret
from jobd.api.base.stamp import stamp
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.cursor import page_of
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ChangeQuery, ListQuery
from jobd.api.views.access_views import SecretPage, SecretPut, SecretView

BYTES: Final = "application/octet-stream"

ROUTES: Final = Routes()


class SecretQuery(ChangeQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """With `alert_url`, the value is refused if an alert could never send a message to it."""

    alert_url: bool = False


@ROUTES.add("GET", "/secrets", "admin", "List secrets", returns=SecretPage)
async def list_secrets(call: Call[ListQuery, None]) -> Reply:
    """List the names of all secrets. Their values are never returned."""
    exposed = exposed_generations(call.gateway.view, call.gateway.status().node)

    def shown(name: str, entry: Entry[Secret]) -> SecretView:
        secret = entry.record
        return SecretView(
            name=name,
            revision=entry.revision,
            updated_at=stamp(secret.updated_ms),
            exposed=secret.generation in exposed,
        )

    return Reply(SecretPage(*page_of(call, keys.secret(""), shown)))


@ROUTES.add(
    "PUT",
    "/secrets/{name}",
    "admin",
    "Create or update a secret",
    accepts=(BYTES,),
    returns=SecretPut,
    confidential=True,
    etag=True,
    conditional=True,
)
async def put_secret(call: Call[SecretQuery, bytes]) -> Reply:
    """Create or update a secret. The request body is the secret's value.

    Supports `If-Match` and `If-None-Match: *`.
    """
    name = _name(call.path("name"))
    if call.query.alert_url:
        await _check_alert_url(call)
    revision = await call.gateway.secrets.put(
        name, call.body, if_match=call.if_match, if_none_match=call.if_none_match
    )
    return Reply(SecretPut(name, revision), revision=revision, etag=revision)


@ROUTES.add("DELETE", "/secrets/{name}", "admin", "Delete a secret", status=204, conditional=True)
async def delete_secret(call: Call[ChangeQuery, None]) -> Reply:
    """Delete a secret. Supports `If-Match`."""
    name = _name(call.path("name"))
    return Reply(revision=await call.gateway.secrets.delete(name, if_match=call.if_match))


async def _check_alert_url(call: Call[SecretQuery, bytes]) -> None:
    if problem := await call.gateway.check_alert_url(call.body.decode(errors="replace")):
        raise InvalidInput(problem, remedy="Nothing was saved. Correct the URL, and try again.")


def _name(name: str) -> str:
    return valid_name(name, "secret")
