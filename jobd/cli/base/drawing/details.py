"""Draw the parts of a detail: a summary, the cause of a problem, facts, and the next step."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence

from jobd.cli.base.drawing.display import legible, screen_width
from jobd.cli.base.drawing.fitting import padded, shortened, width_of, wrapped
from jobd.cli.base.drawing.words import bold, dim, mark
from jobd.cli.base.suggestions import with_options


class Whole(str):
    """A value that the reader will paste, such as a command. It is never wrapped."""

    __slots__ = ()


Facts = Mapping[str, str | Sequence[str] | None]


def sections(*parts: Sequence[str]) -> list[str]:
    """Join the parts that have lines, with an empty line between them."""
    lines = [line for part in parts if part for line in ("", *part)]
    return lines[1:]


def summary(state: str, name: str, text: str) -> list[str]:
    """Return a detail's first sentence, such as `✗ load failed 3h ago`."""
    return paragraph(f"{bold(name)} {text}", f"{mark(state)} ")


def paragraph(text: str | None, prefix: str = "") -> list[str]:
    """Return wrapped text after a prefix. Further lines are indented as far as the first."""
    if not text:
        return []
    if isinstance(text, Whole):
        return [prefix + legible(text)]
    indent = width_of(prefix)
    first, *rest = wrapped(text, screen_width() - indent)
    return [prefix + first, *(" " * indent + line for line in rest)]


def prose(lines: Iterable[str]) -> list[str]:
    """Wrap each line below its own indentation."""
    drawn = []
    for line in lines:
        text = line.lstrip(" ")
        drawn += paragraph(text, line.removesuffix(text)) or [""]
    return drawn


def warnings(texts: Iterable[str | None]) -> list[str]:
    """Return each text that isn't empty after a warning sign."""
    return [line for text in texts for line in paragraph(text, f"{mark('warning')} ")]


def excerpt(lines: Iterable[str]) -> list[str]:
    """Return lines that are quoted from a log, indented and shortened."""
    return [shortened(f"  {line.expandtabs()}".rstrip(), screen_width()) for line in lines]


def facts(values: Facts) -> list[str]:
    """Return the values that aren't empty beside their labels. A list has a line for each item."""
    rows = {}
    for label, value in values.items():
        texts = [value] if isinstance(value, str) else value or ()
        if any(texts):
            rows[legible(label)] = list(filter(None, texts))
    indent = max(map(width_of, rows), default=0) + 2
    return [line for label, texts in rows.items() for line in _fact(dim(label), texts, indent)]


def _fact(label: str, texts: Sequence[str], indent: int) -> list[str]:
    beside = paragraph(texts[0], padded(label, indent))
    for text in texts[1:]:
        beside += paragraph(text, " " * indent)
    if max(map(width_of, beside)) <= screen_width():
        return beside
    # A command, a URL or a path can't be broken, and has more room below its label.
    return [label, *(line for text in texts for line in paragraph(text, "  "))]


def next_step(purpose: str, command: str) -> list[str]:
    """Return `purpose: command`. The command gets a line of its own if both don't fit."""
    command = legible(with_options(f" {command}").lstrip())
    line = f"{dim(legible(purpose) + ':')} {command}"
    if width_of(line) <= screen_width():
        return [line]
    return [*map(dim, paragraph(f"{purpose}:")), f"  {command}"]
