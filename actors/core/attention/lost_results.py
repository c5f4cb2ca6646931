"""List the costly and the promised results that JobD has deleted unasked, or may soon."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator

from actors.core.attention.item import Item
from actors.core.cluster.node_names import name_of
from actors.core.cluster.peers import Peers
from actors.core.health.losses import loss_of, remedy_for
from actors.core.job.keeping import why_deleted
from actors.core.store.view import View
from actors.model import keys
from actors.model.keeping import Deletion


class LostResults:
    """Collects the deletions since a time. Each job name gets one item, for its latest loss."""

    def __init__(self, view: View, from_ms: int) -> None:
        self._view = view
        self._from_ms = from_ms
        self._by_name: dict[str, list[Item]] = defaultdict(list)

    def add(self, key: str, deletion: Deletion) -> None:
        """Note a recorded deletion, if it is a loss."""
        if deletion.at_ms <= self._from_ms or not (loss := loss_of(key, deletion)):
            return
        job_id = loss.job_id
        job = self._view.get(keys.job(job_id))
        name = job_id if job is None else job.record.name
        problem = f"lost its {deletion.kind}{' early' if deletion.was_promised else ''}"
        why = why_deleted(self._view, job_id, deletion.kind)
        detail = f"{why}; {remedy_for(self._view, deletion)}"
        item = Item(keys.job(job_id), name, problem, detail, deletion.at_ms, "warning")
        self._by_name[name].append(item)

    def items(self) -> Iterator[Item]:
        """Yield the items."""
        for losses in self._by_name.values():
            latest = max(losses, key=lambda loss: loss.since_ms)
            if len(losses) > 1:
                detail = f"{latest.detail}; jobs of this name have lost {len(losses)} results"
                latest = latest._replace(detail=detail)
            yield latest


def bulky_results(view: View, peers: Peers, own: str) -> Iterator[Item]:
    """Yield the nodes that are up and have many overdue results. `own` describes this node's."""
    for key, session in view.scan(keys.SESSIONS):
        node = keys.last(key)
        heartbeat = peers.heartbeat(node)
        text = own if node == peers.node else heartbeat and heartbeat.overdue
        if not text or session.record.state != "up":
            continue
        name = name_of(view, node)
        remedy = f"keep or delete their jobs, which `jobctl node disk {name}` lists"
        detail = f"{text}; JobD deletes some when it needs the room, so {remedy}"
        yield Item(keys.node(node), name, "has many overdue results", detail, level="warning")
