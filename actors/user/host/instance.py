"""The user's own object inside a host: how it is constructed and how a call reaches it."""

from __future__ import annotations

from typing import Any

from actors.user.blueprint import Description, unpacked_blueprint
from actors.user.values.packed import Packed
from actors.user.values.packing import unpack_arguments


class Instance:
    """An actor's object, which exists after `build`."""

    __slots__ = ("_blueprint", "_object", "description")

    def __init__(self, description: Description, blueprint: Packed) -> None:
        self.description = description
        self._blueprint = blueprint
        self._object: Any = None

    def build(self) -> None:
        """Load the class and construct the object. Raises what the user's code raises."""
        definition, arguments = unpacked_blueprint(self._blueprint)
        del self._blueprint
        cls = definition.load()  # anew, or its instances would share its globals
        args, kwargs = unpack_arguments(arguments)
        self._object = cls(*args, **kwargs)

    def call(self, method: str, arguments: Packed) -> Any:
        """Call a method, and return what it returns. Raises what it raises."""
        args, kwargs = unpack_arguments(arguments)
        return getattr(self._object.__class__, method)(self._object, *args, **kwargs)
