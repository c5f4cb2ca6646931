"""Follow the log of an attempt's Pod, and continue it after any interruption.

A log begins in the kubelet's log of the job's container. A job that can send its output to the
sidecar prints the Pod's *signpost* there first. The attempt's log then has three parts:

1. the kubelet's log before the signpost, which is the output of the image's entrypoint,
2. the log in the Pod's volume,
3. the kubelet's log after the signpost, from programs that the entrypoint has left running.

A sidecar that exits leaves the log's size and digest as its termination message, so that JobD can
verify the kubelet's copy.
"""

from __future__ import annotations

import asyncio
import hashlib
import re
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Final, Literal

from actors.core.supervisor.log_record import STDOUT
from actors.limits import KUBERNETES_SHORT_LOG_BYTES
from actors.runners.job_supervisor.pools.errors import PoolError, RejectedError
from actors.runners.job_supervisor.pools.kubernetes.api import RESPONSE_S, Api
from actors.runners.job_supervisor.pools.kubernetes.kubelet_log import KubeletLog
from actors.runners.job_supervisor.pools.kubernetes.log_reader import Sink
from actors.runners.job_supervisor.pools.kubernetes.pod import JOB, SIDECAR, Pod
from actors.runners.job_supervisor.pools.kubernetes.sidecar import query_of
from actors.runners.job_supervisor.pools.kubernetes.volume_log import VolumeLog
from actors.runners.job_supervisor.pools.port import Handover

UNREAD_END: Final = "lines may be missing here: the end of the log can't be read from the Pod"
_AGAIN_S: Final = 1.0
_POLL_S: Final = 5.0
_SILENT_S: Final = 120.0  # twice as long as the sidecar follows a silent log
_SUMMARY: Final = re.compile(r"log (\d{1,16}) ")  # begins a sidecar's termination message


