"""Run a step in the process of its durable function, and record its outcome.

The first run reads the outcome from the record too, so it sees the same as every replay. Each try
and each delay is a call of its own. The count of tries thus survives a crash, and a long delay
holds no slot.
"""

from __future__ import annotations

import itertools
import random
import traceback
from collections.abc import Callable, Mapping
from functools import partial
from pathlib import PurePath
from typing import Any

import msgspec

from actors import limits
from actors.core.job.waiting.retry import delay_ms, may_retry
from actors.core.python.conversion import result_conversion
from actors.core.python.durable import DurableAttempt, running
from actors.core.python.failures import class_name, reason_for, split_reason
from actors.core.python.plain_json import NotJson, is_scalar
from actors.core.python.recorded_error import rebuild_error, record_error
from actors.core.python.stop import Stopped, stop
from actors.core.python.tags import kind_of
from actors.errors import TooLarge
from actors.model.spec import Retry
from actors.values.tagging import to_tagged_json
from actors.values.value_files import ValueFiles
from jobd.client.durations import with_durations
from jobd.functions.durable import Calls, calls_of
from jobd.functions.results import read_result


class RecordedStep:
    """A function with `jobd.step`. Raises TypeError for its settings and its result's type."""

    def __init__(
        self, function: Callable[..., Any], retry: Mapping[str, Any] | None, retry_for: Any
    ) -> None:
        self._function = function
        self._name: str = getattr(function, "__name__", type(function).__name__)[:64]
        self._subject = f"the result of the step {self._name}"
        self._result = result_conversion(function, self._subject)
        self._retry = Retry() if retry is None else _policy(retry, self._name)
        kinds = [retry_for] if isinstance(retry_for, type) else retry_for
        self._retry_for = list(map(class_name, kinds))

    def call(
        self,
        attempt: DurableAttempt,
        args: tuple[Any, ...],
        kwargs: dict[str, Any],
        calls: Calls | None = None,
    ) -> Any:
        """Return the step's result, or raise its exception."""
        calls, waited_ms = calls or calls_of(attempt), 0
        arguments = [*map(_compared, args), *({k: _compared(kwargs[k])} for k in sorted(kwargs))]
        for tries in itertools.count(1):
            made = calls.step(self._name, arguments, partial(self._run, attempt, args, kwargs))
            text = made.output_json or ""
            if made.state == "succeeded":
                break
            error = rebuild_error(text)
            reason, asked_ms = split_reason(reason_for(error, self._retry_for))
            is_final = isinstance(error, NotJson | TooLarge)
            if is_final or not may_retry(self._retry, tries, reason, 1):
                raise error
            jitter = random.Random(f"{attempt.job_id}/{made.number}").random()  # noqa: S311
            waited_ms = delay_ms(self._retry, tries, waited_ms, jitter)
            calls.sleep(waited_ms if asked_ms is None else asked_ms)
        return self._result.decode(read_result(text.encode(), self._subject), self._subject)

    def _run(
        self, attempt: DurableAttempt, args: tuple[Any, ...], kwargs: dict[str, Any]
    ) -> tuple[str, bool]:
        outer, is_cleanup = running.attempt, stop.is_requested
        running.attempt = None  # a replay skips the step, so its own calls must not be recorded
        try:
            return self._text_of(self._function(*args, **kwargs)), False
        except Exception as error:
            traceback.print_exception(error)
            return record_error(error, attempt.masked), True
        finally:
            running.attempt = outer
            if stop.is_requested and not is_cleanup:  # an interrupted step has no outcome
                raise Stopped

    def _text_of(self, result: Any) -> str:
        text = to_tagged_json(self._result.encode(result, self._subject, "marked"), self._subject)
        if (size := len(text.encode())) > limits.STEP_RESULT_BYTES:
            raise TooLarge(
                f"{self._subject} has {size} bytes, but at most {limits.STEP_RESULT_BYTES} can be "
                "recorded (STEP_RESULT_BYTES); make it a child with jobd.job"
            )
        return text


def _policy(retry: Mapping[str, Any], name: str) -> Retry:
    from actors.core.spec.form import COMMON
    from actors.core.spec.problems import Problems

    problems = Problems()
    given = with_durations({"retry": dict(retry)})["retry"]
    policy: Retry = COMMON["retry"].kind.read(given, ("retry",), problems)
    if found := problems.listed(lambda _: (0, 0)):
        raise TypeError(f"the retry policy of the step {name} is invalid: {found[0].message}")
    return policy


def _compared(argument: Any) -> Any:
    """Return an argument as a replay compares it. An object that isn't data counts by its type."""
    try:
        return msgspec.to_builtins(argument, str_keys=True, enc_hook=_data_of)
    except (TypeError, ValueError, RecursionError):
        return type(argument).__name__


def _data_of(value: Any) -> Any:
    if hasattr(type(value), "model_dump"):
        return value.model_dump()
    if (kind := kind_of(type(value))) == "file":  # each attempt has it in another folder
        return value.path.name
    if kind or is_scalar(value):
        return to_tagged_json(value, "", ValueFiles())
    return str(value) if isinstance(value, PurePath) else type(value).__name__
