"""Say that a stopped job has taken its calls along. Both its node and its process cancel them."""

from __future__ import annotations

from collections.abc import Iterable


def why_taken_along(parent_id: str) -> str:
    """Return the reason for which a call is cancelled."""
    return f"job {parent_id}, which awaited or held it, was stopped"


def taken_along(names: Iterable[str], *, can_detach: bool) -> str:
    """Name each function of the cancelled calls once, for their parent's ending."""
    text = f"it took along the calls that it awaited or held: {', '.join(sorted(set(names)))}"
    remedy = "; to let a call go on, submit it with `options(detached=True)`"
    return text + remedy if can_detach else text
