"""Make the calls of a durable function, or replay those that its earlier attempts have made.

The function sees only outcomes that are the same on every replay. Any other error, such as a
refused request, fails the attempt without an exception that the function could catch.

After its return, the function waits for each child that it has neither awaited nor cancelled, as
`result` would. A failure of such a child isn't the function's.

No replay follows a cancellation or a final timeout, so the calls of that cleanup aren't recorded.
They are ordinary jobs, which outlast its grace period.
"""

from __future__ import annotations

import hashlib
import json
import os
import time
from collections.abc import Callable
from functools import lru_cache
from pathlib import Path
from typing import Any, Final, NoReturn, TypeVar

import msgspec

from actors import limits
from actors.core.python.durable import TIMED_OUT, DurableAttempt, refuse
from actors.core.python.stop import stop
from actors.errors import Busy, JobdError, NodeUnreachable, TooLarge, Unauthenticated
from actors.model.job import TERMINAL, JobState
from jobd.api.views.job_views import CallPage, CallView
from jobd.client import Accepted
from jobd.client.endpoints import Ops
from jobd.client.json_value import json_of
from jobd.client.retry import outlasting
from jobd.client.spec_warnings import log_spec_warnings
from jobd.files.local_paths import map_files
from jobd.functions.call import Call, submit
from jobd.functions.clients import blocking_client
from jobd.functions.definition import Definition
from jobd.functions.failure import JobFailed
from jobd.functions.log_echo import LogEcho
from jobd.functions.results import marked_output
from jobd.functions.signature import naming_arguments
from jobd.notices import ignoring

T = TypeVar("T")
_WAIT_MS: Final = 1_000  # a longer wait suspends the function
_START_MS: Final = 100  # a child that hasn't started by then may need its parent's slot
# The options that a child can see. The others decide only when and where it runs.
_VISIBLE: Final = (
    *("environment", "secrets", "files", "args", "stdin", "cwd", "user", "umask"),
    *("dependencies", "python", "tasks", "gpu", "artifacts"),
)


class Calls:
    """The calls of one attempt."""

    def __init__(self, attempt: DurableAttempt) -> None:
        self._attempt = attempt
        self._client = self.certain(lambda: blocking_client(None))
        self._page: dict[int, CallView] = {}  # the next recorded calls
        self._unfinished: dict[int, CallView] = {}  # the children that it still wants, by call
        attempt.await_children = self._await_children

    def submit(
        self, definition: Definition, args: tuple[Any, ...], kwargs: dict[str, Any]
    ) -> Call[Any]:
        """Return the function's next call. Raises TypeError."""
        if self._is_cleanup():
            return submit(definition, args, kwargs)
        if definition.client is not self._client or definition.detached:
            raise TypeError(
                "a child of a durable function can't be detached or have a client of its own; "
                "submit that job from a child"
            )
        with ignoring(definition.options):
            named = plain = definition.signature.input_of(args, kwargs, "digest")
        recorded = self._recorded()
        if not definition.signature.is_plain and (recorded is None or recorded.options):
            named = definition.input_of(args, kwargs)
        made = self._next(
            definition.name,
            plain,
            {"input": named, **_visible(definition.options)},
            lambda: {
                "action": self.certain(lambda: definition.prepared(definition.call_spec(named)))
            },
        )
        log_spec_warnings(made.warnings, is_job=True, about=definition.name)
        if made.job and made.state not in TERMINAL:
            self._unfinished[made.number] = made
        return _Child(self, definition, made)

    def sleep(self, time_ms: int) -> None:
        """Return once a time has passed since the function first got here."""
        if self._is_cleanup():
            time.sleep(time_ms / 1000)
            return
        made = self._next("jobd.sleep", time_ms, {"input": time_ms}, lambda: {"action": time_ms})
        if made.state not in TERMINAL and made.number >= self._attempt.recorded:
            if time_ms > _WAIT_MS:
                self._attempt.suspend(made.number)
            time.sleep(time_ms / 1000)

    def step(self, name: str, arguments: object, run: Callable[[], tuple[str, bool]]) -> CallView:
        """Return the record of a step. `run` returns its outcome, and whether it has raised."""

        def action() -> dict[str, object]:
            if self._attempt.made >= limits.DURABLE_CALLS:  # the node refuses it, so it mustn't run
                return {"action": name}
            outcome, has_raised = run()
            return {"action": name, "outcome": outcome, "has_raised": has_raised}

        if self._is_cleanup():
            outcome, has_raised = run()
            state: JobState = "failed" if has_raised else "succeeded"
            return CallView(number=0, name=name, digest="", state=state, output_json=outcome)
        return self._next(f"the step {name}", arguments, {"step": name}, action)

    def finished(self, call: CallView) -> CallView:
        """Return a call once its child has finished, or suspend the function."""
        while self._is_cleanup() and call.state not in TERMINAL:
            (call,) = self._read(call.number, 1, _WAIT_MS)
        if call.state not in TERMINAL:
            (call,) = self._read(call.number, 1, _START_MS)
        if call.state == "running":
            (call,) = self._read(call.number, 1, _WAIT_MS - _START_MS)
        if call.state not in TERMINAL:
            self._attempt.suspend(call.number)
        self.forget(call)
        return call

    def forget(self, call: CallView) -> None:
        """Let the function end without a further wait for a child."""
        self._unfinished.pop(call.number, None)

    def _await_children(self) -> None:
        """The latest child usually finishes last, so beginning with it saves replays."""
        while self._unfinished and not stop.is_requested:
            self.finished(next(reversed(self._unfinished.values())))

    def certain(self, request: Callable[[], T]) -> T:
        """Return the response to a request, or fail the attempt. Raises only JobFailed."""
        try:
            with naming_arguments(), outlasting(unless=(Busy, NodeUnreachable)):  # also a full disk
                return request()
        except JobFailed:
            raise
        except Unauthenticated:
            self._attempt.fail(
                "the token that submitted this job has expired or was revoked; "
                "to change tokens safely, use `jobctl token revoke --replace-with`"
            )
        except JobdError as error:
            self._attempt.fail("; ".join(filter(None, (error.message, error.remedy))))

    def _is_cleanup(self) -> bool:
        """Check the caller. If the job is ending, cancel its children and return True."""
        attempt = self._attempt
        attempt.check_caller()
        if not stop.is_requested:
            return False
        if attempt.made < attempt.recorded:
            raise RuntimeError(
                "this durable function was stopped during a replay, so it can't use calls or "
                "steps, which may have run already; clean up in its caller"
            )
        has_timed_out = Path(os.environ["JOBD_OUTPUT"]).with_name(TIMED_OUT).exists()
        if not (has_timed_out or self._client.get_job(attempt.job_id).cancel_requested):
            raise RuntimeError(
                "this durable function was stopped but may still be replayed, so it can't use "
                "calls or steps; its next attempt continues with the same children"
            )
        while self._unfinished:  # the latest first, or queued children would start
            _, child = self._unfinished.popitem()
            self._client.cancel(child.job or "", f"its parent, job {attempt.job_id}, was stopped")
        return True

    def _recorded(self) -> CallView | None:
        """Return the next call, if an earlier attempt has made it."""
        number = self._attempt.made + 1
        if number <= self._attempt.recorded and number not in self._page:
            self._page = {each.number: each for each in self._read(number, limits.LIST_ITEMS)}
        return self._page.get(number)

    def _next(
        self,
        name: str,
        arguments: object,
        visible: dict[str, Any],
        action: Callable[[], dict[str, object]],
    ) -> CallView:
        attempt, number = self._attempt, self._attempt.made + 1
        digest = _digest([name, arguments])
        options = {key: _digest(value) for key, value in visible.items()}
        call = {"attempt": attempt.n, "number": number, "digest": digest, "options": options}
        made = self._recorded() or self._record(call | action())
        if made.digest != digest:
            now = f"{name} with {json.dumps(arguments)[:200]}"
            attempt.diverge(f"call {number} was {_described(made)}, but is now {now}")
        if made.options and (changed := made.options.items() ^ options.items()):
            attempt.diverge(
                f"call {number}, {name} (job {made.job}), now differs in `{min(changed)[0]}`"
            )
        attempt.made = number
        return made

    def _record(self, call: dict[str, object]) -> CallView:
        def send() -> CallView:
            request = Ops.record_call(self._attempt.job_id, body=json_of(call))
            return self._client.run(request.into(CallView))

        return self.certain(send)

    def _read(self, first: int, limit: int, wait_ms: int = 0) -> list[CallView]:
        query = {"first": first, "limit": limit, "outputs": True, "wait": f"{wait_ms}ms"}
        request = Ops.list_calls(self._attempt.job_id, **query).into_items(CallPage)
        return self.certain(lambda: self._client.run(request))


