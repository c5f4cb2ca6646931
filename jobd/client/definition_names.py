"""Find the definitions of a name: saved jobs, schedules, triggers and pipelines."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from actors.errors import Forbidden, NotFound
from actors.model.ids import NAME_RE
from jobd.client.endpoints import Ops, endpoint_named
from jobd.client.flow import Flow

if TYPE_CHECKING:
    from jobd.client.json_views import DefinitionJson, DefinitionPageJson


STARTERS: Final = ("schedule", "trigger")
STORED_KINDS: Final = ("pipeline", *STARTERS)


class Definition(NamedTuple):
    """A definition. `parts` has the API's view of each of its records, by their stored kinds.

    Only a pipeline has several parts, because its own schedule and trigger belong to it.
    """

    kind: str
    name: str
    parts: dict[str, Mapping[str, Any]]

    @property
    def id(self) -> str:
        """The reference that can't mean anything else, such as `schedule/backup`."""
        return f"{self.kind}/{self.name}"

    @property
    def view(self) -> Mapping[str, Any]:
        """The view of the record to which the other parts belong."""
        return self.parts[self.kind]

    @property
    def starters(self) -> dict[str, Mapping[str, Any]]:
        """The parts that can be paused."""
        return {kind: self.parts[kind] for kind in STARTERS if kind in self.parts}

    @property
    def starts(self) -> str:
        """`job` or `pipeline`, or "" for a trigger that only emits events."""
        if self.kind == "pipeline":
            return "pipeline"
        return str(self.view["starts"] or "").partition("/")[0]


def joined_with_trigger(namesakes: list[Definition]) -> list[Definition]:
    """Let a pipeline stand for a standalone trigger that has its name and starts it.

    They are edited and deleted separately, but the name can only mean the pipeline's runs.
    """
    by_kind = {definition.kind: definition for definition in namesakes}
    pipeline, trigger = by_kind.get("pipeline"), by_kind.get("trigger")
    if pipeline is None or trigger is None or trigger.view["starts"] != pipeline.id:
        return namesakes
    del by_kind["trigger"]
    by_kind["pipeline"] = pipeline._replace(parts=pipeline.parts | trigger.parts)
    return list(by_kind.values())


def definitions_named(name: str, *, is_current: bool = False) -> Flow[list[Definition]]:
    """Return the definitions of a name. There are two if a pipeline shares its name with a job.

    With `is_current`, the node catches up first. Raises Forbidden.
    """
    if not NAME_RE.fullmatch(name):
        return []
    consistency = "linearizable" if is_current else None
    try:
        page: DefinitionPageJson = yield Ops.list_definitions(name=name, consistency=consistency)
    except Forbidden:  # a token for a single definition
        return (yield from _from_each_kind(name))
    return [_from_list(item) for item in page["items"]]


def _from_list(item: DefinitionJson) -> Definition:
    parts: dict[str, Mapping[str, Any]] = {kind: part for kind in STARTERS if (part := item[kind])}
    if item["kind"] == "pipeline":
        parts["pipeline"] = item
    return Definition(item["kind"], item["name"], parts)


def _from_each_kind(name: str) -> Flow[list[Definition]]:
    found: dict[str, Definition] = {}
    refusal = None
    for kind in STORED_KINDS:
        try:
            view = yield endpoint_named(f"get_{kind}")(name)
        except NotFound:
            continue
        except Forbidden as error:
            refusal = error
            continue
        if "pipeline" in found and view["spec"] is None:  # the pipeline's spec defines it
            found["pipeline"].parts[kind] = view
        else:
            found[kind] = Definition(kind, name, {kind: view})
    if refusal and not found:
        raise refusal
    return list(found.values())


def visible_definitions(name: str) -> Flow[list[Definition]]:
    """Return the definitions of a name, or none if the token may not read them."""
    try:
        return (yield from definitions_named(name))
    except Forbidden:
        return []
