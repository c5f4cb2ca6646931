"""Draw a list that fits the terminal: drop the least important columns, and shorten text last.

Rich measures and cuts the cells, but this module places them. Rich's tables added 165 ms to
`jobctl ps`, which made it half again as slow, and they can't drop columns by importance.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple, TypeVar

from jobd.cli.base.drawing.details import next_step, paragraph
from jobd.cli.base.drawing.display import legible, screen_width
from jobd.cli.base.drawing.fitting import flowing, padded, shortened, width_of
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.drawing.words import dim

T = TypeVar("T")
_GAP: Final = "  "
_SHORTEST_TEXT: Final = 12


class _Filled(NamedTuple):
    title: str
    cells: list[str]  # beginning with the heading
    width: int


def list_lines(
    layout: Layout[T], items: Sequence[T], columns: Sequence[Column[T]] = ()
) -> list[str]:
    """Return a list's titles and rows. `columns` applies if the layout has none of its own."""
    if not items and layout.create:
        return next_step(f"{layout.empty} To add one", layout.create)
    if not items:
        return paragraph(layout.empty)
    filled = []
    for title, cell in layout.columns or columns:
        cell_of = layout.cells.get(title, cell)
        texts = [cell_of(item) or "" for item in items]
        cells = [legible(flowing(text) if title in layout.shorten else text) for text in texts]
        if any(cells) and title not in layout.hide:
            cells.insert(0, legible(layout.titles.get(title, title)))
            filled.append(_Filled(title, cells, max(map(width_of, cells))))
    fitted = _fitted(filled, layout, screen_width())
    lines = grid([[shortened(cell, width) for cell in cells] for _, cells, width in fitted])
    dropped = {column.title for column in filled} - {column.title for column in fitted}
    if dropped - set(layout.drop):
        lines.append(dim(shortened("More columns: -o wide", screen_width())))
    return lines


def grid(columns: Sequence[Sequence[str]]) -> list[str]:
    """Return columns of legible cells side by side. Each column begins with its heading."""
    filled = []
    for cells in columns:
        width = max(map(width_of, cells))
        filled.append([padded(cell, width) for cell in cells])
    lines = [_GAP.join(row).rstrip() for row in zip(*filled, strict=True)]
    return [*map(dim, lines[:1]), *lines[1:]]


def _fitted(columns: list[_Filled], layout: Layout[T], width: int) -> list[_Filled]:
    """Return the columns that fit a width, each as wide as it may be."""

    def narrowed(text_width: int) -> list[_Filled]:
        return [
            column._replace(width=min(column.width, text_width))
            if column.title in layout.shorten
            else column
            for column in columns
        ]

    def fits(text_width: int) -> bool:
        gaps = len(_GAP) * (len(columns) - 1)
        return sum(column.width for column in narrowed(text_width)) + gaps <= width

    # One long error must not displace all other columns, so a text claims a third of the width.
    for title in layout.drop:
        if not fits(width // 3):
            columns = [column for column in columns if column.title != title]
    for title in layout.drop_last:
        if not fits(_SHORTEST_TEXT):
            columns = [column for column in columns if column.title != title]
    while len(columns) > 1 and not fits(_SHORTEST_TEXT):
        columns = columns[:-1]
    widest = next(filter(fits, range(width, _SHORTEST_TEXT, -1)), _SHORTEST_TEXT)
    return narrowed(widest)
