"""The decorator `job`, and the function that it returns."""

from __future__ import annotations

import functools
import os
import types
from collections.abc import Callable, Coroutine, Generator, Iterable
from contextlib import suppress
from typing import (
    TYPE_CHECKING,
    Any,
    Generic,
    Literal,
    ParamSpec,
    Protocol,
    TypeVar,
    cast,
    overload,
)

from actors.core.python.app_name import APP
from actors.core.python.loading import StopsLoading, loading
from jobd.functions.loaded import LoadedModule

if TYPE_CHECKING:
    from typing import Unpack  # a pool may run Python 3.10

    from jobd.client import AsyncClient, Client
    from jobd.functions.by_name import DeployedFunction
    from jobd.functions.call import Call
    from jobd.functions.definition import Definition
    from jobd.functions.failure import JobFailed
    from jobd.functions.options import CallOptions, JobOptions

P = ParamSpec("P")
R = TypeVar("R")
T = TypeVar("T")
Returned = TypeVar("Returned")  # by a local call: R, or a coroutine for R
R_co = TypeVar("R_co", covariant=True)
T_contra = TypeVar("T_contra", contravariant=True)


class Mappable(Protocol[T_contra, R_co]):
    """A function or a method that can be called with a single argument."""

    def __call__(self, item: T_contra, /) -> object:
        """Call it with an item."""

    @property
    def _result_type(self) -> R_co: ...


