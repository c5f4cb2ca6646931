"""`jobd.sleep`, which loads the client library only inside a durable function."""

from __future__ import annotations

import time
from datetime import timedelta

from actors.core.python.durable import running
from actors.core.python.inlined import inlined
from jobd.functions.pause import pause_ms


def sleep(duration: str | float | timedelta) -> None:
    """Wait for a duration such as `"12h"`, or for a number of seconds. Raises ValueError.

    In the job of a durable function, the wait needs no process and survives restarts. Anywhere
    else, this is `time.sleep`.
    """
    time_ms = pause_ms(duration)
    if inlined.cluster is not None:
        if record := inlined.cluster.record:
            record.sleep(round(time_ms))
    elif running.attempt is None:
        time.sleep(time_ms / 1000)
    else:
        from jobd.functions.durable import calls_of

        calls_of(running.attempt).sleep(round(time_ms))
