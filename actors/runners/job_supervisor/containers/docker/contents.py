"""Look into an exited container of Docker or Podman.

To list the written files, Docker examines the whole image, which takes about a second for 20,000
files. A cheap success without artifacts skips this if its directory is small and unchanged.
"""

from __future__ import annotations

import posixpath
import time
from collections.abc import Collection, Generator, Mapping
from contextlib import closing, suppress
from typing import Any, Final

from docker.api.client import APIClient
from requests.exceptions import HTTPError

from actors.core.files.patterns import Patterns
from actors.runners.job_supervisor.containers.docker.files import DIRECTORY_BIT, real_path, stat_of
from actors.runners.job_supervisor.containers.docker.names import volume_prefix
from actors.runners.job_supervisor.containers.docker.readers import unstarted
from actors.runners.job_supervisor.containers.docker.search import Matches, changes_of
from actors.runners.job_supervisor.containers.docker.user import homes_in
from actors.runners.job_supervisor.containers.docker.work import is_work_volume
from actors.runners.job_supervisor.containers.engine import (
    ATTEMPT_LABEL,
    OWNER_LABEL,
    Image,
    Search,
    Written,
)
from actors.runners.job_supervisor.containers.work import normal_path

_FEW_FILES: Final = 100  # for more, reading their folder is faster than asking for each size
_KNOWN_FOLDERS: Final = 16
# By an image's id and a path. The id says what is there, so this is a cache and no state.
_image_folders: dict[tuple[str, str], dict[str, tuple[int, int]]] = {}


class DockerContents:
    """Implements `Contents`, given the engine's description. Raises as its client does."""

    def __init__(self, client: APIClient, attempt: str, found: dict[str, Any]) -> None:
        self._client = client
        self._id = found["Id"]
        self._image: str = found["Image"]
        labels = found["Config"]["Labels"] or {}
        # With these, a reader that a crash has left is removed with the container.
        self._labels = {key: labels[key] for key in labels.keys() & {OWNER_LABEL, ATTEMPT_LABEL}}
        self._variables: list[str] = found["Config"]["Env"] or []
        names = {normal_path(each["Destination"]): each.get("Name", "") for each in found["Mounts"]}
        self.mounts = frozenset(names)
        self.image_volumes = frozenset(
            path
            for path, name in names.items()
            if name.startswith(volume_prefix(attempt)) and not is_work_volume(name, attempt)
        )

    def changes(self) -> frozenset[str]:
        """Return the paths outside of volumes that differ from the image."""
        return changes_of(self._client, self._id)

    def is_untouched(self, search: Search, given: Mapping[str, tuple[int, int]]) -> bool:
        """Return whether a folder is small, and each match is as `given` or as in the image."""
        if (found := Matches(self._client, self._id, search).stamps()) is None:
            return False
        others = {
            path: stamp
            for path, stamp in found.items()
            if given.get(posixpath.join(search.base, path)) != stamp
        }
        return not others or others.items() <= self._in_image(search).items()

    def _in_image(self, search: Search) -> dict[str, tuple[int, int]]:
        key = self._image, search.base
        if (found := _image_folders.get(key)) is not None:
            return found
        with (
            suppress(HTTPError),
            unstarted(self._client, Image(self._image), self._labels) as reader,
        ):
            found = Matches(self._client, reader, search).stamps()
        if len(_image_folders) >= _KNOWN_FOLDERS:
            _image_folders.clear()
        _image_folders[key] = found = found or {}
        return found

    def written_in(self, volume: str, hidden: tuple[str, ...]) -> list[str]:
        """Return the files in a volume that are newer than the container's start."""
        return [path for path, _ in self._files(volume, hidden, Written({}, (volume,)))]

    def size_of(
        self, folder: str, paths: Collection[str], hidden: tuple[str, ...], until_s: float
    ) -> int:
        """Add up the sizes of some files in a folder, until the monotonic clock has a time."""
        files = ((path, self._size_at(path) or 0) for path in paths)
        if len(paths) > _FEW_FILES:
            files = self._files(folder, hidden, Written({}, (), changed=frozenset(paths)))
        size_bytes = 0
        with closing(files):
            while time.monotonic() < until_s and (file := next(files, None)):
                size_bytes += file[1]
        return size_bytes

    def _files(
        self, folder: str, hidden: tuple[str, ...], written: Written
    ) -> Generator[tuple[str, int], None, None]:
        search = Search(folder, Patterns(["."]), hidden, written)
        yield from Matches(self._client, self._id, search).files()

    def _size_at(self, path: str) -> int | None:
        with suppress(HTTPError):  # Podman can't describe some links
            found = stat_of(self._client, self._id, path)
            if found is not None and not found["mode"] & DIRECTORY_BIT:
                return int(found["size"])
        return None

    def real_path(self, path: str) -> str:
        """Return a path without the links in it."""
        return real_path(self._client, self._id, path)

    def homes(self) -> Collection[str]:
        """Return `$HOME`, and the homes of the image's users."""
        chosen = (e.removeprefix("HOME=") for e in self._variables if e.startswith("HOME=/"))
        return {*map(normal_path, (*chosen, *homes_in(self._client, self._id)))}
