"""Find the devices that are connected to this machine."""

from __future__ import annotations

import os
import stat
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from actors.limits import REPORTED_DEVICES
from actors.model.devices import NodeDevices


class DeviceFile(NamedTuple):
    """A device's real path, and the group that owns it."""

    path: Path
    gid: int


def devices_at(path: str) -> dict[Path, DeviceFile]:
    """Return the device at a path, or all devices below it. Links to devices count too."""
    below = (Path(folder, name) for folder, _, names in os.walk(path) for name in names)
    found = {}
    for each in (Path(path), *sorted(below)):
        with suppress(OSError):  # it is unplugged
            status = each.stat()
            if stat.S_ISCHR(status.st_mode) or stat.S_ISBLK(status.st_mode):
                found[each] = DeviceFile(each.resolve(), status.st_gid)
    return found


def find_devices(listed: tuple[str, ...]) -> NodeDevices:
    """Return the paths that jobs can ask for now."""
    present = {
        str(path)
        for entry in listed
        for device in devices_at(entry)
        for path in (device, *device.parents)
        if path.is_relative_to(entry)
    }
    return NodeDevices(listed, tuple(sorted(present)) if len(present) <= REPORTED_DEVICES else None)