class PodLog:
    """The log of one attempt. `started_at` is the job's start, by the cluster's clock."""

    def __init__(self, api: Api, handover: Handover, pod: Pod, started_at: float) -> None:
        self._api = api
        self._events = handover.events
        self._pod = pod
        self._position = handover.position  # the log has been reported up to here
        self._is_in_line: bool | None = None  # an earlier supervisor may have left a line open
        self._is_finished = False
        self._following: asyncio.Task[None] | None = None
        self._kubelet_log = partial(KubeletLog, api, pod, handover.directory, started_at)
        first = Sink(self._wrote_first, self._skipped_first, self._events.noted)
        self._first = self._kubelet_log(first, self._position)
        self._first.is_watched = handover.may_start
        self._volume: VolumeLog | None = None
        self._signpost = f"{pod.signpost}\n".encode()
        self._held = b""  # may be the beginning of the signpost
        self._record = Path(handover.directory, "signpost")
        self._signpost_at: int | None = None
        with suppress(OSError, ValueError):
            self._signpost_at = int(self._record.readlink().name)
        self._turn_if_due()

    def follow(self, usable: asyncio.Event) -> None:
        """Report the log as it grows. Poll it while all streams are taken."""
        self._following = asyncio.create_task(self._follow(usable))

    async def finish(self, pod: Pod) -> None:
        """Report the rest of the log of a job that has ended. Raises PoolError, RejectedError."""
        await self._first.run_out()
        await self.close()
        async with self._api.log_polls:
            if self._volume is None:
                ended = pod.container(JOB).state.terminated
                await self._first.finish(ended.finished_at if ended else None)
            if self._volume is None and pod.signpost:  # it may have been rotated away
                self._wrote(0, self._position, self._held)
                self._found_signpost(self._position)
            if self._volume is not None and self._signpost_at is not None:
                await self._finish_volume(self._volume, self._signpost_at, pod)
                sink = self._sink(self._volume.position - len(self._signpost))
                await self._kubelet_log(sink, self._signpost_at).finish()
        self._is_finished = True

    def mark_end(self) -> None:
        """Add a note if the attempt ends before its whole log was read."""
        if self._volume is not None:
            is_whole = self._volume.has_ended
        else:
            is_whole = self._is_finished or self._first.has_ended
        if not is_whole:
            self._events.noted(UNREAD_END)

    async def close(self) -> None:
        """Stop following the log."""
        if self._following is not None:
            self._following.cancel()
            await asyncio.wait([self._following])

    async def _follow(self, usable: asyncio.Event) -> None:
        while await usable.wait():
            volume, follows = self._volume, not self._api.log_streams.locked()
            if volume is not None and volume.has_ended:
                return
            with suppress(PoolError, RejectedError):
                async with self._api.log_streams if follows else self._api.log_polls:
                    if volume is None:
                        await self._first.read(follows=follows)
                    else:
                        await self._read_volume(volume, "follow" if follows else "poll")
                if volume is not self._volume:
                    continue
            await asyncio.sleep(_AGAIN_S if follows else _POLL_S)

    # -- before the signpost

    def _wrote_first(self, position: int, data: bytes) -> None:
        if not self._pod.signpost:
            self._wrote(0, position, data)
        elif self._volume is None:
            data = self._held + data[max(0, self._position + len(self._held) - position) :]
            before, found, _ = data.partition(self._signpost)
            end = max(data.rfind(b"\n") + 1, len(data) - len(self._signpost))
            self._wrote(0, self._position, before if found else data[:end])
            self._held = data[end:]
            if found:
                self._found_signpost(self._position)

    def _skipped_first(self, position: int, text: str) -> None:
        if self._volume is None:
            self._held, known = b"", self._signpost_at
            self._skipped(0, position if known is None else min(position, known), text)
            self._turn_if_due()

    def _found_signpost(self, position: int) -> None:
        self._signpost_at = position
        with suppress(OSError):
            self._record.symlink_to(str(position))  # a link is written in one step
        self._turn_if_due()

    def _turn_if_due(self) -> None:
        if (start := self._signpost_at) is not None and self._position >= start:
            self._volume = VolumeLog(self._sink(start), self._position - start)
            self._first.interrupt()

    # -- the volume

    async def _read_volume(
        self, volume: VolumeLog, mode: Literal["follow", "poll", "rest"]
    ) -> None:
        volume.begin()
        query = query_of(("log", volume.position, mode), has_stdin=False)
        code, errors = await self._api.execute(self._pod.path, query, (), volume.feed, _SILENT_S)
        if code or not volume.has_caught_up:
            raise RejectedError(502, errors or "the sidecar's log has arrived incomplete")

    async def _finish_volume(self, volume: VolumeLog, start: int, pod: Pod) -> None:
        """A sidecar that exits leaves the log's size as its message, and a copy as its own log."""
        if volume.has_ended:
            return
        exited = pod.container(SIDECAR).state.terminated
        if exited is None:
            await self._read_volume(volume, "rest")
        elif summary := _SUMMARY.match(exited.message):
            size = int(summary[1])
            if volume.position < size <= KUBERNETES_SHORT_LOG_BYTES:
                copy = bytearray()
                query = {"container": SIDECAR, "limitBytes": str(size)}
                await self._api.stream(f"{pod.path}/log", query, RESPONSE_S, copy.extend)
                if hashlib.sha256(copy).hexdigest() in exited.message:
                    self._wrote(start, 0, bytes(copy))
                    volume.position = size
            volume.skip_to(size, "the Pod ended before JobD could read them")
            volume.has_ended = True

    # -- the reports

    def _sink(self, start: int) -> Sink:
        return Sink(partial(self._wrote, start), partial(self._skipped, start), self._events.noted)

    def _wrote(self, start: int, position: int, data: bytes) -> None:
        position += start
        if new := data[max(0, self._position - position) :]:
            self._position, self._is_in_line = position + len(data), not new.endswith(b"\n")
            self._events.wrote(self._position - len(new), STDOUT, new)

    def _skipped(self, start: int, position: int, text: str) -> None:
        """One missing byte becomes a newline, if two halves could look like one line."""
        end = max(self._position, start + position)
        newline = b"\n" if end > self._position else b""
        if self._is_in_line:
            self._wrote(0, self._position, newline)
        after = newline if self._is_in_line is None else b""
        self._position = end - len(after)
        self._events.skipped(self._position, text)
        self._wrote(0, self._position, after)
