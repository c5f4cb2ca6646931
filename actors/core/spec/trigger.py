"""Parse the `trigger` key of a spec: `manual`, a time, a schedule, or a source that starts jobs."""

from __future__ import annotations

from typing import Any, Final

from actors.core.spec.kinds import MOMENT, Field, Kind, choice, durations, either, record
from actors.core.spec.problems import Path, Problems
from actors.core.spec.schedule import SCHEDULE, recurrence_of
from actors.core.spec.serve import SERVE
from actors.core.spec.sources import BESIDE_EVENT, EVENT, WEBHOOK, take_beside_event
from actors.core.spec.stream import STREAM
from actors.model.spec import Trigger

_DELAY: Final = durations(
    "delay", "delay_ms", "start this long after the submission", least_ms=0, default=""
)
_ONCE: Final = {
    "at": Field("at_ms", MOMENT, "start at this time (RFC 3339, with a time zone)"),
    **_DELAY,
    "scheduled": Field("at_ms", MOMENT, "another name for `at`"),
    "delayed": _DELAY["delay"]._replace(doc="another name for `delay`"),
}
_SOURCES: Final = {
    "event": Field(
        "events",
        EVENT,
        "start a job for each matching event: a glob, a list of globs, or {type, filter}",
    ),
    **BESIDE_EVENT,
    "webhook": Field(
        "webhook", WEBHOOK, "start a job for each incoming request: {path, auth, wait, filter}"
    ),
    "stream": Field("stream", STREAM, "start a job for each batch of a topic's records"),
    "serve": Field("serve", SERVE, "start the job for the first request, and stop it when idle"),
}
_KINDS: Final = ("event", "webhook", "stream", "serve")
_WORD: Final = choice("manual")
TRIGGER_HINTS: Final = {"schedule": 'unknown key "schedule"; write `trigger: {cron: "0 2 * * *"}`'}
_MAPPING: Final = record({**_ONCE, **SCHEDULE, **_SOURCES}, dict, elsewhere=TRIGGER_HINTS)


def _read(value: Any, path: Path, problems: Problems) -> Trigger | None:
    found: dict[str, Any] | None = _MAPPING.read(value, path, problems)
    if found is None:
        return None
    take_beside_event(found, value, path, problems)
    once = {target: found.pop(target) for target in ("at_ms", "delay_ms") if target in found}
    targets = [_SOURCES[key].target for key in _KINDS]
    sources = {target: found.pop(target) for target in targets if target in found}
    given = [key for key in _KINDS if value.get(key) is not None]
    recurring = [key for key in value if key in SCHEDULE and value[key] is not None]
    others = [key for key in value if key not in (*given[:1], *BESIDE_EVENT)]
    if given and others:
        problems.add(
            (*path, others[0]),
            f"{given[0]} can't be combined with other keys; a job has only one trigger",
        )
    if len(once) > 1:
        problems.add(path, "at and delay can't be combined")
    if not recurring or given:
        return Trigger(**once, **sources)
    for key in _ONCE:
        if value.get(key) is not None:
            problems.add(
                (*path, key),
                f"{key} creates a single job and {recurring[0]} creates a schedule; use only one "
                "of them",
            )
    recurrence = recurrence_of(found, value, path, problems)
    return Trigger(recurrence=recurrence) if recurrence is not None else None


def _read_word(value: Any, path: Path, problems: Problems) -> Trigger | None:
    return Trigger(manual=True) if _WORD.read(value, path, problems) else None


TRIGGER: Final = either(
    "manual or a mapping", {str: Kind(_WORD.schema, _read_word), dict: Kind(_MAPPING.schema, _read)}
)
