"""Wrap an annotated function, so that it takes and returns plain JSON.

This module needs msgspec, so only jobs with `convert` import it.
"""

from __future__ import annotations

import functools
import os
import types
from collections.abc import Awaitable, Callable
from typing import Any, Final

from actors.backends.reports.notice_lines import report
from actors.core.python.conversion import Annotations, form_of_results
from actors.core.python.groups import RESULT_BYTES
from actors.core.python.notice_warning import showing_notices
from actors.core.python.plain_json import NotJson
from actors.core.python.variables import SMALL_OUTPUT
from actors.limits import CONTENT_BYTES, OUTPUT_BYTES
from actors.runners.python.tracebacks import ArgumentError, ResultError

_known: Final[dict[int, tuple[object, Annotations]]] = {}  # a callable may not be hashable


def _annotations_of(function: Callable[..., Any]) -> Annotations:
    if id(function) not in _known:
        _known[id(function)] = function, Annotations(function)
    return _known[id(function)][1]


def converting(function: Callable[..., Any]) -> Callable[..., Any]:
    """Return the wrapper, which raises ArgumentError and ResultError. Raises ArgumentError."""
    try:
        annotated = _annotations_of(function)
    except NotJson as error:
        raise ArgumentError(error) from None
    form = form_of_results(os.environ)
    # Only Python reads tags, so bytes remain base64 wherever the output has room for them.
    is_small = SMALL_OUTPUT in os.environ
    annotated.result.base64_bytes = CONTENT_BYTES if is_small else OUTPUT_BYTES - RESULT_BYTES

    def decoded(name: str, value: Any) -> Any:
        try:
            return annotated.argument(name).decode(value, f"the argument {name}")
        except NotJson as error:
            raise ArgumentError(error) from None

    def encoded(result: Any) -> Any:
        try:
            with showing_notices(report):
                return annotated.result.encode(result, "the result", form)
        except NotJson as error:
            raise ResultError(error) from None

    async def awaited(result: Awaitable[Any]) -> Any:
        return encoded(await result)

    @functools.wraps(function, updated=())
    def call(*args: Any, **kwargs: Any) -> Any:
        known = list(map(decoded, annotated.parameters, args))
        named = {name: decoded(name, each) for name, each in kwargs.items()}
        result = function(*known, *args[len(known) :], **named)
        return awaited(result) if type(result) is types.CoroutineType else encoded(result)

    return call
