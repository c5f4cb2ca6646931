"""Draw a run's graph in a terminal: a row for each step, with lines to the steps that need it.

    ✔ list
    ├─✔ each 3/3
    │ ✔ sum
    ✘ │ bad
    ●─╯ after

A lane is a vertical line that runs from a step down to the last step that needs it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import TYPE_CHECKING, Final

from jobd.cli.base.drawing.display import coloured
from jobd.cli.base.shown import one_line
from jobd.client.work_notices import shown_notices

if TYPE_CHECKING:
    from jobd.client.json_views import RunJson, RunStoryJson, StepJson


_SIGNS: Final = {
    "succeeded": "✔",
    "failed": "✘",
    "running": "●",
    "waiting": "◔",
    "cancelled": "■",
    "skipped": "▷",
    "omitted": "·",
    "pending": "○",
}
COLOURS: Final = {
    "succeeded": "green",
    "succeeded_with_warnings": "yellow",
    "failed": "red",
    "running": "cyan",
    "waiting": "yellow",
    "cancelled": "yellow",
}


def _sign(step: StepJson) -> str:
    return coloured(_SIGNS[step["state"]], COLOURS.get(step["state"]))


def graph_lines(steps: Sequence[StepJson], sign_of: Callable[[StepJson], str] = _sign) -> list[str]:
    """Return the rows of a graph, `steps` as the API shows them."""
    return list(_rows(_in_order(steps), sign_of))


def _in_order(steps: Sequence[StepJson]) -> list[StepJson]:
    """Order steps so that each comes behind what it needs, near to it where that is possible."""
    left = {step["name"]: step for step in steps}
    order: list[StepJson] = []
    while left:
        ready = [step for step in left.values() if not any(n in left for n in step["needs"])]
        if not ready:
            return [*order, *left.values()]
        last = order[-1]["name"] if order else ""
        step = next((s for s in ready if last in s["needs"]), ready[0])
        order.append(step)
        del left[step["name"]]
    return order


def _rows(order: list[StepJson], sign_of: Callable[[StepJson], str]) -> Iterator[str]:
    waiting = {
        step["name"]: {other["name"] for other in order if step["name"] in other["needs"]}
        for step in order
    }
    lanes: list[str] = []  # the step whose lane is in this column, "" for none
    for step in order:
        name = step["name"]
        needs = [column for column, lane in enumerate(lanes) if lane and lane in step["needs"]]
        for column in needs:
            waiting[lanes[column]].discard(name)
        freed = [column for column in needs if not waiting[lanes[column]]]
        own = freed[0] if freed else _free(lanes)
        if own == len(lanes):
            lanes.append("")
        yield f"{_row(sign_of(step), lanes, needs, freed, own)} {_label(step)}"
        for column in freed:
            lanes[column] = ""
        lanes[own] = name if waiting[name] else ""
        while lanes and not lanes[-1]:
            lanes.pop()


def _free(lanes: list[str]) -> int:
    return next((i for i, lane in enumerate(lanes) if not lane), len(lanes))


def _row(own_sign: str, lanes: list[str], needs: list[int], freed: list[int], own: int) -> str:
    joined = [*needs, own]
    left, right = min(joined), max(joined)
    cells = []
    for column, lane in enumerate(lanes):
        if column == own:
            sign = own_sign
        elif column in needs:
            sign = _corner(column, own, ends=column in freed)
        elif left < column < right:
            sign = "┼" if lane else "─"
        else:
            sign = "│" if lane else " "
        cells.append(sign + ("─" if left <= column < right else " "))
    return "".join(cells).rstrip()


def _corner(column: int, own: int, *, ends: bool) -> str:
    if column < own:
        return "╰" if ends else "├"
    return "╯" if ends else "┤"


_EXPLAINED: Final = ("failed", "omitted", "skipped", "waiting", "running")


def _label(step: StepJson) -> str:
    words: list[str] = [step["name"]]
    items: dict[str, int] | None = step["items"]
    if items is not None:
        words.append(f"{items.get('succeeded', 0)}/{items['total']}")
    colour: Callable[[str], str] = lambda text: coloured(text, COLOURS.get(step["state"]))  # noqa: E731
    words.append(colour(step["state"]))
    if step["continued"]:
        words.append("(failure ignored)")
    if step["reused"]:
        words.append("(reused from the earlier run)")
    elif step["reason"] == "cached":
        words.append("(cached)")
    if note := gate_note(step):
        words.append(f"— {one_line(note)}")
    elif step["state"] in _EXPLAINED and (why := step["detail"] or step["reason"]):
        words.append(f"— {why}")
    elif description := " ".join(step.get("description", "").split()):
        words.append(f"— {one_line(description)}")
    return " ".join(words)


def warning_lines(run: RunJson | RunStoryJson) -> list[str]:
    """Return a line for each notice of a run, for a pipe."""
    return [f"warning: {one_line(notice.line)}" for notice in shown_notices(run)]


def gate_note(step: StepJson) -> str:
    """Return who decided a gate and their comment or, until then, its description."""
    if step["state"] == "waiting":
        return "" if step.get("waits_for") else " ".join(step.get("description", "").split())
    if not step["answered_by"] or step["reason"] not in ("approved", "rejected"):
        return ""
    person = step.get("answered_by_name") or f"token {step['answered_by']}"
    decision = f"{step['reason']} by {person}"
    return f"{decision}: {step['detail']}" if step["detail"] else decision
