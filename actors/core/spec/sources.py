"""Parse the `event` and `webhook` keys of a trigger, and their data filters."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any, Final

from actors.core.spec.kinds import (
    BOOLEAN,
    NAME,
    Field,
    Kind,
    choice,
    either,
    integer,
    list_of,
    map_of,
    number,
    record,
    text,
)
from actors.core.spec.problems import Path, Problems
from actors.core.spec.quantity import DURATION_PATTERN, duration_ms
from actors.core.webhook.inbound import SCHEMES
from actors.limits import EVENT_FILTERS, WEBHOOK_WAIT_MS
from actors.model.event import Where
from actors.model.trigger import EventSource, WebhookSource

_GLOB: Final = text("[!-~]{1,128}", "an event's type, or a glob such as order:*")
_PATH: Final = text(r"(\$\.)?[^.]+(\.[^.]+)*", "a path such as order.country", most=256)
_WHOLE: Final = integer(-(2**53), 2**53)
_SCALARS: Final[Mapping[type, Kind]] = {
    str: text(most=512),
    bool: BOOLEAN,
    int: _WHOLE,
    float: number(-1e300, 1e300),
}
_SCALAR: Final = either("text, a number or a boolean", _SCALARS)
_WANTED: Final = either(
    "a value, or a list of allowed values",
    {**_SCALARS, list: list_of(_SCALAR, least=1, most=EVENT_FILTERS)},
)


def where_of(wanted: Mapping[str, Any]) -> Where:
    """Return a filter's stored form."""
    return tuple(wanted.items())


def _filter() -> Kind:
    kind = map_of(_PATH, _WANTED)

    def read(value: Any, path: Path, problems: Problems) -> Where | None:
        found = kind.read(value, path, problems)
        if found is not None and len(found) > EVENT_FILTERS:
            problems.add(path, f"more than {EVENT_FILTERS} paths (EVENT_FILTERS)")
            return None
        return None if found is None else where_of(found)

    schema = {"title": "paths to values", **kind.schema, "maxProperties": EVENT_FILTERS}
    return Kind(schema, read)


FILTER: Final = _filter()
_TYPES: Final = list_of(_GLOB, least=1, most=EVENT_FILTERS)


def _one_glob(value: Any, path: Path, problems: Problems) -> tuple[str, ...] | None:
    glob = _GLOB.read(value, path, problems)
    return None if glob is None else (glob,)


_TYPE: Final = either(
    "a glob or a list of globs", {str: Kind(_GLOB.schema, _one_glob), list: _TYPES}
)
_EVENT_FIELDS: Final = {
    "type": Field("types", _TYPE, "event types: a glob, or a list of globs"),
    "filter": Field("where", FILTER, "values that the event's data must contain, by path", "{}"),
}


def _event() -> Kind:
    fields = record(_EVENT_FIELDS, EventSource, ("type",))

    def short(value: Any, path: Path, problems: Problems) -> EventSource | None:
        types = _TYPE.read(value, path, problems)
        return None if types is None else EventSource(types)

    return either(
        "a glob, a list of globs, or {type, filter}",
        {
            str: Kind(_GLOB.schema, short),
            list: Kind(_TYPES.schema, short),
            dict: fields,
        },
    )


EVENT: Final = _event()
BESIDE_EVENT: Final = {
    "filter": Field(
        "where", FILTER, "with `event`, values that the event's data must contain, by path"
    ),
    "inherit_date": Field(
        "inherit_date",
        BOOLEAN,
        "with `event`, use the date of the job or run that the event comes from",
        "false",
    ),
}