class JobFunction(Generic[P, R, Returned]):
    """A function that can run as a job. Calling it runs it locally, as before."""

    __name__: str
    __wrapped__: Callable[P, Returned]
    _result_type: R  # for type checkers only

    def __init__(
        self,
        function: Callable[P, Returned],
        keys: dict[str, Any],
        client: Client | AsyncClient | None = None,
    ) -> None:
        _check(function)
        functools.update_wrapper(self, function, updated=())
        self._keys = keys
        self._client = client
        self._options: tuple[dict[str, Any], ...] = ()  # the keys that the decorator didn't give
        if isinstance(function, JobFunction):
            self._loaded: LoadedModule = function._loaded
        else:
            self._loaded = LoadedModule(function.__module__)
        self._reloaded: JobFunction[P, R, Returned] | None = None
        self._cached: Definition | None = None
        self._named: DeployedFunction[R] | None = None
        self._stored_settings: str | None = None  # for which those two were made

    def __call__(self, *args: P.args, **kwargs: P.kwargs) -> Returned:
        """Call the function in this process."""
        from actors.core.python.durable import running

        if running.attempt is not None and not self._keys.get("durable"):
            running.attempt.warn_of_repeat(self.__name__, "use submit(...).result()")
        return self._current().__wrapped__(*args, **kwargs)

    def __reduce__(self) -> str:
        """Pickle it by name, as a function is, so that `multiprocessing` can use it."""
        return self.__name__

    @property
    def _function(self) -> Callable[..., Any]:
        """The function without any `jobd.job` around it."""
        inner: Callable[..., Any] = self.__wrapped__
        return inner._function if isinstance(inner, JobFunction) else inner

    def _current(self) -> JobFunction[P, R, Returned]:
        """Return this function or, if its module has been reloaded, the function in its place."""
        if not self._loaded.is_replaced:
            return self
        if self._reloaded is None or self._reloaded._loaded.is_replaced:
            found: Any = getattr(self._loaded.module, self.__name__, None)
            is_stale = isinstance(found, JobFunction) and found._loaded.is_replaced
            if is_stale or _layers(found) != _layers(self):
                return self
            is_same = isinstance(found, JobFunction) and self.__wrapped__ is self._function
            keys = found._keys if is_same else self._keys
            for options in self._options if is_same else ():
                keys = keys[APP].merged(keys, options) if APP in keys else keys | options
            self._reloaded = JobFunction(found, keys, self._client)
        return self._reloaded

    def _follow_stored_settings(self) -> None:
        """The calls of one reused worker may come with different settings of their app."""
        from actors.core.python.variables import APP_SETTINGS

        settings = os.environ.get(APP_SETTINGS)
        if settings != self._stored_settings:
            self._stored_settings = settings
            self._cached = self._named = None

    @property
    def _definition(self) -> Definition:
        """The definition for a new job. Raises InvalidInput if a constant has changed."""
        definition = self._unchecked_definition
        from actors.core.python.inlined import inlined
        from jobd.functions.changed_constants import check_constants

        if inlined.cluster is None:  # an inline call sees the constants of this process
            check_constants(self._current()._loaded.module, definition)
        return definition

    @property
    def _unchecked_definition(self) -> Definition:
        loading.stop()
        from jobd.system.in_pool import check_has_cluster

        if self._client is None:  # before imports that a pool's Python may be too old for
            check_has_cluster(os.environ)
        from jobd.functions.definition import Definition
        from jobd.functions.spec_keys import with_stored_retries

        now = self._current()
        now._follow_stored_settings()
        if now._cached is None or now._cached.code != now._loaded.text():
            keys = now._keys
            keys = with_stored_retries(
                keys[APP].as_stored(now, keys, now._options) if APP in keys else keys
            )
            now._cached = Definition(now._function, now._loaded, keys, now._client)
        return now._cached

    @property
    def _by_name(self) -> DeployedFunction[R] | None:
        """The function in its deployed app, if calls go there. Raises TypeError for its options."""
        from actors.core.python.durable import running
        from actors.core.python.inlined import inlined

        app = self._keys.get(APP)
        if not (app and app.calls_by_name) or inlined.cluster or running.attempt is not None:
            return None
        self._follow_stored_settings()
        if self._named is None:
            loading.stop()
            from jobd.functions.by_name import deployed_as

            chosen: dict[str, Any] = functools.reduce(app.merged, self._options, {})
            try:
                named = deployed_as(app.name, self._function, self._keys, chosen)
            except TypeError:
                if app.deployed:
                    raise
                return None  # its code travels with the call, as it does outside of jobs
            self._named = named.options(client=self._client)
        return self._named

    @property
    def _map_by_name(self) -> DeployedFunction[R] | None:
        """Like `_by_name`. But the app's own jobs have the deployed code, and can group items."""
        app = self._keys.get(APP)
        if not (app and app.has_this_job):
            return self._by_name
        with suppress(TypeError):  # its options need the code to travel
            if (named := self._by_name) and named._must_map_by_name(self._keys):
                return named
        return None

    def options(
        self, *, client: Client | AsyncClient | None = None, **keys: Unpack[CallOptions]
    ) -> JobFunction[P, R, Returned]:
        """Return the same function with other keys in its spec, or with another client.

        Mappings are merged, and None removes a key. `delay`, `at` and `idempotency_key` are short
        for the keys in `trigger` and `idempotency`.
        """
        from jobd.functions.spec_keys import as_spec_keys, with_options

        changed: JobFunction[P, R, Returned] = object.__new__(type(self))
        vars(changed).update(vars(self), _reloaded=None, _cached=None, _named=None)
        changed._keys = with_options(self._keys, given := as_spec_keys({**keys}))
        changed._options = (*self._options, given)
        changed._client = client or self._client
        return changed

    def spec(self, /, *args: Any, **kwargs: Any) -> dict[str, Any]:
        """Return the job spec for a call, to use in a schedule, a pipeline or a broadcast.

        Without arguments, the spec's input is left for a trigger or a pipeline to supply.
        """
        if loading.is_active and APP in self._keys:  # an app declares schedules at its top level
            return StopsLoading()  # type: ignore[return-value]
        return self._definition.spec(args, kwargs)

    def submit(self, /, *args: P.args, **kwargs: P.kwargs) -> Call[R]:
        """Submit a job that calls the function, and return as soon as it is stored durably.

        Raises TypeError for arguments that don't fit the function, and the errors of
        `Client.submit`.
        """
        if named := self._by_name:
            return named.submit(*args, **kwargs)
        definition = self._definition
        from actors.core.python.durable import running
        from actors.core.python.inlined import inlined

        if inlined.cluster is not None:
            return cast("Call[R]", inlined.cluster.submit(self, args, kwargs))
        if running.attempt is not None:
            from jobd.functions.durable import calls_of

            return calls_of(running.attempt).submit(definition, args, kwargs)
        from jobd.functions.call import submit

        return submit(definition, args, kwargs)

    async def submit_async(self, /, *args: P.args, **kwargs: P.kwargs) -> Call[R]:
        """Submit a job without blocking the event loop. Await the call for its result."""
        if named := self._by_name:
            return await named.submit_async(*args, **kwargs)
        from jobd.transport.own_threads import requests

        return await requests.run(functools.partial(self.submit, *args, **kwargs))

    def call(self, job_id: str) -> Call[R]:
        """Return an earlier call of this function by its id, even in another process."""
        if named := self._by_name:
            return named.call(job_id)
        definition = self._unchecked_definition
        from actors.core.python.inlined import inlined
        from jobd.functions.call import call_of

        if inlined.cluster is not None:
            return cast("Call[R]", inlined.cluster.call(self, job_id))
        return call_of(definition, job_id)

    @overload
    def map(
        self: Mappable[T, R_co],
        items: Iterable[T],
        *,
        return_exceptions: Literal[False] = False,
        ordered: bool = True,
    ) -> Generator[R_co, None, None]: ...

    @overload
    def map(
        self: Mappable[T, R_co],
        items: Iterable[T],
        *,
        return_exceptions: bool,
        ordered: bool = True,
    ) -> Generator[R_co | JobFailed, None, None]: ...

    def map(
        self: Any, items: Iterable[Any], *, return_exceptions: bool = False, ordered: bool = True
    ) -> Generator[Any, None, None]:
        """Call the function for each item on the cluster, and yield the results in order.

        A failed item raises JobFailed, or yields it if you set `return_exceptions`. If the
        iteration ends early, for example by Ctrl-C, the remaining jobs are cancelled. With
        `ordered=False`, the results come as they finish.
        """
        if named := self._map_by_name:
            results = named.map(items, return_exceptions=return_exceptions, ordered=ordered)
            return cast("Generator[Any, None, None]", results)
        definition = self._definition
        from actors.core.python.durable import refuse, running
        from actors.core.python.inlined import inlined

        if running.attempt is not None:
            refuse("map", "call it from a child")
        app = self._keys.get(APP)
        imitates_named_map = inlined.cluster is not None and app and app.deployed
        if self._keys.get("durable") and not imitates_named_map:
            raise TypeError("map can't group the calls of a durable function; submit each item")
        if inlined.cluster is not None:
            results = inlined.cluster.map(self, items, return_exceptions=return_exceptions)
            return cast("Generator[Any, None, None]", results)
        from jobd.functions.mapping import map_items

        return map_items(definition, items, return_exceptions=return_exceptions, ordered=ordered)


