"""The vocabulary of all screens: states, short ids, durations and local times."""

from __future__ import annotations

import time
from collections.abc import Mapping
from datetime import datetime
from typing import Any, Final

from actors.core.text.amounts import count as count
from actors.core.text.amounts import span as span
from actors.model.ids import is_id, short_id
from jobd.cli.base.drawing.display import coloured, legible

_UNITS_S: Final = (("d", 86_400), ("h", 3_600), ("m", 60), ("s", 1))
_STATES_BY_LOOK: Final = {
    ("✓", "green"): "succeeded delivered started up ok active ready allowed stable healthy free",
    ("✓", "yellow"): "succeeded_with_warnings",
    ("✗", "red"): "failed failing expired lost missed missing disabled denied unavailable problem",
    ("●", "cyan"): "running reducing starting draining yielding rebalancing busy",
    ("!", "yellow"): "needs_approval degraded silent warning",
    ("■", "dim"): "cancelled paused cordoned drained finished left stopped",
    ("▷", "dim"): "skipped",
    ("·", "dim"): "omitted",
}
_LOOKS: Final = {
    state: look for look, states in _STATES_BY_LOOK.items() for state in states.split()
}


def mark(state: str, text: str = "", *, err: bool = False) -> str:
    """Return a state's symbol and a text, both in the state's color. `err` is for stderr."""
    symbol, colour = _LOOKS.get(state, ("○", None))
    return coloured(f"{legible(symbol)} {text}".rstrip(), colour, err=err)


def state_label(state: str | None) -> str:
    """Return a state with its symbol, such as `✓ succeeded`."""
    return mark(state, words(state)) if state else ""


def dim(text: str, *, err: bool = False) -> str:
    """Return a remark of JobD's own, dimmed."""
    return coloured(text, "dim", err=err)


def bold(text: str) -> str:
    """Return text in bold."""
    return coloured(text, "bold")


def words(code: str) -> str:
    """Return a code of the API as words."""
    return code.replace("_", " ")


def short(reference: str | None) -> str:
    """Shorten an id or `kind/ID` as the admin UI does. A name stays as it is."""
    kind, slash, name = (reference or "").rpartition("/")
    return kind + slash + (short_id(name) if is_id(name) else name)


def tally(states: Mapping[str, int]) -> str:
    """Return `2 failed, 5 succeeded`."""
    return ", ".join(f"{number:,} {words(state)}" for state, number in states.items() if number)


def joined(*parts: str | None, by: str = ", ") -> str:
    """Join the parts that aren't empty."""
    return by.join(part for part in parts if part)


def took(work: Mapping[str, Any]) -> str:
    """Return how long a job, run or step ran or has been running, or "" if it is waiting."""
    start, end = work.get("started_at"), work.get("finished_at")
    if start and end:
        return span(_unix_s(end) - _unix_s(start))
    if start and work.get("state") == "running" and not work.get("pool_wait"):
        return span(time.time() - _unix_s(start))
    return ""


def rough(seconds: float) -> str:
    """Return a duration in its largest unit, rounded down, such as `42s` or `3h`."""
    for unit, size_s in _UNITS_S:
        if seconds >= size_s:
            return f"{int(seconds // size_s)}{unit}"
    return "0s"


def relative(stamp: str | None) -> str:
    """Return a timestamp of the API as `3m ago` or `in 14h`, and None as ""."""
    if not stamp:
        return ""
    ahead_s = _unix_s(stamp) - time.time()
    if abs(ahead_s) < 1:
        return "just now"
    if ahead_s < 0:
        return f"{rough(-ahead_s)} ago"
    # Rounded down, a delay of three hours would at once be `in 2h`.
    unit_s = next(size_s for _, size_s in _UNITS_S if ahead_s >= size_s)
    return f"in {rough(ahead_s + unit_s / 2)}"


def day(stamp: str) -> str:
    """Return the local date of a timestamp, such as `Jan 9`, with the year if it is another."""
    local = datetime.fromisoformat(stamp).astimezone()
    if local.year == time.localtime(time.time()).tm_year:
        return f"{local:%b} {local.day}"
    return f"{local:%b} {local.day}, {local.year}"


def when(stamp: str | None, *, seconds: bool = False) -> str:
    """Return a timestamp of the API in local time, such as `Jan 9, 02:30`, and None as ""."""
    if not stamp:
        return ""
    local = datetime.fromisoformat(stamp).astimezone()
    return f"{day(stamp)}, {local:%H:%M:%S}" if seconds else f"{day(stamp)}, {local:%H:%M}"


def _unix_s(stamp: str) -> float:
    return datetime.fromisoformat(stamp).timestamp()


def as_sentence(text: str) -> str:
    """Return text with a full stop, unless it has a closing mark."""
    return text if text.endswith((".", "?", "!", "…")) else f"{text}."


def capitalized(text: str) -> str:
    """Begin text with a capital, unless its first word is a path or another name."""
    if not text.partition(" ")[0].isalpha():
        return text
    return text[0].upper() + text[1:]
