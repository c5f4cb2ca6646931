"""Read the items of a `map` as JSON, in groups that fit into a job's input."""

from __future__ import annotations

from collections.abc import Iterable, Sized
from typing import Final

from actors.core.python.conversion import mismatch
from actors.limits import CONTENT_BYTES, MAP_GROUP_BYTES
from jobd.functions.arguments import Arguments
from jobd.functions.definition import Definition
from jobd.notices import ignoring

_ITEM_BYTES: Final = CONTENT_BYTES - 128  # leaves room for the other keys of a group's input
_FILE_WEIGHT: Final = 256  # so many bytes in an item's files count as one byte of a group's input


class Item(str):
    """The JSON of an item. Its files last for as long as a group may have to send them."""

    __slots__ = ("arguments",)
    arguments: Arguments


def input_of_group(items: list[str]) -> Arguments:
    """Return an empty input that has the files of these items."""
    given = Arguments()
    for item in items:
        if isinstance(item, Item):
            given.files.include(item.arguments.files)
            given.tagged |= item.arguments.tagged
    return given


class Items:
    """The items of one `map`. `total` is their number, if the iterable has a length."""

    def __init__(self, items: Iterable[object], definition: Definition) -> None:
        self.total = len(items) if isinstance(items, Sized) else None
        self._definition = definition
        self._texts = (self._text_of(item, index) for index, item in enumerate(items))
        self._ahead = ""  # an item that didn't fit into the last group
        self._taken = 0
        self._arguments = Arguments(_ITEM_BYTES)  # plain items take turns in it

    @property
    def remaining(self) -> int | None:
        """The number of items that are in no group yet, if it is known."""
        return None if self.total is None else self.total - self._taken

    def take(self, most: int) -> tuple[int, list[str]]:
        """Return an index and the items from there on. Raises TypeError for one that is wrong."""
        group: list[str] = []
        size = 0
        while len(group) < most and (text := self._ahead or next(self._texts, "")):
            size += (len(text) if text.isascii() else len(text.encode())) + 1
            size += text.arguments.files.size_bytes // _FILE_WEIGHT if isinstance(text, Item) else 0
            self._ahead = text if group and size > MAP_GROUP_BYTES else ""
            if self._ahead:
                break
            group.append(text)
        first, self._taken = self._taken, self._taken + len(group)
        return first, group

    def _text_of(self, item: object, index: int) -> str:
        wanted = self._definition.signature.item
        key, given = self._definition.signature.item_name, self._arguments
        with ignoring(self._definition.options):
            text = given.add(key, item, f"item {index}", wanted, self._definition.form)
        is_unchecked = wanted.is_plain and not given.tagged
        if is_unchecked and (problem := mismatch(given[key], wanted.schema_type)):
            raise TypeError(f"item {index} doesn't fit {self._definition.name}: {problem}")
        if given.tagged or self._definition.options.get("cache"):
            text = Item(text)
            text.arguments, self._arguments = given, Arguments(_ITEM_BYTES)
        return text
