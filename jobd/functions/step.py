"""The decorator `step`, which loads the client library only inside a durable function."""

from __future__ import annotations

import functools
import inspect
from collections.abc import Callable, Mapping
from typing import Any, ParamSpec, Protocol, TypeVar, overload

from actors.core.python.durable import running
from actors.core.python.inlined import inlined

P = ParamSpec("P")
R = TypeVar("R")
Errors = type[Exception] | tuple[type[Exception], ...]


class _Decorator(Protocol):
    def __call__(self, function: Callable[P, R], /) -> Callable[P, R]: ...


@overload
def step(
    function: Callable[P, R], /, *, retry: Mapping[str, Any] | None = ..., retry_for: Errors = ...
) -> Callable[P, R]: ...


@overload
def step(*, retry: Mapping[str, Any] | None = ..., retry_for: Errors = ...) -> _Decorator: ...


def step(
    function: Any = None,
    /,
    *,
    retry: Mapping[str, Any] | None = None,
    retry_for: Errors = Exception,
) -> Any:
    """Record a function's result or exception when a durable function calls it.

    The step runs in the caller's process, and a replay gets the recorded outcome. `retry` is a
    job's retry policy, and applies to the exceptions in `retry_for`. Outside a durable function,
    or inside another step, this is an ordinary call. Raises TypeError.
    """
    if function is None:
        return functools.partial(step, retry=retry, retry_for=retry_for)
    lazy = (inspect.iscoroutinefunction, inspect.isgeneratorfunction, inspect.isasyncgenfunction)
    if not callable(function) or any(test(function) for test in lazy):
        raise TypeError(f"jobd.step needs a function without async and yield, not {function!r}")
    if retry is None and retry_for is not Exception:
        raise TypeError('retry_for has no effect without retry; add retry={"max_attempts": 3}')

    @functools.cache
    def recorded() -> Any:
        from jobd.functions.recorded_step import RecordedStep

        return RecordedStep(function, retry, retry_for)

    @functools.wraps(function)
    def call(*args: Any, **kwargs: Any) -> Any:
        if record := inlined.cluster and inlined.cluster.record:
            return recorded().call(record, args, kwargs, record)
        if running.attempt is None:
            return function(*args, **kwargs)
        return recorded().call(running.attempt, args, kwargs)

    return call
