"""Tell job placement which file sets are only on other nodes."""

from __future__ import annotations

from dataclasses import dataclass

from actors.core.cluster.adoption import awaited_worker
from actors.core.cluster.availability import is_up
from actors.core.store.view import View
from actors.model import keys


def is_member(view: View, node: str) -> bool:
    """Return whether a node belongs to the cluster, even if it is away or awaits its adoption."""
    return bool(view.get(keys.node(node)) or awaited_worker(view, node)) or is_up(view, node)


@dataclass(frozen=True, slots=True)
class LackedSets:
    """The digests of the sets that other nodes hold and `node` doesn't, as the view shows now."""

    view: View
    node: str

    def __contains__(self, digest: object) -> bool:
        entry = self.view.get(keys.file_set(str(digest)))
        holders = entry.record.holders if entry is not None else ()
        return self.node not in holders and any(is_member(self.view, each) for each in holders)
