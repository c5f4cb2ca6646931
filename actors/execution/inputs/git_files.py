"""Turn the Git repositories in a spec's `files` into file sets of this node.

Like a download, such a set has no references, and serves later attempts while the node keeps it.
"""

from __future__ import annotations

import asyncio
from collections import OrderedDict
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Final
from weakref import WeakValueDictionary

from actors.core.files.work_port import Check
from actors.core.job.attempt.late_lookup import look_up_late
from actors.core.job.origin.commits import commit_of, pin_commit
from actors.core.store.view import View
from actors.errors import InvalidInput
from actors.files.node_files import NodeFiles
from actors.files.threads import Worker
from actors.folders.packing import Packed, Store
from actors.model import keys
from actors.model.job_files import FileSource
from actors.model.spec import JobSpec

# Takes a URL, a ref and an empty folder, and returns the commit and its files. It blocks.
FetchCommit = Callable[[str, str, Path, Store, Check], tuple[str, Packed]]

_REMEMBERED: Final = 1_000


class GitFiles:
    """The commits that this node has fetched. `scratch` creates an empty folder for an attempt."""

    def __init__(self, view: View, fetch: FetchCommit, scratch: Callable[[str], Path]) -> None:
        self._view = view
        self._fetch_commit = fetch
        self._scratch = scratch
        self._sets: OrderedDict[tuple[str, str], str] = OrderedDict()  # by URL and commit
        self._locks: WeakValueDictionary[str, asyncio.Lock] = WeakValueDictionary()

    async def set_of(self, attempt: str, source: FileSource, files: NodeFiles) -> str:
        """Return the digest of the files that an attempt must get. Raises JobdError."""
        job_id = keys.attempt_parts(attempt)[0]
        async with self._locks.setdefault(source.git, asyncio.Lock()):
            while not (commit := commit_of(self._view, job_id, source)):
                newest, _ = await self._fetch(attempt, source.git, source.ref or "HEAD", files)
                await files.holdings.commit(partial(pin_commit, self._view, job_id, source, newest))
            digest = self._sets.get((source.git, commit))
            if digest is None or not files.holdings.is_held(digest):
                _, digest = await self._fetch(attempt, source.git, commit, files)
            return digest

    async def is_cached(self, attempt: str, spec: JobSpec, files: NodeFiles) -> bool:
        """Decide the commits of a job with `cache`, and return whether its attempt has ended."""
        refs = [each for each in spec.files if each.follows_ref]
        if spec.cache is None or not refs:
            return False
        for source in refs:
            await self.set_of(attempt, source, files)
        await files.holdings.commit(partial(look_up_late, self._view, attempt))
        return self._view.get(attempt) is None

    async def _fetch(self, attempt: str, url: str, ref: str, files: NodeFiles) -> tuple[str, str]:
        """Return a ref's commit, and the digest of its set."""
        commit = ""

        def pack(store: Store, worker: Worker) -> Packed:
            nonlocal commit
            commit, packed = self._fetch_commit(
                url, ref, self._scratch(attempt), store, worker.check
            )
            return packed

        try:
            digest = (await files.take_from("download", pack)).summary.digest
        except InvalidInput as error:
            why = "; ".join(filter(None, (error.message, error.remedy)))
            raise InvalidInput(f"{url} can't be used: {why}") from None
        self._sets[url, commit] = digest
        if len(self._sets) > _REMEMBERED:
            self._sets.popitem(last=False)
        return commit, digest
