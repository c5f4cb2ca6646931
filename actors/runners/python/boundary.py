"""Keep the state of one call from reaching the next call in the same process."""

from __future__ import annotations

import contextvars
import os
import sys
import types
from collections.abc import Callable
from contextlib import ExitStack
from functools import cache
from typing import Any, Final

from actors.core.python.failures import Fatal, RetryRequest, may_damage_process
from actors.core.python.variables import AROUND, SETUP
from actors.runners.python.event_loop import EventLoop
from actors.runners.python.tracebacks import ArgumentError, ResultError, tell_hook

_FAILURES_IN_A_ROW: Final = 5  # after which a GPU worker counts as damaged


class Boundary:
    """Runs each call in a copy of the process's context variables, and in its context managers."""

    def __init__(self, loop: EventLoop, *, has_gpu: bool = False) -> None:
        self.loop = loop
        self._has_gpu = has_gpu  # its model takes too long to load again after each exception
        self.is_spoiled = False  # a call has raised an exception, and nothing has cleaned up
        self._failures = 0  # unexpected exceptions since the last success

    def call(self, function: Callable[[], Any]) -> Any:
        """Return the result of a call, which may be async."""
        managers = _managers()
        try:
            result = contextvars.copy_context().run(self._watched, function, managers)
        except (ArgumentError, ResultError):  # the function wasn't interrupted
            raise
        except BaseException as error:
            if not isinstance(error, (Fatal, RetryRequest)):
                self._failures += 1
            if self._is_spoiled_by(error, has_cleanup=bool(managers)):
                self.is_spoiled = True
            raise
        self._failures = 0
        return result

    def _is_spoiled_by(self, error: BaseException, *, has_cleanup: bool) -> bool:
        if not (self._has_gpu and isinstance(error, Exception)):
            return not has_cleanup
        # Some lasting errors don't name CUDA, such as that of vLLM's dead engine.
        return self._failures >= _FAILURES_IN_A_ROW or may_damage_process(error)

    def _watched(self, function: Callable[[], Any], managers: list[Callable[[], Any]]) -> Any:
        try:
            return self._inside(function, managers)
        except Exception as error:
            tell_hook(error)  # while the call's context variables are still there
            raise

    def _inside(self, function: Callable[[], Any], managers: list[Callable[[], Any]]) -> Any:
        with ExitStack() as stack:
            for make in managers:
                if hasattr(manager := make(), "__enter__"):
                    stack.enter_context(manager)
                else:  # only `around`, which is the last, can be async
                    return self.loop.run(_inside_async(function, manager))
            result = function()
            return self.loop.run(result) if type(result) is types.CoroutineType else result


async def _inside_async(function: Callable[[], Any], manager: Any) -> Any:
    if not hasattr(manager, "__aenter__"):
        if type(manager) is types.CoroutineType:
            manager.close()
        raise TypeError(
            f"`around` must return a context manager, but {os.environ[AROUND]} returned "
            f"{type(manager).__name__}; decorate it with contextlib.contextmanager"
        )
    async with manager:
        result = function()
        return await result if type(result) is types.CoroutineType else result


def _managers() -> list[Callable[[], Any]]:
    """Return the functions that make a call's context managers, the outermost first."""
    own = [imported(os.environ[AROUND])] if AROUND in os.environ else []
    # No spec names Django's, because nodes and clients of 0.4.0 don't know `around`.
    if SETUP in os.environ and (conf := sys.modules.get("django.conf")):  # noqa: SIM102
        if conf.settings.configured or conf.ENVIRONMENT_VARIABLE in os.environ:
            from actors.runners.python.django_request import request

            return [request, *own]
    return own


@cache
def imported(name: str) -> Any:
    """Return the object that MODULE:NAME refers to."""
    import pkgutil

    return pkgutil.resolve_name(name)
