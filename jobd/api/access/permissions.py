"""Validate the scopes or grants that a request gives to a new token, and warn about grants."""

from __future__ import annotations

from typing import Annotated, Final, Literal

from msgspec import Meta

from actors import limits
from actors.core.dag import narrow
from actors.core.dag.risky_templates import risky_templates
from actors.core.records.names import missing_reference
from actors.core.server.status import find_server
from actors.core.store.level import has_new_defaults
from actors.core.store.view import View
from actors.core.trigger.by_hand import saved_job
from actors.errors import InvalidInput
from actors.model.notice import Notice
from actors.model.scopes import HOST, apart_from_host, to_store
from actors.model.token import GRANT_RE, granted
from jobd.api.views.notice_views import NoticeView

Scopes = list[Literal["read", "run", "write", "host", "admin"]]
Grants = list[Annotated[str, Meta(extra_json_schema={"pattern": f"^{GRANT_RE.pattern}$"})]]

_SHOWN_CHARS: Final = 80


def permissions_of(
    view: View, scopes: Scopes, only: Grants
) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """Return a new token's scopes and grants as they are stored. Raises InvalidInput.

    While a node is too old to confine work, `run` still includes `host`.
    """
    if bool(scopes) == bool(only):
        raise InvalidInput(
            "a token needs either `scopes` or `only`, and can't have both",
            remedy="Give it scopes such as read, or grants such as pipeline/embed.",
        )
    if HOST in scopes and {"run", "admin"}.isdisjoint(scopes):
        raise InvalidInput("the scope host allows nothing without run", remedy="Add the scope run.")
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
    stored = to_store(scopes)
    return stored if has_new_defaults(view) else apart_from_host(stored), grants


def grant_notices(view: View, grants: tuple[str, ...]) -> list[NoticeView]:
    """Return warnings about the grants that allow nothing, and about risky templates."""
    useless = [_useless(view, *grant.split("/")) for grant in grants]
    specs = filter(None, narrow.reached_from(view, granted(grants, "pipeline")).values())
    risks = [warning for spec in specs for warning in risky_templates(spec)]
    return [
        *(NoticeView(*notice) for notice in useless if notice),
        *(NoticeView(*risk.notice, ignored=risk.is_ignored) for risk in risks),
    ]


def _useless(view: View, kind: str, name: str) -> Notice | None:
    if kind == "job":
        if saved_job(view, name) is not None:
            return None
        remedy = "its grant starts only a job with `trigger: manual`"
        return Notice("missing_reference", f"there is no saved job {name}", remedy)
    if view.get(f"{kind}/{name}") is None:
        return missing_reference(view, kind, name)
    if kind != "trigger" or find_server(view, name) is not None:
        return None
    if saved_job(view, name) is not None:
        text = f"{name} is a saved job, so trigger/{name} allows nothing"
        return Notice("useless_grant", text, f"grant job/{name} instead")
    text = f"the trigger {name} is not a server, so its grant allows nothing"
    return Notice("useless_grant", text, "leave the grant out")
