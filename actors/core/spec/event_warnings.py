"""Find event types, filters and templates that no event can satisfy.

The functions read specs that are already known to be valid. Custom events can have any data, so
fields are checked only for types that begin with `jobd:`.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from fnmatch import fnmatchcase
from typing import Any, Final, get_args

from actors.core.spec.event_types import EVENT_FIELDS, FAILURE_REASONS, START_NOTHING
from actors.core.spec.problems import Path, shown
from actors.core.text.spelling import alternatives, suggestion
from actors.model.cause import Cause, CauseKind
from actors.model.ids import is_id
from actors.model.notice import Notice, Refusal
from actors.model.run import RUN_SUCCEEDED

_SYNONYMS: Final = {
    **dict.fromkeys(("succeeded", "success", "finished", "done", "ok"), "completed"),
    **dict.fromkeys(("error", "timeout"), "failed"),
    **dict.fromkeys(("down", "offline"), "lost"),
    **dict.fromkeys(("run", "workflow"), "pipeline"),
}
_RUN_STATES: Final = {
    "jobd:pipeline:triggered": {"pending"},
    "jobd:pipeline:started": {"running"},
    "jobd:pipeline:completed": set(RUN_SUCCEEDED),
    "jobd:pipeline:failed": {"failed"},
    "jobd:pipeline:cancelled": {"cancelled"},
}
_NAMES: Final = ("name", "step", "pipeline", "schedule", "topic")
_IDS: Final = ("job", "run", "node", "child")
_NUMBERS: Final = ("exit_code", "attempt", "task", "index", "count", "partition")
_PATTERN: Final = re.compile(r"\*|^\^|^![\w=]|\w\|\w|\[\w-\w\]|^[\w-]+\?+$")
# Real values have such signs too, as in `*.example.com`, `^1.2` or `auth0|42`, but not this form.
_CERTAIN_PATTERN: Final = re.compile(r"\w[\w./-]*\*[\w./*-]*")
_DATA_TEMPLATE: Final = re.compile(r"\$\{event\.data\.([\w.-]+)\}")


def trigger_warnings(trigger: Any, path: Path = ()) -> Iterator[tuple[Path, Notice]]:
    """Yield the warnings for the `event`, `filter` and `webhook` of the trigger at a path."""
    if not isinstance(trigger, dict):
        return
    if trigger.get("event") is not None:
        yield from event_warnings(trigger, "event", path)
    elif trigger.get("webhook") is not None:
        yield from _filter_warnings(trigger["webhook"], (*path, "webhook"), ())


def event_warnings(
    spec: dict[str, Any], key: str, path: Path = ()
) -> Iterator[tuple[Path, Notice]]:
    """Yield the warnings for the events under a key, and for the filter and body beside it."""
    events, here = spec[key], (*path, key)
    long_form = events if isinstance(events, dict) else {}
    if long_form:
        events, here = events["type"], (*here, "type")
    globs, webhook = _listed(events), spec.get("webhook") or {}
    for i, glob in enumerate(globs):
        if problem := _type_problem(glob, starts_work=not webhook):
            yield (here if glob is events else (*here, i)), problem
    own = list(filter(_own_types, globs))
    yield from _filter_warnings(long_form, (*path, key), globs)
    yield from _filter_warnings(spec, path, globs)
    for found in _DATA_TEMPLATE.finditer(str(webhook.get("body"))) if own == globs else ():
        problems = [_field_problem(glob, found[1]) for glob in own]
        if all(problems) and (first := problems[0]):
            text = f"a template is always empty: {first.text}"
            yield (*path, "webhook", "body"), first._replace(text=text)


def _listed(value: Any) -> list[Any]:
    return list(value) if isinstance(value, list | tuple) else [value]


def _own_types(glob: str) -> list[str]:
    """Return the types that a glob matches, or nothing if it can also match custom events."""
    return [each for each in EVENT_FIELDS if glob.startswith("jobd:") and fnmatchcase(each, glob)]


def _type_problem(glob: str, *, starts_work: bool) -> Notice | None:
    if types := _own_types(glob):
        if starts_work and all(each.startswith(START_NOTHING) for each in types):
            text = f"{glob} never starts a job or a run"
            return Refusal("impossible_event", text, "only a hook with webhook receives it")
        return None
    words = re.split("[:./]", glob.lower())
    if words[0] != "jobd" and ":".join(["jobd", *words]) not in EVENT_FIELDS:
        return None
    meant = ":".join([_SYNONYMS.get(word, word) for word in words]).removeprefix("jobd:")
    known = [*EVENT_FIELDS, *(f"{each.rpartition(':')[0]}:*" for each in EVENT_FIELDS)]
    remedy = suggestion(f"jobd:{meant}", known) or "use a type from the reference of events"
    kind = Refusal if glob.startswith("jobd:") else Notice  # a custom event may have any other type
    return kind("impossible_event", f"JobD emits no event that matches {shown(glob)}", remedy)


def _filter_warnings(
    holder: dict[str, Any], path: Path, globs: Sequence[str]
) -> Iterator[tuple[Path, Notice]]:
    for key, wanted in (holder.get("filter") or {}).items():
        found = filter(None, _filter_problems(key.removeprefix("$."), _listed(wanted), globs))
        if problem := max(found, key=lambda each: isinstance(each, Refusal), default=None):
            yield (*path, "filter", key), problem


def _filter_problems(
    field: str, values: list[Any], globs: Sequence[str]
) -> Iterator[Notice | None]:
    own = list(filter(_own_types, globs))
    for glob in own:
        yield _field_problem(glob, field)
    types = {each for glob in own for each in _own_types(glob)}
    may_be_custom = not own or len(own) < len(globs)
    for value in values:
        if isinstance(value, str) and _PATTERN.search(value):
            text = f"{shown(value)} is compared exactly, not as a pattern"
            is_name = field in _NAMES and not may_be_custom
            kind = Refusal if is_name or _CERTAIN_PATTERN.fullmatch(value) else Notice
            yield kind("pattern_in_filter", text, "list the values instead")
        elif types and (problem := _value_problem(field, value, types)):
            yield Notice(*problem) if may_be_custom else problem


def _field_problem(glob: str, path: str) -> Notice | None:
    fields = {field for each in _own_types(glob) for field in EVENT_FIELDS[each]}
    first, *rest = path.split(".")
    if first == "cause" and first in fields and rest:
        first, fields = f"cause.{rest[0]}", {f"cause.{each}" for each in Cause.__struct_fields__}
    elif first in (*_NAMES, *_IDS, *_NUMBERS):  # these have no fields of their own
        first = path
    if first in fields:
        return None
    meant = path.removeprefix("event.").removeprefix("data.")
    if meant.endswith("name"):
        meant = next((name for name in _NAMES if name in fields), meant)
    text = f"{glob} has no field {shown(path)}"
    return Refusal("unknown_event_field", text, alternatives(meant, fields))


def _misspelled_reason(value: str) -> str:
    """Return a suggestion for events whose reasons are open-ended, if the value looks mistyped."""
    known = frozenset().union(*FAILURE_REASONS.values())
    is_plausible = any(each in value or value in each for each in known)
    return "" if is_plausible else suggestion(value, known, least=0.85)


def _value_problem(field: str, value: Any, types: set[str]) -> Notice | None:
    if field in _NUMBERS and type(value) not in (int, float):
        return _never(f"{field} is a number, so it never equals {shown(value)}", "give a number")
    if field in _NAMES and type(value) is not str:
        return _never(f"{field} is text, so it never equals {shown(value)}", "quote the value")
    if field in _IDS and not is_id(str(value)):
        text = f"{field} is an id, not a name, so it never equals {shown(value)}"
        return _never(text, "give an id, or filter by a field that holds a name")
    choices = set(get_args(CauseKind) if field == "cause.kind" else ())
    if field == "state" and types <= _RUN_STATES.keys():
        choices = {state for each in types for state in _RUN_STATES[each]}
    if field == "reason" and types <= FAILURE_REASONS.keys():
        choices = {reason for each in types for reason in FAILURE_REASONS[each]}
    elif field == "reason" and (slip := _misspelled_reason(str(value))):
        return Notice("impossible_filter", f"JobD never gives the reason {shown(value)}", slip)
    if choices and value not in choices:
        text = f"{field} is never {shown(value)} in these events"
        return _never(text, alternatives(str(value), choices))
    return None


def _never(text: str, remedy: str) -> Notice:
    return Refusal("impossible_filter", text, remedy)
