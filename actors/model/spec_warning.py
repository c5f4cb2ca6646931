"""A notice together with its place in a spec."""

from __future__ import annotations

from collections.abc import Container, Iterable
from typing import Any, NamedTuple

from actors.model.notice import Notice


class SpecWarning(NamedTuple):
    """A warning about the key at `path`. `line` and `column` start at 1, or are 0 if unknown."""

    path: str
    notice: Notice
    line: int = 0
    column: int = 0
    is_ignored: bool = False

    @property
    def message(self) -> str:
        """The text and the remedy in one line."""
        return self.notice.message

    def as_fields(self) -> dict[str, Any]:
        """Return the fields with which the API lists this warning."""
        fields = {"path": self.path, "line": self.line, "column": self.column}
        return fields | {
            "message": self.message,
            **self.notice._asdict(),
            "ignored": self.is_ignored,
        }


def marked(warnings: Iterable[SpecWarning], ignore: Container[str]) -> list[SpecWarning]:
    """Return the warnings, with a mark on those whose code is in a spec's `ignore`."""
    return [
        warning._replace(is_ignored=True) if warning.notice.code in ignore else warning
        for warning in warnings
    ]
