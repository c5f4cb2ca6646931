"""The gateway's attempts: each waits for its files, gets a Ray task, and is kept afterwards.

Attempts that wait at the same time share one copy of their files, even if they are resumable.
"""

from __future__ import annotations

import asyncio
import time
from collections import deque
from collections.abc import Callable, Sequence
from typing import Final
from weakref import WeakValueDictionary

from actors.backends.reports.notice_lines import marked_line
from actors.core.supervisor.pools.ray_memory import KILLED_WITH_OTHERS, Weighing, is_to_blame
from actors.core.supervisor.pools.waits import why_waiting
from actors.limits import POOL_SLOTS, RAY_SILENT_S
from actors.runners.ray_gateway.cluster import Cluster, Resources, demand_of
from actors.runners.ray_gateway.record import Record
from actors.runners.ray_gateway.shared_files import Spliced, shared_digest
from actors.runners.ray_gateway.start_permits import StartPermits
from actors.runners.ray_gateway.storage import Archive, Blob
from actors.runners.ray_gateway.wire import STATE, STDERR, Channel, Launch, Message

_TASKS: Final = 3  # for one attempt, if Ray loses them before they have claimed it
_RECORDS: Final = 2 * POOL_SLOTS  # ended attempts stay for a moment after their slots are free
_EXPLAIN_S: Final = 0.5  # most attempts start sooner, and need no explanation
_WEIGHING_S: Final = 1.0  # for the keepers on a machine to report the sizes of their jobs
_NODES_S: Final = 5.0  # between two looks at the cluster's nodes
# The jobs of an earlier gateway may run on until their keepers notice its end. So an unknown
# attempt is reported as lost, and retried, only when this gateway is this old.
_SETTLE_S: Final = RAY_SILENT_S + 10
_UNKNOWN: Final = (
    "the Ray pool doesn't know the attempt: "
    "its gateway has ended, or the attempt's node failed before handing it over"
)
_NOT_STARTED: Final = {"reason": "lost", "obstacle": "not_started"}