def take_beside_event(
    found: dict[str, Any], given: dict[str, Any], path: Path, problems: Problems
) -> None:
    """Give the keys that stand beside an `event` to it. Its own filter comes first."""
    where, events = found.pop("where", ()), found.get("events")
    inherit_date = found.pop("inherit_date", False)
    if events is not None:
        found["events"] = EventSource(events.types, (*events.where, *where), inherit_date)
    elif inherit_date and given.get("event") is None:
        problems.add((*path, "inherit_date"), "inherit_date can only be used with event")
    elif where and given.get("event") is None:
        problems.add(
            (*path, "filter"),
            "this filter can only be used with event; put a webhook's filter inside webhook",
        )


def bounded_duration(most_ms: int) -> Kind:
    """A duration as text, at most `most_ms`."""

    def read(value: Any, path: Path, problems: Problems) -> int | None:
        result = duration_ms(value) if type(value) is str else None
        if result is None:
            problems.add(path, f"expected a duration such as 10s, got {json.dumps(value)[:60]}")
        elif not 1 <= result <= most_ms:
            problems.add(path, f"expected from 1 ms to {most_ms} ms, got {result} ms")
            result = None
        return result

    return Kind({"title": "duration", "type": "string", "pattern": DURATION_PATTERN}, read)


def _one_name(value: Any, path: Path, problems: Problems) -> tuple[str, ...] | None:
    name = NAME.read(value, path, problems)
    return None if name is None else (name,)


SECRETS: Final = either(
    "the name of a secret, or a list of two",
    {str: Kind(NAME.schema, _one_name), list: list_of(NAME, least=1, most=2)},
)
_AUTH_FIELDS: Final = {
    "scheme": Field("scheme", choice(*SCHEMES), "how senders authenticate their requests"),
    "secret": Field("secrets", SECRETS, "the name of the secret, or two names while you rotate it"),
}


def _auth() -> Kind:
    kind = record(_AUTH_FIELDS, dict, ("scheme",))
    return kind._replace(schema={"title": "{scheme, secret}", **kind.schema})


_OF_REQUEST: Final = ("body", "headers", "query")
_WEBHOOK_FIELDS: Final = {
    "path": Field("path", NAME, "the last part of POST /api/v1/webhooks/PATH"),
    "auth": Field("auth", _auth(), "the scheme and secret with which senders authenticate"),
    "wait": Field(
        "wait_ms",
        bounded_duration(WEBHOOK_WAIT_MS),
        "delay the response until the job or run finishes, for at most this long",
    ),
    "filter": Field(
        "where", FILTER, "values that {headers, body, query} must contain, by path", "{}"
    ),
}


def _request_filter(where: Where, path: Path, problems: Problems) -> Where:
    """Return a filter of requests with the names of headers as requests have them here."""
    found = []
    for key, wanted in where:
        plain = key.removeprefix("$.")
        root, _, rest = plain.partition(".")
        if root not in _OF_REQUEST:
            named = " or ".join(f"{word}.{plain}" for word in _OF_REQUEST)
            problems.add(
                (*path, key), f"the path must start with headers, body or query; use {named}"
            )
        found.append((f"headers.{rest.lower()}" if root == "headers" and rest else plain, wanted))
    return tuple(found)


def _webhook() -> Kind:
    fields = record(_WEBHOOK_FIELDS, dict, ("path", "auth"))

    def read(value: Any, path: Path, problems: Problems) -> WebhookSource | None:
        found = fields.read(value, path, problems)
        if found is None:
            return None
        found["where"] = _request_filter(found.get("where", ()), (*path, "filter"), problems)
        auth = found.pop("auth")
        scheme, secrets = auth["scheme"], auth.get("secrets", ())
        if scheme == "none" and secrets:
            problems.add((*path, "auth", "secret"), "the scheme none takes no secret")
        elif scheme != "none" and not secrets:
            problems.add(
                (*path, "auth", "secret"), f"secret is missing; the scheme {scheme} needs one"
            )
        elif None not in secrets:
            return WebhookSource(scheme=scheme, secrets=secrets, **found)
        return None

    return Kind(fields.schema, read)


WEBHOOK: Final = _webhook()
