"""Decide what bars, and printed epochs and steps, say about the whole job.

Many bars cover only one epoch. Lines such as `step 200/5000` count as the drawings of a bar.
"""

from __future__ import annotations

import math
import re
from typing import Final

import msgspec
from msgspec.structs import replace

from actors.core.metrics.names import better_end
from actors.core.metrics.recognize import Completion, Epoch, Reading

_REMEMBERED_BARS: Final = 16
_DIGITS: Final = re.compile(r"[\d\s.]+")


class Bars(msgspec.Struct):
    """What the bars and the epochs of a log have shown so far."""

    outer: Completion | None = None  # the last drawing
    nested: tuple[str, float | None] | None = None  # its label and total
    reached: dict[str, float] = {}  # by kind of bar; infinite once it has restarted
    is_partial: bool = False  # the outer bar covers only a part of the job
    names_epoch: bool = False  # in its label
    spans_epochs: bool = False
    epoch: Epoch | None = None
    is_new_epoch: bool = False  # no bar has been drawn in it
    follows_epoch: bool = False  # the outer bar is the first of its epoch
    epochs: int | None = None  # from the job's settings
    first_epoch: int = 1
    epochs_done: float = 0
    is_printed: bool = False  # the outer bar consists of lines with steps
    is_dropped: bool = False  # it has finished, and other output has followed

    @property
    def has_just_finished(self) -> bool:
        """Whether any further output drops the outer bar."""
        return self.outer is not None and self.outer.percent == 100 and not self.is_dropped

    def read(self, reading: Reading) -> bool:
        """Take note of a line, and return whether it may have changed the progress."""
        self.epochs = reading.epochs or self.epochs
        bar, outer = reading.progress, self.outer
        is_running = outer is not None and outer.percent < 100
        if is_running and not (reading.is_bar or self.is_printed):
            bar = None  # a real bar takes precedence
        if bar and self._is_nested(bar, reading.is_nested):
            return False
        has_scores = any(better_end(each.name) for each in reading.values)
        drops = self.has_just_finished and not (bar or reading.is_bar)
        if reading.epoch and (bar or not (self.names_epoch and is_running)):  # they may disagree
            self._enter(reading.epoch)
        if bar:
            self.names_epoch = reading.epoch is not None
            self.is_printed, self.is_dropped = not reading.is_bar, False
            self._draw(bar)
        elif not is_running:
            self.is_dropped = self.is_dropped or drops
            self._count_epochs()
        if outer is None and not (bar or has_scores or self._total()):
            return False  # other programs have epochs too
        if bar or drops:
            return True
        return not self._is_whole and (has_scores or bool(reading.epoch))

    @property
    def needs_pace(self) -> bool:
        """Whether no bar gives the time left, because the progress is in epochs or steps."""
        return self.is_printed if self._is_whole else self._total() is not None

    @property
    def _is_whole(self) -> bool:
        return self.outer is not None and not (self.is_partial or self.is_dropped)

    def progress(self) -> Completion | None:
        """Return the job's progress, or only a label if it is unknown."""
        if self._is_whole:
            return self.outer
        label = self.outer.label if self.outer and not self.is_dropped else ""
        label = self.epoch.label if self.epoch else label
        if total := self._total():
            return Completion(self.epochs_done, total, None, label)
        return Completion(0, None, None, label) if label else None

    def epoch_of(self, reading: Reading) -> float | None:
        """Return the epoch of the numbers in the last line: its own, or that of its heading."""
        if (exact := reading.exact_epoch) is not None:
            return exact
        heading = self.epoch if self.epoch and not self.epoch.has_results else None
        named = reading.epoch or heading
        return named.number if named else None

    def _is_nested(self, now: Completion, moves_up: bool) -> bool:
        """tqdm draws a nested bar for the last time in the outer row."""
        bar, outer = (now.label, now.total), self.outer
        if moves_up:
            self.nested = bar
        elif not outer or bar != self.nested or bar == (outer.label, outer.total):
            self.nested = None
        return self.nested is not None

    def _enter(self, epoch: Epoch) -> None:
        if self.epoch is None or epoch.number != self.epoch.number:
            self.is_new_epoch = True
            self.first_epoch = min(self.first_epoch, epoch.number)
        elif epoch.last is None:
            epoch = replace(epoch, last=self.epoch.last, label=self.epoch.label)
        self.epoch = epoch

    def _draw(self, now: Completion) -> None:
        before, epoch = self.outer, self.epoch
        is_same = before is not None and before.total == now.total and now.done >= before.done / 2
        kind = _DIGITS.sub("", now.label) or str(now.total)
        reached = self.reached.pop(kind, 0)
        has_restarted = math.isinf(reached) or (not is_same and now.done < reached / 2)
        if before is None or not is_same:
            self.is_partial = has_restarted or epoch is not None
            self.spans_epochs = self.follows_epoch = False
            self._count_epochs()
        elif self.is_new_epoch and 0 < before.done <= now.done and before.percent < 100:
            self.spans_epochs = self.spans_epochs or not has_restarted
        self.is_partial = (self.is_partial or self.names_epoch) and not self.spans_epochs
        if epoch and self.is_new_epoch and (self.names_epoch or not epoch.has_results):
            self.follows_epoch = True
        if epoch and self.follows_epoch:
            part = min(1, now.done / now.total) if now.total else 0
            self.epochs_done = epoch.number - self.first_epoch + part
        self.outer, self.is_new_epoch = now, False
        self.reached[kind] = math.inf if has_restarted else now.done
        if len(self.reached) > _REMEMBERED_BARS:
            del self.reached[next(iter(self.reached))]

    def _count_epochs(self) -> None:
        """Follow the last line that named an epoch, but never go back within that epoch."""
        if self.epoch:
            start = self.epoch.number - self.first_epoch
            within = self.epochs_done if start <= self.epochs_done <= start + 1 else start
            self.epochs_done = start + 1 if self.epoch.is_over else within

    def _total(self) -> int | None:
        """Return the number of epochs. `Epoch 0/9` may be the first of nine, or of ten."""
        if self.epoch is None:
            return None
        number, last = self.epoch.number, self.epoch.last
        total = last or self.epochs
        if last and self.first_epoch == 0:
            is_settled = self.epochs in (last, last + 1)
            total = last + 1 if number == last else self.epochs if is_settled else None
        return total if total and number - self.first_epoch < total else None
