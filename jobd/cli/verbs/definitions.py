"""Find the definition that an argument means, for the commands that act on definitions."""

from __future__ import annotations

import shlex
from collections.abc import Sequence
from contextlib import suppress
from typing import Any, Final

from actors import limits
from actors.core.text.spelling import did_you_mean
from actors.errors import Forbidden, JobdError
from jobd.cli.base.client import Client
from jobd.cli.base.failure import NOT_FOUND, USAGE, Failure, UnknownName
from jobd.cli.base.namesakes import peek
from jobd.client.definition_names import (
    STORED_KINDS,
    Definition,
    definitions_named,
    joined_with_trigger,
)
from jobd.client.endpoints import Ops, endpoint_named
from jobd.client.short_ids import id_with_part

# The kinds that a name can have in the commands of a group, in the order of preference.
GROUP_KINDS: Final = {
    "trigger": ("trigger", "schedule", "pipeline"),
    "schedule": ("schedule",),
    "pipeline": ("pipeline",),
}
# A pipeline is started through its schedule, so that the run gets the schedule's inputs.
_START_KINDS: Final = ("schedule", "pipeline", "trigger")
_ACT_ON_SPECS: Final = ("get", "delete", "new-defaults")  # the other verbs start or stop work
_HOW_TO_SAVE: Final = "To save a job, give its spec `trigger: manual`, and use `jobctl apply`."
_INSTEAD: Final = {
    "job": {
        "start": "To run it again, use `jobctl retry {}`.",
        "pause": "To put it on hold, use `jobctl job hold {}`.",
        "resume": "To end its hold, use `jobctl job release {0}`. To continue a finished job from "
        "its checkpoint, use `jobctl retry --resume {0}`.",
        "delete": "To delete it with its output, use `jobctl job delete {}`.",
    },
    "run": {
        "start": "To run it again, use `jobctl retry --from start {}`.",
        "pause": "A run can't be paused. To stop it, use `jobctl cancel {}`.",
        "resume": "To continue it from its failed steps, use `jobctl retry {}`.",
        "delete": "To delete it, use `jobctl runs delete {}`.",
    },
}

# A stored kind and the API's view of its record. The view is None if the token may not read it.
Part = tuple[str, dict[str, Any] | None]


def split_kind(text: str) -> tuple[str, str]:
    """Return the kind and the name of `schedule/backup`. Other text is a name without a kind."""
    kind, slash, name = text.partition("/")
    return (kind, name) if slash and kind in STORED_KINDS else ("", text)


def _named(client: Client, verb: str, name: str) -> list[Definition]:
    found = client.run(definitions_named(name, is_current=True))
    return found if verb in _ACT_ON_SPECS else joined_with_trigger(found)


def find_definition(client: Client, verb: str, text: str) -> Definition | None:
    """Return the definition that NAME or KIND/NAME means, if any. Raises Failure, Forbidden."""
    kind, name = split_kind(text)
    if not name:  # an unset variable of a script
        raise Failure("the definition's name is empty", exit_code=USAGE)
    found = _named(client, verb, name)
    if kind:
        found = [definition for definition in found if kind in definition.parts]
    if len(found) > 1:
        raise ambiguous(found)
    return next(iter(found), None)


def one_definition(client: Client, verb: str, text: str) -> Definition:
    """Return the definition on which a verb acts. Raises Failure, Forbidden."""
    if definition := find_definition(client, verb, text):
        return definition
    raise missing(client, verb, text)


def check_first_name(client: Client, verb: str, names: Sequence[str]) -> None:
    """Raise Failure if a command was written like `delete secret a`."""
    if len(names) < 2 or find_definition(client, verb, names[0]):
        return
    if remedy := _group_remedy(verb, names):
        cause = f"there is no definition {names[0]}"
        raise UnknownName(names[0], cause, remedy=remedy, exit_code=USAGE)


def in_group(client: Client, verb: str, group: str, name: str) -> tuple[str, Definition]:
    """Return the kind that a group's command prefers, and its definition. Raises as above."""
    kinds = GROUP_KINDS[group]
    found = _named(client, verb, name)
    for kind in kinds:
        for definition in found:
            if kind in definition.parts:
                return kind, definition
    if found:
        remedy = f"Use `jobctl {verb} {name}`."
        raise Failure(f"there is no {group} {name}", remedy=remedy, exit_code=NOT_FOUND)
    raise missing(client, verb, name if len(kinds) > 1 else f"{group}/{name}")


