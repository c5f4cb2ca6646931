"""`jobctl definitions`, and the header with which `get` shows a definition of any kind."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final

import click

from actors import limits
from actors.errors import Forbidden
from jobd.cli.base.client import Client
from jobd.cli.base.drawing.details import (
    Facts,
    Whole,
    facts,
    next_step,
    paragraph,
    sections,
    summary,
    warnings,
)
from jobd.cli.base.drawing.display import is_screen
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.drawing.values import as_facts, value_text
from jobd.cli.base.drawing.words import bold, joined, mark, relative, short, when, words
from jobd.cli.base.health_columns import DAY_FIELDS, HEALTH_COLUMN
from jobd.cli.base.output import output_option, print_items, print_lines, print_one
from jobd.cli.base.session import Session, pass_session
from jobd.cli.verbs.started import Started
from jobd.client.endpoints import Ops
from jobd.client.flow import all_items

if TYPE_CHECKING:
    from jobd.client.json_views import DefinitionDetailJson, DefinitionJson, DefinitionPageJson


_KNOWN_WITHOUT_HEADER: Final = (
    "problem",
    "health",
    "state",
    "paused",
    "cron",
    "timezone",
    "starts",
)


def _noun(definition: DefinitionJson) -> str:
    trigger = definition["trigger"]
    if definition["kind"] != "trigger" or trigger is None:
        return definition["kind"]
    if trigger["serve"]:
        return "server"
    return "saved job" if trigger["manual"] else "trigger"


def _last_run(definition: DefinitionJson) -> str:
    for result in definition["results"]:
        return f"{words(result['state'])} {relative(result['at'])}"
    return ""


def _marked_last_run(definition: DefinitionJson) -> str:
    """Return the last result, unless there is a problem that no result shows."""
    health = definition["health"]
    if health and health["state"] not in ("healthy", "failed"):
        return mark("warning", health["state"])
    for result in definition["results"]:
        repeats = f"{health['failures']} times" if health and health["failures"] > 1 else ""
        return mark(result["state"], joined(relative(result["at"]), repeats))
    return mark("failed", "failed") if health and health["problem"] else ""


def _next_run(definition: DefinitionJson) -> str:
    if definition["paused"]:
        return "paused"
    if definition["schedule"] and not definition["next_at"]:
        return "finished"
    return relative(definition["next_at"])


def _owner(definition: DefinitionJson) -> str:
    owner = definition["owner"]
    if owner is None:
        return ""
    if owner["kind"] != "apply":
        return f"{owner['kind']}/{owner['name']}"
    named_set = f"the set {owner['name']}" if owner["name"] else ""
    return joined(owner["file"], named_set, by=", in ") or "jobctl apply"


_COLUMNS: Final[tuple[Column[DefinitionJson], ...]] = (
    ("NAME", lambda item: item["name"]),
    ("KIND", _noun),
    ("STARTED BY", lambda item: item["started_by"]),
    ("LAST RUN", _last_run),
    ("NEXT", _next_run),
    ("RUNS", lambda item: item["runs"]),
)
_WIDE: Final[tuple[Column[DefinitionJson], ...]] = (
    HEALTH_COLUMN,
    ("DEFINED BY", _owner),
    ("DESCRIPTION", lambda item: " ".join(item["description"].split())),
)
_LAYOUT: Final[Layout[DefinitionJson]] = Layout(
    cells={"LAST RUN": _marked_last_run},
    drop=("RUNS", "KIND"),
    shorten=("STARTED BY", "RUNS"),
    empty="There are no saved jobs, schedules or pipelines.",
    create="jobctl apply -f FILE",
)


@click.command()
@output_option
@pass_session
def definitions(session: Session, form: str) -> None:
    """List all saved jobs, schedules, triggers and pipelines, sorted by name.

    A pipeline with its schedule or trigger is one definition.
    """
    items = session.client.run(all_items(Ops.list_definitions(limit=limits.LIST_ITEMS)))
    if form == "name":
        print_lines(f"{item['kind']}/{item['name']}" for item in items)
        return
    page: DefinitionPageJson = {"items": items, "next_cursor": None}
    print_items(form, page, kind="definition", columns=_COLUMNS, wide=_WIDE, layout=_LAYOUT)


def print_definition(
    client: Client,
    form: str,
    reference: str,
    body: Mapping[str, Any],
    own_facts: Facts,
    problems: Sequence[str] = (),
) -> None:
    """Print `KIND/NAME`. A terminal gets the header and `own_facts`, and a program the `body`."""
    definition = _read(client, reference) if form in ("table", "wide") else None
    if definition is None and is_screen(form):
        known = as_facts({key: body.get(key) for key in _KNOWN_WITHOUT_HEADER})
        known["Next run"] = relative(body.get("next_at"))
        print_lines(sections([bold(reference), *warnings(problems)], facts({**known, **own_facts})))
    elif definition is None:
        print_one(form, body, name=reference)
    elif is_screen(form):
        header = _header(client, definition, own_facts, problems)
        print_lines(sections(header, _next_step(definition)))
    else:
        shared: Final = ("runs", "started_by", "paused", "next_at")
        added = {key: definition[key] for key in shared if key not in body}
        print_one(form, {**body, **added}, name=reference)


def print_header(client: Client, reference: str) -> None:
    """Print the header of `KIND/NAME` above the screen of its work, which has the next step."""
    if definition := _read(client, reference):
        print_lines([*_header(client, definition, {}, ()), ""])


def _read(client: Client, reference: str) -> DefinitionDetailJson | None:
    """Return a definition, unless it is gone or the token is too narrow."""
    kind, _, name = reference.partition("/")
    with suppress(Forbidden):
        return client.find(Ops.get_definition(name, kind=kind))
    return None


def _header(
    client: Client, definition: DefinitionDetailJson, own_facts: Facts, problems: Sequence[str]
) -> list[str]:
    health, place = definition["health"], definition.get("runs_on")
    causes = _causes(client, definition)
    remarks = [str(health.get(key) or "") for key in DAY_FIELDS] if health else []
    distinct = dict.fromkeys([*causes, *remarks, *problems])
    next_at = definition["next_at"]
    shared = {
        "Description": " ".join(definition["description"].split()),
        "Runs": Whole(definition["runs"]),
        "Input": value_text(definition["input"]),
        "Started by": definition["started_by"],
        "Place": place["text"] if place else None,
        "Next run": joined(relative(next_at), when(next_at), by=", on "),
        "Results": " ".join(mark(result["state"]) for result in reversed(definition["results"])),
        "Defined by": _owner(definition),
    }
    return sections(
        _summary(definition),
        [line for cause in distinct for line in paragraph(cause, "  ")],
        facts({**shared, **own_facts}),
    )


def _causes(client: Client, definition: DefinitionJson) -> list[str]:
    """Describe the definition's present problem, and the failures that nothing has repaired."""
    health, kind = definition["health"], definition["kind"]
    if health is None:
        return []
    details = {health["work"]: health["problem"]}
    # Without a recorded failure, `get` needn't wait for the list that `status` shows.
    starter = definition if kind == "pipeline" else definition[kind]
    if health.get("failed_work") and definition["starts"] and starter:
        for failed in Started(client, kind, starter).failures():
            count = f"(the latest of {failed.failures} failures)" if failed.failures > 1 else ""
            details.setdefault(failed.work, joined(failed.detail, count, by=" "))
    return [joined(short(work), detail, by=": ") for work, detail in details.items()]


def _summary(definition: DefinitionJson) -> list[str]:
    noun, health = _noun(definition), definition["health"]
    state = "active" if definition["results"] else "pending"
    if health and health["problem"]:
        state = "failed"
    if definition["paused"]:
        state, noun = "paused", f"paused {noun}"
    last_run = f"Last run: {_last_run(definition)}." if definition["results"] else ""
    return summary(state, definition["name"], joined(f"is a {noun}.", last_run, by=" "))


def _next_step(definition: DefinitionJson) -> list[str]:
    name, health = definition["name"], definition["health"]
    if definition["paused"]:
        return next_step("To resume it", f"jobctl resume {name}")
    if health and health["work"]:
        return next_step("To see the log", f"jobctl logs {short(health['work'])}")
    if definition["starts"] and not definition["results"] and _noun(definition) != "server":
        return next_step("To start it now", f"jobctl start {name}")
    return []
