"""Recognize a `::report` line, a progress bar, or the numbers that a training script prints.

Many programs print `name=1`, so numbers count only in a bar, or beside a name such as `loss`.
"""

from __future__ import annotations

import json
import math
import re
from typing import Final, NamedTuple

import msgspec

from actors.core.metrics.names import (
    HELD_OUT,
    PHASES,
    REPORT_PREFIX,
    better_end,
    is_held_out,
    phase_in,
)
from actors.core.metrics.phases import Printed, with_phases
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
    r"""(['"]? *+[=:] *+['"]?(?:tensor\(|np\.float\d\d\()?| ++(?:is ++)?)"""
    r"([-+]?(?>\d+(?:\.\d+)?(?:e[-+]?\d+)?|\.\d+|nan|infinity|inf))(?![\w/]|\.\w|[:,-]\d|\.?\*{3})",
    re.IGNORECASE | re.ASCII,
)
_THRESHOLDS: Final = frozenset(("iou", "iou_t", "iou_thres", "iou_threshold"))  # among settings
_STEPS: Final = ("step", "global_step", "iter", "iteration")
_OF: Final = r"(?P<number>\d{1,9})(?: ?(?:/|of) *+(?P<last>\d{1,9}))?(?![\w%]|\.\d)"
_EPOCH: Final = re.compile(
    rf"(?<![\w/.-])(?P<word>epoch)(?P<separator> ?[:=])? *+[\[#]? *+{_OF}",
    re.IGNORECASE | re.ASCII,
)
_STEP_OF: Final = re.compile(
    rf"(?<![\w/.-])(?:{'|'.join(_STEPS)})(?: ?[:=])? *+\[? *+{_OF}", re.IGNORECASE | re.ASCII
)
_STEP_FOLLOWS: Final = re.compile(r"[\s,|\]\[]*+(?:\d+/|step|iter|batch)", re.IGNORECASE)
_LEAD: Final = re.compile(r"(?<![A-Za-z])([A-Za-z]*[a-z]) \(?$")
_OPENERS: Final = ("start", "starting", "begin", "beginning", "running", *PHASES.keys() - {"best"})
_ROUND: Final = re.compile(rf" *+\[?(?=\d+/){_OF}(?!/| \d\d:)", re.ASCII)  # `[3/8]`, but no date
_EPOCHS: Final = re.compile(
    r"(?:(?:(?<![\w-])(?<![a-z] )|\b(?:n|num|max|total|number of)[_ ](?:train_)?)"
    r"""epochs['"]? ?[=:] *+|\btraining for (?=\d+ epochs))(\d{1,9})(?![\w/]|\.\d*[1-9])""",
    re.IGNORECASE | re.ASCII,
)
# Text that is removed before the search, and lines in which further digits matter.
_IRREGULAR: Final = re.compile(rb"\x1b|HTTP/|(?i:epochs|nan)")
_COUNT_DIGITS: Final = 15


class Completion(msgspec.Struct, frozen=True, array_like=True):
    """How far a bar or a job is. If `done` is 0 and there is no total, only `label` is known."""

    done: float
    total: float | None
    remaining_s: float | None = None
    label: str = ""

    @property
    def percent(self) -> int:
        """The whole percentage that is done, or 0 without a total."""
        return int(min(100, max(0, 100 * self.done / self.total))) if self.total else 0


class Epoch(msgspec.Struct, frozen=True):
    """`Epoch 3/8` has `number` 3 and `last` 8. Without results, its line is a heading."""

    number: int
    last: int | None
    label: str
    has_results: bool
    is_over: bool

    @property
    def is_named(self) -> bool:
        """Whether its line says `epoch`. A bar's `[3/8]` may as well count files."""
        return self.label.startswith("Epoch")


class Reading(NamedTuple):
    """The contents of one line, or of one drawing of a bar. `epochs` is a setting of the job.

    `step 200/5000` has a `progress`, but is no bar.
    """

    values: list[Printed]
    progress: Completion | None = None
    step: float | None = None
    is_bar: bool = False
    is_nested: bool = False
    epoch: Epoch | None = None
    epochs: int | None = None

    @property
    def exact_epoch(self) -> float | None:
        """The epoch among the line's numbers, which may be a fraction."""
        for value in self.values:
            if value.name.lower() == "epoch" and _is_count(value.number):
                return value.number
        return None


class Layout(NamedTuple):
    """The places in a line of its numbers (by the start of their names) and of its step.

    Only the digits in the `significant` places can change what else `guessed` finds.
    """

    numbers: dict[int, slice]
    step: slice
    significant: list[slice]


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
    numbers = [Printed(*each) for each in values.items()]
    return Reading(numbers, None if done is None else Completion(done, total or None), step)


def is_test_failure(line: bytes, follows_failure: bool) -> bool:
    """Return whether a line is in pytest's report of failures, which quotes code and variables."""
    if follows_failure:
        return not _PYTEST_SUMMARY.search(line)
    return bool(_PYTEST_FAILURES.match(line))


