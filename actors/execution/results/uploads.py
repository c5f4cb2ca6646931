"""Write the artifacts that have a `to` into S3-compatible storage, from this node's chunk store."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from typing import Final

from actors import limits
from actors.core.files.objects import OpenObjects, destinations
from actors.core.text.object_url import ObjectUrl
from actors.errors import JobdError
from actors.execution.inputs.url_files import objects_for
from actors.files.node_files import NodeFiles
from actors.files.threads import Worker
from actors.folders.packing import Packed
from actors.model.job_files import Upload

_RENEW_S: Final = limits.FILE_PIN_S / 4


class Uploads:
    """The uploads of this node's attempts. Methods raise JobdError."""

    def __init__(self, open_objects: OpenObjects) -> None:
        self._open_objects = open_objects

    async def check(self, uploads: Sequence[Upload], files: NodeFiles) -> None:
        """Try the storage before a job starts, so that a wrong setting doesn't waste a long run."""

        def check(worker: Worker) -> None:
            with objects_for(worker, self._open_objects) as objects:
                for to in dict.fromkeys(upload.to for upload in uploads):
                    objects.check(ObjectUrl.parse(to))

        await files.threads.run_long("check", check)

    async def write(
        self, uploads: Sequence[Upload], packed: Packed, task: int | None, files: NodeFiles
    ) -> list[str]:
        """Write the files of a set that this node holds. Return the links, which are left out."""
        found = (each for upload in uploads for each in destinations(upload, packed.entries, task))

        def write(worker: Worker) -> list[str]:
            links = []
            with objects_for(worker, self._open_objects) as objects:
                for entry, url in found:
                    if entry.kind == "link":
                        links.append(entry.path)
                    else:
                        objects.write(url, entry.size_bytes, map(files.store.read, entry.chunks))
            return links

        renewing = asyncio.ensure_future(_renew(packed.summary.digest, files))
        try:
            with files.using(packed.summary.digest):
                return await files.threads.run_long("upload", write)
        finally:
            renewing.cancel()


async def _renew(digest: str, files: NodeFiles) -> None:
    """Keep a file set from expiring early. It gets its reference only after the upload."""
    while True:
        await asyncio.sleep(_RENEW_S)
        with suppress(JobdError):  # if it does expire, the slot collects it again
            await files.holdings.hold(digest)
