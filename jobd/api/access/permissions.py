"""Validate the scopes or grants that a request gives to a new token, and warn about grants."""

from __future__ import annotations

from typing import Annotated, Final, Literal

from msgspec import Meta

from actors import limits
from actors.core.dag import narrow
from actors.core.dag.risky_templates import risky_templates
from actors.core.records.names import unknown
from actors.core.server.status import find_server
from actors.core.store.view import View
from actors.core.trigger.by_hand import saved_job
from actors.errors import InvalidInput
from actors.model.token import GRANT_RE, granted

Scopes = list[Literal["read", "run", "write", "admin"]]
Grants = list[Annotated[str, Meta(extra_json_schema={"pattern": f"^{GRANT_RE.pattern}$"})]]

_SHOWN_CHARS: Final = 80


def permissions_of(scopes: Scopes, only: Grants) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """Return a new token's scopes and grants, sorted and without repeats. Raises InvalidInput."""
    if bool(scopes) == bool(only):
        raise InvalidInput(
            "a token needs either `scopes` or `only`, and can't have both",
            remedy="Give it scopes such as read, or grants such as pipeline/embed.",
        )
    grants = tuple(sorted(set(only)))
    if len(grants) > limits.TOKEN_GRANTS:
        raise InvalidInput(
            f"a token can have at most {limits.TOKEN_GRANTS} grants (TOKEN_GRANTS)",
            remedy="Split the grants between several tokens.",
        )
    for grant in grants:
        if not GRANT_RE.fullmatch(grant):
            raise InvalidInput(
                f"{grant[:_SHOWN_CHARS]!r} is not a valid grant",
                remedy="Use app/NAME, job/NAME, pipeline/NAME or trigger/NAME, with an exact name.",
            )
    return tuple(sorted(set(scopes))), grants


def grant_warnings(view: View, grants: tuple[str, ...]) -> list[str]:
    """Return warnings about granted names that don't exist, and about risky templates."""
    pipelines = granted(grants, "pipeline")
    missing = [unknown(view, "pipeline", name) for name in pipelines]
    missing += [unknown(view, "app", name) for name in granted(grants, "app")]
    missing += [
        unknown(view, "trigger", name) or _not_a_server(view, name)
        for name in granted(grants, "trigger")
    ]
    missing += [
        f"there is no saved job {name}; its grant starts only a job with `trigger: manual`"
        for name in granted(grants, "job")
        if saved_job(view, name) is None
    ]
    specs = filter(None, narrow.reached_from(view, pipelines).values())
    risks = [warning for spec in specs for _, warning in risky_templates(spec)]
    return [*filter(None, missing), *risks]


def _not_a_server(view: View, name: str) -> str:
    if find_server(view, name) is not None:
        return ""
    if saved_job(view, name) is not None:
        return f"{name} is a saved job, so trigger/{name} allows nothing; grant job/{name} instead"
    return f"the trigger {name} is not a server, so its grant allows nothing"
