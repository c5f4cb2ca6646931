"""What a caller knows of an actor, and what a host needs to construct one."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

import msgspec

from actors.errors import Forbidden, NotFound
from actors.runtime.messages.principal import Principal
from actors.sent_code.code import Code
from actors.user.method import Method, did_you_mean
from actors.user.values.packed import Packed
from actors.user.values.packing import pack, unpack


class Description(msgspec.Struct, frozen=True):
    """An actor's class and methods, and the options that its callers have to follow."""

    class_name: str
    methods: dict[str, Method]
    name: str = ""
    is_async: bool = False
    max_concurrency: int = 1
    max_restarts: int = 0
    max_task_retries: int = 0

    @property
    def title(self) -> str:
        """What messages for people call the actor."""
        return f"{self.name} ({self.class_name})" if self.name else self.class_name

    def method_for(self, name: str, principal: Principal | None) -> Method:
        """Return the method that a call is for. Raises NotFound, Forbidden."""
        method = self.methods.get(name)
        if method is None:
            near = did_you_mean(name, self.methods)
            raise NotFound(f"{self.title} has no method {name[:80]!r}{near}")
        if principal is not None and not principal.may(method.scope):
            raise Forbidden(f"{self.class_name}.{name} needs the scope {method.scope}")
        return method


class Definition(msgspec.Struct, frozen=True):
    """A class or a function: its encoded `Code`, and the values of the globals that it uses."""

    code: bytes
    values: dict[str, Packed]

    @classmethod
    def of(cls, defined: Callable[..., Any]) -> Definition:
        """Return a class or a function as it is now. Raises TypeError for what can't be sent."""
        from actors.sent_code.gathering import gather

        code, values = gather(defined)
        user = defined.__name__
        packed = {key: pack(each, f"`{key}`, which {user} uses,") for key, each in values.items()}
        return cls(msgspec.msgpack.encode(code), packed)

    def decoded(self) -> Code:
        """Return its code."""
        return msgspec.msgpack.decode(self.code, type=Code)

    def load(self) -> Any:
        """Return the class or the function in this process. Raises whatever its code raises."""
        from actors.sent_code.loading import load

        values = {name: partial(unpack, each) for name, each in self.values.items()}
        return load(self.decoded(), values)


def packed_blueprint(definition: Definition, arguments: Packed) -> Packed:
    """Return a definition and the arguments to call it with as one value."""
    return pack([definition.code, definition.values, arguments], "the code and its arguments")


def unpacked_blueprint(blueprint: Packed) -> tuple[Definition, Packed]:
    """Return the parts of `packed_blueprint`."""
    code, values, arguments = unpack(blueprint)
    return Definition(code, values), arguments


def definition_in(blueprint: Packed) -> Definition:
    """Return the definition of a blueprint, whose refs may have been resolved."""
    return unpacked_blueprint(blueprint)[0]