def parts_to_start(client: Client, text: str, group: str = "") -> Sequence[Part]:
    """Return the part that starts a definition, or each kind if the token may only run it."""
    given, name = split_kind(text)
    kinds: Sequence[str] = (given,) if given else GROUP_KINDS.get(group, _START_KINDS)
    try:
        if group:
            kind, _ = in_group(client, "start", group, text)
        else:
            parts = one_definition(client, "start", text).parts
            kind = next(kind for kind in _START_KINDS if kind in parts)
        return [(kind, client.find(endpoint_named(f"get_{kind}")(name)))]
    except Forbidden:
        return [(kind, None) for kind in kinds]


def ambiguous(definitions: Sequence[Definition]) -> Failure:
    """Return the error for a name that several definitions share."""
    return Failure(
        f"{len(definitions)} definitions are named {definitions[0].name}; nothing was changed",
        remedy=f"Write {' or '.join(definition.id for definition in definitions)}.",
        exit_code=USAGE,
    )


def missing(client: Client, verb: str, text: str) -> Failure:
    """Return the error for an argument that is no definition, with the command that fits it."""
    kind, name = split_kind(text)
    cause = f"there is no {kind or 'saved job, schedule or pipeline'} {name}"
    # The jobs of a hook have its name, but you are more likely to mean the hook.
    if remedy := _remedy_for_hook_or_app(client, verb, name):
        return Failure(cause, remedy=remedy, exit_code=NOT_FOUND)
    if not kind and (work := _kind_of_work(client, text)):
        return _error_for_work(client, verb, work, text)
    if verb == "start" and (remedy := _spec_file_remedy(name)):
        return Failure(cause, remedy=remedy, exit_code=NOT_FOUND)
    advice = _HOW_TO_SAVE
    if of_group := _group_remedy(verb, name.split("/", 1)):
        # A bare word like `backup` is a group, but also a usual name for a job.
        advice = of_group if "/" in name else f"{advice} {of_group}"
    similar = _similar(client, name)
    remedy = "" if similar and not of_group else f"`jobctl definitions` lists them. {advice}"
    return UnknownName(text, cause + similar, remedy=remedy)


def _spec_file_remedy(name: str) -> str:
    """Return the remedy for a spec file in the place of a definition to start, or ""."""
    from jobd.cli.guesses.rules import is_spec_file  # only an error needs it

    if not is_spec_file(name):
        return ""
    return f"Save the file with `jobctl apply -f {shlex.quote(name)}`, and then start it by name."


def _error_for_work(client: Client, verb: str, kind: str, text: str) -> Failure:
    reference = text.removeprefix(f"{kind}/")
    remedy = _INSTEAD[kind].get(verb, "").format(shlex.quote(reference))
    if client.run(definitions_named(reference)):
        remedy += f" For the definition of that name, use `jobctl {verb} {reference}`."
    cause = f"{text} is a {kind}, not a saved job, a schedule or a pipeline"
    return Failure(cause, remedy=remedy.lstrip(), exit_code=NOT_FOUND)


def _kind_of_work(client: Client, text: str) -> str:
    """Return `job` or `run` if the text refers to such work, or else ""."""
    first, slash, _ = text.partition("/")
    if not first:
        return ""
    if slash and first in _INSTEAD:
        return first
    with suppress(JobdError):
        if slash:  # the path of a step
            return "job" if peek(client, "pipeline", first) else ""
        if client.call(Ops.list_jobs(name=text, limit=1))["items"]:
            return "job"
        return next((kind for kind in _INSTEAD if client.run(id_with_part(kind, text))), "")
    return ""


def _similar(client: Client, name: str) -> str:
    with suppress(JobdError):
        items = client.call(Ops.list_definitions(limit=limits.LIST_ITEMS))["items"]
        return did_you_mean(name, [item["name"] for item in items if item["name"] != name])
    return ""


def _remedy_for_hook_or_app(client: Client, verb: str, name: str) -> str:
    for kind in ("hook", "app"):
        if name and peek(client, kind, name):
            return _group_remedy(verb, [kind, name])
    return ""


def _group_remedy(verb: str, words: Sequence[str]) -> str:
    from jobd.cli.guesses.hints import group_remedy  # only an error needs it

    return group_remedy(words[0], verb, words[1:])
