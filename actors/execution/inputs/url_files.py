"""Turn the URLs in a spec's `files` into file sets of this node.

A download goes straight into the chunk store, within the node's budget for files. Its set has no
references, so it is a cache: later attempts use it for as long as the node keeps it. Objects in
S3-compatible storage need no `sha256`. Without it they may change, so each attempt downloads them.
"""

from __future__ import annotations

import asyncio
import hashlib
from collections import OrderedDict
from collections.abc import AsyncIterator, Iterable, Iterator
from contextlib import aclosing, closing, suppress
from functools import partial
from typing import Final
from urllib.parse import unquote, urlsplit
from weakref import WeakValueDictionary

from actors import limits
from actors.core.files.listing import FileEntry, check_path, check_size, digest_of
from actors.core.files.objects import ObjectStore, OpenObjects
from actors.core.files.work_port import Download
from actors.core.text.object_url import ObjectUrl, is_object_url
from actors.errors import InvalidInput
from actors.files.node_files import NodeFiles
from actors.files.threads import Worker
from actors.folders.packing import Packed, Store
from actors.model.job_files import FileSource

_REMEMBERED: Final = 1_000


class UrlFiles:
    """The files that this node has downloaded."""

    def __init__(self, download: Download, open_objects: OpenObjects) -> None:
        self._open_objects = open_objects
        self._download = download
        self._sets: OrderedDict[tuple[str, str], str] = OrderedDict()  # by URL and SHA-256
        self._locks: WeakValueDictionary[tuple[str, str], asyncio.Lock] = WeakValueDictionary()

    async def set_of(self, source: FileSource, files: NodeFiles) -> str:
        """Return the digest of a set with only the source's file or folder. Raises JobdError."""
        if not source.sha256:
            return await self._fetch(source, files)
        key = source.url, source.sha256
        async with self._locks.setdefault(key, asyncio.Lock()):
            digest = self._sets.pop(key, "")
            if not digest or not files.holdings.is_held(digest):
                digest = await self._fetch(source, files)
            self._sets[key] = digest
            if len(self._sets) > _REMEMBERED:
                self._sets.popitem(last=False)
            return digest

    async def _fetch(self, source: FileSource, files: NodeFiles) -> str:
        if is_object_url(source.url):
            packed = await files.take_from("download", partial(self._pack_from_s3, source))
            return packed.summary.digest
        try:
            async with aclosing(self._download(source.url)) as pieces:
                packed = await files.take_from("download", partial(_pack, source, pieces))
        except InvalidInput as error:
            why = "; ".join(filter(None, (error.message, error.remedy)))
            raise InvalidInput(f"{source.url} can't be used: {why}") from None
        return packed.summary.digest

    def _pack_from_s3(self, source: FileSource, store: Store, worker: Worker) -> Packed:
        with objects_for(worker, self._open_objects) as objects:
            return _pack_objects(source, objects, store)


def objects_for(worker: Worker, open_objects: OpenObjects) -> closing[ObjectStore]:
    """Return a connection to the node's storage, for work in a thread that may be cancelled."""

    async def on_the_loop() -> ObjectStore:  # where secrets are read
        return open_objects(worker.check)

    return closing(worker.call(on_the_loop()))


def _pack(source: FileSource, pieces: AsyncIterator[bytes], store: Store, worker: Worker) -> Packed:
    """Store the body of a response. This runs in a thread, and the download on the loop."""

    async def next_chunk() -> bytes:
        data = bytearray()
        while len(data) < limits.FILE_CHUNK_BYTES and (piece := await anext(pieces, b"")):
            data += piece
        return bytes(data)

    body = iter(lambda: worker.call(next_chunk()), b"")
    return Packed([_stored(_name(source.url), body, source.sha256, store)], [], {})


def _pack_objects(source: FileSource, objects: ObjectStore, store: Store) -> Packed:
    """Store an object, or a folder of objects, under its last name. Raises InvalidInput."""
    url = ObjectUrl.parse(source.url)
    if not url.is_folder:
        with closing(objects.read(url)) as pieces:
            return Packed([_stored(url.name, pieces, source.sha256, store)], [], {})
    entries, size_bytes = [FileEntry(url.name, "directory")], 0
    for path in objects.paths(url):
        with closing(objects.read(url.child(path))) as pieces:
            entries.append(_stored(f"{url.name}/{path}", pieces, "", store))
        size_bytes += entries[-1].size_bytes
        check_size(len(entries), size_bytes)
    if len(entries) == 1:
        raise InvalidInput(f"there are no objects in {url}")
    return Packed(entries, [], {})


def _stored(path: str, pieces: Iterable[bytes], sha256: str, store: Store) -> FileEntry:
    """Store a file of unknown size, and check its digest if there is one. Raises InvalidInput."""
    check_path(path)
    whole, chunks, size_bytes = hashlib.sha256(), [], 0
    for data in _chunks(pieces):
        whole.update(data)
        size_bytes += len(data)
        check_size(1, size_bytes)
        chunks.append(digest_of(data))
        store(chunks[-1], data)
    if sha256 and whole.hexdigest() != sha256:
        raise InvalidInput(
            f"the sha256 of {path} is {whole.hexdigest()}, but the spec says {sha256}"
        )
    return FileEntry(path, "file", size_bytes, tuple(chunks))


def _chunks(pieces: Iterable[bytes]) -> Iterator[bytes]:
    """Cut pieces of any size into chunks."""
    data = bytearray()
    for piece in pieces:
        data += piece
        while len(data) >= limits.FILE_CHUNK_BYTES:
            yield bytes(data[: limits.FILE_CHUNK_BYTES])
            del data[: limits.FILE_CHUNK_BYTES]
    if data:
        yield bytes(data)


def _name(url: str) -> str:
    """Return the last name of a URL's path, if a file can have that name."""
    name = unquote(urlsplit(url).path).rpartition("/")[2]
    with suppress(InvalidInput):
        check_path(name)
        return name
    return "download"