class JobDecorator(Protocol):
    """The decorator that `job` returns if it gets only keys."""

    @overload
    def __call__(
        self, function: Callable[P, Coroutine[Any, Any, R]], /
    ) -> JobFunction[P, R, Coroutine[Any, Any, R]]: ...

    @overload
    def __call__(self, function: Callable[P, R], /) -> JobFunction[P, R, R]: ...


@overload
def job(
    function: Callable[P, Coroutine[Any, Any, R]], /, **keys: Unpack[JobOptions]
) -> JobFunction[P, R, Coroutine[Any, Any, R]]: ...


@overload
def job(function: Callable[P, R], /, **keys: Unpack[JobOptions]) -> JobFunction[P, R, R]: ...


@overload
def job(**keys: Unpack[JobOptions]) -> JobDecorator: ...


def job(function: Any = None, /, **keys: Any) -> Any:
    """Let a function run as a job. `keys` are keys of a job spec, such as `retry` or `resources`.

    A call that another job submits has that job's priority, and is cancelled if the job is
    cancelled or times out while it waits. `detached=True` makes the call independent, and
    `detached=False` cancels it with that job even without a wait.
    `retry_for` limits `retry` to an exception class, or to a tuple of them.
    With `durable=True`, the function holds no slot while it waits for its calls, and finds them
    again after a crash.
    Raises TypeError for a function that a job could not import by its name.
    """
    if function is None:
        return lambda decorated: JobFunction(decorated, keys)
    return JobFunction(function, keys)


def _layers(function: object) -> list[object]:
    """Return the names of the functions that a call goes through, from the outermost decorator."""
    names: list[object] = []
    while function is not None and len(names) < 100:
        if not isinstance(function, JobFunction):
            code = getattr(function, "__code__", None)
            names.append(code.co_qualname if code else type(function).__qualname__)
        function = getattr(function, "__wrapped__", None)
    return names


def _check(function: object) -> None:
    """Raise TypeError unless a job can find the function in its module."""
    name = getattr(function, "__qualname__", "")
    if not isinstance(function, types.FunctionType) and not hasattr(function, "__wrapped__"):
        raise TypeError(f"jobd.job needs a function that is defined with def, not {function!r}")
    if name.endswith("<lambda>"):
        raise TypeError("a lambda can't be a job, because it has no name; define it with def")
    if "<locals>" in name:
        raise TypeError(
            f"{name} can't be a job, because it is defined inside another function, whose "
            "variables can't be sent; move it to the top level, and pass them as arguments"
        )
    if "." in name:
        raise TypeError(f"{name} can't be a job, because it is a method; use a top-level function")
