"""Run one job's JavaScript until it has to wait, and resume it with each response.

A `Script` has no socket or clock of its own: the worker drives it step by step.

Invariants
1. A script finishes exactly once: when its function has returned and none of its calls is pending,
   or at its first unhandled error.
2. While a script runs, its log is flushed every `_FLUSH_S`, even from a loop that never yields.
"""

from __future__ import annotations

import heapq
import json
import os
import re
from collections.abc import Callable
from functools import partial
from itertools import groupby
from typing import Final, Literal

from actors.backends.reports.notice_lines import marked_line
from actors.runners.javascript.engine import Context, ScriptError
from actors.runners.javascript.entry import Verdict, with_uncalled_entry, without_entry
from actors.runners.javascript.explained import explained
from actors.runners.javascript.host_code import HOST, host_code, web_code
from actors.runners.javascript.messages import (
    ABORT_HTTP,
    Alive,
    Answer,
    Call,
    Ended,
    FromWorker,
    Listens,
    Log,
    Output,
    Run,
)
from actors.runners.javascript.module_set import ModuleSet
from actors.runners.javascript.native.operations import Operations
from actors.runners.javascript.quickjs import QuickJS
from actors.runners.javascript.time_zones import zone_abbreviation, zone_offset

NEVER: Final = float("inf")
_JOBS: Final = 1000  # of promises, between two looks at the outbox
_FLUSH_S: Final = 0.05
_PIECE_BYTES: Final = 1024 * 1024  # of a message
_STREAMS: Final[dict[str, Literal[1, 2]]] = {"o": 1, "e": 2, "j": 2}  # j: JobD's own lines
_EFFECTS: Final = frozenset("oerct")  # the messages of the job's log lines, calls and timers
_SHAPES: Final = re.sub(rb"[^0.]", b" ", bytes.maketrans(b"123456789", b"000000000"))
_LONG_INTEGER: Final = b" " + b"0" * 16  # in a text whose bytes are replaced by their shapes
_NO_MEMORY: Final = ("InternalError", "out of memory")
_UNREADABLE: Final = "the job threw a value that can't be displayed"
_UNREAD: Final = "no memory was left to read the job's logs and calls"
_STUCK: Final = "the job is awaiting a promise that can never settle"


def _json(value: bytes) -> tuple[str, str]:
    """Return JSON as the host's code takes it: its text, and whether it has a long integer."""
    return value.decode(), "true" if _LONG_INTEGER in b" " + value.translate(_SHAPES) else "false"


