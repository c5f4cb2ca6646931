"""Format values for the REPL: a list of records as a table, and one record as its fields."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import partial
from operator import attrgetter
from typing import Any, Final, TypeVar

import msgspec

from actors.core.topic.batch import Record
from jobd.api.views.event_views import EventView
from jobd.api.views.job_views import AttemptView, JobView, QueuedJob
from jobd.api.views.node_views import ActorView, NodeView
from jobd.api.views.run_views import StepView
from jobd.api.views.story_views import CauseLink
from jobd.cli.base import output
from jobd.cli.base.drawing import lists
from jobd.cli.base.drawing.display import is_screen, screen_width
from jobd.cli.base.drawing.fitting import shortened, width_of
from jobd.cli.base.shown import one_line, unmarked

T = TypeVar("T")
_NARROWEST: Final = 8
_NESTED: Final = (CauseLink, QueuedJob, Record, StepView)  # a field with a list of these is a table

Cell = Callable[[Any], Any]
age: Final = partial(output.age, unknown="")

_COLUMNS: Final[tuple[tuple[type, tuple[tuple[str, Cell], ...]], ...]] = (
    (
        QueuedJob,
        (
            ("id", lambda job: job.id),
            ("name", lambda job: job.display_name or job.name),
            ("standing", lambda job: job.standing),
            ("position", lambda job: job.position),
            ("priority", lambda job: job.priority),
            ("status", lambda job: job.obstacle or job.sentence or job.reason),
        ),
    ),
    (
        CauseLink,
        (
            ("kind", lambda link: link.kind),
            ("id", lambda link: link.id),
            ("name", lambda link: link.name),
            ("state", lambda link: link.state),
            ("by", lambda link: link.by_name or link.through),
            ("reason", lambda link: "no longer stored" if link.lost else link.reason),
        ),
    ),
    (
        Record,
        (
            ("offset", lambda record: record.offset),
            ("key", lambda record: record.key),
            ("value", lambda record: record.value),
        ),
    ),
    (
        JobView,
        (
            ("id", lambda job: job.id),
            ("name", lambda job: job.display_name or job.name),
            ("state", lambda job: job.state),
            ("attempt", lambda job: job.attempt),
            ("node", lambda job: job.node),
            ("for", lambda job: age(job.since)),
            ("status", lambda job: job.sentence or job.reason),
        ),
    ),
    (
        AttemptView,
        (
            ("task", lambda each: each.task),
            ("attempt", lambda each: each.attempt),
            ("outcome", lambda each: each.outcome),
            ("reason", lambda each: each.reason),
            ("exit", lambda each: each.exit_code),
            ("began", lambda each: age(each.started_at)),
        ),
    ),
    (
        ActorView,
        (
            ("address", lambda actor: actor.address),
            ("class", lambda actor: actor.class_),
            ("state", lambda actor: actor.state),
            ("mailbox", lambda actor: actor.mailbox),
            ("handled", lambda actor: actor.handled),
            ("per s", lambda actor: f"{actor.rate:.1f}"),
            ("restarts", lambda actor: actor.restarts),
        ),
    ),
    (
        NodeView,
        (
            ("id", lambda node: node.id),
            ("name", lambda node: node.name),
            ("state", lambda node: node.state),
            ("free", lambda node: f"{node.slots_free} of {node.slots_total} slots"),
            ("version", lambda node: node.version),
            ("up", lambda node: age(node.since)),
        ),
    ),
    (
        StepView,
        (
            ("step", lambda step: step.name),
            ("state", lambda step: step.state),
            ("reason", lambda step: step.reason),
        ),
    ),
    (
        EventView,
        (
            ("id", lambda event: event.id),
            ("type", lambda event: event.type),
            ("subject", lambda event: event.subject),
            ("ago", lambda event: age(event.time)),
            ("data", lambda event: event.data),
        ),
    ),
)


class Table(list[T]):
    """A list whose repr is a table."""

    def __repr__(self) -> str:
        return "\n".join(lines_of(self)) if self else "nothing"


def is_record(value: Any) -> bool:
    """Return whether a value has named fields."""
    return isinstance(value, msgspec.Struct) or hasattr(value, "_fields")


def fields(record: Any) -> str:
    """Return a record, a field a line; what is empty is left out."""
    shown = {name: getattr(record, name) for name in _names_of(record)}
    shown = {name: value for name, value in shown.items() if value not in (None, "", [], (), {})}
    width = max(map(len, shown), default=0)
    return "\n".join(
        f"{'' if number else name.rstrip('_'):<{width}}  {line}"
        for name, value in shown.items()
        for number, line in enumerate(_lines(value))
    )


def _lines(value: Any) -> list[str]:
    """Return a field's value in one line, or a list of steps, jobs or the like as a table."""
    is_table = isinstance(value, list) and isinstance(value[0], _NESTED)
    return lines_of(value) if is_table else [_text(value)]


