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

from actors.backends.ray_gateway.storage import Archive, Blob, Contents, KeptLog
from actors.backends.ray_gateway.wire import Channel, Launch, Message
from actors.limits import RAY_SILENT_S


class Record:
    """`changed` is called whenever there is something new for the holder."""

    def __init__(self, key: str, log_bytes: int, changed: Callable[[Record], None]) -> None:
        self.key = key
        self.ticket = secrets.token_hex(16)  # with which its task claims it
        self.launch: Launch | None = None  # until it is claimed
        self.has_permit = False  # a file on the head says that it hasn't been claimed
        self.input = b""
        self.archive: Archive | None = None  # that it waits for, or will need next
        self.waits_for = ""
        self.keeper: Channel | None = None  # from its claim on
        self.is_receiving_files = False
        self.started_at: float | None = None
        self.log = KeptLog(log_bytes)
        self.output = Blob()
        self.artifacts = Blob()
        self.folder = Blob()  # the files that its job has written in its working directory
        # The latest whole copy of its saved state, and the changes since.
        self.states: list[Contents] = [Blob()]
        self.files: Contents = Blob()  # with which it starts
        self.copies = 0
        self.has_last_copy = False  # which its job has left when it ended
        self.note = ""  # why there is no newer copy
        self._draft = Blob()
        self.end: Message | None = None  # the fields of the port's `End`
        self.has_ended = asyncio.Event()
        self.eviction: Message | None = None  # the keeper's end, which waits for Ray's explanation
        self.has_keeper_left = asyncio.Event()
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

    def claim(self, keeper: Channel) -> tuple[Launch, bytes] | None:
        """Return the launch and the input, the first time only."""
        launch, given = self.launch, self.input
        if launch is None:
            return None
        self.launch, self.input, self.keeper = None, b"", keeper
        return launch, given

    def take(self, message: Message, data: bytes) -> None:
        """Add a report of its keeper."""
        if self.end is not None:
            return
        self.reports += 1
        match message["op"]:
            case "started":
                self.started_at = time.monotonic()
            case "wrote":
                self.log.append(message["stream"], data)
            case "output":
                self.output.append(data)
            case "artifacts":
                self.artifacts.append(data)
            case "folder":
                self.folder.append(data)
            case "draft":
                self._draft = Blob()
            case "state":
                self._draft.append(data)
            case "keep" if self._draft.error:
                self.note = f"the checkpoint can't be copied out of the pool: {self._draft.error}"
                assert self.keeper is not None, "it has sent this report"
                self.keeper.post("start_over")
            case "keep":
                self.has_last_copy, self.note = message["is_last"], ""
                self.keep_state(self._draft, is_change=message["is_change"])
            case "note":
                self.note = message["text"]
            case "ended":
                self.output_bytes = message["output_bytes"]
                if (end := self._with_errors(message["end"]))["reason"] == "lost":
                    self.eviction = end
                else:
                    self.finish(**end)
        self._changed(self)

    def keep_state(self, copy: Contents, *, is_change: bool = False) -> None:
        """Replace the copy of its saved state. The first copy is that with which it starts."""
        self.states, self.copies = [*self.states, copy] if is_change else [copy], self.copies + 1
        self._changed(self)

    def state(self, number: int) -> Contents:
        """Return a copy by its number, or the whole copy that has replaced it."""
        return self.states[max(0, len(self.states) - 1 - (self.copies - number))]

    def _with_errors(self, end: Message) -> Message:
        if self._draft.error:
            end["state_error"] = self._draft.error
        if self.artifacts.error:
            end["artifacts_error"] = f"its artifacts can't be kept: {self.artifacts.error}"
        if end.get("artifacts_error"):
            self.artifacts = Blob()
        if self.folder.error:
            end["folder_error"] = self.folder.error
        if self.output.error:
            self.output_bytes = 0
            why = f"its output can't be kept: {self.output.error}"
            if end["reason"] == "exit" and end["code"] == 0:
                end |= {"reason": "spawn", "obstacle": "output", "detail": why}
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
            self.output, self.artifacts, self.folder = Blob(), Blob(), Blob()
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