class Script:
    """A context for one job, which can be made before the job is known. Times are in seconds."""

    def __init__(
        self, send: Callable[[FromWorker], None], now: Callable[[], float], memory_bytes: int
    ) -> None:
        self._send = send
        self._now = now
        self._flush_at = NEVER
        self._is_stopped = False
        self._lacks_memory = False
        self._listens = False  # to the signal that it is to end
        self._calls: set[int] = set()
        self._timers: dict[int, float] = {}
        self._in_background: set[int] = set()  # timers that no job goes on for once it is done
        self._queue: list[tuple[float, int]] = []  # of timers; one that was stopped stays here
        self._origins: dict[int, str] = {}  # of pending calls and timers: a phrase and a stack
        self._native: dict[int, tuple[str, str]] = {}  # operations, which queue like timers
        self._idle_waits: list[int] = []  # which become timers once nothing else is pending
        self._has_ended = False  # its `exit` listeners have run, so no timer or call counts
        self._operations: Operations | None = None
        self._output: str | None = None  # once its function has returned
        self._judge: Callable[..., Verdict] | None = None  # if no entry function has run
        self._exit_code: int | None = None  # once it has called `process.exit`
        self._final_code = 0  # the value of `process.exitCode`
        self._had_effect = False
        self._registered = False
        self._sources: dict[str, str] = {}
        self._modules = ModuleSet(self._sources)
        self._context: Context = QuickJS(
            memory_bytes=memory_bytes, load=self._modules.load, is_interrupted=self._is_interrupted
        )
        seed = os.urandom(32).hex()
        self._prepare, self._start, self._answer, self._abort, self._rejected = (
            self._context.install(
                host_code(), HOST, web_code(), seed, zone_offset, zone_abbreviation
            )
        )

    def close(self) -> None:
        """Free its memory."""
        self._context.close()
        if self._operations is not None:
            self._operations.close()

    # -- steps; each returns how the job has ended, once it has

    def begin(self, run: Run) -> Ended | None:
        """Start the job."""
        self._sources.update(run.modules)
        self._flush_at = self._now() + _FLUSH_S
        return self._step(lambda: self._begin(run))

    def _begin(self, run: Run) -> None:
        module, facts = self._modules.entry(run.code, avoids_node_branch=run.avoids_node_branch)
        self._prepare(*_json(run.given), json.dumps(facts))
        self._context.begin(module, self._start)

    def answered(self, answer: Answer) -> Ended | None:
        """Continue with the answer of a call."""
        self._forget(answer.call)
        return self._give(answer.call, answer.is_good, answer.value)

    def on_time(self) -> Ended | None:
        """Continue with the timer or the native operation that is due, if there is one."""
        if self.due() > self._now():
            return None
        _, timer = heapq.heappop(self._queue)
        self._forget(timer)
        if timer not in self._native:
            return self._give(timer, True, b"null")
        self._operations = self._operations or Operations()
        return self._give(timer, *self._operations.run(*self._native.pop(timer)))

    def due(self) -> float:
        """Return when the next timer is due."""
        while self._queue and self._queue[0][1] not in self._timers:
            heapq.heappop(self._queue)
        return self._queue[0][0] if self._queue else NEVER

    def stop(self) -> None:
        """Have it end; while it runs, this comes from a signal handler."""
        self._is_stopped = True

    def stopped(self) -> Ended | None:
        """End it, unless it listens: then it is told, and may finish."""
        return self._step(self._abort) if self._listens else Ended("stopped", self._awaited())

    def _give(self, number: int, is_good: bool, value: bytes) -> Ended | None:
        good = "true" if is_good else "false"
        return self._step(lambda: self._answer(str(number), good, *_json(value)))

    def _step(self, go_on: Callable[[], None]) -> Ended | None:
        failure = None
        try:
            go_on()
            while self._context.run_jobs(_JOBS) or self._context.report_rejections(self._rejected):
                self._flush()
        except ScriptError as error:
            failure = error
        self._flush()
        if self._lacks_memory:
            return Ended("memory", _UNREAD)
        if (code := self._exit_code) is not None:
            failed = Ended("failed", f"the job called process.exit({code})", code=code)
            return failed if code else self._finished(self._output or "")
        if failure is not None:
            return self._failed(explained(failure, self._sources))
        return self._end_if_idle()

    def _end_if_idle(self) -> Ended | None:
        is_busy = self._calls or len(self._timers) > len(self._in_background)
        if is_busy and not self._has_ended:
            return None
        if self._idle_waits:
            self._add_timer(self._idle_waits.pop(), 0)
            return None
        if self._output is None:
            may_be_told = self._listens and not self._is_stopped
            return None if self._timers or may_be_told else Ended("failed", _STUCK)
        if code := self._final_code:
            return Ended("failed", f"the job set process.exitCode to {code}", code=code)
        return self._finished(self._output)

    def _finished(self, output: str) -> Ended:
        if self._judge is not None:
            error, notice = self._judge(had_effect=self._had_effect, registered=self._registered)
            if error:
                return Ended("failed", error)
            if notice:
                self._log(_STREAMS["j"], marked_line(notice))
        for start in range(0, len(output), _PIECE_BYTES):
            self._send(Output(output[start : start + _PIECE_BYTES].encode()))
        return Ended("done")

    def _failed(self, error: ScriptError) -> Ended:
        places = self._places(error.stack)
        text = "\n".join([str(error).strip() or _UNREADABLE, *places])
        if self._is_stopped:
            return Ended("stopped", "\n".join(places) or self._awaited())
        return Ended("memory" if (error.name, error.message) == _NO_MEMORY else "failed", text)

    def _places(self, stack: str) -> list[str]:
        lines = self._modules.with_origins(stack).splitlines()
        return [line for line in lines if line.startswith("    at ") and HOST not in line]

    def _awaited(self) -> str:
        """Describe the call, or else the timer, that has held the job up for longest."""
        holding = self._origins.keys() - self._in_background
        if not holding:
            return ""
        oldest = min(holding, key=lambda number: (number not in self._calls, number))
        what, _, stack = self._origins[oldest].partition("\n")
        places = [place.strip() for place in self._places(stack) if "(native)" not in place]
        text = " ".join(["waiting for", what, *places[:1]])
        if self._output is None or oldest in self._calls:
            return text
        return f"{text}, although its function had returned; clear it, or call its unref()"

    # -- while it runs

    def _is_interrupted(self) -> bool:
        if self._now() >= self._flush_at:
            self._flush()
        is_over = self._lacks_memory or self._exit_code is not None
        return is_over or (self._is_stopped and not self._listens)

    def _add_timer(self, timer: int, wait_ms: float) -> None:
        self._timers[timer] = due = self._now() + wait_ms / 1000
        heapq.heappush(self._queue, (due, timer))

    def _forget(self, number: int) -> None:
        """Stop waiting for a call or a timer."""
        self._calls.discard(number)
        self._timers.pop(number, None)
        self._in_background.discard(number)
        self._origins.pop(number, None)

    def _flush(self) -> None:
        """Take what the script has left in the outbox; lines in a row go together."""
        taken = self._context.take_outbox()
        self._lacks_memory = self._lacks_memory or "" in taken
        for kind, messages in groupby(filter(None, taken), lambda message: message[0]):
            if self._exit_code is not None:
                break  # the script has caught the error that was to end it
            texts = [message[1:] for message in messages]
            self._had_effect |= kind in _EFFECTS
            if kind in _STREAMS:
                lines = self._modules.with_origins("\n".join([*texts, ""]))
                self._log(_STREAMS[kind], lines.encode())
                continue
            for text in texts:
                self._take(kind, text)
        self._flush_at = self._now() + _FLUSH_S

    def _log(self, stream: Literal[1, 2], lines: bytes) -> None:
        for start in range(0, len(lines), _PIECE_BYTES):
            self._send(Log(stream, lines[start : start + _PIECE_BYTES]))

    def _take(self, kind: str, text: str) -> None:
        match kind:
            case "c":
                number, operation, arguments = text.split(" ", 2)
                self._calls.add(int(number))
                self._registered |= operation == "put_registration"
                self._send(Call(int(number), operation, arguments.encode()))
            case "a":
                self._forget(int(text))
                self._send(Call(int(text), ABORT_HTTP, b"[]"))
            case "t":
                number, wait_ms = text.split(" ")
                self._add_timer(int(number), float(wait_ms))
            case "w":
                number, operation, arguments = text.split(" ", 2)
                self._native[int(number)] = operation, arguments
                self._add_timer(int(number), 0)
            case "x":
                self._forget(int(text))
            case "b":
                self._in_background.add(int(text))
            case "f":
                self._in_background.discard(int(text))
            case "p":
                number, origin = text.split(" ", 1)
                self._origins[int(number)] = origin
            case "h":
                self._send(Alive())
            case "s":
                self._listens = True
                self._send(Listens())
            case "n":
                self._judge = partial(without_entry, text.splitlines())
            case "u":
                name, _, how = text.partition(" ")
                self._judge = partial(with_uncalled_entry, name, how)
            case "d":
                self._output = text
            case "z":
                self._final_code = int(text)
            case "r":
                self._log(1 if text[0] == "1" else 2, text[1:].encode())
            case "i":
                self._idle_waits.append(int(text))
            case "l":
                self._has_ended = True
            case "q" if self._exit_code is None:
                code, _, self._output = text.partition(" ")
                self._exit_code = int(code)
