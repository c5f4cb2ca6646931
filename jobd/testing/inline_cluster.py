"""Take the place of a cluster for the functions, steps and warm classes of a test."""

from __future__ import annotations

import threading
import time
from collections.abc import Generator, Iterable
from typing import Any, Final

from actors.core.python.app_name import APP
from actors.core.python.conversion import Annotations, received
from actors.core.python.durable import refuse
from actors.core.python.inlined import inlined
from actors.core.python.signatures import signature_of
from actors.errors import NotFound
from actors.model.spec import JobSpec
from actors.values.tagging import untagged
from jobd.functions.by_name import DeployedFunction
from jobd.functions.failure import JobFailed
from jobd.functions.function import JobFunction
from jobd.functions.local_spec import keyed_spec, local_spec
from jobd.testing.call_by_id import CallById
from jobd.testing.inline_call import InlineCall
from jobd.testing.inline_record import InlineRecord, current_record
from jobd.testing.inline_server import InlineServer

_Function = JobFunction[..., Any, Any]


class InlineCluster:
    """The calls and the servers of one `inline` block."""

    CallById: Final = CallById  # for `jobd.Call`, which may not import it

    def __init__(self) -> None:
        self._calls: dict[str, InlineCall] = {}
        self._keyed: dict[tuple[str, str], tuple[InlineCall, float]] = {}  # with the key's end
        self._accepting = threading.Lock()
        self._servers: dict[str, InlineServer] = {}

    @property
    def record(self) -> InlineRecord | None:
        """The record of the durable function that is running, if any."""
        return current_record.get()

    def submit(
        self,
        function: _Function,
        args: tuple[Any, ...],
        kwargs: dict[str, Any],
        *,
        is_named: bool = False,
    ) -> InlineCall:
        """Run a call, unless an earlier one has its key. Raises TypeError and InvalidSpec."""
        spec, parent = keyed_spec(function._definition, args, kwargs), self.record
        call = _call_of(function, spec, args, kwargs)

        def run() -> InlineCall:
            accepted = self._accept(call, spec, _key_scope(function, is_named=is_named))
            return call.run() if accepted is call else accepted

        return run() if parent is None else parent.once(function.__name__, run)

    def _accept(self, call: InlineCall, spec: JobSpec, scope: str) -> InlineCall:
        """Record a call and return it, or return the earlier call that holds its key."""
        with self._accepting:
            if spec.idempotency_key is not None and not spec.trigger.defines:
                key, now = (scope, spec.idempotency_key), time.time()
                earlier, end = self._keyed.get(key, (call, now))
                if now < end:
                    return earlier
                self._keyed[key] = call, now + spec.idempotency_ttl_ms / 1000
            self._calls[call._accepted.id] = call
            return call

    def submit_by_name(
        self, named: DeployedFunction[Any], args: tuple[Any, ...], kwargs: dict[str, Any]
    ) -> InlineCall:
        """Run a call of `get_function`, with its arguments as a job would get them."""
        function = _imported(named).options(**named._options)
        count, sent = named._encoded(args, kwargs)
        sent.files.keep()
        plain = list(untagged(dict(sent), "the input", sent.files).items())
        typed, by_name = Annotations(function._current()._function).converted(
            received, [each for _, each in plain[:count]], dict(plain[count:])
        )
        return self.submit(function, tuple(typed), by_name, is_named=True).read_with(named._returns)

    def call_by_name(self, named: DeployedFunction[Any], job_id: str) -> InlineCall:
        """Like `call`, for a function of `get_function`."""
        return self.call(_imported(named), job_id).read_with(named._returns)

    def find(self, job_id: str) -> InlineCall:
        """Return an earlier call of any function. Raises NotFound."""
        if job_id not in self._calls:
            raise NotFound(f"there is no job {job_id} in this block")
        return self._calls[job_id]

    def call(self, function: _Function, job_id: str) -> InlineCall:
        """Return an earlier call. Raises NotFound."""
        call = self._calls.get(job_id)
        if call is None or call.function.__name__ != function.__name__:
            raise NotFound(f"job {job_id} is not a call of {function.__name__} in this block")
        return call

    def map(
        self, function: _Function, items: Iterable[Any], *, return_exceptions: bool
    ) -> Generator[Any, None, None]:
        """Return the result for each item. Raises TypeError where a node takes no key."""
        app, is_keyed = function._keys.get(APP), function._definition.keys().get("idempotency")
        if is_keyed and (_has_callers_key(function) or not (app and app.deployed)):
            name = function.__name__
            raise TypeError(f"{name} can't be mapped, because its spec has `idempotency`")
        return self._results(function, items, bool(is_keyed), return_exceptions)

    def _results(
        self, function: _Function, items: Iterable[Any], is_keyed: bool, return_exceptions: bool
    ) -> Generator[Any, None, None]:
        if self.record:
            refuse("map", "call it from a child")
        spec = local_spec(function._definition)
        for index, item in enumerate(items):
            try:
                if is_keyed:
                    result = self.submit(function, (item,), {}).result()
                else:
                    result = _call_of(function, spec, (item,), {}).run().result()
            except JobFailed as failed:
                result = failed.of_item(index)
                if not return_exceptions:
                    raise result from failed.__cause__
            yield result

    def server(self, name: str, cls: type | None) -> InlineServer:
        """Return a server. If its class is known, it needn't be deployed. Raises NotFound."""
        if cls is not None:
            return self._servers.setdefault(name, InlineServer(cls))
        if name not in self._servers:
            raise NotFound(f"there is no server {name}", remedy="Deploy it inside this block.")
        return self._servers[name]


def _imported(named: DeployedFunction[Any]) -> _Function:
    if (named._app, named._name) not in inlined.functions:
        raise NotFound(
            f"no imported app {named._app} has a function {named._name}",
            remedy="Import its module in the test, so that jobd.testing.inline() can run it.",
        )
    function: _Function = inlined.functions[named._app, named._name]
    return function


def _key_scope(function: _Function, *, is_named: bool) -> str:
    """Return "" if all callers share a key. The key of a call by name belongs to its function."""
    app = function._keys.get(APP)
    if _has_callers_key(function) and app and (is_named or app.calls_by_name):
        return f"{app.name}/{function.__name__}"
    return ""


def _has_callers_key(function: _Function) -> bool:
    return any("idempotency" in options for options in function._options)


def _call_of(
    function: _Function, spec: JobSpec, args: tuple[Any, ...], kwargs: dict[str, Any]
) -> InlineCall:
    plain = function._current()._function
    signature = signature_of(plain)
    signature.bind(*args, **kwargs)
    return InlineCall(plain, spec, dict(zip(signature.parameters, args, strict=False)) | kwargs)
