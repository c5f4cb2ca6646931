"""Create the node's token in `<data>/admin.token`. In a cluster it is named after the node."""

from __future__ import annotations

import asyncio
import logging
from pathlib import Path
from typing import Final

from actors.core.cluster.node_tokens import ADMIN, admin_of
from actors.errors import JobdError, NoQuorum, OutcomeUnknown
from actors.model.scopes import SCOPES, apart_from_host
from jobd.api.base.audit import recorded
from jobd.api.gateway import RequestKey
from jobd.node.wiring.node import Node
from jobd.system.atomic_file import write_atomically

_log: Final = logging.getLogger(__name__)
_AGAIN_S: Final = 0.5


async def ensure_token(node: Node, file: Path) -> None:
    """Create the token unless its file exists. This waits for a majority."""
    own, level = node.gateway.status(), logging.INFO
    while not file.exists():
        is_single = len(node.gateway.cluster.nodes()) == 1
        name = ADMIN if is_single else admin_of(own.name)
        try:
            with recorded(node.audit, node.audit.own("create_token", "/tokens")):
                request = RequestKey("node", None, "")
                minted = await node.gateway.tokens.create(
                    name, apart_from_host(SCOPES), 0, request=request, node=own.node
                )
        except (NoQuorum, OutcomeUnknown) as error:
            # A token that was put all the same is nobody's: only its hash is there.
            _log.log(level, "the admin token will be created once there is a quorum: %s", error)
            level = logging.DEBUG  # the node's conditions report that it is still cut off
            await asyncio.sleep(_AGAIN_S)
        else:
            write_atomically(file, f"{minted.text}\n".encode(), sync=True)


async def adopt_token(node: Node, file: Path) -> None:
    """Tie a token from an earlier release to the node, or rename it once the node has peers."""
    own, text = node.gateway.status(), file.read_text(errors="replace").strip()
    while True:
        try:
            return await node.gateway.tokens.adopt(text, own.node, own.name)
        except JobdError as error:  # there is no majority yet, or the disk is full
            _log.debug("the admin token is not tied to this node yet: %s", error)
            await asyncio.sleep(_AGAIN_S)
