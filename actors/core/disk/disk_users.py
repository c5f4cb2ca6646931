"""The port through which a node lists the contents of its disks, and deletes some of them."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Final, NamedTuple, Protocol

import msgspec

from actors.core.disk.usage import DiskUsage
from actors.core.disk.workspace_paths import WorkspaceUsage
from actors.core.worth import Result
from actors.model.keeping import Reason
from actors.model.spec import JobSpec

BUILD_CACHE: Final = ("cache", "build")  # the kind and name of its item

RunningJobs = Callable[[], Mapping[str, JobSpec]]  # the jobs that run on this machine now, by id


class DiskItem(msgspec.Struct, frozen=True, kw_only=True):
    """Something that takes space on a node, such as an image, a volume or the job logs.

    A spare item can be recreated, so a low disk or a prune without names deletes it. An item can't
    be deleted while `kept_for` names its user, such as "job ID". `used_ms` is its last use, or 0 if
    that is unknown. Only the items of a `ResultOwner` have a `result`.
    """

    kind: str
    name: str
    size_bytes: int
    used_ms: int = 0
    is_spare: bool = False
    kept_for: str = ""
    is_in_engine: bool = False
    is_built: bool = False  # an image that JobD has built, or the cache of such builds
    result: Result | None = None
    other_kind: str = ""  # a prune also finds the item under this kind
    job_name: str = ""  # of artifacts and inputs, whose `name` is the id of their job
    usage: WorkspaceUsage | None = None  # of a workspace in which paths can be deleted
    spare_ms: int = 0  # when files that nothing uses stop being too recent to delete

    def is_of_kept_job(self, now_ms: int) -> bool:
        """Return whether `jobctl job keep` protects the item."""
        return self.result is not None and self.result.kept_until_ms > now_ms


class UnmeasuredError(Exception):
    """The sizes of these items are unknown, but the items can still be deleted."""

    def __init__(self, message: str, items: Sequence[DiskItem]) -> None:
        super().__init__(message)
        self.items = items


class Disks(NamedTuple):
    """The disk of the data directory, and that of the container engine if it has its own.

    An engine that neither has its own disk nor `is_shared` keeps its data out of the node's sight.
    If both apply, its images are on the data directory's disk, and its volumes are on its own.
    `deletable` are the largest items that only an admin may delete, if cleaning has left no room.
    `refused_bytes` is the size of files that the node has refused, while they still don't fit.
    A disk `stays_low` if cleaning can't end that. The `workspaces` are measured while it is low.
    """

    data: DiskUsage
    engine: DiskUsage | None = None
    is_shared: bool = False
    deletable: tuple[DiskItem, ...] | None = None
    refused_bytes: int = 0
    stays_low: bool = False
    workspaces: tuple[WorkspaceUsage, ...] = ()

    @property
    def is_low(self) -> bool:
        """Whether either disk is low on space."""
        return any(disk.excess_bytes for disk in (self.data, self.engine) if disk is not None)

    @property
    def has_room(self) -> bool:
        """Whether both disks have room for the files of jobs."""
        return all(disk.spare_bytes > 0 for disk in (self.data, self.engine) if disk is not None)

    def of(self, item: DiskItem) -> DiskUsage | None:
        """Return the disk on which deleting an item frees space."""
        return self.engine if item.is_in_engine and not self.is_shared else self.data


class DiskUser(Protocol):
    """The owner of some items. Its methods run on the node's loop, so they must not block."""

    async def items(self) -> Sequence[DiskItem]:
        """List the items. Raises UnmeasuredError, JobdError, OSError."""

    async def delete(self, item: DiskItem, wanted_bytes: int) -> None:
        """Delete a listed item. If it has many parts, those beyond `wanted_bytes` may stay.

        This has to work on a full disk. Raises Conflict if the item is in use by now, and
        otherwise JobdError, OSError.
        """


class ResultOwner(Protocol):
    """The owner of files that jobs have left on a node. Methods raise JobdError, OSError."""

    async def results(self) -> Sequence[DiskItem]:
        """List the items, each with its `result`. This runs regularly, so it must be cheap."""

    async def release(self, items: Sequence[DiskItem], reason: Reason) -> None:
        """Delete listed items, except those that have become needed or kept since."""
