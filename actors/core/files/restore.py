"""File sets on a node that starts a new cluster, from a backup or after a lost quorum."""

from __future__ import annotations

from collections.abc import Container

from msgspec.structs import replace

from actors.core.cluster.adoption import awaited_worker
from actors.core.files.references import holders_of
from actors.core.store.txn import Txn
from actors.core.store.view import View
from actors.model import keys
from actors.model.codec import encode


def only_holder(view: View, node: str, marked: Container[str], now_ms: int) -> list[Txn]:
    """Return the transactions that make a restored node the holder of the sets that it has.

    The other sets keep their records, so uploading one again repairs the jobs that name it.
    Workers remain holders, so that jobs wait for their adoption.
    """

    def holders(digest: str) -> tuple[str, ...]:
        return tuple(sorted(workers_with(view, digest) + ([node] if digest in marked else [])))

    ops = tuple(
        (key, encode(replace(entry.record, holders=holders(keys.last(key)))))
        for key, entry in view.scan(keys.FILE_SETS)
    )
    return [Txn((), ops, now_ms=now_ms)] if ops else []


def workers_with(view: View, digest: str) -> list[str]:
    """Return the holders of a set that will bring it along when they are adopted."""
    return [node for node in holders_of(view, digest) if awaited_worker(view, node)]
