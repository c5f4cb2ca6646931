"""Build the views of the contents of a node's disks."""

from __future__ import annotations

from actors import limits
from actors.core.disk.disk_users import DiskItem, Disks
from actors.core.job.display.display_name import display_name
from actors.core.job.keeping import kept_until_ms
from actors.core.store.view import View
from actors.model import keys
from jobd.api.base.stamp import stamp_or_none
from jobd.api.view_builders.disk_item_text import freeing_advice, item_name
from jobd.api.views.disk_views import DiskItemView, DiskReport, DiskView
from jobd.api.views.workspace_views import WorkspacePathView


def disk_report(
    disks: Disks, items: list[DiskItem], problems: list[str], view: View, now_ms: int
) -> DiskReport:
    """Return the report on some items."""
    largest = sorted(items, key=lambda e: (-e.size_bytes, e.kind, e.name))[: limits.DISK_ITEMS]
    return DiskReport(
        [
            DiskView(
                name,
                disk.total,
                disk.free_bytes,
                disk.low_bytes,
                disk.floor_bytes,
                disk.lacks_inodes,
            )
            for name, disk in (("data", disks.data), ("engine", disks.engine))
            if disk is not None
        ],
        [_item_view(item, view, now_ms) for item in largest],
        len(items) - len(largest),
        problems,
    )


def _item_view(item: DiskItem, view: View, now_ms: int) -> DiskItemView:
    used_at, user = stamp_or_none(item.used_ms), item.kept_for or None
    is_of_job = item.kind in ("artifacts", "checkpoint", "folder", "inputs")
    job = view.get(keys.job(item.name)) if is_of_job else None
    job_name = display_name(job.record) if job else None
    is_kept = item.is_of_kept_job(now_ms) or (is_of_job and kept_until_ms(view, item.name) > now_ms)
    largest = item.usage.largest if item.usage else ()
    return DiskItemView(
        item.kind,
        item.name,
        item.size_bytes,
        used_at,
        item.is_spare,
        user,
        job_name,
        freeing_advice(item, now_ms) or None,
        is_kept,
        display_name=item_name(view, item) or None,
        largest_paths=tuple(WorkspacePathView(entry.path, entry.size_bytes) for entry in largest),
        are_in_checkpoint=item.usage is not None and item.usage.are_in_checkpoint,
    )
