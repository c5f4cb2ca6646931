"""The images of containerd, and the directories that serve as its volumes. This needs `grpcio`."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

from actors.backends.cri.client import Cri, CriError, info_of
from actors.backends.cri.engine_setup import setup_of
from actors.backends.disk_users.directories import size_of
from actors.backends.disk_users.engine_store import Stored
from actors.folders.removing import remove_tree


class CriStore:
    """Implements `EngineStore`."""

    has_own_volumes = False

    def __init__(self, socket: str, volumes: Path) -> None:
        self._socket = socket
        self._volumes = volumes

    @contextmanager
    def _client(self) -> Iterator[Cri]:
        try:
            with closing(Cri(self._socket)) as client:
                yield client
        except CriError as error:
            raise OSError(f"containerd failed: {error}") from None

    def roots(self) -> list[Path]:
        """Return the engine's data directory."""
        with self._client() as client:
            if not (root := info_of(client.status().info, "config", "containerdRootDir")):
                raise OSError("the engine doesn't name its data directory")
        return [Path(root)]

    def images(self) -> list[Stored]:
        """List the images, with their compressed sizes."""
        with self._client() as client:
            users = {each.image_id: f"container {each.id[:12]}" for each in client.containers({})}
            name = setup_of(client.status()).pause_image
            if name and (pause := client.image(name).image):
                users[pause.id] = "containerd"
            return [
                Stored(e.id.removeprefix("sha256:"), e.size_bytes, users.get(e.id, ""), e.tags)
                for e in client.images()
            ]

    def remove_image(self, image: Stored) -> None:
        """Delete an image."""
        with self._client() as client:
            client.remove_image(f"sha256:{image.id}")

    def volume_names(self) -> list[str]:
        """List the names of the volumes."""
        return [each.name for each in self._volumes.glob("*")]

    def volumes(self) -> list[Stored]:
        """List the volumes."""
        return [Stored(name, 0) for name in self.volume_names()]

    def sizes(self) -> dict[tuple[str, str], int]:
        """Measure the volumes."""
        return {("volume", each.name): size_of(each) for each in self._volumes.glob("*")}

    def unused_build_cache_bytes(self) -> int:
        """Return 0, because containerd builds no images."""
        return 0

    def remove_build_cache(self) -> None:
        """Do nothing, because containerd builds no images."""

    def remove_volume(self, name: str) -> None:
        """Delete a volume."""
        remove_tree(self._volumes / name)