class Attempts:
    """`changed` is called for each record that has something new for the holder."""

    def __init__(
        self, cluster: Cluster, permits: StartPermits, changed: Callable[[Record], None]
    ) -> None:
        self.records: dict[str, Record] = {}
        self.archives: WeakValueDictionary[str, Archive] = WeakValueDictionary()  # by digest
        self.weighings: deque[Weighing] = deque(maxlen=POOL_SLOTS)  # even of forgotten attempts
        self._cluster = cluster
        self._permits = permits
        self._changed = changed
        self._settled_at = time.monotonic() + _SETTLE_S
        self._lives: set[asyncio.Task[None]] = set()  # the event loop doesn't keep them alive

    def attach(self, key: str, launch: Launch | None, given: bytes) -> Record:
        """Return an attempt's record. A new attempt starts if it has a launch, else it is lost."""
        if (record := self.records.get(key)) is not None:
            return record
        record = Record(key, launch["log_bytes"] if launch else 0, self._changed_if_kept)
        if len(self.records) >= _RECORDS:
            record.finish(reason="lost", detail=f"the Ray pool already holds {_RECORDS} attempts")
            return record
        self.records[key] = record
        record.launch, record.input = launch, given
        record.has_permit = launch is not None and self._permits.issue(key)
        if launch is not None and launch["files"]:
            record.archive = self.archive(launch["files"])
        record.life = asyncio.create_task(
            self._run(record, demand_of(launch), launch["kill_grace_s"])
            if launch
            else self._lose(record)
        )
        self._lives.add(record.life)
        record.life.add_done_callback(self._lives.discard)
        return record

    def archive(self, digest: str) -> Archive:
        """Return an archive, which lasts while an attempt refers to it."""
        return self.archives.setdefault(digest, Archive(digest))

    def claim(self, record: Record, keeper: Channel) -> tuple[Launch, bytes] | None:
        """Return an attempt's launch and input, unless it has been claimed or given up."""
        if record.has_permit and record.launch and not self._permits.take(record.key):
            record.abandon(**_NOT_STARTED, detail="its temporary file on the Ray head was removed")
        if (launch := record.launch) is None:
            return None
        given, record.launch, record.input, record.keeper = record.input, None, b"", keeper
        return launch, given

    def forget(self, key: str) -> None:
        """Remove an attempt, and kill it if it still runs."""
        if (record := self.records.pop(key, None)) is None:
            return
        if record.has_permit and record.keeper is None:
            self._permits.take(key)
        if record.end is None:
            record.abandon(reason="killed")

    def _changed_if_kept(self, record: Record) -> None:
        if self.records.get(record.key) is record:
            self._changed(record)

    async def _lose(self, record: Record) -> None:
        if self._permits.take(record.key):
            record.finish(**_NOT_STARTED, detail="its gateway ended while it was waiting")
            return
        await asyncio.sleep(self._settled_at - time.monotonic())
        record.finish(reason="lost", detail=_UNKNOWN)

    async def _run(self, record: Record, demand: Resources, grace_s: float) -> None:
        if error := await self._files_error(record):
            record.finish(reason="spawn", obstacle="files", detail=error)
            return
        record.has_task, folder = True, record.launch["folder"] if record.launch else record.key
        for _ in range(_TASKS):
            end = await self._cluster.run(record.key, record.ticket, demand, folder)
            if record.launch is None or end["reason"] == "spawn":
                break
        if record.end is None and record.may_run and end["reason"] == "lost":
            await record.evict(grace_s)
        elif record.end is None and record.may_run and end["reason"] == "oom":
            end = await self._after_lack_of_memory(record, grace_s) or end
        if record.end is None and record.eviction is not None:
            record.finish(**record.eviction | (end if end["detail"] else {}))
        elif record.end is None:
            is_unstarted = not record.may_run and end["reason"] != "spawn"
            record.abandon(**(end | _NOT_STARTED if is_unstarted else end))

    async def _after_lack_of_memory(self, record: Record, grace_s: float) -> Message | None:
        """Stop a job whose task Ray has killed. Return another end if it wasn't the largest."""
        assert record.keeper is not None, "it may run"
        await asyncio.sleep(_WEIGHING_S)  # its keeper has noticed, and is stopping it
        if record.weighing and is_to_blame(record.weighing, self.weighings):
            record.keeper.post("kill", reason="oom", grace_s=0)
        await record.evict(grace_s)
        if record.end or not record.weighing or is_to_blame(record.weighing, self.weighings):
            return None
        record.log.append(STDERR, marked_line(KILLED_WITH_OTHERS))
        return {"reason": "lost", "detail": KILLED_WITH_OTHERS.text}

    async def _files_error(self, record: Record) -> str:
        """Wait for an attempt's files, so that its task won't hold a GPU while they travel."""
        if (archive := record.archive) is None:
            return ""
        if error := await _arrival(record, archive):
            return error
        record.files = archive.blob
        if record.launch and record.launch["state"]:
            if digest := shared_digest(archive.blob):
                error = await self._add_shared_files(record, archive.blob, digest)
            if not error:  # for a holder that adopts it before its first save
                record.copies[STATE].keep(record.files)
                self._changed_if_kept(record)
        return error

    async def _add_shared_files(self, record: Record, own: Blob, digest: str) -> str:
        for _ in range(2):  # they come from the folder of any job, which may have been deleted
            shared = self.archive(digest)
            if not (error := await _arrival(record, shared)):
                record.files = whole = Spliced(own, shared)
                return "" if whole.fits else "the node that has taken the pool over lacks its files"
        return error

    async def explain_waits(self) -> None:
        """Keep saying what the attempts in Ray's queue wait for."""
        nodes: Sequence[Resources] = ()
        look_at = 0.0
        while True:
            queued = [each for each in self.records.values() if each.has_task and each.launch]
            await asyncio.sleep(_EXPLAIN_S)
            for record in queued:
                if record.launch and time.monotonic() >= look_at:
                    nodes, look_at = await self._cluster.nodes(), time.monotonic() + _NODES_S
                if record.launch:
                    record.wait_for(why_waiting(demand_of(record.launch), nodes))


async def _arrival(record: Record, archive: Archive) -> str:
    """Wait for an archive that an attempt needs, and return its error."""
    record.archive = archive
    if not archive.is_settled.is_set():
        record.wait_for("its files are being sent to the Ray cluster")
        await archive.is_settled.wait()
    return archive.error