calls_of: Final = lru_cache(maxsize=1)(Calls)


def _described(call: CallView) -> str:
    if call.job:
        return f"{call.name} (job {call.job})"
    return f"a sleep until {call.wake_at}" if call.wake_at else f"the step {call.name}"


def _visible(options: dict[str, Any]) -> dict[str, Any]:
    """Local files count by their targets, because each attempt has another folder."""
    options = map_files(options, lambda _source, target: target)
    chosen = {key: options[key] for key in _VISIBLE if options.get(key)}
    return dict(msgspec.to_builtins(chosen, str_keys=True, enc_hook=str))


def _digest(value: object) -> str:
    return hashlib.blake2b(json.dumps(value, sort_keys=True).encode(), digest_size=16).hexdigest()


class _Child(Call[Any]):
    """A call whose `result` suspends the durable function that made it."""

    def __init__(self, calls: Calls, definition: Definition, made: CallView) -> None:
        super().__init__(Accepted(made.job or "", ""), definition.client)
        self._conversion = definition.signature.result
        self._calls, self._made = calls, made

    def result(self, timeout_s: float | None = None, *, logs: bool = False) -> Any:
        if timeout_s is not None:
            refuse("result(timeout_s=…)", "set `total_timeout` on the child")
        made = self._made = self._calls.finished(self._made)
        if logs:
            with LogEcho(self._client, self.id) as echo:
                echo.finish()
        name = f"the result of job {self.id}"
        if made.output_bytes > limits.CONTENT_BYTES:
            raise TooLarge(
                f"{name} has {made.output_bytes} bytes, but a durable function can use at most "
                f"{limits.CONTENT_BYTES} (CONTENT_BYTES); pass large data as artifacts"
            )
        if made.output_json is not None:
            text = made.output_json.encode()
            output = self._calls.certain(lambda: marked_output(self._client, self.id, text=text))
            return self._conversion.decode(output, name)
        return self._calls.certain(lambda: self._outcome(self._client.get_job(self)))

    async def result_async(self, timeout_s: float | None = None, *, logs: bool = False) -> NoReturn:
        refuse("await", "call result()")

    def progress(self) -> NoReturn:
        refuse("progress()", "call result()")

    def done(self) -> NoReturn:
        refuse("done()", "call result()")

    def cancel(self) -> None:
        if self._made.state not in TERMINAL:
            self._calls.certain(super().cancel)
            self._calls.forget(self._made)
