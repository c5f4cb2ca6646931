"""The handle of a warm class, whose methods call the server."""

from __future__ import annotations

import asyncio
import inspect
import itertools
import os
import re
import time
from collections import deque
from collections.abc import Callable, Generator, Iterable
from concurrent.futures import Future
from contextlib import suppress
from typing import Any, Final, cast

import msgspec

from actors import limits
from actors.core.python.call_lines import CallProblem
from actors.core.python.conversion import Annotations
from actors.core.python.durable import running
from actors.core.python.inlined import inlined
from actors.core.python.loading import loading
from actors.core.python.notice_warning import showing_notices
from actors.core.python.public_methods import public_methods
from actors.core.python.variables import APP_SETTINGS
from actors.errors import Busy, InvalidInput, JobdError, TooLarge
from actors.model.notice import Notice
from actors.values.tagging import to_tagged_json
from jobd.functions.channel import Channel, channel_to
from jobd.functions.failure import JobFailed, ServerUnavailable
from jobd.functions.results import read_result
from jobd.notices import report, report_once

_AHEAD: Final = 8  # calls of a map beyond the server's threads; other callers wait behind them
_PAUSE_S: Final = 1.0
_CALL: Final = "the call"
_UNKNOWN: Final = Annotations(lambda *args, **kwargs: None)


def _is_in_job() -> bool:
    return "JOBD_JOB_ID" in os.environ


class RemoteServer:
    """A server by its name. With its class, values are converted by their annotations."""

    def __init__(self, name: str, cls: type | None = None) -> None:
        if not re.fullmatch(r"\w[\w.-]*", name):
            raise InvalidInput(f"{name!r} is not the name of a server")
        self._name = name
        self._class = cls
        self._stored_name: Callable[[], str] | None = None
        self._stored_settings: str | None = None  # for which the name was looked up
        self._variables = tuple(each for each in os.environ.items() if each[0].startswith("JOBD_"))
        for key, method in (public_methods(cls, self) if cls else {}).items():
            setattr(self, key, RemoteMethod(self._channel, key, method))

    def __getattr__(self, name: str) -> RemoteMethod:
        if name.startswith("_") or not name.isidentifier() or self._class is not None:
            raise AttributeError(f"{name!r} is not a public method of the server")
        return RemoteMethod(self._channel, name, None)

    def __repr__(self) -> str:
        return f"<server {self._name}>"

    def __reduce__(self) -> tuple[Any, ...]:
        return RemoteServer, (self._resolved(), self._class)

    def _resolved(self) -> str:
        settings = os.environ.get(APP_SETTINGS, "")  # may differ between a worker's calls
        if self._stored_name is not None and settings != self._stored_settings:
            self._name, self._stored_settings = self._stored_name(), settings
        return self._name

    def _channel(self) -> Channel:
        loading.stop()
        if inlined.cluster is not None:
            return cast("Channel", inlined.cluster.server(self._name, self._class))
        return channel_to(self._resolved(), self._variables)


class RemoteMethod:
    """Implements `server.Method`. `local` is the method of the class, if that is known."""

    def __init__(
        self, channel: Callable[[], Channel], name: str, local: Callable[..., Any] | None
    ) -> None:
        self._channel = channel
        self._name = name
        self._annotated = Annotations(local) if local else _UNKNOWN
        if local:
            self._annotated.keep_base64()
        self._is_async = inspect.iscoroutinefunction(local)

    def __call__(self, /, *args: Any, **kwargs: Any) -> Any:
        """Call the method on the server, which starts if necessary. A job waits for that."""
        arguments = self._encoded(args, kwargs)
        if self._is_async:
            return self._awaited(arguments)
        future = self._begin(arguments)
        return self._patiently(arguments, future, _CALL) if _is_in_job() else self._result(future)

    def map(
        self, items: Iterable[Any], *, return_exceptions: bool = False
    ) -> Generator[Any, None, None]:
        """Call the method for each item, and yield the results in order."""
        channel, unsent = self._channel(), (self._encoded((item,), {}) for item in items)
        window: deque[tuple[bytes, Future[bytes]]] = deque()
        try:
            for index in itertools.count():
                size = _AHEAD + (channel.greeting.methods.threads if channel.greeting else 0)
                more = itertools.islice(unsent, max(0, size - len(window)))
                window.extend((arguments, self._begin(arguments)) for arguments in more)
                if not window:
                    return
                try:
                    result = self._patiently(*window.popleft(), "map")
                except JobFailed as failed:
                    result = failed.of_item(index)
                    if not return_exceptions:
                        raise result from None
                except (TypeError, JobdError) as error:
                    error.add_note(f"At item {index} of the map.")
                    raise
                yield result
        finally:
            for _, future in window:
                future.cancel()

    def _patiently(self, arguments: bytes, future: Future[bytes], who: str) -> Any:
        """Return a call's result, and wait for as long as its server is busy or can't start."""
        tries = 0
        while True:
            try:
                return self._result(future)
            except (Busy, ServerUnavailable) as error:
                if not self._waits_after(error, tries, who):
                    raise
            time.sleep(_PAUSE_S if tries else 0)
            future, tries = self._begin(arguments), tries + 1

    def _waits_after(self, error: Busy | ServerUnavailable, tries: int, who: str) -> bool:
        """Return whether a call hasn't run, and may succeed later. It asks the cluster."""
        if isinstance(error, ServerUnavailable) and (
            error.was_reached or not self._channel().may_recover()
        ):
            return False
        if tries == 1:  # the first error may be from before the server came back
            text = f"{who} is waiting: {error}"
            remedy = "if this lasts, look at its server with `jobctl get NAME`"
            report(Notice("server_unavailable", text, remedy))
        return True

    def _encoded(self, args: tuple[Any, ...], kwargs: dict[str, Any]) -> bytes:
        def raw(conversion: Any, value: Any, name: str) -> msgspec.Raw:
            return msgspec.Raw(to_tagged_json(conversion.encode(value, name), name))

        with showing_notices(report_once):
            text = msgspec.json.encode(self._annotated.converted(raw, args, kwargs))
        if len(text) > limits.METHOD_VALUE_BYTES:
            problem = CallProblem.too_large(f"the call of {self._name}", limits.METHOD_VALUE_BYTES)
            raise TooLarge(problem.detail, remedy=problem.remedy)
        return text

    def _begin(self, arguments: bytes) -> Future[bytes]:
        if running.attempt is not None:
            running.attempt.warn_of_repeat(self._name, "call the server from a child")
        return self._channel().call(self._name, arguments)

    def _result(self, future: Future[bytes]) -> Any:
        try:
            while not future.done():
                with suppress(TimeoutError):  # Windows can't interrupt a wait
                    future.exception(_PAUSE_S)
        except BaseException:
            future.cancel()
            raise
        return self._decoded(future.result())

    async def _awaited(self, arguments: bytes) -> Any:
        tries = 0
        while True:
            try:
                return self._decoded(await asyncio.wrap_future(self._begin(arguments)))
            except (Busy, ServerUnavailable) as error:
                if not _is_in_job() or not await asyncio.to_thread(
                    self._waits_after, error, tries, _CALL
                ):
                    raise
            await asyncio.sleep(_PAUSE_S if tries else 0)
            tries += 1

    def _decoded(self, text: bytes) -> Any:
        return self._annotated.result.decode(read_result(text, "the result"), "the result")
