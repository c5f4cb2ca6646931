"""Decide which items a node deletes to free space, by itself or at an admin's request."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from itertools import chain
from typing import Final

from actors import limits
from actors.core.disk.disk_users import BUILD_CACHE, DiskItem, Disks
from actors.core.disk.usage import DiskUsage
from actors.core.text.image_names import short_name
from actors.core.worth import Result, Worth, beyond, breaks_promise, for_room, worth_of
from actors.model.keeping import Reason

CLEANING_ORDER: Final = ("tree", "files", "environment", "image", "cache")
_NAMED: Final = 3  # items that an alert suggests deleting; more wouldn't fit its message
_WHICH_CACHES: Final = (
    "; `jobctl node disk` lists the caches of the system service and of isolated jobs, "
    "but JobD leaves your own ~/.cache alone"
)


def in_cleaning_order(items: Iterable[DiskItem]) -> list[DiskItem]:
    """Return the unused items that can be recreated: by kind, and then the oldest first."""
    spare = (e for e in items if e.is_spare and not e.kept_for and e.kind in CLEANING_ORDER)
    return sorted(spare, key=lambda item: (CLEANING_ORDER.index(item.kind), item.used_ms))


def next_deletion(
    items: Iterable[DiskItem], disks: Disks, now_ms: int
) -> tuple[DiskItem, int] | None:
    """Return the first of some ordered items that has to go now, and how many bytes are wanted.

    An item that was just used stays while its disk has room for files, so that a series of jobs
    doesn't pull the same image each time. It counts as freed, so nothing is deleted in its place.
    """
    deferred_bytes = {disks.data: 0, disks.engine: 0}
    for item in items:
        disk = disks.of(item)
        if disk is None or disk.is_windows_drive:
            continue
        if (wanted_bytes := disk.excess_bytes - deferred_bytes[disk]) <= 0:
            continue
        if not _is_deferred(item.used_ms, disk, now_ms):
            return item, wanted_bytes
        deferred_bytes[disk] += item.size_bytes
    return None


def _is_deferred(used_ms: int, disk: DiskUsage, now_ms: int) -> bool:
    return disk.spare_bytes > 0 and now_ms - used_ms < limits.DISK_GRACE_S * 1000


def surplus_builds(items: Iterable[DiskItem], disks: Disks) -> list[DiskItem]:
    """Return the built images, and then their cache, that exceed their share of a Windows drive.

    WSL's virtual disk doesn't shrink, so it would be too late once the drive is low. An engine out
    of the node's sight is Docker Desktop, whose disk grows in the same way. The latest image stays.
    """
    built = [e for e in items if e.is_built and (disks.of(e) or disks.data).is_windows_drive]
    share_bytes = disks.data.free_bytes * limits.WSL_BUILDS_PERCENT // 100
    excess_bytes = sum(item.size_bytes for item in built) - share_bytes
    images = (item for item in built if item.kind == "image")
    latest = max(images, key=lambda image: image.used_ms, default=None)
    going = []
    for item in in_cleaning_order(built):
        if excess_bytes > 0 and item != latest:
            going.append(item)
            excess_bytes -= item.size_bytes
    return going


def results_to_delete(
    items: Collection[DiskItem], spares: Collection[DiskItem], disks: Disks, now_ms: int
) -> dict[Reason, list[DiskItem]]:
    """Return the results that low disks take, once `next_deletion` has left these `spares`.

    A disk has up to three shortages: it is low, it refuses files, and it refuses work. While it
    has room for files, even cheap results stay unless they end the first.
    """
    going: dict[Reason, list[DiskItem]] = {"disk": [], "replaced": []}
    for disk in {disks.data, disks.engine}:
        if disk is None or disk.is_windows_drive or not disk.excess_bytes:
            continue
        here = {each.result: each for each in items if each.result and disks.of(each) == disk}
        low_bytes = disk.excess_bytes - sum(e.size_bytes for e in spares if disks.of(e) == disk)
        shortages = low_bytes, 1 - disk.spare_bytes, 1 + disk.floor_bytes - disk.free_bytes
        chosen = for_room(here, now_ms, *shortages)
        if disk.spare_bytes <= 0 or sum(each.size_bytes for each in chosen) >= low_bytes:
            for each in chosen:
                if not _is_deferred(here[each].used_ms, disk, now_ms):
                    is_early = breaks_promise(each, now_ms)
                    going["replaced" if is_early else "disk"].append(here[each])
    return going


def stays_low(
    items: Collection[DiskItem], spares: Collection[DiskItem], disks: Disks, now_ms: int
) -> bool:
    """Return whether a disk will still be low when even its recently used items may go."""
    later_ms = now_ms + limits.DISK_GRACE_S * 1000
    going = [*spares, *chain(*results_to_delete(items, spares, disks, later_ms).values())]
    for disk in filter(None, (disks.data, disks.engine)):
        here = (item for item in going if disks.of(item) == disk and not disk.is_windows_drive)
        if disk.excess_bytes > sum(item.size_bytes for item in here):
            return True
    return False


def can_make_room(items: Iterable[DiskItem], disks: Disks, now_ms: int) -> bool:
    """Return whether deleting results could give the data directory's disk room for files."""
    here = (each.result for each in items if each.result and disks.of(each) == disks.data)
    lacking_bytes = 1 - disks.data.spare_bytes
    return 0 < lacking_bytes <= sum(e.size_bytes for e in for_room(here, now_ms, lacking_bytes))


