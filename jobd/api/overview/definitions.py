"""Handlers that list and show saved jobs, schedules, triggers and pipelines together."""

from __future__ import annotations

import heapq
from collections.abc import Iterator
from itertools import groupby, islice
from typing import Final

from actors.core.store.view import View
from actors.errors import NotFound
from actors.model import keys
from jobd.api.overview.definition_views import (
    Stored,
    definition_detail,
    definition_view,
    stored_under,
    waiting_pipeline,
)
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.cursor import make_cursor, read_cursor
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ListQuery, ReadQuery
from jobd.api.views.definition_views import DefinitionDetail, DefinitionKind, DefinitionPage

ROUTES: Final = Routes()


class DefinitionsQuery(ListQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """With `name`, only the definitions of that name are listed."""

    name: str | None = None


class DefinitionQuery(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """If a pipeline and a job share the name, `kind` chooses. The default is the pipeline."""

    kind: DefinitionKind | None = None


@ROUTES.add(
    "GET",
    "/definitions",
    "read",
    "List saved jobs, schedules, triggers and pipelines",
    returns=DefinitionPage,
)
async def list_definitions(call: Call[DefinitionsQuery, None]) -> Reply:
    """List saved jobs, schedules, triggers and pipelines, sorted by name."""
    query = call.query
    found = list(islice(_after_cursor(call.gateway.view, query), query.limit + 1))
    page = found[: query.limit]
    cursor = make_cursor(page[-1].key, query) if len(found) > len(page) else None
    return Reply(DefinitionPage([definition_view(call.gateway, stored) for stored in page], cursor))


@ROUTES.add("GET", "/definitions/{name}", "read", "Get a definition", returns=DefinitionDetail)
async def get_definition(call: Call[DefinitionQuery, None]) -> Reply:
    """Return a saved job, a schedule, a trigger or a pipeline, with its saved values."""
    name, kind = call.path("name"), call.query.kind
    for stored in stored_under(call.gateway.view, name):
        if kind is None or kind in stored.parts:
            return Reply(definition_detail(call.gateway, stored))
    raise NotFound(
        f"there is no {kind or 'definition'} {name}",
        remedy="`jobctl definitions` lists the definitions.",
    )


def _after_cursor(view: View, query: DefinitionsQuery) -> Iterator[Stored]:
    last_kind, _, last_name = read_cursor(query).partition("/")
    names = _names_from(view, last_name) if query.name is None else [query.name]
    for name in names:
        for stored in stored_under(view, name):
            if query.name is None and waiting_pipeline(view, stored):
                continue  # the list has its pipeline
            if (name, stored.kind) > (last_name, last_kind):
                yield stored


def _names_from(view: View, first: str) -> Iterator[str]:
    """Yield a name, and then each later name that is in use, in order."""
    yield first
    prefixes = keys.pipeline(""), keys.schedule(""), keys.trigger("")
    scans = [view.scan(prefix, prefix + first) for prefix in prefixes]
    names = [(keys.last(key) for key, _ in scan) for scan in scans]
    for name, _ in groupby(heapq.merge(*names)):
        yield name
