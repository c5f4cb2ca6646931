"""Recognize the lines of a training once for each shape, because they differ only in their digits.

A line's shape has a 1 for each digit. `guessed` finds the same names in the same places in all
lines of a shape, as long as they agree in the few digits that `layout_of` calls significant.
"""

from __future__ import annotations

from functools import lru_cache
from typing import Final

from actors.core.metrics.phases import Printed
from actors.core.metrics.recognize import Completion, Reading, guessed, layout_of

_ONES: Final = bytes.maketrans(b"0123456789", b"1" * 10)
_SHAPES: Final = 256

_layout_of: Final = lru_cache(_SHAPES)(layout_of)


def guessed_in_training(line: bytes) -> Reading:
    """Return the same as `guessed` for the log of a training, and usually much faster."""
    shape = line.translate(_ONES)
    if (layout := _layout_of(shape)) is None:
        return guessed(line, is_training=True)
    model = _model(shape, *map(line.__getitem__, layout.significant))
    values = [
        Printed(name, float(line[layout.numbers[start]]), start, phase)
        for name, _, start, phase in model.values
    ]
    if model.step is None:
        return Reading(values, *model[1:])
    step = float(line[layout.step])
    progress = model.progress and Completion(step, model.progress.total)
    return Reading(values, progress, step, *model[3:])


@lru_cache(_SHAPES)
def _model(shape: bytes, *significant: bytes) -> Reading:
    """Return the reading of a shape into which a line's significant digits have been put back."""
    layout, line = _layout_of(shape), bytearray(shape)
    assert layout is not None, "the caller has found one"
    for place, digits in zip(layout.significant, significant, strict=True):
        line[place] = digits
    return guessed(bytes(line), is_training=True)
