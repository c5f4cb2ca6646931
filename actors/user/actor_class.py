"""The `@actors.remote` decorator and the actor class that it returns."""

from __future__ import annotations

import inspect
from collections.abc import Callable
from typing import Any, Final, Generic, TypeVar, overload

import msgspec

from actors.core.python.loading import loading
from actors.sent_code.gathering import keep_source
from actors.user.blueprint import Definition, Description, packed_blueprint
from actors.user.handle import ActorHandle
from actors.user.method import methods_of, waits
from actors.user.options import Options
from actors.user.process import process
from actors.user.remote_function import RemoteFunction
from actors.user.values.packing import pack_arguments

T = TypeVar("T")
_ASYNC_CALLS: Final = 1000  # that an actor with `async` methods runs at once, as in Ray


class ActorClass(Generic[T]):
    """A class whose instances are actors: child processes, or jobs.

    `wrapped` is the undecorated class, for use in tests. You can derive from either class.
    """

    is_remote_definition = True

    def __init__(self, wrapped: type[T], given: dict[str, Any]) -> None:
        self.wrapped = wrapped
        self._signature = inspect.signature(wrapped)
        self._description = Description(wrapped.__name__, methods_of(wrapped), "", waits(wrapped))
        self._choose(given)
        self.__doc__ = wrapped.__doc__
        self.__name__ = wrapped.__name__

    def _choose(self, given: dict[str, Any]) -> None:
        self.given = given
        defaults = {"max_concurrency": _ASYNC_CALLS} if self._description.is_async else {}
        options = self._options = Options.of(defaults | given)
        shared = ("name", "max_concurrency", "max_restarts", "max_task_retries")
        self._description = msgspec.structs.replace(
            self._description, **{key: getattr(options, key) for key in shared}
        )

    def options(self, **changes: Any) -> ActorClass[T]:
        """Return the class with changed options.

        Raises TypeError for an unknown option, and InvalidInput for an invalid value.
        """
        changed = object.__new__(type(self))
        changed.__dict__.update(self.__dict__)
        changed._choose(self.given | changes)
        return changed

    def remote(self, /, *args: Any, **kwargs: Any) -> ActorHandle:
        """Create an actor, passing these arguments to its constructor.

        This doesn't wait for the constructor. If that raises an exception, calls fail with
        ActorDied. Raises TypeError if the constructor doesn't accept the arguments or something
        can't be sent, Conflict if the name is taken, and for a job the errors of `Client.submit`.
        """
        loading.stop()
        self._options.check_complete()
        self._signature.bind(*args, **kwargs)
        arguments = pack_arguments(args, kwargs, self.__name__)
        blueprint = packed_blueprint(Definition.of(self.wrapped), arguments)
        return process().create(self._description, self._options, blueprint)

    def __call__(self, *args: Any, **kwargs: Any) -> T:
        """Raise an error that explains that an actor must be created with `.remote()`."""
        raise TypeError(f"create an actor with {self.__name__}.remote(…)")

    def __mro_entries__(self, bases: tuple[object, ...]) -> tuple[type, ...]:
        return (self.wrapped,)

    def __repr__(self) -> str:
        return f"<actor class {self.__name__}>"


@overload
def remote(wrapped: type[T], /) -> ActorClass[T]: ...  # type: ignore[overload-overlap]


@overload
def remote(wrapped: Callable[..., T], /) -> RemoteFunction[T]: ...


@overload
def remote(**options: Any) -> Callable[[Any], Any]: ...


def remote(wrapped: Any = None, /, **options: Any) -> Any:
    """Turn a class into an actor class, or a function into one that runs as a job.

    Write `@remote`, or `@remote(num_gpus=1)` with options. Raises TypeError for an unknown option.
    """
    if wrapped is None:
        return lambda decorated: remote(decorated, **options)
    if not (isinstance(wrapped, type) or inspect.isfunction(inspect.unwrap(wrapped))):
        raise TypeError(f"@remote is for a class, or a function from `def`, not {wrapped!r}")
    keep_source(wrapped)  # you may edit the script while it runs
    return (ActorClass if isinstance(wrapped, type) else RemoteFunction)(wrapped, options)
