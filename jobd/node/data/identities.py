"""Detect copied data directories: prove this node's identity, and check those of other nodes.

The rules are in `actors/core/cluster/lineage.py`. Observations of the other nodes are saved to
`peers.json` every few seconds. If that file is stale or lost, a copy may go unnoticed, but a
genuine directory is never rejected.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from typing import Final

import msgspec

from actors.core.cluster.lineage import Lineage, Seen, judge
from actors.core.consensus.group import Group
from actors.core.store.view import View
from actors.errors import Conflict, DataDirectory, InvalidInput, JobdError
from actors.model import keys
from jobd.node.data.data_directory import REPLACE_NODE, NodeDirectory
from jobd.system.atomic_file import write_atomically

_log: Final = logging.getLogger(__name__)
_SAVE_EVERY_S: Final = 2.0
_COPIES: Final = {
    "another copy": "the cluster has continued with another copy of it",
    "older copy": "it lacks writes that the node had made",
}


class Identities:
    """One per node. `fail` ends the node; it is called when its own directory is a copy."""

    def __init__(
        self, directory: NodeDirectory, view: View, group: Group, fail: Callable[[JobdError], None]
    ) -> None:
        self._directory = directory
        self._view = view
        self._group = group
        self._fail = fail
        self._file = directory.path / "peers.json"
        self._saved = self._load()
        self._seen = dict(self._saved)
        self._told = group.logged
        self._closing = asyncio.Event()

    # -- this node

    def proof(self, *, is_linked: bool) -> bytes:
        """Return what this node's hello says about its directory.

        While no node is linked, the length of the log stays as it was when the last link ended. A
        node that was rolled back can then not outgrow what the others remember.
        """
        if is_linked:
            self.note_logged()
        return msgspec.msgpack.encode(Lineage(self._directory.starts, self._told))

    def note_logged(self) -> None:
        """Note how much of the log another node may have heard of."""
        self._told = self._group.logged

    def refused_by(self, node: str, error: JobdError) -> None:
        """Stop permanently if a voter finds this directory to be a copy while the node starts.

        Otherwise the copy could vote together with a voter that was away and knows no better. A
        node that has opened its session was accepted by a majority, and no peer can end it.
        """
        directory = self._directory
        session = self._view.get(keys.session(directory.node_id))
        has_opened = session and session.record.incarnation >= directory.starts[-1].incarnation
        if isinstance(error, DataDirectory) and node in self._group.epoch.nodes and not has_opened:
            reason = f"node {self._name(node)} rejected this node: {error.message}"
            try:
                directory.retire(reason)
            except DataDirectory as failure:
                _log.warning("%s", failure)
            self._fail(DataDirectory(reason, remedy=REPLACE_NODE))

    # -- the other nodes

    def check(self, node: str, proof: bytes, *, is_linked: bool) -> None:
        """Accept a process of another node, and remember it.

        A node of version 0.1.0 has no proof, and is accepted. Raises DataDirectory for a copy,
        Conflict for a process that may be accepted later, and InvalidInput.
        """
        if not proof:
            return
        lineage, seen = _decode(proof), self._latest(node)
        start, name = lineage.starts[-1], self._name(node)
        if seen is None:
            self._seen[node] = Seen(start, 0)
            return
        if is_linked and seen.start == start:
            return
        verdict = judge(seen, lineage)
        if verdict == "went back":
            raise Conflict(f"the log of node {name} has become shorter: was the node rolled back?")
        if verdict != "continues":
            raise DataDirectory(f"the data directory of node {name} is a copy: {_COPIES[verdict]}")
        if is_linked:
            raise Conflict(
                f"another process of node {name} is still connected: was its data directory copied?"
            )
        self._seen[node] = Seen(start, seen.logged)

    def _latest(self, node: str) -> Seen | None:
        seen = self._seen.get(node)
        return seen and Seen(seen.start, max(seen.logged, self._group.logged_by(node)))

    def _name(self, node: str) -> str:
        entry = self._view.get(keys.node(node))
        return entry.record.name if entry is not None else node

    # -- the file

    def _load(self) -> dict[str, Seen]:
        try:
            return msgspec.json.decode(self._file.read_bytes(), type=dict[str, Seen])
        except FileNotFoundError:
            return {}
        except (OSError, msgspec.DecodeError) as error:
            _log.warning("%s can't be read, and will be written again: %s", self._file, error)
            return {}

    async def keep_saved(self) -> None:
        """Write what was seen whenever it has changed, and a last time after `close`."""
        closing = asyncio.ensure_future(self._closing.wait())
        has_failed = is_last = False
        while not is_last:
            is_last = bool((await asyncio.wait([closing], timeout=_SAVE_EVERY_S))[0])
            seen = self._of_members()
            if seen == self._saved:
                continue
            try:
                content = msgspec.json.encode(seen)
                await asyncio.to_thread(write_atomically, self._file, content, sync=True)
            except DataDirectory as error:
                if not has_failed:
                    _log.warning("%s", error)
                has_failed = True
            else:
                self._saved, has_failed = seen, False

    def _of_members(self) -> dict[str, Seen]:
        """Return what was seen of the nodes that have not been removed from the cluster."""
        voters = self._group.epoch.nodes
        members = [node for node in self._seen if node in voters or self._view.get(keys.node(node))]
        return {node: seen for node in members if (seen := self._latest(node))}

    def close(self) -> None:
        """Have `keep_saved` return."""
        self._closing.set()


def _decode(proof: bytes) -> Lineage:
    try:
        lineage = msgspec.msgpack.decode(proof, type=Lineage)
    except (msgspec.DecodeError, RecursionError) as error:
        raise InvalidInput(f"the other node's proof of identity is invalid: {error}") from None
    if not lineage.starts:
        raise InvalidInput("the other node's proof of identity is invalid: it is empty")
    return lineage
