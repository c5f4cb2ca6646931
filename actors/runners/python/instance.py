"""Call the methods of a warm class with JSON, and check the values against their annotations."""

from __future__ import annotations

import asyncio
import os
import sys
import types
from collections.abc import Callable, Coroutine
from contextlib import suppress
from typing import Any, Final

import msgspec

from actors import limits
from actors.core.python.call_lines import CallProblem
from actors.core.python.conversion import (
    Annotations,
    form_of_results,
    received,
)
from actors.core.python.failures import failure_message
from actors.core.python.marked_json import with_hidden_marks
from actors.core.python.plain_json import NotJson
from actors.core.python.public_methods import public_methods
from actors.core.python.tags import TAG
from actors.core.security.secret_forms import Masker
from actors.runners.python.tracebacks import ArgumentError, ResultError, masked_failure, tell_hook
from actors.system.green_threads import start_loop_thread
from actors.values.tagging import to_tagged_json, untagged
from actors.values.value_files import ValueFiles

_ARGUMENTS: Final = msgspec.json.Decoder(tuple[list[Any], dict[str, Any]])


class Instance:
    """The only instance of a class. `secrets` are masked in errors, and rejected in results."""

    def __init__(self, cls: type, secrets: list[str]) -> None:
        self._name = cls.__name__
        self._secrets = secrets
        self._masker = Masker(secrets)
        self._form = form_of_results(os.environ)
        self._methods = {
            name: (method, Annotations(method))
            for name, method in public_methods(cls, cls()).items()
        }
        for _, annotated in self._methods.values():
            annotated.keep_base64()
        self._loop = asyncio.new_event_loop()  # for all threads, as clients belong to one loop
        start_loop_thread(self._run_loop, "jobd-methods")

    def call(self, name: str, arguments: bytes) -> bytes | CallProblem:
        """Return the result of a call as JSON, or why the call has failed."""
        if name not in self._methods:
            detail = f"{self._name} has no public method {name!r}"
            remedy = f"Call one of {', '.join(self._methods)}, or deploy the class again."
            return CallProblem.of(404, "not_found", detail, remedy=remedy)
        try:
            result = self._result(*self._methods[name], arguments)
        except BaseException as error:
            reason, line, text = masked_failure(error, self._secrets)
            if isinstance(error, ArgumentError):
                return CallProblem.of(400, "invalid_input", f"{name}(): {line.partition(': ')[2]}")
            tell_hook(error)
            sys.stderr.write(text)
            detail = failure_message(f"{self._name}.{name}", line)
            return CallProblem.of(500, "job_failed", detail, reason=reason, traceback=text)
        if len(result) > limits.METHOD_VALUE_BYTES:
            return CallProblem.too_large(f"the result of {name}", limits.METHOD_VALUE_BYTES)
        return result

    def _result(self, method: Callable[..., Any], annotated: Annotations, text: bytes) -> bytes:
        files = ValueFiles()
        try:
            given: Any = _ARGUMENTS.decode(text)
            if TAG.encode() in text:
                given = untagged(list(given), "an argument", files)
            args, kwargs = annotated.converted(received, *given)
        except (TypeError, ValueError, RecursionError) as error:
            raise ArgumentError(error) from None
        result = method(*args, **kwargs)
        if type(result) is types.CoroutineType:
            result = self._awaited(result)
        try:
            plain = annotated.result.encode(result, "the result", self._form)
            encoded = with_hidden_marks(to_tagged_json(plain, "the result")).encode()
            if annotated.result.is_plain and annotated.result.schema_type is not Any:
                sent = msgspec.json.decode(encoded)
                if TAG.encode() in encoded:
                    sent = untagged(sent, "the result", files)
                received(annotated.result, sent, "the result")
        except NotJson as error:
            raise ResultError(error) from None
        if self._masker.finds(encoded):
            raise ResultError("the result contains the value of a secret; leave that value out")
        return encoded

    def _awaited(self, coroutine: Coroutine[Any, Any, Any]) -> Any:
        return asyncio.run_coroutine_threadsafe(coroutine, self._loop).result()

    def _run_loop(self) -> None:
        while True:
            with suppress(SystemExit, KeyboardInterrupt):  # they fail only their call
                self._loop.run_forever()
