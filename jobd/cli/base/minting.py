"""Create a credential whose secret the node returns only once."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from jobd.cli.base.client import Client
from jobd.client.endpoints import Endpoint

if TYPE_CHECKING:
    from jobd.client.json_views import MintedJson


def mint_token(
    client: Client, create: Endpoint[MintedJson], revoke: Endpoint[None], body: dict[str, Any]
) -> MintedJson:
    """Create a token. If the response is lost, its replay lacks the secret, so start again."""
    while (made := client.call(create(body=body)))["token"] is None:
        client.call(revoke(made["id"]))
    return made
