"""Name the limits at which a result may go although no disk is low."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from actors import limits
from actors.core.cluster.node_names import name_of
from actors.core.store.view import View
from actors.model import keys


def limits_on(
    view: View, kind: str, nodes: Iterable[str], *, stays_longer: bool, is_costly: bool
) -> Iterator[str]:
    """Yield the limits on one kind of a job's files, which these nodes have."""
    if stays_longer:
        if kind == "artifacts":
            yield "each node's share for files (storage.files.max_percent)"
        yield from _shares_of_disks(view, nodes)
        if kind == "artifacts" and not is_costly:
            yield f"the aged artifacts of {limits.AGED_RESULTS:,} quick jobs and tasks"
        else:
            yield f"{limits.OVERDUE_RESULTS:,} overdue results on a node"
    if kind == "artifacts":
        yield f"the artifacts of {limits.RESULTS:,} jobs and tasks"
        return
    yield f"{limits.LEFT_FOLDERS:,} folders on a node"
    # A folder or a checkpoint goes with its job's record.
    yield f"the budget for finished jobs, and {limits.OVERDUE_RECORDS:,} overdue jobs"


def _shares_of_disks(view: View, nodes: Iterable[str]) -> Iterator[str]:
    share = f"{limits.OVERDUE_DISK_PERCENT}% of"
    for node in nodes:
        entry = view.get(keys.node(node))
        if entry and entry.record.profile and entry.record.profile.is_on_windows_drive:
            yield f"{share} the Windows drive of node {name_of(view, node)}"
