"""The port to the images and volumes of a container engine.

The node calls the engine itself, because its job supervisor may be older, or unable to start on a
full disk. All methods block, and raise OSError.
"""

from __future__ import annotations

from pathlib import Path
from typing import NamedTuple, Protocol


class Stored(NamedTuple):
    """An image or a volume. `user` names a container that needs it."""

    id: str
    size_bytes: int
    user: str = ""
    tags: tuple[str, ...] = ()


class EngineStore(Protocol):
    """An engine's storage."""

    has_own_volumes: bool  # otherwise they are in the node's data directory

    def roots(self) -> list[Path]:
        """Return the engine's data directories. The first has the images."""

    def images(self) -> list[Stored]:
        """List the images. Layers that several images share count for each of them."""

    def remove_image(self, image: Stored) -> None:
        """Delete an image with all of its tags."""

    def volume_names(self) -> list[str]:
        """List the names of the volumes, which is cheap."""

    def volumes(self) -> list[Stored]:
        """List the volumes, without their sizes."""

    def sizes(self) -> dict[tuple[str, str], int]:
        """Measure volumes, containers and the build cache, by kind and name. This can be slow."""

    def unused_build_cache_bytes(self) -> int:
        """Measure what `remove_build_cache` would delete, even if an image has the same layers."""

    def remove_build_cache(self) -> None:
        """Delete the parts of the build cache that no build is using."""

    def remove_volume(self, name: str) -> None:
        """Delete a volume."""
