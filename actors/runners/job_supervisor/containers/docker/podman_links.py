"""Find the links in a work volume of Podman, which follows them without saying so.

Only the archive of the whole volume shows its links, and that takes long beside large files. Until
there is a reason for doubt, a path therefore counts as no link if its own archive begins with its
name. For a link, Podman sends the target under the target's name, or finds nothing.
"""

from __future__ import annotations

import posixpath
import tarfile
from collections.abc import Collection
from contextlib import suppress
from functools import cached_property
from itertools import islice

from docker.api.client import APIClient
from requests.exceptions import HTTPError

from actors.core.files.patterns import names_of
from actors.runners.job_supervisor.containers.docker.files import members_at
from actors.runners.job_supervisor.containers.work import WORK, is_within, normal_path


class PodmanLinks:
    """Paths are absolute, and so are the container's `mounts`. Raises as its client does."""

    def __init__(self, client: APIClient, container: str, mounts: Collection[str]) -> None:
        self._client = client
        self._container = container
        self._has_volume = WORK in mounts
        self._inner = [mount for mount in mounts if mount.startswith(f"{WORK}/")]
        self._guessed: set[str] = set()
        self._may_guess = True

    def is_in_volume(self, path: str) -> bool:
        """Return whether a path lies below the top of the volume, and in no other mount."""
        return self._has_volume and path.startswith(f"{WORK}/") and not is_within(path, self._inner)

    def link_at(self, path: str) -> tarfile.TarInfo | None:
        """Return the link at a path of the volume, if it is one."""
        if self._may_guess and (path in self._guessed or self._looks_real(path)):
            self._guessed.add(path)
            return None
        self._may_guess = False
        return self._links.get(path)

    def stop_guessing(self) -> bool:
        """Answer exactly from now on, and return whether an earlier answer was wrong."""
        self._may_guess = False
        return any(path in self._links for path in self._guessed)

    def _looks_real(self, path: str) -> bool:
        name = posixpath.basename(path)
        # A link of this name may lead to the empty file or folder under a mount.
        if any(name in names_of(mount.removeprefix(WORK)) for mount in self._inner):
            return False
        with suppress(HTTPError), members_at(self._client, self._container, path) as members:
            return [first.name for first in islice(members, 1)] == [name]
        return False

    @cached_property
    def _links(self) -> dict[str, tarfile.TarInfo]:
        with members_at(self._client, self._container, f"{WORK}/.") as members:
            return {normal_path(f"{WORK}/{link.name}"): link for link in members if link.issym()}
