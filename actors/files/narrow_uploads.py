"""The uploads of narrow tokens, which may pass to a call only the files that they have sent.

The uploads are known only in one node's memory. If a call reaches a node that doesn't know its
upload, the client sends the files again.
"""

from __future__ import annotations

import secrets
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Final

from actors import limits
from actors.core.files.bundle import unbundle
from actors.core.files.listing import read_listing, read_root
from actors.core.files.port import ChunkStore, Missing
from actors.core.files.references import no_such_set
from actors.core.store.view import View
from actors.errors import Busy, Conflict, Corrupt, NotFound, TooLarge
from actors.files.holdings import Holdings
from actors.files.threads import FileThreads
from actors.model import keys
from actors.model.job import TERMINAL

_PRUNE_MS: Final = 10_000


@dataclass(slots=True)
class _Upload:
    used_ms: int
    size_bytes: int = 0
    files: int = 0
    asked: dict[str, int] = field(default_factory=dict)  # with their sizes, once they arrive
    sent: set[str] = field(default_factory=set)
    is_complete: bool = False
    calls: set[str] | None = None  # those that may be unfinished, or None before the first

    @property
    def counts(self) -> bool:
        """Whether it uses its token's quota, as it does until all its calls have finished."""
        return self.calls is None or bool(self.calls)