def guessed(line: bytes, *, is_training: bool = False) -> Reading:
    """Return the progress and the numbers in ordinary output.

    In the log of a training, a name such as `val_dice` needs no loss beside it.
    """
    text = _REQUEST.sub("", without_escapes(line).decode(errors="replace"))
    bar = _bar_in(text)
    # In `Epoch 1:  50%|`, the percentage is not the value of a name.
    rest = f"{text[: bar.start()]}|{text[bar.end('total') :]}" if bar else text
    values, step = _numbers(rest, is_bar=bar is not None)
    if bar:
        label = text[: bar.start()]
        named = _EPOCH.search(label) or _ROUND.match(label)
        epoch = _epoch(named) if named else None
        return Reading(values, _completion(bar), step, True, CURSOR_UP in line, epoch)
    names = {value.name for value in values}
    if step is None and not names.isdisjoint(_THRESHOLDS) and _lists_settings(text):
        names -= _THRESHOLDS
    if not any(better_end(name) or (is_training and is_held_out(name)) for name in names):
        values = []
    reading = Reading(values, step=step, is_bar=text.startswith(_RICH_COLUMN))
    reading = _with_steps(reading, text) if values else reading
    return _with_epochs(reading, text) if "epoch" in text.lower() else reading


def layout_of(shape: bytes) -> Layout | None:
    """Return the layout of a line whose digits are all 1, unless it needs to be read in full."""
    if not shape.isascii() or _IRREGULAR.search(shape):
        return None
    text = shape.decode()
    if _bar_in(text):
        return None
    pairs = list(_PAIR.finditer(text))
    steps = {pair.span(3) for pair in pairs if pair[1].lower() in _STEPS}
    significant = [pair.span(1) for pair in pairs if "1" in pair[1]]
    if epoch := _EPOCH.search(text):
        significant.append(epoch.span())
    if (counted := _STEP_OF.search(text)) and counted["last"]:
        steps.add(counted.span("number"))
        significant.append(counted.span("last"))
    step = slice(*steps.pop()) if steps else slice(0)
    if steps or text[step].strip("1") or len(text[step]) > _COUNT_DIGITS:
        return None
    numbers = {pair.start(): slice(*pair.span(3)) for pair in pairs}
    return Layout(numbers, step, [slice(*span) for span in significant])


def _bar_in(text: str) -> re.Match[str] | None:
    has_clock = "[" in text  # which is cheaper to rule out than a bar of tqdm
    bar = (_TQDM.search(text) if has_clock else None) or _KERAS.match(text)
    if bar is None and has_clock:
        bar = _TQDM_WITHOUT_TOTAL.search(text)
    if bar is None and text.startswith("Epoch "):
        bar = _LIGHTNING_RICH.search(text)
    return bar


def _lists_settings(text: str) -> bool:
    """Return whether a line has the planned number of epochs, but no current epoch."""
    return bool(_EPOCHS.search(text)) and not _EPOCH.search(text)


def _numbers(text: str, *, is_bar: bool) -> tuple[list[Printed], float | None]:
    """Return the numbers of a line, and its step."""
    found, step = [], None
    for pair in _PAIR.finditer(text):
        name, separator, number = pair.groups()
        if name.lower() in _STEPS:
            step = float(number) if _is_count(float(number)) else None
        elif name != "v_num" and (
            separator.strip() not in ("", "is") or _is_score(pair)
        ):  # Lightning numbers its runs
            found.append(Printed(name.replace(" ", "_"), float(number), pair.start()))
    if any(each.name == "grad_norm" and math.isnan(each.number) for each in found):
        # By default, Hugging Face's Trainer prints a loss of 0 instead of NaN.
        found = [n._replace(number=math.nan) if n[:2] == ("loss", 0) else n for n in found]
    found = with_phases(text, found, is_bar=is_bar) if found else found
    return list({(each.name, each.phase): each for each in found}.values()), step


def _is_score(pair: re.Match[str]) -> bool:
    """Accept `loss 0.3`, but neither `loss 3` nor the lists in `a,b,loss 0.1 0.2 0.3`."""
    text, (start, end) = pair.string, pair.span()
    is_list = text.endswith(",", 0, start) and text[end : end + 2].strip(" ").isdigit()
    return bool(better_end(pair[1])) and not (pair[3].isdigit() or is_list)


def _with_steps(reading: Reading, text: str) -> Reading:
    """Add the count in `step 200/5000`, unless it counts the batches of a validation."""
    named = _STEP_OF.search(text)
    if not (named and named["last"]) or phase_in(text[: named.start()]) in HELD_OUT:
        return reading
    step, last = float(named["number"]), float(named["last"])
    return reading._replace(step=step, progress=Completion(step, last) if last else None)


def _with_epochs(reading: Reading, text: str) -> Reading:
    """Add the number of epochs, and the current one, which `resumed from epoch 3` doesn't name."""
    if planned := _EPOCHS.search(text):
        reading = reading._replace(epochs=int(planned[1]))
    if not (named := _EPOCH.search(text)):
        return reading
    has_step = reading.step is not None or bool(_STEP_FOLLOWS.match(text, named.end()))
    has_results = has_step or bool(reading.values)
    is_setting = named["separator"] and named["word"].islower() and not named["last"]
    lead = _LEAD.search(text, 0, named.start())
    if (is_setting and not has_results) or (lead and lead[1].lower() not in _OPENERS):
        return reading
    return reading._replace(epoch=_epoch(named, has_results, has_results and not has_step))


def _epoch(named: re.Match[str], has_results: bool = False, is_over: bool = False) -> Epoch:
    number, last = int(named["number"]), int(named["last"] or 0) or None
    label = f"{'Epoch ' if named.re is _EPOCH else ''}{number}{f'/{last}' if last else ''}"
    return Epoch(number, last, label, has_results, is_over)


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
