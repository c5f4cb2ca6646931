"""Upload the archive of a release, so that a node can upgrade to it."""

from __future__ import annotations

import hashlib
from pathlib import Path

from actors.errors import InvalidInput
from jobd.files.sources import Source, prepare
from jobd.files.transfer import Progress
from jobd.files.upload import UploadPort, upload
from jobd.release.installed import read_manifest
from jobd.release.installer.manifest import ARCHIVE_COPY


def upload_release(
    port: UploadPort, archive: Path, progress: Progress | None = None
) -> dict[str, str]:
    """Store an archive as a file set, and return the `release` of a request to upgrade.

    Raises InvalidInput if the file isn't a release, and the errors of the port.
    """
    try:
        with archive.open("rb") as file:
            read_manifest(file)
            file.seek(0)
            digest = hashlib.file_digest(file, "sha256").hexdigest()
    except OSError as error:
        raise InvalidInput(f"can't read {archive}: {error.strerror}") from None
    prepared = prepare(Source(str(archive), archive.resolve(), ARCHIVE_COPY, is_temporary=True))
    upload(port, prepared, progress)
    return {"set": prepared.packed.summary.digest, "digest": digest}
