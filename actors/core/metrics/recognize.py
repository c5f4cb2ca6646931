"""Recognize a `::report` line, a progress bar, or the numbers that a training script prints.

Many programs print `name=1`, so numbers count only in a bar, or beside a name such as `loss`.
"""

from __future__ import annotations

import json
import math
import re
from typing import Final, NamedTuple

import msgspec

from actors.core.metrics.names import REPORT_PREFIX, better_end
from actors.core.text.terminal import CURSOR_UP, without_escapes

_LABEL_CHARS: Final = 40
_COUNT: Final = r"\d{1,15}(?:\.\d{1,20})?[kMGT]?"
_SCALES: Final = {"k": "e3", "M": "e6", "G": "e9", "T": "e12"}
_TQDM: Final = re.compile(
    rf"\d{{1,3}}%(?:\|[^|]*\|)? *(?P<done>{_COUNT})/(?P<total>{_COUNT}) "
    r"\[[\d:]+<(?P<left>\d{1,9}(?::\d\d){1,2})?.*\]"
)
_TQDM_WITHOUT_TOTAL: Final = re.compile(
    r"(?<!\S)(?P<done>[1-9]\d{0,14})(?:it|/\?)(?P<total>)(?P<left>) \[\d+:\d\d.*\]"
)
_KERAS: Final = re.compile(
    r"^ *(?P<done>\d{1,15})/(?P<total>\d{1,15}) (?:━+|\[[=>.]+\] -(?: ETA:)?) "
    r"(?P<left>\d{1,9}(?::\d\d){0,2})s? (?:\d+\w?s/step|- )"
)
_LIGHTNING_RICH: Final = re.compile(
    r"(?<![━╸╺ ])[━╸╺ ]++(?P<done>\d{1,15})/(?P<total>\d{1,15}) +[\d:]+ • "
    r"(?P<left>\d{1,9}:\d\d:\d\d)?"
)
_RICH_COLUMN: Final = " " * 40  # the numbers of a Rich bar continue below it, at the right
_REQUEST: Final = re.compile(r'"[A-Z]+ \S+ HTTP/')
_PYTEST_FAILURES: Final = re.compile(rb"={20,} (?:FAILURES|ERRORS) ={20}")
_PYTEST_SUMMARY: Final = re.compile(rb"= short test summary info =| in \d+\.\d\ds\b")
_PAIR: Final = re.compile(
    r"(?<![\w/?&.@-])((?:(?:train|training|val|valid|validation|eval|test) )?[a-z][\w/@-]*+)"
    r"""(['"]? ?[=:] *+['"]?(?:tensor\(|np\.float\d\d\()?| )"""
    r"([-+]?(?>\d+(?:\.\d+)?(?:e[-+]?\d+)?|\.\d+|nan|infinity|inf))(?![\w/]|\.\w|[:,-]\d|\.?\*{3})",
    re.IGNORECASE | re.ASCII,
)
_STEPS: Final = ("step", "global_step", "iter", "iteration")


class Completion(msgspec.Struct, frozen=True, array_like=True):
    """How far a job is. `label` is the description of its bar, which may cover only one epoch."""

    done: float
    total: float | None
    remaining_s: float | None = None
    label: str = ""

    @property
    def percent(self) -> int:
        """The whole percentage that is done, or 0 without a total."""
        return int(min(100, max(0, 100 * self.done / self.total))) if self.total else 0


class Reading(NamedTuple):
    """The contents of one line, or of one drawing of a bar."""

    values: dict[str, float]
    progress: Completion | None = None
    step: float | None = None
    is_bar: bool = False
    is_nested: bool = False


def reported(line: bytes) -> Reading | None:
    """Return the contents of a `::report` line, or None unless it has an object of numbers."""
    before, prefix, text = line.decode(errors="replace").partition(REPORT_PREFIX)
    if not prefix or (before.strip() and not guessed(before.encode()).is_bar):  # its line is open
        return None
    try:
        values = json.loads(text, parse_int=float)
    except (ValueError, RecursionError):
        return None
    if not isinstance(values, dict) or not all(
        name and name.isprintable() and isinstance(value, float) for name, value in values.items()
    ):
        return None
    done, total = values.pop("done", None), values.pop("total", None)
    step = values.pop("step", done)
    if not all(each is None or _is_count(each) for each in (done, total, step)):
        return None
    return Reading(values, None if done is None else Completion(done, total or None), step)


def is_test_failure(line: bytes, follows_failure: bool) -> bool:
    """Return whether a line is in pytest's report of failures, which quotes code and variables."""
    if follows_failure:
        return not _PYTEST_SUMMARY.search(line)
    return bool(_PYTEST_FAILURES.match(line))


def guessed(line: bytes) -> Reading:
    """Return the progress and the numbers in ordinary output."""
    text = _REQUEST.sub("", without_escapes(line).decode(errors="replace"))
    bar = _TQDM.search(text) or _KERAS.match(text) or _TQDM_WITHOUT_TOTAL.search(text)
    if bar is None and text.startswith("Epoch "):
        bar = _LIGHTNING_RICH.search(text)
    values, step = {}, None
    # In `Epoch 1:  50%|`, the percentage is not the value of a name.
    rest = f"{text[: bar.start()]}|{text[bar.end('total') :]}" if bar else text
    for name, separator, number in _PAIR.findall(rest):
        if name.lower() in _STEPS:
            step = float(number) if _is_count(float(number)) else None
        elif separator != " " or (better_end(name) and not number.isdigit()):
            values[name.replace(" ", "_")] = float(number)
    values.pop("v_num", None)  # Lightning's number for the run
    if values.get("loss") == 0 and math.isnan(values.get("grad_norm", 0)):
        values["loss"] = math.nan  # by default, Hugging Face's Trainer prints 0 instead
    if bar is None:
        values = values if any(map(better_end, values)) else {}
        return Reading(values, step=step, is_bar=text.startswith(_RICH_COLUMN))
    return Reading(values, _completion(bar), step, is_bar=True, is_nested=CURSOR_UP in line)


def _is_count(number: float) -> bool:
    return math.isfinite(number) and number >= 0


def _completion(bar: re.Match[str]) -> Completion:
    done, total = (
        float(count[:-1] + _SCALES.get(count[-1], count[-1])) if count else 0
        for count in bar.group("done", "total")
    )
    remaining_s = None
    if bar["total"] and done >= total:  # Keras then shows the elapsed time
        remaining_s = 0.0
    elif bar["left"]:
        remaining_s = sum(float(n) * 60**i for i, n in enumerate(bar["left"].split(":")[::-1]))
    label = bar.string[: bar.start()].strip(":| ")[:_LABEL_CHARS]
    return Completion(done, total or None, remaining_s, label)
