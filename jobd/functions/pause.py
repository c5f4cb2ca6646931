"""Read the length of a pause, as a function passes it to `jobd.sleep` or `jobd.Retry`."""

from __future__ import annotations

from datetime import timedelta

from actors.limits import DURATION_MS


def pause_ms(duration: str | float | timedelta) -> float:
    """Return a text, a number of seconds or a timedelta in milliseconds. Raises ValueError."""
    time_ms: float | None
    if isinstance(duration, str):
        from actors.core.spec.quantity import duration_ms

        time_ms = duration_ms(duration)
    else:
        time_ms = 1000 * (duration.total_seconds() if isinstance(duration, timedelta) else duration)
    if time_ms is None or not 0 <= time_ms <= DURATION_MS:
        raise ValueError(f'expected a duration of up to ten years, such as "12h", not {duration!r}')
    return time_ms
