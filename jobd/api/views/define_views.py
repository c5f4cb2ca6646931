"""The response to a request that stores a definition of any kind."""

from __future__ import annotations

from typing import Any, Literal

import msgspec

from actors.model.unpinned import RunsOn
from jobd.api.base.problem import Place

DefineResult = Literal["created", "updated", "unchanged"]


class AppliedFrom(msgspec.Struct, frozen=True):
    """The set and the file from which `jobctl apply` has stored a definition."""

    set: str
    file: str


class DefinitionPut(msgspec.Struct, frozen=True, kw_only=True):
    """The effect of storing a definition. A change of comments or layout counts as `unchanged`.

    `before` and `after` are normalized specs, and `before` needs the scope read. `before`,
    `was_paused` and `applied_from` describe the name before the request, even if it had a
    definition of another kind. In a plan, `revision` is 0.
    """

    id: str
    result: DefineResult
    replaced: list[str]
    paused: bool
    was_paused: bool
    before: dict[str, Any] | None
    after: dict[str, Any]
    applied_from: AppliedFrom | None
    revision: int = 0
    warnings: list[Place] = []
    runs_on: RunsOn | None = None
