"""Decide whether the machine's owner is using a GPU, for example to play a game.

The decision depends on what other programs do, and not on their names.

Rules:
- Programs outside JobD are active while their load reaches `Thresholds.load_percent`, and their
  memory exceeds the idle level by `Thresholds.memory_percent` of the GPU. If jobs leave less than
  twice that amount, half of the remainder is enough.
- The GPU yields once the programs have been active for `Thresholds.after_ms`. Each quiet second
  cancels an active second, so a game may stutter, but a browser's bursts don't add up.
- The GPU stops yielding `_ENDS_MS` after the memory was released, or `_QUIET_MS` after the load
  ended. So jobs don't start while a game restarts or is paused for a moment.
- The idle level is the least memory that the programs held during a quiet period of `_QUIET_MS`. It
  falls at once, and never exceeds `_MOST_IDLE_BYTES`. A burst of load doesn't end that period.
- Doubt stops new jobs but evicts none. The node is in doubt if the driver reports no load, and from
  an active first reading until the GPU yields.

A restarted node has to learn the idle level again.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import Final, NamedTuple

from actors.core.gpu.measurement import Process, Reading
from actors.core.text.sizes import size_text

UNSEEN: Final = "unseen programs"
_ENDS_MS: Final = 60_000
_QUIET_MS: Final = 600_000
_LONGEST_STEP_MS: Final = 3_000  # a longer gap between readings, such as sleep, proves nothing
_MOST_IDLE_BYTES: Final = 4 << 30
_LEAST_BYTES: Final = 256 << 20
_NAME_BYTES: Final = 15  # the kernel keeps no more of a program's name


class Thresholds(NamedTuple):
    """The operator's settings. Programs with a name in `ignored` never count."""

    load_percent: int = 25
    memory_percent: int = 10
    after_ms: int = 15_000
    ignored: Collection[str] = ()


class Use(NamedTuple):
    """What programs outside JobD do with a GPU in one reading. A load of None is unknown.

    `working_bytes` leaves out the programs that are known to be at rest. `program` is the name of
    the largest working program. If `is_estimate`, the figures may include the jobs' own use.
    If it `is_at_rest`, no job was computing, so at least the load is certain.
    """

    memory_bytes: int
    working_bytes: int
    load_percent: int | None
    program: str = UNSEEN
    pid: int = 0
    is_estimate: bool = False
    is_at_rest: bool = False


class Verdict(NamedTuple):
    """`reason` is why the GPU yields, or empty. `text` compares the use with the thresholds."""

    reason: str
    is_certain: bool
    text: str


def visible_use(reading: Reading, programs: Sequence[Process], ignored: Collection[str]) -> Use:
    """Add up the foreign `programs` of a reading that shows processes."""
    names = {name[:_NAME_BYTES] for name in ignored}
    # A process with a mark is a job of another node on this machine.
    counted = [each for each in programs if not each.mark and each.name not in names]
    working = [each for each in counted if each.busy_percent != 0]
    load: int | None = min(100, sum([each.busy_percent or 0 for each in counted]))
    if any(each.busy_percent is None for each in counted):
        is_alone = len(counted) == len(reading.processes or ())
        load = reading.busy_percent if is_alone else None
    most = max(working or counted, key=lambda each: each.memory_bytes, default=Process(0, "", 0))
    return Use(_total(counted), _total(working), load, most.name or "a program", most.pid)


