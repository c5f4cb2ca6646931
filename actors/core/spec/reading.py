"""State that the JSON and YAML parsers share: the position of each value, and the problems found.

Rules of this file:
1. Nesting is checked against `SPEC_DEPTH` before anything is built, so parsers need no deep stack.
2. Parsing stops after `SPEC_VALUES` values, because a text's size does not reflect their cost.
"""

from __future__ import annotations

from collections.abc import Callable

from actors.core.spec.problems import Path, Problems
from actors.errors import TooLarge
from actors.limits import PIPELINE_STEPS, SPEC_DEPTH, SPEC_REPEATED_BYTES, SPEC_VALUES

VALUE_BYTES = 16  # the cost of a repeated value, apart from its text
TOO_REPETITIVE = (
    f"add more than {SPEC_REPEATED_BYTES} bytes to the spec (SPEC_REPEATED_BYTES); "
    "move large values into files"
)
_TARGETS = (("broadcast", "targets", "labels"), ("broadcast", "targets", "exclude"))
TOO_DEEP = f"the spec is nested deeper than SPEC_DEPTH ({SPEC_DEPTH})"


class UnreadableError(Exception):
    """The text makes no sense from this offset (in characters) on."""

    def __init__(self, offset: int, message: str) -> None:
        super().__init__(message)
        self.offset = offset
        self.message = message


def loses_zero(text: str) -> bool:
    """Return whether a number is another text without the zero at its end: the version 3.10."""
    return "." in text and text[-1] == "0" and text[-2:] != ".0"


def check_count(values: int) -> None:
    """Raise TooLarge if a spec has too many values."""
    if values > SPEC_VALUES:
        raise TooLarge(
            f"the spec has more than {SPEC_VALUES} values (SPEC_VALUES)",
            remedy=f"A pipeline has at most {PIPELINE_STEPS} steps (PIPELINE_STEPS); large"
            " inputs belong in files.",
        )


class Reading:
    """What a reader leaves behind: where each value stands and what is wrong so far.

    `as_written` names the keys whose plain YAML scalars stay text as they are written: `1.10` in an
    environment is not a number. They are keys at this depth: 0 is the top.
    """

    def __init__(self, text: str, as_written: frozenset[str], depth: int = 0) -> None:
        self.text = text
        self.as_written = as_written
        self.depth = depth
        self.problems = Problems()
        self.written: dict[Path, str] = {}  # numbers and booleans of a pipeline's inputs, as text
        self._offsets: dict[Path, int] = {}
        self._marks = 0
        self.find_places: Callable[[], object] | None = None  # of a text that was read without them

    def own(self, path: Path) -> Path:
        """Return a path from the job on that it is in, such as the `job` of a hook."""
        return path[1:] if path[:1] in (("job",), ("defaults",)) else path[self.depth :]

    def stays_text(self, path: Path) -> bool:
        """Return whether a plain scalar stays as it is written; labels do, whatever they are of."""
        own = self.own(path)
        is_label = path[:1] == ("labels",) or own[:2] == ("placement", "labels")
        is_label = is_label or path[:3] in _TARGETS
        is_ref = path[-1:] == ("ref",) and ("files",) in (own[:-2], path[:-2])
        return is_label or is_ref or (bool(own) and own[0] in self.as_written)

    def mark(self, path: Path, offset: int) -> None:
        """Note where a value stands: at its key in a mapping, else at its first character."""
        self._offsets[path] = offset
        self._marks += 1
        check_count(self._marks)

    def enter(self, path: Path, offset: int) -> None:
        """Check the depth of a list or a mapping. Raises UnreadableError."""
        if len(path) >= SPEC_DEPTH:
            raise UnreadableError(offset, TOO_DEEP)

    def offsets(self) -> dict[Path, int]:
        """Return the offset of each value in the text."""
        if self.find_places is not None:
            find_places, self.find_places = self.find_places, None
            find_places()
        return self._offsets

    def place(self, path: Path) -> tuple[int, int]:
        """Return line and column, from 1, of the nearest value on a path."""
        offsets = self.offsets()
        while path and path not in offsets:
            path = path[:-1]
        return self.position(offsets.get(path, 0))

    def position(self, offset: int) -> tuple[int, int]:
        """Return line and column, from 1, of an offset."""
        line_start = self.text.rfind("\n", 0, offset) + 1
        return self.text.count("\n", 0, offset) + 1, offset - line_start + 1
