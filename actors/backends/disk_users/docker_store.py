"""The images and volumes of Docker or Podman."""

from __future__ import annotations

import re
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final
from urllib.parse import quote

from actors import limits
from actors.backends.disk_users.engine_store import Stored
from actors.backends.engines.container_engine import call_engine, describe_engine, measure_engine
from actors.core.disk.disk_users import BUILD_CACHE

_OF_AN_ATTEMPT: Final = re.compile(r"(jobd-.+)\.volume-\w+")  # named after its container
_SNAPSHOTTER: Final = ["driver-type", "io.containerd.snapshotter.v1"]
_CONTAINERD_SOCKET: Final = "/run/containerd/containerd.sock"
_CONTAINERD_CONFIG: Final = Path("/etc/containerd/config.toml")


class DockerStore:
    """Implements `EngineStore`. It forces nothing, so the engine protects whatever is in use."""

    has_own_volumes = True

    def __init__(self, socket: str) -> None:
        self._socket = socket

    def _call(self, method: str, target: str) -> Any:
        try:
            return call_engine(self._socket, method, target, limits.DISK_REQUEST_S)
        except OSError as error:
            raise OSError(f"the container engine failed: {error.strerror or error}") from None

    def _containers(self) -> Iterator[tuple[str, dict[str, Any]]]:
        for each in self._call("GET", "/containers/json?all=1"):
            yield f"container {_name(each)}", each

    def roots(self) -> list[Path]:
        """Return the engine's data directory, after containerd's if that has the images."""
        info = describe_engine(self._socket)
        if not (root := info.get("DockerRootDir")):
            raise OSError("the engine doesn't name its data directory")
        # A containerd that Docker has started itself stays inside Docker's directory.
        address = (info.get("Containerd") or {}).get("Address", "").removeprefix("/var")
        if _SNAPSHOTTER in (info.get("DriverStatus") or ()) and address == _CONTAINERD_SOCKET:
            return [_containerd_root(), Path(root)]
        return [Path(root)]

    def images(self) -> list[Stored]:
        """List the images."""
        users = {_bare(each["ImageID"]): user for user, each in self._containers()}
        return [
            Stored(
                _bare(each["Id"]),
                each["Size"],
                users.get(_bare(each["Id"]), ""),
                tuple(tag for tag in each.get("RepoTags") or () if "<none>" not in tag),
            )
            for each in self._call("GET", "/images/json")
        ]

    def remove_image(self, image: Stored) -> None:
        """Delete an image, which goes with its last tag."""
        for name in image.tags or [image.id]:
            self._call("DELETE", f"/images/{quote(name, safe='/:@')}")

    def volume_names(self) -> list[str]:
        """List the names of the volumes, except those of attempts."""
        names = (each["Name"] for each in self._call("GET", "/volumes").get("Volumes") or ())
        return [name for name in names if not _OF_AN_ATTEMPT.fullmatch(name)]

    def volumes(self) -> list[Stored]:
        """List the volumes."""
        users = {
            mount.get("Name"): user
            for user, each in self._containers()
            for mount in each.get("Mounts") or ()
        }
        return [Stored(name, 0, users.get(name, "")) for name in self.volume_names()]

    def sizes(self) -> dict[tuple[str, str], int]:
        """Measure the volumes, the containers and the build cache."""
        usage = measure_engine(self._socket, limits.DISK_REQUEST_S)
        sizes = {("container", _name(e)): e.get("SizeRw", 0) for e in usage.get("Containers") or ()}
        for each in usage.get("Volumes") or ():
            size_bytes = max(0, (each.get("UsageData") or {}).get("Size", 0))  # -1 if unknown
            if (own := _OF_AN_ATTEMPT.fullmatch(each["Name"])) is None:
                sizes["volume", each["Name"]] = size_bytes
            elif ("container", own[1]) in sizes:  # otherwise it counts as a kept folder
                sizes["container", own[1]] += size_bytes
        if cache := usage.get("BuildCache"):
            sizes[BUILD_CACHE] = sum(each["Size"] for each in cache if not each.get("Shared"))
        return sizes

    def unused_build_cache_bytes(self) -> int:
        """Measure the parts of the build cache that no build is using."""
        usage = measure_engine(self._socket, limits.DISK_REQUEST_S, ("build-cache",))
        return sum(each["Size"] for each in usage.get("BuildCache") or () if not each.get("InUse"))

    def remove_build_cache(self) -> None:
        """Delete the parts of the build cache that no build is using."""
        self._call("POST", "/build/prune?all=1")

    def remove_volume(self, name: str) -> None:
        """Delete a volume."""
        self._call("DELETE", f"/volumes/{quote(name, safe='')}")


def _containerd_root() -> Path:
    try:
        return Path(tomllib.loads(_CONTAINERD_CONFIG.read_text("utf-8"))["root"])
    except (KeyError, OSError, ValueError):
        return Path("/var/lib/containerd")


def _name(container: dict[str, Any]) -> str:
    return str((container["Names"] or [container["Id"]])[0]).lstrip("/")


def _bare(image_id: str) -> str:
    return image_id.removeprefix("sha256:")
