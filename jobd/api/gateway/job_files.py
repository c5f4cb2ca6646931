"""Read and delete the artifacts of jobs for the API, from whichever node holds them."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import AsyncGenerator, Awaitable, Callable, Sequence
from contextlib import aclosing, suppress
from itertools import batched
from typing import Final, TypeVar

from actors import limits
from actors.core.files.bundle import HEADER_BYTES, bundle
from actors.core.files.listing import FileEntry, read_listing, read_root
from actors.core.job.files.artifact_records import delete_artifacts, records_of
from actors.core.job.keeping import HOW_TO_KEEP
from actors.core.retention.gone import Gone, artifacts_gone, output_gone
from actors.core.store.txn import Txn
from actors.core.store.view import View
from actors.errors import NotFound, Unavailable
from actors.files.node_files import NodeFiles
from actors.files.transfers import together
from actors.model import keys
from actors.model.ids import is_id
from actors.model.job import TERMINAL
from actors.model.job_files import ArtifactRecord
from jobd.api.base.reading import beside_loop
from jobd.api.gateway.past import NodeHistory
from jobd.api.gateway.repeats import Repeats

T = TypeVar("T")
_CACHED: Final = 4  # sets whose chunks are known; a download asks for one set many times
_SMALL_BYTES: Final = limits.BODY_BYTES // 4  # a listing and files of this size fit into one body
_SETS_AT_ONCE: Final = 16  # their holder may be a distant node
_JOINING_MS: Final = 5_000


class JobFiles:
    """The artifacts of jobs. Reading their bytes raises NodeUnreachable if no holder responds."""

    def __init__(self, repeats: Repeats, files: NodeFiles, past: NodeHistory) -> None:
        self._state = repeats.state
        self._writer = repeats.writer
        self._clock = repeats.clock
        self._files = files
        self._past = past
        self._sizes: OrderedDict[str, dict[str, int]] = OrderedDict()

    async def record(self, job_id: str, task: int) -> ArtifactRecord:
        """Return the artifact record of a job or of one of its tasks. Raises NotFound."""
        entry = self._state.get(keys.artifacts(job_id, task))
        if entry is not None:
            return entry.record
        jobs = await self._view_of(job_id)
        whose = f"task {task} of job" if task else "job"
        if gone := artifacts_gone(self._state, jobs, job_id, task, self._clock.now_ms()):
            message = f"the artifacts of {whose} {job_id} were {gone.detail}"
            raise NotFound(message, remedy=HOW_TO_KEEP)
        job, spec = jobs.get(keys.job(job_id)), jobs.get(keys.spec(job_id))
        if spec is not None and spec.record.artifacts is None:
            remedy = (
                "Its spec has no `artifacts`. If its node still keeps its working directory, "
                f"`jobctl job download {job_id} --folder` gets that."
            )
        elif job is not None and job.record.state not in TERMINAL:
            remedy = (
                "Wait for the job to finish. While it runs on a node, `jobctl job download` gets "
                "the files that it has written so far."
            )
        elif job is not None and job.record.reason in ("artifacts", "node_lost"):
            remedy = (
                "They could not be collected. While their node keeps them, `jobctl job download "
                f"{job_id}` gets them, and `jobctl job files {job_id} --folder` lists them."
            )
        elif job is not None:
            remedy = f"`jobctl job get {job_id}` shows how the job ended."
        else:
            remedy = "`jobctl job list` lists the jobs."
        raise NotFound(f"there are no artifacts of {whose} {job_id}", remedy=remedy)

    async def _view_of(self, job_id: str) -> View:
        if is_id(job_id) and self._state.get(keys.job(job_id)) is None:
            with suppress(Unavailable):
                return await self._past.find(job_id) or self._state
        return self._state

    def output_gone(self, job_id: str, task: int, jobs: View) -> Gone | None:
        """Explain why a task's large output is gone, if the store shows that."""
        return output_gone(self._state, jobs, job_id, task, self._clock.now_ms())

    async def read(self, digest: str, entry: FileEntry, offset: int) -> AsyncGenerator[bytes, None]:
        """Yield the bytes of one file of a set, from an offset on."""
        first, skip = divmod(offset, limits.FILE_CHUNK_BYTES)
        async with aclosing(self._files.read(digest, entry.chunks[first:])) as chunks:
            async for chunk in chunks:
                yield chunk[skip:]
                skip = 0

    async def chunks(self, digest: str, wanted: Sequence[str]) -> bytes:
        """Return a bundle of the first wanted chunks. Raises NotFound for one of another set."""
        sizes, room = await self._sizes_of(digest), limits.BODY_BYTES
        taken = []
        for chunk in wanted:
            if chunk not in sizes:
                raise NotFound(f"the job's artifacts have no chunk {chunk}")
            room -= HEADER_BYTES + sizes[chunk]
            if room < 0:
                break
            taken.append(chunk)
        return bundle(zip(taken, await self._whole(digest, taken), strict=True))

    async def listing(self, digest: str, *, with_data: bool) -> bytes:
        """Return a bundle of a set's root, and of its pages and its data while they are small."""
        (root,) = await self._whole(digest, [digest])
        chunks, (summary, pages) = {digest: root}, read_root(digest, root)

        async def add(wanted: list[str]) -> None:
            chunks.update(zip(wanted, await self._whole(digest, wanted), strict=True))

        if sum(size_bytes for _, size_bytes in pages) <= _SMALL_BYTES:
            await add([page for page, _ in pages])
            if with_data and summary.size_bytes <= _SMALL_BYTES:
                entries = await self._files.threads.run(read_listing, digest, chunks.__getitem__)
                await add([chunk for entry in entries for chunk in entry.chunks])
        return bundle(chunks.items())

    async def joined(self, read: Callable[[T], Awaitable[bytes]], wanted: Sequence[T]) -> bytes:
        """Return the first bundles as one: as many as fit into a body and take a few seconds."""
        body, until_ms = bytearray(), self._clock.now_ms() + _JOINING_MS
        for some in batched(wanted, _SETS_AT_ONCE, strict=False):
            for part in await together(map(read, some)):
                if len(body) + len(part) > limits.BODY_BYTES:
                    return bytes(body)
                body += part
            if self._clock.now_ms() >= until_ms:
                break
        return bytes(body)

    async def _whole(self, digest: str, chunks: Sequence[str]) -> list[bytes]:
        async with aclosing(self._files.read(digest, chunks)) as pieces:
            return [piece async for piece in pieces]

    async def _sizes_of(self, digest: str) -> dict[str, int]:
        """Return the size of every chunk of a set, including those of its listing."""
        sizes = self._sizes.pop(digest, None)
        if sizes is None:
            entries = await self._files.entries(digest)
            (root,) = await self._whole(digest, [digest])
            sizes = await beside_loop(lambda: dict(p for entry in entries for p in entry.pieces()))
            sizes.update([(digest, len(root)), *read_root(digest, root).pages])
        self._sizes[digest] = sizes
        if len(self._sizes) > _CACHED:
            self._sizes.popitem(last=False)
        return sizes

    def has_results(self, job_id: str) -> bool:
        """Return whether any artifacts or stored outputs of a job are kept."""
        return next(records_of(self._state, job_id), None) is not None

    async def delete(self, job_id: str) -> None:
        """Delete all artifacts and stored outputs of a finished job."""

        def decide() -> Txn | None:
            records = (key for key, _ in records_of(self._state, job_id))
            return delete_artifacts(self._state, records, self._clock.now_ms())

        while self.has_results(job_id):
            await self._writer.write(decide, frees=True)
