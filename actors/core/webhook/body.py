"""Format an event as the body of a webhook: as a CloudEvent, for Slack, or with a template.

A template is any JSON value. Placeholders in its strings, such as `${event.data.total}`, are
replaced with the event's data in one pass and are never evaluated. A string that consists of a
single placeholder becomes the value itself, whatever its type. A missing value becomes null, or
nothing within a longer string.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from itertools import islice
from typing import Any, Final

import msgspec

from actors.core.webhook.holes import fill, holes, wrong_hole
from actors.limits import HOOK_HOLES
from actors.model.event import Event, shown_event
from actors.model.hook import Sending

_FIELDS: Final = ("id", "type", "time", "subject", "data", "trace")
_ROOTS: Final = tuple(f"event.{field}." for field in _FIELDS)
_CONTROL: Final = re.compile(r"[\x00-\x1f\x7f-\x9f\u2028\u2029]+")
_CALL: Final = re.compile(r"(?<!\w)@(?=(?:all|channel|everyone|here)\b)", re.IGNORECASE)
_SLACK_CHARS: Final = 3_000
_ENCODER: Final = msgspec.json.Encoder()
_TEXT_ENCODER: Final = json.JSONEncoder(ensure_ascii=False)


class Written(msgspec.Struct, frozen=True):
    """A body and its type."""

    content_type: str
    body: bytes


def write_body(sending: Sending, event: Event, *, source: str, is_cut: bool) -> Written:
    """Return what is sent for an event. `source` names the cluster that it happened in."""
    match sending.format:
        case "slack":
            return Written("application/json", _ENCODER.encode({"text": _slack_text(event)}))
        case "template" if isinstance(sending.body, str) and _is_text(sending):
            filled = fill_event(sending.body, event)
            text = filled if isinstance(filled, str) else _TEXT_ENCODER.encode(filled)
            return Written("text/plain", text.encode(errors="replace"))
        case "template":
            return Written("application/json", _ENCODER.encode(fill_event(sending.body, event)))
    return Written(
        "application/cloudevents+json; charset=utf-8",
        _ENCODER.encode(_cloud(event, source, is_cut)),
    )


def _is_text(sending: Sending) -> bool:
    return sending.headers.get("Content-Type", "").lower().startswith("text/")


def holes_problem(template: Any) -> str:
    """Return what is wrong with a template's holes, "" when nothing is."""
    number = 0
    for text, is_key in _texts(template):
        found = list(holes(text))
        if found and is_key:
            return f"only values are filled in, not the key {text[:60]}"
        wrong = wrong_hole(text, _ROOTS)
        if wrong:
            return f"expected ${{event.{'|'.join(_FIELDS)}}}, got {wrong[:60]}"
        number += len(found)
    if number > HOOK_HOLES:  # each may be a whole event
        return f"the body has {number} templates; the limit is {HOOK_HOLES} (HOOK_HOLES)"
    return ""


def _texts(template: Any) -> Iterator[tuple[str, bool]]:
    """Yield each text of a template, and whether it is a key."""
    if isinstance(template, str):
        yield template, False
    elif isinstance(template, dict):
        yield from ((key, True) for key in template)
        for item in template.values():
            yield from _texts(item)
    elif isinstance(template, list):
        for item in template:
            yield from _texts(item)


def fill_event(template: Any, event: Event) -> Any:
    """Fill a template."""
    return _fill(template, {"event": shown_event(event) | {"trace": event.trace}})


def _fill(template: Any, told: dict[str, Any]) -> Any:
    if isinstance(template, dict):
        return {key: _fill(value, told) for key, value in template.items()}
    if isinstance(template, list):
        return [_fill(value, told) for value in template]
    return fill(template, told) if isinstance(template, str) else template


def _cloud(event: Event, source: str, is_cut: bool) -> dict[str, Any]:
    """CloudEvents 1.0, structured mode: https://github.com/cloudevents/spec."""
    told = shown_event(event)
    made = {
        "specversion": "1.0",
        "id": told["id"],
        "source": source,
        "type": told["type"],
        "time": told["time"],
        "datacontenttype": "application/json",
        "data": told["data"],
    }
    if event.subject:
        made["subject"] = event.subject
    if event.trace:
        made["traceparent"] = event.trace
    return made | ({"jobddatacut": True} if is_cut else {})


def _slack_text(event: Event) -> str:
    """One line: what happened, to what, and what is said of it."""
    said = {k: v for k, v in event.data.items() if k != "cause" and v not in (None, "")}
    name = said.pop("name", "")
    named = (f"*{_plain(name)}*" if name else "", _plain(event.subject))
    about = " ".join(part for part in named if part)
    rest = ", ".join(f"{_plain(key)}: {_plain(value)}" for key, value in said.items())
    text = f"`{_plain(event.type)}` {about}" + (f" ({rest})" if rest else "")
    return text if len(text) <= _SLACK_CHARS else text[: _SLACK_CHARS - 1] + "…"


def _plain(value: Any) -> str:
    """Text of one line in which Slack, and who takes the same, read no markup and call nobody.

    No more than fits is made of a large value.
    """
    pieces = [value or ""] if isinstance(value, str | None) else _TEXT_ENCODER.iterencode(value)
    text = "".join(islice(pieces, _SLACK_CHARS + 1))
    if len(text) > _SLACK_CHARS:
        text = f"{text[:_SLACK_CHARS]}…"
    text = _CONTROL.sub(" ", text)
    text = text.replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;")
    return _CALL.sub("@\u200b", text)
