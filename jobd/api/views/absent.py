"""Tell an empty list in a response from one that an older node didn't send."""

from __future__ import annotations

from typing import Annotated, Any, TypeAlias, TypeVar

import msgspec

_T = TypeVar("_T")


class Absent(list[Any]):
    """The default of a list that a response lacks. To a program, it is an ordinary empty list."""

    __slots__ = ()


# The type of a field with that default, which msgspec wouldn't put into the schema by itself.
NewerList: TypeAlias = Annotated[list[_T], msgspec.Meta(extra_json_schema={"default": []})]
