"""Keep a filter for a schedule's or a trigger's jobs from matching steps of the same name."""

from __future__ import annotations

from typing import Final

from actors.core.store.view import View
from actors.core.trigger.filter_edits import Record, source_at
from actors.model import keys
from actors.model.event import Event
from actors.model.target import Target
from actors.model.trigger import EventSource

_SELECT_STEPS: Final = frozenset(("pipeline", "step", "run", "job", "cause"))


def is_namesake_step(view: View, record: Record, event: Event) -> bool:
    """Return whether an event is a step's, although the filter's name means another job."""
    is_step = event.type.startswith(("jobd:job:", "jobd:task:")) and "step" in event.data
    source = source_at(record, event.place)
    return is_step and event.data["name"] in _taken_names(view, source, record.target)


def _taken_names(view: View, source: EventSource | None, target: Target | None) -> list[str]:
    """Return the names in a filter that match no steps. A trigger never means its own jobs."""
    where = source.where if source else ()
    fields = {path.removeprefix("$.").partition(".")[0]: values for path, values in where}
    names = () if fields.keys() & _SELECT_STEPS else fields.get("name", ())
    return [
        name
        for name in map(str, names if isinstance(names, list | tuple) else [names])
        if Target("job", name) != target and view.get(keys.template(name)) is not None
    ]
