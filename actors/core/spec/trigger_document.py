"""Parse a standalone trigger (`PUT /triggers/NAME`), such as a webhook that emits events.

The trigger of a job or a pipeline is written in the `trigger` key of that job's or pipeline's spec.
"""

from __future__ import annotations

import re
from itertools import chain
from typing import Any, Final, NamedTuple

from msgspec.structs import replace

from actors.core.spec.document import read_document
from actors.core.spec.event_warnings import trigger_warnings
from actors.core.spec.form import AS_WRITTEN, COMMON
from actors.core.spec.ignored_codes import ignored_codes, refuse_certain, unknown_codes
from actors.core.spec.job import parse_job
from actors.core.spec.kinds import NAME, Field, record, text
from actors.core.spec.problems import TooManyProblemsError, placed_warnings, shown
from actors.core.spec.sources import BESIDE_EVENT, EVENT, WEBHOOK, take_beside_event
from actors.core.webhook.holes import wrong_hole
from actors.errors import InvalidSpec, Problem, TooLarge
from actors.limits import HOOK_BYTES
from actors.model.spec import JobSpec, Trigger
from actors.model.spec_kind import in_long_form
from actors.model.spec_warning import SpecWarning
from actors.model.target import Target
from actors.model.trigger import EventSource, ServeSource, StreamSource, WebhookSource

_EMITS: Final = text(r"(?!jobd:)[!-~]{1,128}", "a custom event type, which can't begin with jobd:")
_ROOTS: Final = ("headers.", "body.", "query.")
_HEADER: Final = re.compile(r"\$\{headers\.[^}]*")  # a request's have lower case here
_HOLES: Final = "${headers.NAME}, ${body.PATH} and ${query.NAME}"
_FIELDS: Final = {
    "name": Field(
        "name", NAME, "the trigger's name, which must match the name in the request path"
    ),
    "event": Field(
        "events", EVENT, "the events to match: a glob, a list of globs, or {type, filter}"
    ),
    **BESIDE_EVENT,
    "webhook": Field("webhook", WEBHOOK, "the requests to accept: {path, auth, wait, filter}"),
    "emit": Field(
        "emits",
        _EMITS,
        "the type of the event to emit; `${headers.x}`, `${body.x}` and `${query.x}` are filled in",
    ),
    "pipeline": Field("pipeline", NAME, "the name of the pipeline to start"),
    "ignore": COMMON["ignore"],
}


class TriggerSpec(NamedTuple):
    """A trigger as it was asked for; `template` is the spec of the job that it starts."""

    events: EventSource | None
    webhook: WebhookSource | None
    target: Target | None
    emits: str
    template: JobSpec | None
    written: dict[str, Any]
    stream: StreamSource | None = None
    serve: ServeSource | None = None
    warnings: tuple[SpecWarning, ...] = ()
    implied: tuple[str, ...] = ()  # as in `Trigger`

    @property
    def ignore(self) -> list[str]:
        """The codes of the warnings that the trigger or its job ignores."""
        return list(self.template.ignore) if self.template else ignored_codes(self.written)

    @classmethod
    def of_job(cls, spec: JobSpec) -> TriggerSpec:
        """Return the trigger that a job's spec defines."""
        own, template = spec.trigger, replace(spec, trigger=Trigger())
        target = Target("job", spec.name)
        sources = own.stream, own.serve
        return cls(own.events, own.webhook, target, "", template, {}, *sources, (), own.implied)


def trigger_schema() -> dict[str, Any]:
    """Return the JSON Schema of a trigger."""
    return {
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "title": "JobD trigger",
        **record(_FIELDS, dict).schema,
    }


def parse_trigger_or_job(source: bytes, name: str, now_ms: int) -> TriggerSpec:
    """Read a standalone trigger, or a job spec that defines one. Raises InvalidSpec, TooLarge."""
    value = in_long_form(read_document(source, "", AS_WRITTEN).value)
    if type(value) is not dict or "type" not in value:
        return parse_trigger(source, name=name)
    warnings: list[SpecWarning] = []
    spec = parse_job(source, now_ms=now_ms, warnings=warnings)
    if spec.name != name:
        raise InvalidSpec([Problem("$.name", 0, 0, f"the name must match the trigger's, {name}")])
    if not spec.trigger.defines or spec.trigger.recurrence is not None:
        text = "expected manual, event, webhook, stream or serve; for others, use `jobctl apply`"
        raise InvalidSpec([Problem("$.trigger", 0, 0, text)])
    return TriggerSpec.of_job(spec)._replace(warnings=tuple(warnings))


def parse_trigger(source: bytes, *, name: str = "") -> TriggerSpec:
    """Read a trigger from YAML or JSON text; `name` is what it must be called, if given.

    Raises InvalidSpec with all problems, each with line and column, and TooLarge.
    """
    document = read_document(source, "", AS_WRITTEN)
    if len(source) > HOOK_BYTES:
        raise TooLarge(
            f"a trigger can be at most {HOOK_BYTES} bytes (HOOK_BYTES)",
            remedy="Shorten its filter.",
        )
    problems, place, value = document.reading.problems, document.reading.place, document.value
    found: dict[str, Any] | None = None
    try:
        if type(value) is not dict:
            problems.add((), f"expected a mapping with webhook and emit, got {shown(value)}")
        else:
            found = record(_FIELDS, dict).read(value, (), problems)
            take_beside_event(found or {}, value, (), problems)
            if not name and value.get("name") is None:
                problems.add(("name",), "name is missing")
            if name and value.get("name", name) != name:
                problems.add(("name",), f"the name must match the name in the request, {name}")
            for first, second in (("event", "webhook"), ("emit", "pipeline")):
                given = [key for key in (first, second) if value.get(key) is not None]
                if len(given) != 1:
                    problems.add((given[-1] if given else first,), f"give {first} or {second}")
            if wrong := wrong_hole((found or {}).get("emits", ""), _ROOTS):
                problems.add(("emit",), f"{shown(wrong)} is not one of {_HOLES}")
            if value.get("emit") is not None and value.get("event") is not None:
                problems.add(
                    ("emit",), "emit can't be combined with event, because that could loop forever"
                )
    except TooManyProblemsError:
        found = None
    problems.raise_if_any(place, "trigger")
    assert found is not None, "without a problem there is a trigger"
    pipeline = found.get("pipeline")
    mistakes = chain(trigger_warnings(value), unknown_codes(value))
    warnings = placed_warnings(mistakes, place, ignored_codes(value))
    refuse_certain(warnings)
    return TriggerSpec(
        found.get("events"),
        found.get("webhook"),
        Target("pipeline", pipeline) if pipeline else None,
        _HEADER.sub(lambda hole: hole.group().lower(), found.get("emits", "")),
        None,
        value,
        warnings=tuple(warnings),
    )