def beyond_limits(
    items: Iterable[DiskItem], disks: Disks, now_ms: int
) -> dict[Reason, list[DiskItem]]:
    """Return the results after their date that a node deletes although its disk isn't low."""
    late = _of_worth(items, now_ms, Worth.AGED, Worth.OVERDUE)
    going: dict[Reason, list[DiskItem]] = {}
    if disks.data.is_windows_drive:
        # WSL's virtual disk doesn't shrink, so it would be too late once the drive is low.
        share_bytes = disks.data.total * limits.OVERDUE_DISK_PERCENT // 100
        excess = beyond(late, now_ms, size_bytes=share_bytes)
        going["share"] = [late.pop(result) for result in excess]
    overdue = _of_worth(late.values(), now_ms, Worth.OVERDUE)
    excess = beyond(overdue, now_ms, count=limits.OVERDUE_RESULTS)
    going["limit"] = [overdue[result] for result in excess]
    return going


def bulky_overdue(items: Iterable[DiskItem], disks: Disks, now_ms: int) -> list[DiskItem]:
    """Return the overdue results on the data disk, largest first, if they take much of it."""
    here = (item for item in items if disks.of(item) == disks.data)
    overdue = _of_worth(here, now_ms, Worth.OVERDUE).values()
    noted_bytes = disks.data.total * limits.OVERDUE_NOTED_PERCENT // 100
    if not 0 < noted_bytes <= sum(item.size_bytes for item in overdue):
        return []
    return sorted(overdue, key=lambda item: -item.size_bytes)


def _of_worth(items: Iterable[DiskItem], now_ms: int, *worths: Worth) -> dict[Result, DiskItem]:
    return {
        item.result: item
        for item in items
        if item.result and worth_of(item.result, now_ms) in worths
    }


def deletable(items: Iterable[DiskItem], disks: Disks) -> tuple[DiskItem, ...]:
    """Return the largest items whose deletion by an admin would give a short disk some space."""
    useful = []
    for item in items:
        # Stored files count even if they are kept, because an admin can delete their jobs.
        is_needed = item.kind != "files" and item.kept_for
        if is_needed or item.spare_ms or item.kind == "logs" or not item.size_bytes:
            continue
        disk = disks.of(item)
        if not disk or disk.spare_bytes > 0:
            continue
        if not disk.is_windows_drive:  # WSL's virtual disk doesn't shrink after a deletion
            useful.append(item)
    return tuple(sorted(useful, key=lambda item: -item.size_bytes)[:_NAMED])


def has_shrunk(before: Disks, now: Disks) -> bool:
    """Return whether a low disk has lost so much space that another cleaning is worthwhile."""
    return any(
        old is None or old.free_bytes - new.free_bytes > new.floor_bytes // 10
        for old, new in ((before.data, now.data), (before.engine, now.engine))
        if new is not None and new.excess_bytes
    )


def named_items(
    items: Iterable[DiskItem], named: Iterable[tuple[str, str]]
) -> tuple[list[DiskItem], list[str]]:
    """Return the items with these kinds and names, and a sentence about each name that fails.

    An image is chosen only by all of its tags, because `app:old` may also be `app:latest`.
    """
    wanted = {each for kind, name in named for each in _names(kind, name)}
    missing, chosen, problems = set(wanted), [], []
    for item in items:
        names = _names(item.kind, item.name)
        missing -= names
        other_name = (item.other_kind, item.name)
        missing.discard(other_name)
        if names <= wanted or other_name in wanted:
            chosen.append(item)
        elif names & wanted:
            problems.append(
                f"image {_text(names & wanted)} is also tagged {_text(names - wanted)}; "
                "name all of its tags to delete it"
            )
    for kind, name in sorted(missing):
        is_in_home = kind == "cache" and (kind, name) != BUILD_CACHE
        hint = _WHICH_CACHES if is_in_home else ""
        problems.append(f"{kind} {name} was not found{hint}")
    return chosen, problems


def _names(kind: str, name: str) -> set[tuple[str, str]]:
    if kind == "image":
        return {(kind, short_name(tag)) for tag in name.split(", ")}
    return {(kind, name)}


def _text(names: Iterable[tuple[str, str]]) -> str:
    return ", ".join(sorted(name for _, name in names))