def is_explanation(value: Any) -> bool:
    """Return whether a value is the answer of `why` for a job."""
    return isinstance(value, dict) and {"job", "state", "since_ms", "reasons"} <= value.keys()


def explained(why: Mapping[str, Any]) -> str:
    """Return a job's state, and below it the reasons, of which each node's have its name."""
    reasons = [why["detail"], *(reason["message"] for reason in why["reasons"])]
    for node in why.get("nodes", ()):
        if not node.get("irrelevant"):
            reasons += [f"{node['name']}: {reason['message']}" for reason in node["reasons"]]
    lines = (f"  {_text(reason)}" for reason in dict.fromkeys(reasons) if reason)
    return "\n".join([f"job {why['job']}: {why['state']}", *lines])


def labelled(details: Mapping[str, Sequence[str]]) -> list[str]:
    """Return indented lines, of which the first of each group has its label."""
    width = max(map(len, details), default=0)
    return [
        f"  {'' if number else label:<{width}}  {_text(line)}"
        for label, lines in details.items()
        for number, line in enumerate(lines)
    ]


def lines_of(records: Sequence[Any], indents: Iterable[int] | None = None) -> list[str]:
    """Return records as the lines of a table; `indents` moves first cells to the right."""
    columns = _columns_of(records[0])
    rows = [[_text(cell(record)) for _, cell in columns] for record in records]
    for row, indent in zip(rows, indents or (), strict=False):
        row[0] = "  " * indent + row[0]
    return grid([title for title, _ in columns], rows)


def grid(titles: Sequence[str], cells: Iterable[Sequence[Any]]) -> list[str]:
    """Return rows of cells as lines, each column as wide as it needs to be.

    At a terminal the last column takes what is left of the width, and is cut off there.
    """
    rows = [list(titles), *([_text(cell) for cell in row] for row in cells)]
    if not is_screen():
        return output.aligned(rows)
    *first, last = zip(*rows, strict=True)
    used = sum(max(map(width_of, column)) + 2 for column in first)
    left = max(_NARROWEST, screen_width() - used)
    lines = lists.grid([*first, [shortened(cell, left) for cell in last]])
    return [unmarked(line) for line in lines]  # a repr can't carry jobctl's color marks


def _columns_of(record: Any) -> tuple[tuple[str, Cell], ...]:
    for kind, columns in _COLUMNS:
        if isinstance(record, kind):
            return columns
    return tuple((name, attrgetter(name)) for name in _names_of(record))


def _names_of(record: Any) -> tuple[str, ...]:
    """Return the names of the fields of a struct or a named tuple."""
    names: tuple[str, ...] = getattr(record, "__struct_fields__", None) or record._fields
    return names


def _text(value: Any) -> str:
    if value is None or (isinstance(value, tuple) and not value):
        return ""
    if isinstance(value, str):
        return one_line(value.replace("\n", " "))
    if isinstance(value, dict):
        return " ".join(f"{name}={_text(each)}" for name, each in value.items())
    return str(value)
