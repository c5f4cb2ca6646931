"""The `@actors.remote` decorator and the actor class that it returns."""

from __future__ import annotations

import inspect
from collections.abc import Callable
from typing import Any, Generic, TypeVar, overload

from actors.runtime.remote.blueprint import Blueprint
from actors.runtime.remote.handle import ActorHandle
from actors.runtime.remote.method import methods_of, waits
from actors.runtime.remote.options import Options
from actors.runtime.remote.process import process

T = TypeVar("T")


class ActorClass(Generic[T]):
    """A class whose instances are actors in the process that creates them.

    `wrapped` is the undecorated class, for use in tests. You can derive from either class.
    """

    def __init__(self, wrapped: type[T], options: Options) -> None:
        self.wrapped = wrapped
        self._options = options
        self._methods = methods_of(wrapped)
        self._functions = {name: getattr(wrapped, name) for name in self._methods}
        self._waits = waits(wrapped)
        self._signature = inspect.signature(wrapped)
        self.__doc__ = wrapped.__doc__
        self.__name__ = wrapped.__name__

    def options(self, **changes: Any) -> ActorClass[T]:
        """Return the class with changed options, which `Options` lists.

        Raises TypeError for an unknown option, and InvalidInput for an invalid value.
        """
        changed = object.__new__(type(self))
        changed.__dict__.update(self.__dict__)
        changed._options = self._options.with_changes(changes)
        return changed

    def remote(self, *args: Any, **kwargs: Any) -> ActorHandle:
        """Create an actor in this process, passing these arguments to its constructor.

        This returns immediately. If the constructor raises an exception, calls fail with ActorDied.
        Raises TypeError if the constructor doesn't accept the arguments, and Conflict if the name
        is taken.
        """
        self._signature.bind(*args, **kwargs)
        plan = Blueprint(
            self.wrapped, self._methods, self._functions, self._waits, self._options, args, kwargs
        )
        home = process()
        if plan.options.name:
            return home.make_named(plan)
        address = home.new_address()
        home.start(plan, address)
        return ActorHandle(home, address, self.__name__, self._methods)

    def __call__(self, *args: Any, **kwargs: Any) -> T:
        """Raise an error that explains that an actor must be created with `.remote()`."""
        raise TypeError(f"create an actor with {self.__name__}.remote(…)")

    def __mro_entries__(self, bases: tuple[object, ...]) -> tuple[type, ...]:
        return (self.wrapped,)

    def __repr__(self) -> str:
        return f"<actor class {self.__name__}>"


@overload
def remote(wrapped: type[T], /) -> ActorClass[T]: ...


@overload
def remote(**options: Any) -> Callable[[type[T]], ActorClass[T]]: ...


def remote(wrapped: type[T] | None = None, /, **options: Any) -> Any:
    """Turn a class into an actor class: `@remote`, or `@remote(max_restarts=3)` with options.

    Raises TypeError for an unknown option, or for anything other than a class. To run a function
    elsewhere, submit it as a job.
    """
    if wrapped is None:
        chosen = Options().with_changes(options)
        return lambda cls: _actor_class(cls, chosen)
    return _actor_class(wrapped, Options())


def _actor_class(wrapped: type[T], options: Options) -> ActorClass[T]:
    if not isinstance(wrapped, type):
        raise TypeError("@remote is for classes; to run a function elsewhere, submit a job")
    return ActorClass(wrapped, options)
