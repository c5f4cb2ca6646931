"""An instance of a warm class in this process."""

from __future__ import annotations

from collections.abc import Callable
from concurrent.futures import Future
from functools import cached_property
from typing import Any

from actors.core.python.conversion import Annotations, received
from actors.core.python.public_methods import public_methods
from actors.errors import NotFound
from actors.values.tagging import to_tagged_json
from jobd.functions.results import read_result
from jobd.testing.crossing import as_failure, completed


class InlineServer:
    """Takes the place of a server's `Channel`. The first call constructs the class."""

    greeting = None

    def __init__(self, cls: type) -> None:
        self._class = cls

    @cached_property
    def _methods(self) -> dict[str, Callable[..., Any]]:
        return public_methods(self._class, self._class())

    def call(self, name: str, arguments: bytes) -> Future[bytes]:
        """Call a method now. Raises NotFound, TypeError, and the errors of the constructor."""
        if (method := self._methods.get(name)) is None:
            raise NotFound(f"{self._class.__name__} has no public method {name!r}")
        annotated = Annotations(method)
        args, kwargs = annotated.converted(received, *read_result(arguments, "an argument"))
        future: Future[bytes] = Future()
        try:
            result = completed(method(*args, **kwargs))
            plain = annotated.result.encode(result, "the result", "marked")
            future.set_result(to_tagged_json(plain, "the result").encode())
        except (Exception, SystemExit) as error:
            future.set_exception(as_failure(error, f"{self._class.__name__}.{name}", ""))
        return future
