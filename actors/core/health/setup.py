"""Find what keeps a definition from working, before any of its runs has failed."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import UTC, datetime
from typing import Final

from actors.core.health.references import Reference
from actors.model.health import HealthFinding
from actors.model.schedule import Schedule

SETUP_PROBLEMS: Final = ("incomplete", "clock")


def setup_problem(
    schedule: Schedule | None, missing: Sequence[Reference], now_ms: int
) -> HealthFinding | None:
    """Return a broken reference, or a cursor that a wrong clock has left in the future."""
    if missing:
        names = dict.fromkeys(f"{each.kind} {each.name}" for each in missing)
        return HealthFinding("incomplete", now_ms, f"there is no {', and no '.join(names)}")
    if schedule is not None and schedule.is_ahead(now_ms):
        cursor = datetime.fromtimestamp(schedule.cursor_ms // 1000, UTC)
        detail = (
            f"the clock has been set back, so no run starts before {cursor:%Y-%m-%d %H:%M} UTC. "
            "Correct the clock if it is wrong, or else run `jobctl schedule resume NAME`"
        )
        return HealthFinding("clock", now_ms, detail)
    return None
