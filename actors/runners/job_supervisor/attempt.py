"""The state of an attempt under any runner: its log, limits, cause of termination and exit record.

The runner calls `started`, `wrote` and `ended`, or only `failed`. It calls `starting` before
`started` if the next job supervisor must know that the attempt may have started, and `call` for the
job's requests to its node. The runner of a pool calls `waiting` until the attempt starts. Whatever
the user should act on goes to `warn`, and mere facts go to `note` or `log_note`.

Invariants
1. The first cause of termination wins. No limit applies once there is a cause or a result.
2. An attempt finishes exactly once, with its log closed and its output read.
3. The log and the exit record contain no secrets, whichever runner supplied the text.
4. After an unexpected exception in its work, it has *crashed*, and ignores its runner's events.
"""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import Final, NamedTuple, Protocol, TypeVarTuple

import msgspec

from actors.backends.reports.failed_lines import take_failed_line
from actors.backends.reports.notice_lines import MARK, split_notices
from actors.backends.spool.spool import Spawned, left_directory
from actors.core.python.durable import SUSPENSIONS, WARNING
from actors.core.security.masking import secret_part, secrets_of, with_texts
from actors.core.security.redact import Redactor
from actors.core.security.secret_forms import Masker, certain_forms_of, forms_of
from actors.core.supervisor.isolation import with_isolation_note
from actors.core.supervisor.launch import Launch
from actors.core.supervisor.log_record import STDERR
from actors.core.supervisor.supervisor_protocol import (
    LOST_PROCESS,
    NOT_STARTED_IN_TIME,
    Answer,
    Call,
    ExitReason,
    ExitRecord,
    RunningContainer,
    encode_frame,
)
from actors.errors import Busy, TooLarge
from actors.limits import (
    ATTEMPT_CALL_BYTES,
    ATTEMPT_CALLS,
    ATTEMPT_NOTICES,
    ATTEMPT_NOTICES_PER_CODE,
    DETAIL_BYTES,
    OUTPUT_BYTES,
    POOL_TEXT_CHARS,
)
from actors.model.failed_line import FailedLine
from actors.model.notice import Notice
from actors.runners.job_supervisor.checkpoint import has_changed
from actors.runners.job_supervisor.complaints import complain_of
from actors.runners.job_supervisor.log_writer import LogWriter
from actors.runners.job_supervisor.output import FoundOutput, find_output

NEVER: Final = float("inf")
_OPEN_LINE_S: Final = 0.1  # a line without its end is shown this long after its first byte
_OUTPUT_CHECK_S: Final = 1.0
_Arguments = TypeVarTuple("_Arguments")


class Listener(Protocol):
    """Gets the events of attempts."""

    def starting(self, attempt: Attempt, spawned: Spawned) -> None:
        """Note that it may run from now on."""

    def waiting(self, attempt: Attempt, text: str) -> None:
        """Note what it waits for in its pool."""

    def started(self, attempt: Attempt, spawned: Spawned, now_ms: int) -> None:
        """Note that it runs."""

    def warned(self, attempt: Attempt) -> None:
        """Note that it has a new notice."""

    def called(self, call: Call) -> None:
        """Ask the node for what it calls for; `answered` of the attempt gets the answer."""

    def wrote(self, attempt: Attempt, now: float) -> None:
        """Note that its log has grown, or will when its open line is due."""

    def ended(self, attempt: Attempt, exit_record: ExitRecord) -> None:
        """Nothing of it is left."""

    def crashed(self, attempt: Attempt) -> None:
        """Have its runner discard it, and then report its `crash_record`."""


Answered = Callable[[bool, bytes], None]  # whether it went well, and what it came to as JSON


class _OpenCall(NamedTuple):
    size: int
    answered: Answered


class Limit(NamedTuple):
    """A limit that an attempt has passed: the cause of its end, and the reason of its kill."""

    cause: ExitReason
    reason: str = ""


