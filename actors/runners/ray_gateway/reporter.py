"""Report the state of attempts to the holder, no faster than the holder reads.

Nothing is queued. For each attempt the reporter remembers what it has reported, and sends the
difference. Attempts take turns, so one long log doesn't delay the others.
"""

from __future__ import annotations

import asyncio
import time
from dataclasses import dataclass, field
from typing import Final

from actors.limits import INLINE_OUTPUT_BYTES
from actors.runners.ray_gateway.record import Record
from actors.runners.ray_gateway.wire import OTHER, STATE, Channel

# A holder of 0.9.0 would take any `copied` for one of saved state.
_COPIED: Final = {STATE: "copied", OTHER: "copied_other"}


@dataclass
class _Reported:
    position: int
    waits_for: str = ""
    has_started: bool = False
    copies: dict[str, int] = field(default_factory=dict)  # by part
    notes: dict[str, str] = field(default_factory=dict)


class Reporter:
    """Serves one connection of a holder."""

    def __init__(self, channel: Channel) -> None:
        self.channel = channel
        self._followed: dict[str, _Reported] = {}
        self._changed: dict[str, Record] = {}  # in the order of their turns
        self._has_changes = asyncio.Event()

    def follow(self, record: Record, position: int) -> None:
        """Report everything about an attempt, and its log from a position on."""
        self._followed[record.key] = _Reported(position)
        self.changed(record)

    def forget(self, key: str) -> None:
        """Report no more about an attempt."""
        self._followed.pop(key, None)
        self._changed.pop(key, None)

    def changed(self, record: Record) -> None:
        """Note that an attempt may have something to report."""
        if record.key in self._followed:
            self._changed[record.key] = record
            self._has_changes.set()

    async def run(self) -> None:
        """Report until the connection ends. Raises OSError."""
        while True:
            await self._has_changes.wait()
            self._has_changes.clear()
            while self._changed:
                self._report(self._changed.pop(next(iter(self._changed))))
                await self.channel.drain()

    def _report(self, record: Record) -> None:
        key, reported, post = record.key, self._followed[record.key], self.channel.post
        if record.started_at is not None and not reported.has_started:
            reported.has_started = True
            post("started", key=key, ran_ms=int((time.monotonic() - record.started_at) * 1000))
        if not reported.has_started and record.waits_for != reported.waits_for:
            reported.waits_for = record.waits_for
            post("waiting", key=key, text=record.waits_for)
        for part, copies in record.copies.items():
            if reported.copies.get(part, 0) != copies.count:
                is_initial, is_last = part == STATE and copies.count == 1, copies.has_last
                numbers = [copies.count + 1 - len(copies.kept), copies.count + 1]
                post(
                    _COPIED[part], key=key, is_initial=is_initial, is_last=is_last, numbers=numbers
                )
            if copies.note not in ("", reported.notes.get(part)):
                post("noted", key=key, text=copies.note, part=part)
            reported.copies[part], reported.notes[part] = copies.count, copies.note
        if reported.position < record.log.end:
            for position, stream, data in record.log.read(reported.position):
                post("wrote", data, key=key, position=position, stream=stream)
                reported.position = position + len(data)
        if reported.position < record.log.end:
            self.changed(record)
        elif record.end is not None:
            del self._followed[key]
            is_inline = record.output.size <= INLINE_OUTPUT_BYTES
            post(
                "ended",
                b"".join(record.output.pieces()) if is_inline else b"",
                key=key,
                end=record.end,
                output_bytes=record.output_bytes,
                has_artifacts=bool(record.artifacts.size),
            )
