"""Hand this node's release out to the machines that have been invited."""

from __future__ import annotations

import asyncio
import hmac
from collections.abc import AsyncGenerator, Callable
from pathlib import Path
from typing import Final

from actors.core.security import authority, invites
from actors.core.security.invite_text import NodeInvite, PersonInvite
from actors.core.store.view import View
from actors.errors import NotFound, Unavailable
from jobd.api.views.node_views import NodeView
from jobd.release.installed import Release
from jobd.release.line import join_line, login_line

_PIECE_BYTES: Final = 128 * 1024


class Handout:
    """Writes the lines that install this node's release, and reads the archive for them."""

    def __init__(
        self,
        state: View,
        now_ms: Callable[[], int],
        node: Callable[[], NodeView],
        release: Release | None,
    ) -> None:
        self._state = state
        self._now_ms = now_ms
        self._node = node
        self._release = release

    def line(self, invite: PersonInvite | NodeInvite) -> str | None:
        """Return an invite's line, or None if this node has no archive or no public listener."""
        release, node = self._release, self._node()
        if release is None or "public" not in node.addresses:
            return None
        addresses = authority.public_addresses_by_node(self._state).get(node.id)
        if not addresses:
            return None
        line = join_line if isinstance(invite, NodeInvite) else login_line
        return line(release, addresses[0], invite.text())

    def find(self, digest: str) -> Release:
        """Return the release with this digest. Raises the same NotFound for every reason."""
        release = self._release
        if (
            release is None
            or not invites.has_unused(self._state, self._now_ms())
            or not hmac.compare_digest(digest.encode(errors="replace"), release.digest.encode())
        ):
            raise NotFound(
                "this node hands out no release with this digest",
                remedy="Ask an administrator for a new line, which `jobctl invite` prints.",
            )
        return release


async def pieces_of(release: Release) -> AsyncGenerator[bytes, None]:
    """Yield the bytes of a release's archive. Raises Unavailable."""
    for offset in range(0, release.size, _PIECE_BYTES):
        yield await asyncio.to_thread(_read, release.archive, offset)


def _read(archive: Path, offset: int) -> bytes:
    try:
        with archive.open("rb") as file:
            file.seek(offset)
            return file.read(_PIECE_BYTES)
    except OSError as error:
        raise Unavailable(
            f"this node can't read the archive of its release: {error.strerror}",
            remedy="Run the installer on the node again.",
        ) from None
