"""Tab completion for Python names, and for the keys and commands of `jobs` and `actors`."""

from __future__ import annotations

import re
import readline
import rlcompleter
from typing import Any, Final

from actors.errors import JobdError

# Python's own but for what stands in addresses and ids.
DELIMITERS: Final = " \t\n`~!@#$%^&*()=+[{]}\\|;:'\",<>?"
_KEY: Final = re.compile(r"(\w+)(?:\[|\.everywhere\()['\"]$")
_ITEM: Final = re.compile(r"(\w+)\[['\"]([^'\"]+)['\"]\]$")


class Completer(rlcompleter.Completer):
    """Completes with what the prompt's names are now."""

    def __init__(self, names: dict[str, Any]) -> None:
        super().__init__(names)
        self._names = names
        self._found: list[str] = []

    def complete(self, text: str, state: int) -> str | None:
        """Return the completion of this number, None behind the last."""
        if state == 0:
            before = readline.get_line_buffer()[: readline.get_begidx()]
            self._found = []
            if begun := _KEY.search(before):
                self._found = self.keys(begun[1], text)
            elif item := _ITEM.search(before):
                self._found = self.commands(item[1], item[2], text)
        if self._found:
            return self._found[state] if state < len(self._found) else None
        return super().complete(text, state)

    def commands(self, name: str, key: str, prefix: str) -> list[str]:
        """Return the attributes of `name[key]`, with their dots, that begin with a prefix."""
        container: Any = self._names.get(name)
        if not hasattr(container, "keys_like"):  # a lookup in any other object may have effects
            return []
        try:
            item = container[key]
        except JobdError:
            return []
        names = (each for each in dir(item) if not each.startswith("_"))
        found = (f".{each}(" if callable(getattr(item, each)) else f".{each}" for each in names)
        return [each for each in found if each.startswith(prefix)]

    def keys(self, name: str, prefix: str) -> list[str]:
        """Return the keys of an object that begin so; readline closes the quote of the only one."""
        keys_like = getattr(self._names.get(name), "keys_like", None)
        if keys_like is None:
            return []
        try:
            found: list[str] = keys_like(prefix)
        except JobdError:
            return []  # nobody answers: nothing to complete, and nothing to say in the line
        return found
