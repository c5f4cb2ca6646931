"""The handler for /install: the archive with which an invited machine installs JobD."""

from __future__ import annotations

from typing import Final

from jobd.api.gateway.handout import pieces_of
from jobd.api.routing.call import Call, Pieces
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import NoQuery

_BYTES: Final = "application/octet-stream"

INSTALL_ROUTES: Final = Routes()


@INSTALL_ROUTES.add(
    "GET",
    "/install/{digest}",
    "public",
    "Download this node's release",
    returns=bytes,
    produces=_BYTES,
)
async def get_installer(call: Call[NoQuery, None]) -> Pieces:
    """Download the release that this node runs, as an archive that installs itself.

    The line that `jobctl invite` prints sends this request. `digest` is the archive's SHA-256. The
    node responds only while the cluster has an unused invite, and never if pip installed the node.
    """
    release = call.gateway.handout.find(call.path("digest"))
    return Pieces(pieces_of(release), _BYTES, release.size, f"jobd-{release.version}.zip")
