"""Measure the disk of a node's container engine, and list and delete its images and volumes."""

from __future__ import annotations

import asyncio
import re
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors.backends.disk import disk_usage
from actors.backends.disk_users.docker_store import DockerStore
from actors.backends.disk_users.engine_store import EngineStore, Stored
from actors.backends.engine_address import is_cri, socket_of
from actors.core.storage.disk_users import DiskItem, Disks, RunningJobs
from actors.core.storage.ports import DiskUsage
from actors.core.text.image_names import short_name
from actors.errors import Conflict

_OF_AN_ATTEMPT: Final = re.compile(r"jobd-.+\.volume-\w+")  # it goes with its container or folder


def open_store(address: str, data: Path) -> EngineStore:
    """Return the storage of the engine at an address, for the node with this data directory."""
    if is_cri(address):
        from actors.backends.disk_users.cri_store import CriStore  # it imports the extra

        return CriStore(socket_of(address), data / "containers/volumes")
    return DockerStore(socket_of(address))


def with_engine(own: DiskUsage, data: Path, root: Path | None) -> Disks:
    """Return the usage of the data directory's disk together with that of the engine's `root`."""
    if root is not None:
        with suppress(OSError):  # the engine runs in a virtual machine, for example
            if root.stat().st_dev == data.stat().st_dev:
                return Disks(own, is_shared=True)
            used, total, _ = disk_usage(root)
            floor = own.min_free_bytes and min(own.min_free_bytes, total // 4)
            return Disks(own, DiskUsage(used, total, floor))
    return Disks(own)


class Images:
    """Implements `DiskUser`. The job supervisor has a file in `pulled` for each image it pulled."""

    def __init__(self, store: EngineStore, pulled: Path, running: RunningJobs) -> None:
        self._store = store
        self._pulled = pulled
        self._running = running

    async def items(self) -> list[DiskItem]:
        """List the images. Those that JobD pulled are spare, unless somebody has tagged them."""
        return list(await self._listed())

    async def delete(self, item: DiskItem, wanted_bytes: int) -> None:
        """Delete an image that has been neither used nor tagged since it was listed."""
        if (image := (await self._listed()).get(item)) is None:
            raise Conflict("it has just been used or changed")
        await asyncio.to_thread(self._store.remove_image, image)
        await asyncio.to_thread((self._pulled / image.id).unlink, missing_ok=True)

    async def _listed(self) -> dict[DiskItem, Stored]:
        specs = self._running().items()
        jobs = {short_name(s.backend["image"]): job for job, s in specs if s.type == "container"}
        return await asyncio.to_thread(
            lambda: {self._item(image, jobs): image for image in self._store.images()}
        )

    def _item(self, image: Stored, jobs: Mapping[str, str]) -> DiskItem:
        tags, pulled_as, used_ms = sorted(map(short_name, image.tags)), "", 0
        with suppress(FileNotFoundError):
            file = self._pulled / image.id
            pulled_as, used_ms = short_name(file.read_text()), int(file.stat().st_mtime * 1000)
        users = (f"job {jobs[name]}" for name in tags or [pulled_as] if name in jobs)
        return DiskItem(
            kind="image",
            name=", ".join(tags) or image.id[:12],
            size_bytes=image.size_bytes,
            used_ms=used_ms,
            is_spare=bool(pulled_as) and tags in ([], [pulled_as]),
            kept_for=next(users, image.user),
            is_in_engine=True,
        )


class Volumes:
    """Implements `DiskUser`. No volume is spare, because its contents may exist nowhere else."""

    def __init__(self, store: EngineStore, running: RunningJobs) -> None:
        self._store = store
        self._running = running

    def _users(self) -> dict[str, str]:
        return {
            volume["source"]: f"job {job}"
            for job, spec in self._running().items()
            for volume in spec.backend.get("volumes", ())
        }

    async def items(self) -> list[DiskItem]:
        """List the volumes."""
        volumes, users = await asyncio.to_thread(self._store.volumes), self._users()
        return [
            DiskItem(
                kind="volume",
                name=each.id,
                size_bytes=each.size_bytes,
                kept_for=users.get(each.id, each.user),
                is_in_engine=self._store.has_own_volumes,
            )
            for each in volumes
            if not _OF_AN_ATTEMPT.fullmatch(each.id)
        ]

    async def delete(self, item: DiskItem, wanted_bytes: int) -> None:
        """Delete a volume."""
        if user := self._users().get(item.name):
            raise Conflict(f"{user} is using it")
        await asyncio.to_thread(self._store.remove_volume, item.name)
