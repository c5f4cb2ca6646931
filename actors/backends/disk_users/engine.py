"""Measure the disk of a node's container engine, and list and delete its images and volumes."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Container, Mapping, Sequence
from contextlib import suppress
from pathlib import Path

from msgspec.structs import replace

from actors import limits
from actors.backends.disk_users.directories import WORTH_LISTING_BYTES
from actors.backends.disk_users.docker_store import DockerStore
from actors.backends.disk_users.engine_store import EngineStore, Stored
from actors.backends.disks.disk import disk_usage
from actors.backends.engines.engine_address import is_cri, socket_of
from actors.backends.reports.build_records import BuildRecords
from actors.core.disk.disk_users import (
    BUILD_CACHE,
    DiskItem,
    Disks,
    RunningJobs,
    UnmeasuredError,
)
from actors.core.disk.usage import DiskUsage
from actors.core.text.image_names import short_name
from actors.errors import Conflict
from actors.model.build import is_built


def open_store(address: str, data: Path) -> EngineStore:
    """Return the storage of the engine at an address, for the node with this data directory."""
    if is_cri(address):
        from actors.backends.disk_users.cri_store import CriStore  # it imports the extra

        return CriStore(socket_of(address), data / "containers/volumes")
    return DockerStore(socket_of(address))


def with_engine(own: DiskUsage, data: Path, roots: Sequence[Path]) -> Disks:
    """Return the usage of the data directory's disk together with that of the engine's `roots`."""
    others, is_shared = [], False
    for root in roots:
        with suppress(OSError):  # the engine runs in a virtual machine, for example
            if root.stat().st_dev != data.stat().st_dev:
                usage = disk_usage(root)
                floor = own.min_free_bytes and min(own.min_free_bytes, usage.total // 4)
                others.append(usage._replace(min_free_bytes=floor))
            elif root == roots[0]:
                is_shared = True
    return Disks(own, max(others, key=lambda disk: disk.is_full, default=None), is_shared)


class Images:
    """Implements `DiskUser`. The job supervisor has a file in `pulled` for each image it pulled."""

    def __init__(self, store: EngineStore, pulled: Path, running: RunningJobs) -> None:
        self._store = store
        self._pulled = pulled
        self._running = running

    async def items(self) -> list[DiskItem]:
        """List the images. Those that JobD pulled or built are spare, unless others tagged them."""
        return list(await self._listed())

    async def delete(self, item: DiskItem, wanted_bytes: int) -> None:
        """Delete an image that has been neither used nor tagged since it was listed."""
        if (image := (await self._listed()).get(item)) is None:
            raise Conflict("it has just been used or changed")
        await asyncio.to_thread(self._check_no_base, image)
        await asyncio.to_thread(self._store.remove_image, image)
        await asyncio.to_thread((self._pulled / image.id).unlink, missing_ok=True)

    async def _listed(self) -> dict[DiskItem, Stored]:
        specs = self._running().items()
        jobs = {short_name(s.image): job for job, s in specs if s.type == "container"}
        return await asyncio.to_thread(self._items, jobs)

    def _items(self, jobs: Mapping[str, str]) -> dict[DiskItem, Stored]:
        """A base stays with the images that were built from it, and is spare if they all are."""
        images = self._store.images()
        items = {image.id: self._item(image, jobs) for image in images}
        built_from = self._built_from(items)
        for base, built in built_from.items():
            staying = [item for item in map(items.__getitem__, built) if _stays(item)]
            if staying and not _stays(items[base]):
                items[base] = replace(items[base], kept_for=f"image {staying[0].name}")
        bases_last = sorted(images, key=lambda image: image.id in built_from)  # a prune's order
        return {items[image.id]: image for image in bases_last}

    def _built_from(self, present: Container[str]) -> dict[str, list[str]]:
        """Return the present images that were built from each base. No id has a prefix."""
        return {
            _bare(base): sorted(image for image in map(_bare, built) if image in present)
            for base, built in BuildRecords(self._pulled).images_by_base().items()
            if _bare(base) in present
        }

    def _check_no_base(self, image: Stored) -> None:
        present = {stored.id for stored in self._store.images()}
        if built := self._built_from(present).get(image.id):
            raise Conflict(f"the image {built[0][:12]} was built from it")

    def _item(self, image: Stored, jobs: Mapping[str, str]) -> DiskItem:
        tags, pulled_as, used_ms = sorted(map(short_name, image.tags)), "", 0
        with suppress(FileNotFoundError):
            file = self._pulled / image.id
            pulled_as, used_ms = short_name(file.read_text()), int(file.stat().st_mtime * 1000)
        names = tags or [pulled_as]
        users = (f"job {jobs[name]}" for name in names if name in jobs)
        # Any other tag shows that somebody else wants the image too.
        has_only_our_tags = all(tag == pulled_as or is_built(tag) for tag in tags)
        return DiskItem(
            kind="image",
            name=", ".join(tags) or image.id[:12],
            size_bytes=image.size_bytes,
            used_ms=used_ms,
            is_spare=bool(pulled_as) and has_only_our_tags,
            kept_for=next(users, image.user),
            is_in_engine=True,
            is_built=is_built(pulled_as),
        )


def _bare(image_id: str) -> str:
    return image_id.removeprefix("sha256:")


def _stays(item: DiskItem) -> bool:
    return bool(item.kept_for) or not item.is_spare


class EngineData:
    """Implements `DiskUser` for volumes, containers and the build cache.

    None of them is spare, because it may belong to another program or exist nowhere else.
    Once JobD `has_built` an image, `BuildCache` lists the cache instead.
    """

    def __init__(
        self, store: EngineStore, running: RunningJobs, has_built: Callable[[], object]
    ) -> None:
        self._store = store
        self._running = running
        self._has_built = has_built

    def _users(self) -> dict[str, str]:
        return {
            volume["source"]: f"job {job}"
            for job, spec in self._running().items()
            if spec.type == "container"
            for volume in spec.backend.get("volumes", ())
        }

    async def items(self) -> list[DiskItem]:
        """List the items. A volume with too many files to measure must still be deletable."""
        volumes = await asyncio.to_thread(self._store.volumes)
        has_cache = not await asyncio.to_thread(self._has_built)
        try:
            async with asyncio.timeout(limits.DISK_STEP_S * 2 / 3):
                sizes = await asyncio.to_thread(self._store.sizes)
        except OSError as error:
            cause = str(error) or "measuring them takes too long"
            raise UnmeasuredError(
                f"the sizes of volumes, containers and the build cache are unknown: {cause}",
                self._items(volumes, {BUILD_CACHE: 0} if has_cache else {}),
            ) from None
        if not has_cache:
            sizes.pop(BUILD_CACHE, None)
        return self._items(volumes, sizes)

    def _items(self, volumes: list[Stored], sizes: Mapping[tuple[str, str], int]) -> list[DiskItem]:
        users, jobs = self._users(), self._running()
        kept_for = {("volume", each.id): users.get(each.id, each.user) for each in volumes}
        for (kind, name), size_bytes in sizes.items():
            if kind == "container" and size_bytes >= WORTH_LISTING_BYTES:
                kept_for[kind, name] = next((f"job {e}" for e in jobs if e in name), "the engine")
        if BUILD_CACHE in sizes:
            kept_for[BUILD_CACHE] = ""
        return [
            DiskItem(
                kind=kind,
                name=name,
                size_bytes=sizes.get((kind, name), 0),
                kept_for=user,
                is_in_engine=self._store.has_own_volumes,
            )
            for (kind, name), user in kept_for.items()
        ]

    async def delete(self, item: DiskItem, wanted_bytes: int) -> None:
        """Delete a volume or the build cache."""
        if (item.kind, item.name) == BUILD_CACHE:
            await asyncio.to_thread(self._store.remove_build_cache)
        elif user := self._users().get(item.name):
            raise Conflict(f"{user} is using it")
        else:
            await asyncio.to_thread(self._store.remove_volume, item.name)
