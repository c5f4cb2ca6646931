"""`jobd.sleep`, which loads the client library only inside a durable function."""

from __future__ import annotations

import time
from datetime import timedelta

from actors.core.python.durable import running
from actors.limits import DURATION_MS


def sleep(duration: str | float | timedelta) -> None:
    """Wait for a duration such as `"12h"`, or for a number of seconds. Raises ValueError.

    In the job of a durable function, the wait needs no process and survives restarts. Anywhere
    else, this is `time.sleep`.
    """
    time_ms = _milliseconds(duration)
    if time_ms is None or not 0 <= time_ms <= DURATION_MS:
        raise ValueError(f'expected a duration of up to ten years, such as "12h", not {duration!r}')
    if running.attempt is None:
        time.sleep(time_ms / 1000)
    else:
        from jobd.functions.durable import calls_of

        calls_of(running.attempt).sleep(round(time_ms))


def _milliseconds(duration: str | float | timedelta) -> float | None:
    if isinstance(duration, str):
        from actors.core.spec.quantity import duration_ms

        return duration_ms(duration)
    return 1000 * (duration.total_seconds() if isinstance(duration, timedelta) else duration)
