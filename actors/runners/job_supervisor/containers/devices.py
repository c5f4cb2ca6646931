"""Resolve a container's `devices`, because engines differ in how they treat folders and links."""

from __future__ import annotations

from pathlib import Path
from typing import Final, NamedTuple

from actors.backends.machine.devices import devices_at
from actors.core.supervisor.launch import Container
from actors.model.devices import DeviceRequest, device_request
from actors.runners.job_supervisor.containers.problems import CannotStartError


class GivenDevices(NamedTuple):
    """Single devices, and the groups that let a user other than root open them."""

    files: tuple[DeviceRequest, ...] = ()
    groups: tuple[int, ...] = ()


NO_DEVICES: Final = GivenDevices()


def given_devices(container: Container) -> GivenDevices:
    """Return a container's devices as they are now. Raises CannotStartError."""
    files, groups = {}, set()
    for source, target, permissions in map(device_request, container.devices):
        if not (found := devices_at(source)):
            raise CannotStartError(
                f"the device {source} isn't connected; connect it to the node, and retry the job"
            )
        for path, device in found.items():
            if path == device.path or device.path not in found:  # not an alias, as in dri/by-path
                inside = str(Path(target) / path.relative_to(source))
                files[inside] = DeviceRequest(str(device.path), inside, permissions)
                groups.add(device.gid)
    return GivenDevices(tuple(files.values()), tuple(sorted(groups - {0})))
