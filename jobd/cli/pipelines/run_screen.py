"""Draw pipeline runs on a terminal."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from jobd.cli.base.client import Client
from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.details import (
    excerpt,
    facts,
    next_step,
    prose,
    sections,
    summary,
    warnings,
)
from jobd.cli.base.drawing.display import screen_width
from jobd.cli.base.drawing.fitting import shortened
from jobd.cli.base.drawing.layout import Layout
from jobd.cli.base.drawing.lists import list_lines
from jobd.cli.base.drawing.values import value_text
from jobd.cli.base.drawing.words import (
    joined,
    mark,
    relative,
    short,
    state_label,
    took,
    when,
    words,
)
from jobd.cli.base.ending import retry_choices, would_fail_again
from jobd.cli.base.job_text import other_date, run_state, starter_text
from jobd.cli.base.output import age
from jobd.cli.base.screen_reads import available_items, if_available, last_lines, usable_id
from jobd.cli.pipelines.run_graph import gate_note, graph_lines
from jobd.client.endpoints import Ops
from jobd.client.work_notices import shown_notices

if TYPE_CHECKING:
    from jobd.client.json_views import RunDetailJson, RunJson, StepJson


def steps_done(run: RunJson) -> str:
    """Return how many of a run's steps have succeeded, such as `2/3`."""
    return f"{run['steps'].get('succeeded', 0)}/{sum(run['steps'].values())}"


def _step_state(step: StepJson) -> str:
    is_asking = step["state"] == "waiting" and not step.get("waits_for")
    return "needs_approval" if is_asking else step["state"]


def _step_detail(step: StepJson) -> str:
    notes = [gate_note(step) or step["detail"] or step.get("waits_for")]
    items = step["items"]
    has_own_count = step["detail"] and step["state"] in ("succeeded", "failed")
    if items and not has_own_count:
        notes.insert(0, f"{items.get('succeeded', 0)} of {items['total']} items")
    if step["continued"]:
        notes.append("failure ignored")
    if step["reused"]:
        notes.append("reused from the earlier run")
    if not any(notes) and step["reason"] not in ("exit", "gate", step["state"]):
        return words(step["reason"])
    return joined(*notes)


RUNS: Final[Layout[RunJson]] = Layout(
    columns=(
        ("ID", cells.short_id()),
        ("PIPELINE", cells.text("pipeline")),
        ("STATE", lambda run: state_label(run_state(run))),
        ("DATE", lambda run: other_date(run.get("date"), run["created_at"])),
        ("STEPS", steps_done),
        ("AGE", lambda run: age(run["created_at"])),
        ("TOOK", took),
        ("INPUTS", cells.text("inputs_summary")),
        ("DETAIL", cells.text("detail")),
    ),
    drop=("TOOK", "STEPS", "INPUTS"),
    shorten=("PIPELINE", "INPUTS", "DETAIL"),
    empty="No runs were found.",
    create="jobctl start PIPELINE",
)
_STEPS: Final[Layout[StepJson]] = Layout(
    columns=(
        ("STEP", cells.text("name")),
        ("STATE", lambda step: state_label(_step_state(step))),
        ("ID", lambda step: short(step["job"] or step["run"])),
        ("TOOK", took),
        ("DETAIL", _step_detail),
    ),
    drop=("ID", "TOOK"),
    shorten=("DETAIL",),
)


def latest_rerun(client: Client, run: RunJson) -> RunJson | None:
    """Return the newest rerun of an unsuccessful run, following reruns that have failed too."""
    latest = None
    while run["state"] in ("failed", "cancelled"):
        reruns = available_items(client, Ops.list_runs(parent_run=run["id"], limit=1))
        if not reruns:
            break
        latest = run = reruns[0]
    return latest


def run_screen(client: Client, run: RunDetailJson) -> list[str]:
    """Return a run's summary, the end of its failed step's log, and its steps."""
    rerun = latest_rerun(client, run)
    return sections(
        _heading(run),
        _failed_log(client, run),
        list_lines(_STEPS, run["graph"]),
        warnings(notice.line for notice in shown_notices(run)),
        facts(
            {
                "Date": other_date(run.get("date"), run["created_at"]),
                "Inputs": value_text(run["inputs"]),
                "Outputs": value_text(run["outputs"]),
                "Commits": value_text(run.get("commits")),
                "Labels": value_text(run["labels"]),
                "Started": when(run["started_at"]),
                "Started by": starter_text(run["cause"]),
                "Rerun of": short(run["parent_run"]),
                "Latest rerun": f"{short(rerun['id'])} {state_label(rerun['state'])}"
                if rerun
                else "",
                "Part of": joined(short(run["of_run"]), run["of_step"], by="/"),
                "Id": run["id"],
            }
        ),
        _next_step(client, rerun or run),
    )


def graph_screen(run: RunDetailJson) -> list[str]:
    """Return a run's summary and its graph."""
    rows = graph_lines(run["graph"], lambda step: mark(_step_state(step)))
    graph = [shortened(row, screen_width()) for row in rows]
    return sections(_heading(run), graph, warnings(notice.line for notice in shown_notices(run)))


def _heading(run: RunJson) -> list[str]:
    gates = [joined(gate["step"], gate["description"], by=": ") for gate in run.get("gates", ())]
    causes = [cause for cause in (run["detail"], *gates) if cause]
    first = summary(run_state(run), run["pipeline"], f"({short(run['id'])}) {_standing(run)}")
    return [*first, *prose(f"  {cause}" for cause in causes)]


def _standing(run: RunJson) -> str:
    state, duration = run_state(run), took(run)
    if run["finished_at"]:
        verb = "was cancelled" if state == "cancelled" else words(state)
        return joined(f"{verb} {relative(run['finished_at'])}", duration and f"after {duration}")
    if run["stop_requested"]:
        return "is stopping"
    if state == "needs_approval":
        return "is waiting for approval"
    return f"has been running for {duration}" if duration else f"is {state}"


def _failed_log(client: Client, run: RunDetailJson) -> list[str]:
    for step in run["graph"]:
        if step["state"] == "failed" and step["job"] and not step["continued"]:
            job = if_available(client, Ops.get_job(step["job"]))
            return excerpt(last_lines(client, job)) if job else []
    return []


def _next_step(client: Client, run: RunJson) -> list[str]:
    run_id = usable_id(client, run["id"])
    if run_state(run) == "needs_approval":
        return next_step("To approve", f"jobctl runs approve {run_id}/{run['gates'][0]['step']}")
    if run["state"] == "failed" and not run["of_run"] and not would_fail_again(run):
        choices = retry_choices(run, run_id, "To rerun the failed steps")
        return [line for choice in choices for line in next_step(*choice)]
    return []