class NarrowUploads:
    """One per node. Its methods take a token's id, and the digest of a set."""

    def __init__(
        self,
        view: View,
        store: ChunkStore,
        holdings: Holdings,
        threads: FileThreads,
        now_ms: Callable[[], int],
    ) -> None:
        self._view = view
        self._store = store
        self._holdings = holdings
        self._threads = threads
        self._now_ms = now_ms
        self._uploads: dict[str, dict[str, _Upload]] = {}
        self._pruned_ms = 0

    async def missing(self, owner: str, digest: str) -> Missing:
        """Return the chunks that a token has yet to send. Raises Busy, TooLarge.

        A token must send every chunk of a set, even those that this node has. A digest thus gives
        no access to the files of others, and the list of missing chunks says nothing about them.
        """
        upload = self._find(owner, digest) or self._begin(owner, digest)
        if upload.is_complete:
            return Missing([], 0, None)
        try:
            missing = await self._unsent(owner, digest, upload)
        except (NotFound, Corrupt):  # a part of the listing has been lost here
            upload.sent.clear()
            missing = Missing([digest], 0, None)
        except TooLarge:
            self._uploads.get(owner, {}).pop(digest, None)
            raise
        upload.asked = dict.fromkeys(missing.digests, 0) | upload.asked
        upload.is_complete = not missing.digests
        return missing

    async def _unsent(self, owner: str, digest: str, upload: _Upload) -> Missing:
        if digest not in upload.sent:
            return Missing([digest], 0, None)
        run, store = self._threads.run, self._store
        summary, pages = read_root(digest, await run(store.read, digest))
        listing_bytes = sum(size_bytes for _, size_bytes in pages)
        self._charge(owner, upload, summary.size_bytes + listing_bytes, summary.files)
        await self._holdings.pin(digest)
        await run(store.missing, digest, 1)  # the store accepts only the chunks that it expects
        unsent = [page for page, _ in pages if page not in upload.sent]
        if has_listing := not unsent:
            entries = await run(read_listing, digest, store.read)
            chunks = dict.fromkeys(chunk for entry in entries for chunk in entry.chunks)
            unsent = [chunk for chunk in chunks if chunk not in upload.sent]
        size_bytes = max(0, upload.size_bytes - sum(upload.asked.values()))
        return Missing(unsent[: limits.FILE_MISSING], size_bytes, summary, has_listing)

    async def add(self, owner: str, digest: str, bundle: bytes) -> None:
        """Store chunks that `missing` has named. Raises Conflict, Busy, TooLarge, InvalidInput."""
        chunks, upload = await self._threads.run(unbundle, bundle), self._find(owner, digest)
        if upload is None or any(chunk not in upload.asked for chunk, _ in chunks):
            raise Conflict(
                "this node hasn't asked for these chunks, or the upload has expired",
                remedy=f"Send PUT /filesets/{digest} to learn which chunks are missing.",
            )
        sizes = {chunk: len(data) for chunk, data in chunks}
        # An upload counts with the bytes that have arrived, if those exceed its declared size.
        self._charge(owner, upload, sum((upload.asked | sizes).values()), 0)
        upload.asked |= sizes
        await self._holdings.add(digest, len(bundle), chunks.copy)
        upload.sent.update(sizes)

    @contextmanager
    def streaming(self, owner: str) -> Iterator[Callable[[int, str], None]]:
        """Count a file whose digest is unknown. Report its size so far, and at last its set."""
        upload = self._begin(owner, name := secrets.token_hex())

        def note(size_bytes: int, digest: str) -> None:
            upload.used_ms = self._now_ms()
            self._charge(owner, upload, size_bytes, 1)
            if digest and not ((known := self._find(owner, digest)) and known.is_complete):
                upload.is_complete = True
                self._uploads.setdefault(owner, {})[digest] = upload

        try:
            yield note
        finally:
            self._uploads.get(owner, {}).pop(name, None)

    def check_own(self, owner: str, digest: str) -> None:
        """Raise NotFound unless a token has sent all of a set, as if the set didn't exist."""
        if (upload := self._find(owner, digest)) is None or not upload.is_complete:
            raise no_such_set(digest)

    def note_call(self, owner: str, digest: str, job_id: str) -> None:
        """Count an upload until this call has finished."""
        if (upload := self._find(owner, digest)) and upload.is_complete:
            upload.calls = upload.calls or set()
            upload.calls.add(job_id)

    def _find(self, owner: str, digest: str) -> _Upload | None:
        if upload := self._uploads.get(owner, {}).get(digest):
            upload.used_ms = self._now_ms()
        return upload

    def _begin(self, owner: str, digest: str) -> _Upload:
        if abs(self._now_ms() - self._pruned_ms) >= _PRUNE_MS:
            self._prune()
        upload = _Upload(self._now_ms())
        self._charge(owner, upload, 0, 1)
        self._uploads.setdefault(owner, {})[digest] = upload
        return upload

    def _charge(self, owner: str, upload: _Upload, size_bytes: int, files: int) -> None:
        """Raise an upload's share of the quota to these amounts. Raises TooLarge, Busy."""
        size_bytes, files = max(size_bytes, upload.size_bytes), max(files, upload.files)
        if (size_bytes, files) == (upload.size_bytes, upload.files):
            return
        if excess := _excess(size_bytes, files):
            raise TooLarge(
                f"the files of a narrow token's call can't exceed {excess}",
                remedy="Put the data where the function can read it, and pass its address.",
            )

        def excess_with_others() -> str:
            own = self._uploads.get(owner, {}).values()
            others = [each for each in own if each.counts and each is not upload]
            total_bytes = size_bytes + sum(each.size_bytes for each in others)
            return _excess(total_bytes, files + sum(each.files for each in others))

        if excess_with_others():
            self._prune()
            if excess := excess_with_others():
                raise Busy(
                    f"the uploads of this token's unfinished calls would exceed {excess}",
                    remedy="Wait for some of the calls to finish, or cancel them.",
                )
        upload.size_bytes, upload.files = size_bytes, files

    def _prune(self) -> None:
        """Drop the finished calls, and forget uploads without calls that have long been unused."""
        self._pruned_ms = self._now_ms()
        oldest_ms = self._pruned_ms - limits.NARROW_UPLOAD_S * 1000
        for owner, uploads in list(self._uploads.items()):
            for digest, upload in list(uploads.items()):
                if upload.calls:
                    upload.calls = set(filter(self._is_unfinished, upload.calls))
                if not upload.calls and upload.used_ms <= oldest_ms:
                    del uploads[digest]
            if not uploads:
                del self._uploads[owner]

    def _is_unfinished(self, job_id: str) -> bool:
        entry = self._view.get(keys.job(job_id))
        return entry is not None and entry.record.state not in TERMINAL


def _excess(size_bytes: int, files: int) -> str:
    """Return the limit that these amounts exceed, or ""."""
    if size_bytes > limits.NARROW_UPLOAD_BYTES:
        return f"{limits.NARROW_UPLOAD_BYTES} bytes (NARROW_UPLOAD_BYTES)"
    is_within = files <= limits.NARROW_UPLOAD_FILES
    return "" if is_within else f"{limits.NARROW_UPLOAD_FILES} files (NARROW_UPLOAD_FILES)"
