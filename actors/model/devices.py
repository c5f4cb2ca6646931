"""The devices that a container asks for, and those that a node offers."""

from __future__ import annotations

import re
from pathlib import PurePosixPath
from typing import Final, NamedTuple

import msgspec

DEVICE_PATH: Final = r"/dev(/[^/.*\s\x00][^/*\s\x00]*)+/?"
# Names may contain colons.
_PARTS: Final = re.compile(r"(.*?)/?(?::(/.*?)/?)?(?::([rwm]{1,3}|ro))?")
# Links in these folders aren't under the owner's control, and could lead to any device.
_UNSAFE_FOLDERS: Final = ("/dev/shm", "/dev/fd")  # noqa: S108


class DeviceRequest(NamedTuple):
    """A device or a folder of devices, with its path and permissions in the container."""

    source: str
    target: str
    permissions: str


def device_request(text: str) -> DeviceRequest:
    """Parse `SOURCE[:TARGET][:PERMISSIONS]`. As for a volume, `ro` means read-only."""
    match = _PARTS.fullmatch(text)
    assert match is not None, "any line has a source"
    source, target, permissions = match.groups()
    return DeviceRequest(source, target or source, (permissions or "rw").removesuffix("o"))


def is_listable_device(path: str) -> bool:
    """Return whether a node may list a path. Targets and permissions belong in a job's spec."""
    return (
        re.fullmatch(DEVICE_PATH, path) is not None
        and device_request(path).source == path.removesuffix("/")
        and not any(map(PurePosixPath(path).is_relative_to, _UNSAFE_FOLDERS))
    )


class NodeDevices(msgspec.Struct, frozen=True):
    """The paths that a node's owner has `listed`, and the devices and folders `present` there.

    If `present` is None, it is unknown, and every allowed device counts as connected.
    """

    listed: tuple[str, ...] = ()
    present: tuple[str, ...] | None = None

    def allows(self, path: str) -> bool:
        """Return whether a path is listed, or lies in a listed folder."""
        return any(map(PurePosixPath(path).is_relative_to, self.listed))

    def obstacle(self, request: str) -> str:
        """Return why the node can't serve an entry of a job's `devices`, or "" if it can."""
        path = device_request(request).source
        if not self.allows(path):
            return f"the node doesn't list {path} in execution.container.devices"
        if self.present is not None and path not in self.present:
            return f"the device {path} isn't connected"
        return ""
