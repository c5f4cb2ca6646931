"""A node's disks as the API returns them."""

from __future__ import annotations

import msgspec

from jobd.api.views.workspace_views import WorkspacePathView


class DiskView(msgspec.Struct, frozen=True):
    """A file system: `data` holds the data directory, and `engine` the container engine's data.

    The node starts to delete old data when `low_bytes` are free, and stops work at `floor_bytes`.
    It also stops work while the file system `lacks_inodes`.
    """

    name: str
    total_bytes: int
    free_bytes: int
    low_bytes: int
    floor_bytes: int
    lacks_inodes: bool


class DiskItemView(msgspec.Struct, frozen=True):
    """Something that takes space, such as an `image`, a `volume` or an `environment`.

    A `spare` item can be recreated. An item can't be deleted while it is `in_use_by` something.
    The `name` of a `checkpoint` or a `folder` is its job's id. `job_name` is null once the job has
    moved to the history. An item `is_kept` if it belongs to a kept job.

    `display_name` is a workspace's local folder, or describes an item that sums up many files.
    `how_to_free` says when unused files can be deleted, or how to delete a workspace's
    `largest_paths`. If those `are_in_checkpoint`, they begin at its `$JOBD_CHECKPOINT`.
    """

    kind: str
    name: str
    size_bytes: int
    used_at: str | None
    spare: bool
    in_use_by: str | None
    job_name: str | None = None
    how_to_free: str | None = None
    is_kept: bool = False
    display_name: str | None = None
    largest_paths: tuple[WorkspacePathView, ...] = ()
    are_in_checkpoint: bool = False


class DiskReport(msgspec.Struct, frozen=True):
    """A node's disks, and the items that were listed or deleted, largest first.

    `omitted` counts the smallest items, which didn't fit. `problems` has a sentence about each item
    that couldn't be listed or deleted.
    """

    disks: list[DiskView]
    items: list[DiskItemView]
    omitted: int
    problems: list[str]
