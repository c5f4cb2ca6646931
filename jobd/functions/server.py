"""The decorator `server`, which keeps an instance of a class warm between calls.

Like `function.py`, this module is imported by jobs, so it loads the others only on demand.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Coroutine, Generator, Iterable
from typing import (
    TYPE_CHECKING,
    Any,
    Concatenate,
    Final,
    Literal,
    NamedTuple,
    ParamSpec,
    Protocol,
    Self,
    TypeVar,
    cast,
    overload,
)

from actors.core.python.app_name import APP
from actors.core.python.loading import loading
from actors.core.python.variables import CALLER_PACKAGES
from jobd.functions.function import Mappable
from jobd.functions.loaded import LoadedModule
from jobd.functions.spec_keys import name_for, with_options

if TYPE_CHECKING:
    from typing import Unpack  # a pool may run Python 3.10

    from jobd.functions.failure import JobFailed
    from jobd.functions.options import ServerOptions

P = ParamSpec("P")
R = TypeVar("R")
T = TypeVar("T")
R_co = TypeVar("R_co", covariant=True)
Returned_co = TypeVar("Returned_co", covariant=True)  # R, or a coroutine for R
_DECLARED: Final = "_jobd_server"


class _Declared(NamedTuple):
    keys: dict[str, Any]
    loaded: LoadedModule


class Server:
    """An optional base class, which shows type checkers the `deploy` that `jobd.server` adds."""

    @classmethod
    def deploy(cls, *, check: bool = False, **keys: Unpack[ServerOptions]) -> Self:
        """Store the class as a server, and return its handle. The first call starts the server.

        `keys` override those of the decorator. A running server is replaced only if something has
        changed. With `check`, a trial copy must start first, or the previous version
        stays. Raises TypeError, ServerUnavailable, and the errors of `Client.submit`.
        """
        loading.stop()
        add_caller_packages()
        from jobd.functions.deployment import deploy
        from jobd.functions.remote import RemoteServer

        current, loaded, declared = declaration_of(cls)
        merged = with_options(declared, {**keys})
        handle = RemoteServer(merged["name"], current)  # which checks the methods
        deploy(current, loaded, merged, handle._channel(), check=check)
        return cast("Self", handle)


@overload
def server(cls: type[T], /, **keys: Unpack[ServerOptions]) -> type[T]: ...


@overload
def server(**keys: Unpack[ServerOptions]) -> Callable[[type[T]], type[T]]: ...


def server(cls: Any = None, /, **keys: Any) -> Any:
    """Give a class the method `deploy`, which makes it a server that starts on demand.

    `keys` are keys of a job spec, of its `trigger.serve` (such as `idle`) and of its `methods`
    (such as `threads`). Raises TypeError for a class that a job could not import by its name.
    """
    if cls is None:
        return lambda decorated: server(decorated, **keys)
    if not isinstance(cls, type) or "." in cls.__qualname__:
        raise TypeError(f"jobd.server needs a class at the top level of a module, not {cls!r}")
    deploy = vars(Server)["deploy"]
    if any(vars(each).get("deploy", deploy) is not deploy for each in cls.__mro__):
        raise TypeError(f"jobd.server adds `deploy` to {cls.__name__}; rename your own `deploy`")
    declared = _Declared({"name": name_for(cls)} | keys, LoadedModule(cls.__module__))
    for name, value in ((_DECLARED, declared), ("deploy", deploy)):
        setattr(cls, name, value)
    return cls


@overload
def get_server(name: str, /) -> Any: ...


@overload
def get_server(cls: type[T], /, name: str = "") -> T: ...


def get_server(wanted: str | type, /, name: str = "") -> Any:
    """Return the handle of a deployed server, without connecting to it or changing its code.

    With only a name, arguments and results are plain JSON. With the class, they are converted.
    """
    add_caller_packages()
    from jobd.functions.remote import RemoteServer

    if isinstance(wanted, str):
        return RemoteServer(wanted)
    handle = RemoteServer(name or _declared(wanted).keys["name"], wanted)
    if not name and APP in _declared(wanted).keys:  # a job knows its app only after its import
        handle._stored_name = lambda: declaration_of(wanted)[2]["name"]
    return handle


def add_caller_packages() -> None:
    """Let a job with its own environment use its node's HTTP client, unless it has its own."""
    from pathlib import Path

    if (folder := Path(sys.prefix, CALLER_PACKAGES)).is_dir() and str(folder) not in sys.path:
        sys.path.append(str(folder))


def declaration_of(cls: type) -> tuple[type, LoadedModule, dict[str, Any]]:
    """Return a server's class after any reload, with its module and its decorator's keys."""
    declared = _declared(current := _current(cls))
    app = declared.keys.get(APP)
    return current, declared.loaded, app.as_stored(current, declared.keys) if app else declared.keys


def is_lone_server(value: object) -> bool:
    """Return whether a value is a server's class that belongs to no app."""
    declared = vars(value).get(_DECLARED) if issubclass(type(value), type) else None
    return declared is not None and APP not in declared.keys


def _current(cls: type) -> type:
    """Return a class or, if its module has been reloaded, the class in its place."""
    old = _declared(cls)
    found: Any = getattr(old.loaded.module, cls.__name__, None)
    new = getattr(found, _DECLARED, None)  # IPython copies this attribute to the old class
    return found if new and (new is old or old.loaded.is_replaced) else cls


def _declared(cls: type) -> _Declared:
    if not isinstance(found := vars(cls).get(_DECLARED), _Declared):
        raise TypeError(f"{cls.__name__} is not a server; decorate it with @jobd.server")
    return found


class Method(Protocol[P, R_co, Returned_co]):
    """A method of a server's handle."""

    @property
    def _result_type(self) -> R_co: ...

    def __call__(self, *args: P.args, **kwargs: P.kwargs) -> Returned_co:
        """Call the method. Raises TypeError, JobFailed, ServerUnavailable, Busy and TooLarge."""

    @overload
    def map(
        self: Mappable[T, R], items: Iterable[T], *, return_exceptions: Literal[False] = False
    ) -> Generator[R, None, None]: ...

    @overload
    def map(
        self: Mappable[T, R], items: Iterable[T], *, return_exceptions: bool
    ) -> Generator[R | JobFailed, None, None]: ...


@overload
def method(
    function: Callable[Concatenate[Any, P], Coroutine[Any, Any, R]], /
) -> Method[P, R, Coroutine[Any, Any, R]]: ...


@overload
def method(function: Callable[Concatenate[Any, P], R], /) -> Method[P, R, R]: ...


def method(function: Any, /) -> Any:
    """Show type checkers that a handle's method has `map`. This changes nothing at run time."""
    return function