class Attempt:
    """An attempt that is started or runs. Times are monotonic seconds, or Unix `_ms`."""

    def __init__(self, key: str, launch: Launch, directory: str, listener: Listener) -> None:
        self.key = key
        self.launch = launch
        self.directory = directory
        self.job_directory = ""  # where an isolated job has the files of `directory` while it runs
        secrets = secrets_of(launch)
        self.log = LogWriter(
            directory,
            log_bytes=launch.log_bytes,
            line_bytes=launch.line_bytes,
            masked=_patterns(secrets, launch, forms_of),
        )
        self.cause: ExitReason | None = None  # if it did not end by itself
        self.is_ending = False  # it has a cause, or its first process has exited
        self.crash = ""  # describes the first unexpected exception
        self.may_have_run = launch.pool is not None  # even before `started`
        self.own_code: int | None = None  # of an interactive attempt's own command
        self.new_worker: str | None = None  # as in `ExitRecord`
        self.sent_output = b""  # by its reused worker, which then hasn't written the file
        self.explanation = ""  # of its cause, where that alone says too little
        self.unfinished = ""  # as in `ExitRecord`
        self.container: RunningContainer | None = None  # its runner sets this before `started`
        self.started_at = self.timeout_at = self._timeout_from = NEVER
        self._counts_from = NEVER
        self._listener = listener
        self._masker = Masker(secrets)
        self._output_bytes = launch.output_bytes or OUTPUT_BYTES
        self._started_ms = 0
        self._blamed_at = NEVER
        self._writes_from_ms = _now_ms()  # a process may write before its start has been noted
        self._idle_s = launch.idle_timeout_ms / 1000 if launch.idle_timeout_ms else NEVER
        within_ms = launch.pool.start_within_ms if launch.pool else 0
        self._start_by = time.monotonic() + within_ms / 1000 if within_ms else NEVER
        self._give_up_at = NEVER  # `_start_by`, while it is known to wait
        self._waits_for = ""
        self._heard_at = NEVER
        self._open_lines_at: dict[int, float] = {}  # by stream
        self._held_back_at = NEVER  # what may be the start of a secret waits for a pause
        self._check_at = NEVER
        self.kill_reason = ""
        self.notices: tuple[Notice, ...] = ()
        self._notes: list[str] = []
        self._failed_line: FailedLine | None = None
        self._last_call = 0
        self._open_calls: dict[int, _OpenCall] = {}

    def moved(self, directory: str) -> None:
        """Continue in its directory, which has another path now."""
        self.directory = self.log.chunks.directory = directory

    # -- unexpected exceptions

    def guard(self, work: Callable[[*_Arguments], object], *arguments: *_Arguments) -> None:
        """Do work for this attempt on the loop. An exception fails only this attempt."""
        try:
            work(*arguments)
        except Exception as error:
            self.crashed(error)

    def crashed(self, error: BaseException, *, can_mask: bool = True) -> None:
        """Log an unexpected exception, and fail the attempt unless it has ended."""
        said = complain_of(self.key, error, self.masked if can_mask else None)
        self.crash = self.crash or said
        self.lift_limits()
        self._held_back_at, self._open_lines_at = NEVER, {}
        self._listener.crashed(self)

    def crash_record(self) -> ExitRecord:
        """Close the log if that still works, and return the exit record after a crash."""
        now_ms = _now_ms()
        with suppress(Exception):
            self.log.note(self.crash, now_ms)
            self.log.close(now_ms)
        with suppress(Exception):
            self.log.chunks.close()
        reason: ExitReason = "lost" if self._started_ms or self.may_have_run else "spawn"
        return ExitRecord(
            reason=reason if self.cause is None or self.cause == "exit" else self.cause,
            detail=self.crash,
            started_ms=self._started_ms or now_ms,
            ended_ms=now_ms,
            log_seq=self.log.chunks.next_seq,
            may_have_metrics=self.log.chunks.may_have_metrics,
            kill_reason=self.kill_reason,
            left_in=left_directory(self.directory),
        )

    # -- events from its runner

    def starting(self, spawned: Spawned) -> None:
        """Note that it is about to run. The files that were prepared for it are no saves."""
        self._writes_from_ms = _now_ms()
        self._listener.starting(self, spawned)

    def waiting(self, text: str) -> None:
        """Note that the pool has confirmed that the attempt is waiting. `text` may say why.

        `schedule_timeout` applies only from then on, because an attempt that this supervisor has
        inherited may have been running for hours.
        """
        self._give_up_at = self._start_by
        self.explain_wait(text)

    def explain_wait(self, text: str) -> None:
        """Tell the node what it waits for, whether or not it has started."""
        self._waits_for = self.masked(text)[:POOL_TEXT_CHARS]
        self._listener.waiting(self, self._waits_for)

    def started(self, spawned: Spawned, started_ms: int = 0) -> None:
        """Note that it runs: its limits count from now on, its timeout from its start."""
        if self.crash:
            return
        if self._started_ms:  # its reused worker had died, and another has taken its place
            self._listener.starting(self, spawned)
            return
        now, now_ms = time.monotonic(), _now_ms()
        self._started_ms = min(started_ms or now_ms, now_ms)
        self._writes_from_ms = min(self._writes_from_ms, self._started_ms)
        self._timeout_from = now - (now_ms - self._started_ms) / 1000
        if self.launch.timeout_ms:
            self.timeout_at = self._timeout_from + self.launch.timeout_ms / 1000
        self._start_by = self._give_up_at = NEVER
        self._heard_at = self.started_at = self._counts_from = now
        if self.launch.pool is None:  # in a pool, the output only arrives with the end
            self._check_at = now + _OUTPUT_CHECK_S
        self._listener.started(self, spawned, self._started_ms)

    def set_timeout(self, timeout_ms: int) -> None:
        """Replace its timeout, which still counts from its start."""
        if not self.is_ending:
            self.launch = msgspec.structs.replace(self.launch, timeout_ms=timeout_ms)
            self.timeout_at = self._timeout_from + timeout_ms / 1000

    def count_from(self, at: float) -> bool:
        """Count its timeouts from a later time than so far. Return False if it is not later."""
        if at <= self._counts_from:
            return False
        self.timeout_at += at - self._counts_from
        self._timeout_from += at - self._counts_from
        self._counts_from, self._heard_at = at, max(self._heard_at, at)
        return True

    def failed(self, why: str) -> None:
        """Report that nothing runs; `why` is one sentence with cause and remedy."""
        if self.crash:
            return
        self._report(not_started(why))

    def wrote(self, stream: int, data: bytes, flags: int = 0) -> None:
        """Log what it wrote to stdout or stderr."""
        if self.crash:
            return
        if not (stream == STDERR or self.launch.pool) or MARK not in data:  # a Pod has one stream
            self._log_output(stream, data, flags)
            return
        data, line = take_failed_line(data)
        if line is not None:
            self._failed_line = msgspec.structs.replace(line, file=self._storable(line.file))
        for part in split_notices(data):
            if isinstance(part, Notice):
                self.warn(part)
            else:
                self._log_output(stream, part, flags)

    def _log_output(self, stream: int, data: bytes, flags: int) -> None:
        now = time.monotonic()
        self._heard_at = now
        seq = self.log.chunks.next_seq
        self.log.feed(stream, data, _now_ms(), flags)
        if self.log.chunks.next_seq != seq:  # the line that was open has ended
            self._open_lines_at.pop(stream, None)
        if self.log.has_open_line(stream):
            self._open_lines_at.setdefault(stream, now + _OPEN_LINE_S)
        self._held_back_at = now + _OPEN_LINE_S if self.log.holds_back else NEVER
        self._listener.wrote(self, now)

    def call(self, operation: str, arguments: bytes, answered: Answered) -> None:
        """Ask the node for an operation of the API; `answered` gets what that came to.

        Raises TooLarge, and Busy while too many calls are pending: they are all kept, to be sent
        again to the next node.
        """
        if len(arguments) > ATTEMPT_CALL_BYTES:
            raise TooLarge(
                f"the call has {len(arguments)} bytes; the limit is {ATTEMPT_CALL_BYTES} "
                "(ATTEMPT_CALL_BYTES), so split its data over several calls"
            )
        size = sum(each.size for each in self._open_calls.values()) + len(arguments)
        if len(self._open_calls) >= ATTEMPT_CALLS or size > ATTEMPT_CALL_BYTES:
            raise Busy(
                f"too many pending calls (limit: {ATTEMPT_CALLS} calls, {ATTEMPT_CALL_BYTES} bytes)"
            )
        self._last_call += 1
        self._open_calls[self._last_call] = _OpenCall(len(arguments), answered)
        call = Call(self.key, 0, self._last_call, operation, arguments)
        self._listener.called(call)

    def answered(self, answer: Answer) -> None:
        """Hand on the answer of a call."""
        self._open_calls.pop(answer.call).answered(answer.is_good, answer.value)

    def flush(self) -> None:
        """Write its open lines, too."""
        self.log.flush(_now_ms())

    def blame(self, cause: ExitReason, reason: str) -> None:
        """Note why it is ended, before anything is done to end it."""
        assert self.cause is None, "the first cause stands"
        self.cause, self.kill_reason, self._blamed_at = cause, reason, time.monotonic()
        self.lift_limits()

    def lift_limits(self) -> None:
        """Enforce no more limits, because it is ending."""
        self.is_ending = True
        self.timeout_at = self._idle_s = self._check_at = NEVER
        self._start_by = self._give_up_at = NEVER

    def warn(self, notice: Notice) -> None:
        """Add a notice to the exit record, and to the log unless the job ignores its code."""
        notice = Notice(notice.code, self._storable(notice.text), self._storable(notice.remedy))
        if self.crash or notice in self.notices:
            return
        alike = [earlier for earlier in self.notices if earlier.code == notice.code]
        most_alike = 1 if notice.code in self.launch.ignore else ATTEMPT_NOTICES_PER_CODE
        if len(self.notices) < ATTEMPT_NOTICES and len(alike) < most_alike:
            self.notices += (notice,)
            self._listener.warned(self)
        if notice.code not in self.launch.ignore:
            self.log.note(f"{WARNING}{notice.line}", _now_ms())
            self._listener.wrote(self, time.monotonic())

    def _storable(self, text: str) -> str:
        """Mask a text before it is shortened, so that no part of a secret remains."""
        return " ".join(self.masked(text).splitlines())[:DETAIL_BYTES]

    def add_detail(self, text: str) -> None:
        """Add a sentence about the end to the exit record only."""
        self._notes.append(text)

    def note(self, text: str) -> None:
        """Add a sentence about the end to the log and to the exit record."""
        self.add_detail(text)
        self.log_note(text)

    @property
    def needs_all_processes(self) -> bool:
        """Whether it fails if the kernel kills any of its processes for lack of memory."""
        return LOST_PROCESS not in self.launch.ignore

    def lost_process(self, shortage: str, code: int) -> bool:
        """Return whether a process's death for lack of memory fails it, or else note that death."""
        if self.cause == "oom" or (self.cause is None and (code or self.needs_all_processes)):
            return True
        text = f"a process of the job was killed, because {shortage}"
        self.add_detail(text)
        remedy = "check the job's results, and raise `resources.memory`"
        self.warn(Notice(LOST_PROCESS, text, remedy))
        return False

    def log_note(self, text: str, flags: int = 0) -> None:
        """Add a sentence to the log only."""
        if not self.crash:
            self.log.note(self.masked(text), _now_ms(), flags)

    def ended(
        self,
        reason: ExitReason,
        detail: str = "",
        *,
        code: int | None = None,
        signal: int | None = None,
        cpu_ms: int = 0,
        max_rss_bytes: int = 0,
        obstacle: str = "",
        image: str = "",
        artifacts_error: str = "",
        output_error: str = "",
        left_in: str = "",
        lacks_state: bool = False,
        warning: str = "",
        skipped_caches: tuple[tuple[str, int], ...] = (),
    ) -> None:
        """Report the end; `reason` and `detail` count unless there was another cause."""
        if self.crash:
            return
        now_ms = _now_ms()
        if self.cause is not None:
            reason, detail = self.cause, self._why()
            if self.launch.interactive:  # the end of its placeholder means nothing
                code, signal = self.own_code, None
        self._close_log(now_ms)
        exit_record = ExitRecord(
            reason=reason,
            code=code,
            signal=signal,
            detail=self._with_notes(reason, detail),
            started_ms=self._started_ms or now_ms,
            ended_ms=now_ms,
            cpu_ms=cpu_ms,
            max_rss_bytes=max_rss_bytes,
            log_seq=self.log.chunks.next_seq,
            may_have_metrics=self.log.chunks.may_have_metrics,
            log_dropped_bytes=self.log.chunks.dropped_bytes,
            kill_reason=self.kill_reason,
            obstacle=obstacle if self.cause is None else "",
            image=image,
            used_image=self.container.image if self.container else None,
            artifacts_error=artifacts_error,
            output_error=output_error,
            left_in=left_in,
            has_saved=self._has_saved(),
            lacks_state=lacks_state,
            warning=warning,
            skipped_caches=skipped_caches,
            new_worker=self.new_worker,
            notices=self.notices,
            unfinished=self.masked(self.unfinished),
            failed_line=self._failed_line,
            stopping_ms=int(1000 * max(0, time.monotonic() - self._blamed_at)),
        )
        self._report(self._with_output(exit_record))

    def _with_notes(self, reason: ExitReason, detail: str) -> str:
        if self._notes and not detail and reason != "exit":
            detail = reason  # users see the detail instead of the reason
        return "; ".join(filter(None, (detail, *self._notes)))

    def _close_log(self, now_ms: int) -> None:
        self.log.close(now_ms)
        if missing := self.log.chunks.dropped_bytes:
            why = self.log.chunks.error or "the log reached its size limit"
            self._notes.append(f"{missing} bytes of its log were dropped: {why}")

    def _has_saved(self) -> bool | None:
        if self.cause != "killed" or not self.launch.checkpoint or not self._started_ms:
            return None
        if self.launch.pool is not None:  # each copy from the pool is new on this disk
            return None
        places = filter(None, (self.launch.checkpoint, self.launch.folder))
        changes = {has_changed(place, self._writes_from_ms) for place in places}
        return True in changes or (None if None in changes else False)

    def _report(self, exit_record: ExitRecord) -> None:
        if self.launch.isolation is not None and exit_record.obstacle not in SUSPENSIONS:
            exit_record = with_isolation_note(exit_record)
        exit_record = with_texts(exit_record, self.masked)
        encode_frame(exit_record)  # if this failed later, it would break the journal for all
        self._listener.ended(self, exit_record)

    def masked(self, text: str) -> str:
        """Return a text of the job or of its engine without the attempt's secrets."""
        return text and self._masker.masked(text)

    def _why(self) -> str:
        if self.kill_reason == NOT_STARTED_IN_TIME:
            return self._waits_for
        if self.cause != "idle_timeout":
            return self.explanation
        silent = f"it wrote nothing for {self.launch.idle_timeout_ms / 1000:g} s"
        return f"{silent}; Python buffers its output unless you set PYTHONUNBUFFERED=1"

    @property
    def most_sent_output_bytes(self) -> int:
        """The size up to which its output needs neither the checks nor the conversion of a file."""
        return 0 if self.launch.has_text_output else self._output_bytes

    def _found_output(self) -> FoundOutput:
        if self.sent_output:
            return FoundOutput(self.sent_output, len(self.sent_output))
        source = f"{self.directory}/output"
        return find_output(source, self._output_bytes, is_text=self.launch.has_text_output)

    def _with_output(self, exit_record: ExitRecord) -> ExitRecord:
        try:
            text, size, path, ignores_json = self._found_output()
        except OSError as error:
            problem = f"$JOBD_OUTPUT can't be used: {error.strerror or error}"
            return msgspec.structs.replace(exit_record, output_error=problem)
        if not size:
            return exit_record
        if text is not None and _has_secret(text, self.launch):
            problem = (
                "$JOBD_OUTPUT contains the value of a secret, which would be stored unencrypted"
            )
            return msgspec.structs.replace(exit_record, output_error=problem)
        return msgspec.structs.replace(
            exit_record,
            output=text,
            output_size=size,
            output_path=path,
            output_ignores_json=ignores_json,
        )

    # -- time

    def due(self) -> float:
        """Return when `passed` has something to do."""
        idle_at = self._heard_at + self._idle_s
        limits = (self.timeout_at, idle_at, self._check_at, self._give_up_at)
        return min(*limits, self._held_back_at, *self._open_lines_at.values())

    def passed(self, now: float) -> Limit | None:
        """Show an open line that has waited, and return the limit that was passed, if one was."""
        if now >= self._held_back_at:
            self._held_back_at = NEVER
            self.flush()
        for stream in [stream for stream, at in self._open_lines_at.items() if now >= at]:
            del self._open_lines_at[stream]
            self.log.write_open_line(stream, _now_ms())
        if now >= self._give_up_at:
            return Limit("killed", NOT_STARTED_IN_TIME)
        if now >= self.timeout_at:
            return Limit("timeout")
        if now >= self._heard_at + self._idle_s:
            return Limit("idle_timeout")
        if now >= self._check_at:
            self._check_at = now + _OUTPUT_CHECK_S
            if self._output_size() > self._output_bytes:
                self.note(f"$JOBD_OUTPUT is larger than {self._output_bytes} bytes")
                return Limit("killed", "output")
        return None

    def _output_size(self) -> int:
        try:
            return os.lstat(f"{self.job_directory or self.directory}/output").st_size
        except OSError:
            return 0


def not_started(why: str) -> ExitRecord:
    """Return the exit record of an attempt of which nothing ever ran."""
    now_ms = _now_ms()
    return ExitRecord(reason="spawn", detail=why, started_ms=now_ms, ended_ms=now_ms)


def _has_secret(output: bytes, launch: Launch) -> bool:
    """Return whether an output has a stored secret or the job's token. No guess fails a job."""
    return Redactor(_patterns(launch.secrets.to_mask, launch, certain_forms_of)).finds(output)


def _patterns(
    values: Iterable[str], launch: Launch, forms: Callable[[str], set[bytes]]
) -> set[bytes]:
    """Return the forms of some values, and the token. To save time, the token has no forms."""
    token = secret_part(launch.token)
    found = {form for value in values if value != token for form in forms(value)}
    return found | {token.encode()} if token else found


def _now_ms() -> int:
    return time.time_ns() // 1_000_000
