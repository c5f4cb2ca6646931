"""Count accepted and rejected webhooks, and add the counts to their triggers in batches.

Requests don't write their trigger's record, so they never wait for each other. The counts are
written in one transaction after `FIRED_S`, or after `REFUSED_S` if there are only rejections, which
anyone can cause. This node shows new counts immediately. A crash loses the unwritten counts.
"""

from __future__ import annotations

import asyncio
import logging
from math import inf
from typing import Final

import msgspec

from actors.core.job.work import brief
from actors.core.store.txn import Check, Op, Txn, at
from actors.core.store.view import Entry
from actors.errors import JobdError
from actors.model import keys
from actors.model.codec import encode
from actors.model.trigger import TriggerRecord
from jobd.api.base.catch_up import CatchUp
from jobd.api.gateway.repeats import Repeats

FIRED_S: Final = 1.0
REFUSED_S: Final = 10.0
_AT_ONCE: Final = 32  # records of 16 KiB
_log: Final = logging.getLogger("jobd.webhooks")


class _Count(msgspec.Struct):
    fires: int = 0
    last: str = ""
    last_ms: int = 0
    refused: int = 0
    refusal: str = ""
    refused_ms: int = 0


class TriggerCounts:
    """The counts that are not written yet, by trigger."""

    def __init__(self, repeats: Repeats) -> None:
        self._state = repeats.state
        self._writer = repeats.writer
        self._clock = repeats.clock
        self._counts: dict[str, _Count] = {}
        self._written: dict[str, tuple[int, _Count]] = {}  # over which revision, and what
        self._due_s = inf  # of the loop's clock
        self._writing: asyncio.Task[None] | None = None

    def fire(self, name: str, made: str) -> None:
        """Count what a webhook has started or emitted, or a run of a saved job."""
        count = self._counts.setdefault(name, _Count())
        count.fires += 1
        count.last, count.last_ms = made, self._clock.now_ms()
        self._write_in(FIRED_S)

    def refuse(self, name: str, why: str) -> None:
        """Count a request that was refused."""
        count = self._counts.setdefault(name, _Count())
        count.refused += 1
        count.refusal, count.refused_ms = brief(why), self._clock.now_ms()
        self._write_in(REFUSED_S)

    def added_to(self, name: str, entry: Entry[TriggerRecord]) -> TriggerRecord:
        """Return a trigger's record with what it doesn't have yet."""
        record = entry.record
        count = self._counts.get(name)
        if count is None:
            return record
        over, written = self._written.get(name, (0, _Count()))
        if entry.revision == over:
            written = _Count()
        return msgspec.structs.replace(
            record,
            # If an earlier release has stored the definition, it is at least as old as this entry.
            defined_after=record.defined_after or entry.revision - 1,
            fires=record.fires + count.fires - written.fires,
            last=count.last or record.last,
            last_ms=max(record.last_ms, count.last_ms),
            refused=record.refused + count.refused - written.refused,
            refusal=count.refusal or record.refusal,
            refused_ms=max(record.refused_ms, count.refused_ms),
        )

    def _write_in(self, pause_s: float) -> None:
        loop = asyncio.get_running_loop()
        if loop.time() + pause_s < self._due_s:
            self._due_s = loop.time() + pause_s
            loop.call_later(pause_s, self._begin)

    def _begin(self) -> None:
        self._due_s = inf
        if self._writing is None or self._writing.done():  # else it goes on with what came since
            self._writing = asyncio.get_running_loop().create_task(self._write())

    async def _write(self) -> None:
        def decide() -> Txn | int:
            self._written = {}
            checks: list[Check] = []
            ops: list[Op] = []
            for name, count in list(self._counts.items()):
                entry = self._state.get(keys.trigger(name))
                if entry is None:
                    del self._counts[name]
                    continue
                if len(ops) >= _AT_ONCE:
                    break
                ops.append((keys.trigger(name), encode(self.added_to(name, entry))))
                checks.append(at(keys.trigger(name), entry.revision))
                self._written[name] = entry.revision, msgspec.structs.replace(count)
            if not ops:
                return self._state.revision
            return Txn(tuple(checks), tuple(ops), now_ms=self._clock.now_ms())

        try:
            with CatchUp():
                await self._writer.write(decide)
        except JobdError as error:
            _log.info("the webhook counters can't be saved yet: %s", error.message)
            self._written = {}
            self._write_in(REFUSED_S)
            return
        written_now, self._written = self._written, {}
        for name, (_, written) in written_now.items():
            count = self._counts[name]
            count.fires -= written.fires
            count.refused -= written.refused
            if not count.fires and not count.refused:
                del self._counts[name]
        if self._counts:
            self._write_in(FIRED_S)
