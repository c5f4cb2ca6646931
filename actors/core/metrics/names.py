"""The words that mark a number as the result of a training, and say which phase it belongs to.

The sample behind the figures in docs/reference/curves.md has 30 logs, which were chosen before they
were read. Twenty are the first usable files with names such as `train.log` in an index of GitHub,
and ten are excerpts from the first search hits for ten common tools. Of the six without a curve,
four are tables, one doesn't call its loss a loss, and one has a single epoch. The false percentage
is that of an opening evaluation. The nine further logs have no progress bar, and gave neither a
mixed curve nor a percentage.
"""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Final, Literal

REPORT_PREFIX: Final = "::report "
_LOSSES: Final = ("loss", "logloss", "mlogloss")
_LOWER: Final = (*_LOSSES, "perplexity", "ppl", "mae", "mse", "rmse", "wer", "cer", "nll")
_HIGHER: Final = ("acc", "accuracy", "f1", "auc", "recall", "reward", "bleu", "iou", "psnr")
_SIGNS: Final = ("%|", "/step", "it/s", "s/it", "epoch", "= failures =", "= errors =")
_MARKS: Final = tuple(each.encode() for each in (*_LOWER, REPORT_PREFIX, *_SIGNS, *_HIGHER))
_WORDS: Final = re.compile(r"f1(?!\d)|[a-z]+")
# In the order of their use for choosing a model. A line with `best` repeats an earlier value.
_SPELLINGS: Final = {
    "val": ("val", "valid", "validate", "validating", "validation"),
    "eval": ("eval", "evaluate", "evaluating", "evaluation"),
    "dev": ("dev",),
    "test": ("test", "testing"),
    "": (),
    "train": ("train", "training", "trn"),
    "best": ("best",),
}
PHASES: Final = {word: phase for phase, words in _SPELLINGS.items() for word in words}
HELD_OUT: Final = ("val", "eval", "dev", "test")
_HELD_OUT_MARKS: Final = (b"val", b"dev", b"test")
_TIMINGS: Final = ("time", "runtime", "second", "seconds")


@lru_cache(maxsize=1024)
def better_end(name: str) -> Literal["min", "max"] | None:
    """Return which extreme of a metric is the best, or None if its name doesn't say."""
    words = set(_WORDS.findall(name.lower()))
    return "min" if words.intersection(_LOWER) else "max" if words.intersection(_HIGHER) else None


@lru_cache(maxsize=1024)
def phase_in(name: str) -> str:
    """Return the phase in a name, such as `val` for `Loss/validation`, or ""."""
    return next(filter(None, map(PHASES.get, _WORDS.findall(name.lower()))), "")


@lru_cache(maxsize=1024)
def is_held_out(name: str) -> bool:
    """Return whether a name is that of a result on validation or test data, such as `val_dice`."""
    words = set(_WORDS.findall(name.lower()))
    return words.isdisjoint(_TIMINGS) and any(PHASES.get(each) in HELD_OUT for each in words)


def is_loss(name: str) -> bool:
    """Return whether a name is that of a loss."""
    return not set(_WORDS.findall(name.lower())).isdisjoint(_LOSSES)


def is_result(name: str) -> bool:
    """Return whether a number says how good a model is, although its direction may be unknown."""
    return bool(better_end(name)) or is_held_out(name)


def importance(name: str, phase: str = "") -> tuple[bool, int, bool, bool]:
    """Return a key that sorts results before other numbers, and validation before training.

    Among numbered validation sets, the first is usually the training data.
    """
    if not is_result(name):
        return True, 0, False, False
    is_first_set = name.startswith("validation_0")
    return (
        False,
        list(_SPELLINGS).index(phase_in(name) or phase),
        is_first_set,
        not better_end(name),
    )


def detail(name: str) -> tuple[bool, int]:
    """Return a key that sorts a loss before other scores, and before its parts."""
    words = _WORDS.findall(name.lower()) if better_end(name) else []
    return not is_loss(name), len(set(words) - {"total", *PHASES})


def may_have_metrics(output: bytes, *, is_training: bool = False) -> bool:
    """Rule out most output at a fraction of the cost of parsing it."""
    marks = _MARKS + _HELD_OUT_MARKS if is_training else _MARKS
    return any(map(output.lower().__contains__, marks))