class Foreign:
    """Follows the use of one GPU."""

    def __init__(self, thresholds: Thresholds) -> None:
        self._thresholds = thresholds
        self._read_ms: int | None = None
        self.idle_bytes = 0
        self._quiet: tuple[int, int] | None = None  # a quiet period's start and its least memory
        self._busy_for_ms = 0
        self._active_for_ms = 0
        self.active_ms = 0  # when the programs were last active
        self._large_ms = 0  # when they last held a large share of the memory
        self._reason = ""
        self._is_certain = False

    @property
    def yields(self) -> bool:
        """Whether the GPU yields to other programs."""
        return bool(self._reason)

    def look(self, reading: Reading, use: Use, now_ms: int) -> Verdict:
        """Judge the next reading."""
        limits, is_first = self._thresholds, self._read_ms is None
        step_ms = min(max(now_ms - (self._read_ms or now_ms), 0), _LONGEST_STEP_MS)
        self._read_ms = now_ms
        is_busy = (use.load_percent or 0) >= limits.load_percent
        if not use.is_estimate:
            has_load = is_busy and limits.load_percent > 0
            is_lasting = self._follow_load(step_ms, has_load=has_load)
            # A load in the first reading may have lasted for hours.
            is_in_use = has_load and (is_lasting or is_first)
            is_quiet = not self._is_certain and not is_in_use
            self._learn(use.memory_bytes, now_ms, is_quiet=is_quiet, is_first=is_first)
        needed = self._needed_bytes(reading, use)
        is_large = use.memory_bytes - self.idle_bytes >= needed
        is_working = not limits.load_percent or use.working_bytes >= needed
        if is_large:
            self._large_ms = now_ms
        if is_large and is_working and (is_busy or use.load_percent is None):
            self.active_ms = now_ms
            self._active_for_ms = min(self._active_for_ms + step_ms, limits.after_ms)
            is_sustained = self._active_for_ms >= limits.after_ms
            if is_first or is_sustained:
                self._reason = self._reason or _reason(use)
            if is_sustained and is_busy and not self._is_certain:
                self._reason, self._is_certain = _reason(use), True
        else:
            self._active_for_ms = max(self._active_for_ms - step_ms, 0)
            if now_ms - self._large_ms > _ENDS_MS or now_ms - self.active_ms > _QUIET_MS:
                self._reason, self._is_certain = "", False
        return Verdict(self._reason, self._is_certain, self._text(use, needed))

    def _follow_load(self, step_ms: int, *, has_load: bool) -> bool:
        """Return whether the load has lasted. Each quiet second cancels a busy second."""
        after_ms = self._thresholds.after_ms
        if has_load:
            self._busy_for_ms = min(self._busy_for_ms + step_ms, after_ms)
        else:
            self._busy_for_ms = max(self._busy_for_ms - step_ms, 0)
        return self._busy_for_ms >= after_ms

    def _learn(self, used_bytes: int, now_ms: int, *, is_quiet: bool, is_first: bool) -> None:
        """Follow the idle level."""
        # The bound keeps a paused game from becoming the idle level.
        used_bytes = min(used_bytes, _MOST_IDLE_BYTES)
        self.idle_bytes = used_bytes if is_first and is_quiet else min(self.idle_bytes, used_bytes)
        if not is_quiet:
            self._quiet = None
            return
        since_ms, least_bytes = self._quiet or (now_ms, used_bytes)
        self._quiet = since_ms, min(least_bytes, used_bytes)
        if now_ms - since_ms >= _QUIET_MS:
            self.idle_bytes, self._quiet = self._quiet[1], None

    def _needed_bytes(self, reading: Reading, use: Use) -> int:
        """Return the memory above the idle level that makes programs large."""
        share = reading.memory_bytes * self._thresholds.memory_percent // 100
        free = reading.memory_bytes - reading.reserved_bytes - reading.used_bytes
        left_by_jobs = free + use.memory_bytes
        jobs_fill_it = reading.used_bytes - use.memory_bytes >= share
        may_be_own = use.is_estimate and not use.is_at_rest
        if may_be_own or not jobs_fill_it:
            return share
        # A game can't take memory that isn't there, so half of the remainder is enough.
        return min(share, max((left_by_jobs - self.idle_bytes) // 2, _LEAST_BYTES))

    def _text(self, use: Use, needed_bytes: int) -> str:
        if not use.memory_bytes:
            return ""
        limits = self._thresholds
        return (
            f"other programs use {_amount(use)} (idle level {size_text(self.idle_bytes)}); "
            f"the GPU counts as in use after {limits.after_ms / 1000:g} s with "
            f"{size_text(self.idle_bytes + needed_bytes)} at {limits.load_percent}% load"
        )


def _total(programs: Sequence[Process]) -> int:
    return sum([each.memory_bytes for each in programs])


def _reason(use: Use) -> str:
    if not use.pid:
        return f"programs that this node can't see are using {_amount(use)}"
    return f"{use.program} (process {use.pid}) is using it"


def _amount(use: Use) -> str:
    if use.is_estimate:
        return f"an estimated {size_text(use.memory_bytes)}"
    load = "an unknown" if use.load_percent is None else f"{use.load_percent}%"
    return f"{size_text(use.memory_bytes)} at {load} load"
