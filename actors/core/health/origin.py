"""Tell regular work, which its next run replaces, from work that stands for itself."""

from __future__ import annotations

from datetime import datetime
from typing import Final, NamedTuple

from actors.core.job.origin.starter import first_cause
from actors.core.recurrence.zone_data import zone_of
from actors.core.store.view import View
from actors.model import keys
from actors.model.cause import Cause


class Origin(NamedTuple):
    """Work is separate if a person has started it, or if it has its own `input`.

    A separate failure that isn't news is listed, but no alert reports it.
    """

    is_separate: bool
    input: str = ""
    is_news: bool = True


REGULAR: Final = Origin(is_separate=False)
SEPARATE: Final = Origin(is_separate=True)


def origin_of(view: View, key: str, cause: Cause | None) -> Origin:
    """Return the origin of a job or a run. Only a schedule's runs and servers are regular."""
    match cause:
        case Cause("request", starter) if starter.startswith(keys.TRIGGERS):
            trigger = view.get(keys.trigger(keys.last(starter)))
            return REGULAR if trigger is None or trigger.record.serve else SEPARATE
        case Cause("schedule", fire):
            schedule = view.get(keys.schedule(fire.rpartition("@")[0]))
            fires = schedule.record.recent if schedule else ()
            by_hand = {each.started for each in fires if each.reason == "manual"}
            return SEPARATE if keys.last(key) in by_hand else REGULAR
    return Origin(is_separate=True, input=_input_of(view, first_cause(view, cause)))


def _input_of(view: View, cause: Cause | None) -> str:
    match cause:
        case Cause("backfill", fire):
            return _local_time(view, fire)
        case Cause("event" | "hook", event):
            return f"event {event}"
        case Cause("webhook", request):
            return f"request {request}"
        case Cause("stream", records):
            topic, partition, offsets, *_ = records.split("/")
            return f"record {offsets.partition('-')[0]} of {topic}/{partition}"
    return ""


def _local_time(view: View, fire: str) -> str:
    """Return a fire's time in its schedule's zone, in which the day may be another than in UTC."""
    name, _, nominal = fire.rpartition("@")
    schedule = view.get(keys.schedule(name))
    zone = zone_of(schedule.record.recurrence.timezone if schedule else "UTC")
    return datetime.fromisoformat(nominal).astimezone(zone).isoformat().replace("+00:00", "Z")
