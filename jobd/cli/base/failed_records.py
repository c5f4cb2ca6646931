"""Tell how to repeat the records that a stream's job has failed to process."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from jobd.client.json_views import StreamJson


def how_to_repeat_records(name: str, stream: StreamJson) -> tuple[str, str]:
    """Return a purpose and its command, given a trigger's name and its stream."""
    topic, group = stream["topic"], stream["group"]
    if stream["on_failure"] == "skip":  # it keeps no dead letters
        reset = f"jobctl stream reset {topic} {group} --to PARTITION=OFFSET"
        return "To repeat a skipped record and all later records", reset
    purpose = "To repeat the failed records"
    if stream["on_failure"] == "pause":
        return purpose, f"jobctl resume trigger/{name}"
    return purpose, f"jobctl stream redrive {topic} {group}"
