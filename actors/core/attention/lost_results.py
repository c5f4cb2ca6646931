"""Find the results that JobD has had to delete although it had promised to keep them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator

from actors.core.attention.item import Item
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
        """Note a recorded deletion, if it broke a promise."""
        if not deletion.was_promised or deletion.at_ms <= self._from_ms:
            return
        if deletion.reason == "pruned":  # an admin asked for it
            return
        job_id = key.split("/")[1]
        job = self._view.get(keys.job(job_id))
        name = job_id if job is None else job.record.name
        problem = f"lost its {deletion.kind} early"
        detail = why_deleted(self._view, job_id, deletion.kind)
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
