"""Upload the archive of a release, so that a node can upgrade to it."""

from __future__ import annotations

import hashlib
from collections.abc import Iterator
from contextlib import contextmanager
from io import BufferedReader
from pathlib import Path

from actors.errors import InvalidInput
from jobd.files.sources import Source, prepare
from jobd.files.transfer import Progress
from jobd.files.upload import UploadPort, upload
from jobd.release.installed import read_manifest
from jobd.release.installer.manifest import ARCHIVE_COPY, Manifest


def release_of(archive: Path) -> Manifest:
    """Return what an archive says of its release. Raises InvalidInput if it isn't one."""
    with _opened(archive) as file:
        return read_manifest(file)


def upload_release(
    port: UploadPort, archive: Path, progress: Progress | None = None
) -> dict[str, str]:
    """Store an archive as a file set, and return the `release` of a request to upgrade.

    Raises InvalidInput if the file isn't a release, and the errors of the port.
    """
    release_of(archive)
    with _opened(archive) as file:
        digest = hashlib.file_digest(file, "sha256").hexdigest()
    prepared = prepare(Source(str(archive), archive.resolve(), ARCHIVE_COPY, is_temporary=True))
    upload(port, prepared, progress)
    return {"set": prepared.packed.summary.digest, "digest": digest}


@contextmanager
def _opened(archive: Path) -> Iterator[BufferedReader]:
    try:
        with archive.open("rb") as file:
            yield file
    except OSError as error:
        raise InvalidInput(f"can't read {archive}: {error.strerror}") from None
