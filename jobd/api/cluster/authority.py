"""Handlers for /cluster/ca: the certificate authority that signs the nodes' TLS certificates."""

from __future__ import annotations

import ssl
from typing import Annotated, Final

import msgspec

from actors.core.security.authority import find_authority
from actors.core.store.view import View
from actors.model.certificate import Recovery
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ChangeQuery, NoQuery
from jobd.api.views.access_views import AuthorityView

_PublicKey = Annotated[str, msgspec.Meta(pattern="^[0-9a-f]{64}$")]

ROUTES: Final = Routes()


class RecoveryKeyRequest(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The public X25519 and Ed25519 keys in hexadecimal, and whether they may replace others."""

    seal_key: _PublicKey
    verify_key: _PublicKey
    replace: bool = False


@ROUTES.add(
    "GET",
    "/cluster/ca",
    "public",
    "Get the cluster's certificate authority",
    returns=AuthorityView,
    errors=("not_found",),
)
async def get_ca(call: Call[NoQuery, None]) -> Reply:
    """Return the certificate of the cluster's CA. Every TLS handshake reveals it too."""
    return Reply(_shown(call.gateway.view))


@ROUTES.add(
    "POST",
    "/cluster/ca/replace",
    "admin",
    "Replace the cluster's certificate authority",
    returns=AuthorityView,
    errors=("not_found",),
)
async def replace_ca(call: Call[ChangeQuery, None]) -> Reply:
    """Replace the cluster's CA, for example after a voter was stolen.

    The nodes get new certificates, and all unused invites and join tokens are withdrawn. Everybody
    who has logged in needs a new invite.
    """
    revision = await call.gateway.access.replace_authority()
    return Reply(_shown(call.gateway.view), revision=revision)


@ROUTES.add(
    "PUT",
    "/cluster/ca/recovery",
    "admin",
    "Set the cluster's recovery key",
    example={"seal_key": "5c" * 32, "verify_key": "a7" * 32},
    status=204,
    errors=("not_found",),
)
async def put_recovery_key(call: Call[ChangeQuery, RecoveryKeyRequest]) -> Reply:
    """Store the public parts of a recovery key, for which the voters then encrypt their keys."""
    from jobd.tls.recovery_key import check_seal_key  # it loads the cryptography

    body = call.body
    key = Recovery(bytes.fromhex(body.seal_key), bytes.fromhex(body.verify_key))
    check_seal_key(key.seal_key)
    return Reply(revision=await call.gateway.access.set_recovery_key(key, replaces=body.replace))


def _shown(view: View) -> AuthorityView:
    authority = find_authority(view).record
    pem = ssl.DER_cert_to_PEM_cert(authority.certificate)
    return AuthorityView(pem, authority.fingerprint.hex())
