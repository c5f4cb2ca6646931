"""All that the gateway knows of one attempt, from its handover until the holder forgets it.

Invariants
1. The launch is given out at most once, so an attempt runs once whatever Ray repeats.
2. The first end is final.
"""

from __future__ import annotations

import asyncio
import secrets
import time
from collections.abc import Callable
from contextlib import suppress

from actors.core.supervisor.pools.ray_memory import Weighing
from actors.limits import RAY_SILENT_S
from actors.runners.ray_gateway.shared_files import Contents
from actors.runners.ray_gateway.storage import Archive, Blob, KeptLog
from actors.runners.ray_gateway.wire import OTHER, STATE, Channel, Launch, Message


class Copies:
    """The latest whole copy of a part of a job's files, and the changes since."""

    def __init__(self) -> None:
        self.kept: list[Contents] = [Blob()]
        self.count = 0
        self.has_last = False  # which its job has left when it ended
        self.note = ""  # why there is no newer copy
        self.draft = Blob()

    def keep(self, copy: Contents, *, is_change: bool = False) -> None:
        """Add a copy. The first copy of saved state is that with which the job starts."""
        self.kept, self.count = [*self.kept, copy] if is_change else [copy], self.count + 1

    def numbered(self, number: int) -> Contents:
        """Return a copy by its number, or the whole copy that has replaced it."""
        return self.kept[max(0, len(self.kept) - 1 - (self.count - number))]


class Record:
    """`changed` is called whenever there is something new for the holder."""

    def __init__(self, key: str, log_bytes: int, changed: Callable[[Record], None]) -> None:
        self.key = key
        self.ticket = secrets.token_hex(16)  # with which its task claims it
        self.launch: Launch | None = None  # until it is claimed
        self.has_permit = False  # until its claim, a file on the head says that it hasn't run
        self.has_task = False  # in Ray
        self.input = b""
        self.archive: Archive | None = None  # that it waits for, or will need next
        self.waits_for = ""
        self.keeper: Channel | None = None  # from its claim on
        self.is_receiving_files = False
        self.started_at: float | None = None
        self.log = KeptLog(log_bytes)
        self.output = Blob()
        self.artifacts = Blob()
        self.files: Contents = Blob()  # with which it starts
        self.copies = {STATE: Copies(), OTHER: Copies()}
        self.end: Message | None = None  # the fields of the port's `End`
        self.has_ended = asyncio.Event()
        self.eviction: Message | None = None  # the keeper's end, which waits for Ray's explanation
        self.has_keeper_left = asyncio.Event()
        self.weighing: Weighing | None = None  # when its job had to stop
        self.reports = 0  # of its keeper
        self.output_bytes = 0
        self.life: asyncio.Task[None] | None = None  # waits for its Ray task
        self._changed = changed

    @property
    def may_run(self) -> bool:
        """Whether a keeper has all that it needs to start the job."""
        return self.keeper is not None and not self.is_receiving_files

    def wait_for(self, text: str) -> None:
        """Note what it waits for."""
        if text != self.waits_for:
            self.waits_for = text
            self._changed(self)

    def take(self, message: Message, data: bytes) -> None:
        """Add a report of its keeper."""
        if self.end is not None:
            return
        self.reports += 1
        copies = self.copies[message.get("part", STATE)]
        match message["op"]:
            case "started":
                self.started_at = time.monotonic()
            case "wrote":
                self.log.append(message["stream"], data)
            case "output":
                self.output.append(data)
            case "artifacts":
                self.artifacts.append(data)
            case "draft":
                copies.draft = Blob()
            case "state":
                copies.draft.append(data)
            case "keep" if copies.draft.error:
                copies.note = f"the job's files can't be copied for now: {copies.draft.error}"
                assert self.keeper is not None, "it has sent this report"
                self.keeper.post("start_over", part=message["part"])
            case "keep":
                copies.has_last, copies.note = message["is_last"], ""
                copies.keep(copies.draft, is_change=message["is_change"])
            case "note":
                copies.note = message["text"]
            case "ended":
                self.output_bytes = message["output_bytes"]
                if (end := self._with_errors(message["end"]))["reason"] == "lost":
                    self.eviction = end
                else:
                    self.finish(**end)
        self._changed(self)

    def _with_errors(self, end: Message) -> Message:
        for part, copies in self.copies.items():
            if copies.draft.error:
                end[f"{part}_error"] = copies.draft.error
        if self.artifacts.error:
            end["artifacts_error"] = f"its artifacts can't be kept: {self.artifacts.error}"
        if end.get("artifacts_error"):
            self.artifacts = Blob()
        if self.output.error:
            self.output_bytes = 0
            end["output_error"] = f"its output can't be kept: {self.output.error}"
        return end

    def kill(self, reason: str, grace_s: float, *, is_ctrl_c: bool = False) -> None:
        """End it with a grace period, or at once if nothing of it runs yet."""
        if self.keeper is not None and self.may_run:
            self.keeper.post("kill", reason=reason, grace_s=grace_s, is_ctrl_c=is_ctrl_c)
        else:
            self.abandon(reason="killed", kill_reason=reason)

    async def evict(self, grace_s: float) -> None:
        """Let the job stop after the end of its task, for as long as its keeper responds."""
        assert self.keeper is not None, "it may run"
        with suppress(OSError):  # the connection may be gone
            if not self.has_keeper_left.is_set():
                self.keeper.limit_unacknowledged_time()
                self.keeper.post("evict")
        reports = None
        while reports != self.reports:
            reports = self.reports
            with suppress(asyncio.TimeoutError):
                await asyncio.wait_for(self.has_keeper_left.wait(), grace_s + RAY_SILENT_S)

    def abandon(self, **end: object) -> None:
        """End it without a word from its keeper, which kills the job when its connection ends."""
        if self.end is None:
            self.output, self.artifacts = Blob(), Blob()
            self.finish(**end)
        if self.keeper is not None:
            self.keeper.abort()
        elif self.life is not None:
            self.life.cancel()

    def finish(self, **end: object) -> None:
        """Record its end."""
        self.end, self.launch, self.input, self.archive = end, None, b"", None
        self.files = Blob()
        self.has_ended.set()
        self._changed(self)
