"""Apply an age and a size to the archived logs of cheap jobs, without a node."""

from actors.core.retention.logs import surplus_logs
from actors.core.worth import Result


def prune(logs, now_ms, keep_s, keep_bytes):
    """Return how many logs were deleted."""
    stored = {
        Result(
            key=log.key,
            name="",
            ended_ms=log.ended_ms,
            until_ms=log.ended_ms + keep_s * 1000 + 1,
            size_bytes=log.size_bytes,
        ): log
        for log in logs.stored()
    }
    going = surplus_logs(stored, keep_bytes, now_ms).values()
    return sum(logs.drop(stored[each]) for some in going for each in some)
