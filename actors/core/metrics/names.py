"""The words that mark a number as the result of a training, and say which direction is better."""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Final, Literal

REPORT_PREFIX: Final = "::report "
_LOWER: Final = ("loss", "perplexity", "ppl", "mae", "mse", "rmse", "wer", "cer", "nll")
_HIGHER: Final = ("acc", "accuracy", "f1", "auc", "recall", "reward", "bleu", "iou", "psnr")
_SIGNS: Final = (REPORT_PREFIX, "%|", "/step", "it/s", "s/it", "= failures =", "= errors =")
_MARKS: Final = tuple(each.encode() for each in (*_SIGNS, *_LOWER, *_HIGHER))
_WORDS: Final = re.compile(r"f1|[a-z]+")


@lru_cache(maxsize=1024)
def better_end(name: str) -> Literal["min", "max"] | None:
    """Return which extreme of a metric is the best, or None if its name doesn't say."""
    words = set(_WORDS.findall(name.lower()))
    return "min" if words.intersection(_LOWER) else "max" if words.intersection(_HIGHER) else None


def may_have_metrics(output: bytes) -> bool:
    """Rule out most output at a fraction of the cost of parsing it."""
    return any(map(output.lower().__contains__, _MARKS))
