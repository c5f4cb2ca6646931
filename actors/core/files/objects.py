"""S3-compatible storage: the objects that artifacts become, and the port to a server."""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterable, Iterator
from typing import Protocol

from actors.core.files.listing import FileEntry
from actors.core.files.patterns import Patterns
from actors.core.text.artifact_paths import as_collected
from actors.core.text.object_url import ObjectUrl
from actors.model.job_files import Upload


def destinations(
    upload: Upload, entries: Iterable[FileEntry], task: int | None
) -> Iterator[tuple[FileEntry, ObjectUrl]]:
    """Yield the files and links that an upload covers, each with its object.

    A file loses the leading names of the upload's path that have no wildcard, but never its own
    name. Each `task` of a fan-out gets a folder with its number.
    """
    patterns, folder = Patterns([as_collected(upload.path)]), ObjectUrl.parse(upload.to)
    if task is not None:
        folder = folder.child(f"{task}/")
    (root,) = patterns.roots()
    for entry in entries:
        if entry.kind != "directory" and patterns.covers(entry.path):
            below = entry.path.removeprefix(root).lstrip("/")
            yield entry, folder.child(below or root.rpartition("/")[2])


class ObjectStore(Protocol):
    """A connection to the node's endpoint. Methods block, and raise InvalidInput with the cause."""

    def check(self, folder: ObjectUrl) -> None:
        """Raise unless the server responds, knows the credentials and has the bucket."""

    def paths(self, folder: ObjectUrl) -> Iterator[str]:
        """Yield the paths of the objects in a folder, at any depth."""

    def read(self, url: ObjectUrl) -> Generator[bytes, None, None]:
        """Yield the bytes of an object, in pieces of any size."""

    def write(self, url: ObjectUrl, size_bytes: int, pieces: Iterable[bytes]) -> None:
        """Create or replace an object. It appears only when it is complete."""

    def close(self) -> None:
        """Close the connections."""


# Reads the credentials without blocking. Raises InvalidInput, or Unavailable until secrets can be
# opened. The store calls the argument regularly while it waits; raise from it to cancel.
OpenObjects = Callable[[Callable[[], None]], ObjectStore]
