"""Handlers for /apps: deploy a Python app."""

from __future__ import annotations

from functools import partial
from typing import Any, Final

from actors.core.attention.runs_on import runs_on
from actors.core.job.apps.deployed import code_of, find_app
from actors.core.security.expired_tokens import has_ended
from actors.core.store.view import Entry
from actors.model import keys
from actors.model.app import App, AppCode
from jobd.api.base.stamp import stamp
from jobd.api.gateway.script_signs import with_signs
from jobd.api.jobs.deploys import EXAMPLE, Functions, deployed_contents, deployed_name
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.cursor import page_of
from jobd.api.routing.declaration import Routes
from jobd.api.routing.principal import LOCAL
from jobd.api.routing.query import ChangeQuery, ListQuery, ReadQuery
from jobd.api.routing.submitter import saver_of
from jobd.api.view_builders.deploys import deploy_view, version_view
from jobd.api.view_builders.health import health_view
from jobd.api.views.app_views import AppPage, AppView

_ORPHANED: Final = "its token has ended, so its calls can't use JobD; deploy it again"

ROUTES: Final = Routes()


class AppBody(Functions, frozen=True, forbid_unknown_fields=True):
    """The functions of a new version. `bases` are the parts of job specs that they share.

    Set `checked` if a node has installed and imported this code.
    """

    checked: bool = False


def _view(call: Call[Any, Any], name: str, entry: Entry[App]) -> AppView:
    view, app, now_ms = call.gateway.view, entry.record, call.clock()
    functions = code_of(view, app).functions
    is_orphaned = has_ended(view, app.principal, now_ms) and app.principal != LOCAL.token_id
    return AppView(
        name=name,
        version=app.version,
        revision=entry.revision,
        deployed_at=stamp(app.deployed_ms),
        principal=app.principal,
        checked=app.is_checked,
        functions=sorted(name for name, each in functions.items() if not each.private),
        warning=_ORPHANED if is_orphaned else None,
        health=health_view(view, keys.app(name)),
        versions=[version_view(each, app.undone) for each in app.versions],
        deploy=deploy_view(view, name, call.gateway.rooms()),
        runs_on=runs_on(view, keys.app(name)),
    )


@ROUTES.add("GET", "/apps", "read", "List apps", returns=AppPage)
async def list_apps(call: Call[ListQuery, None]) -> Reply:
    """List the deployed apps."""
    return Reply(AppPage(*page_of(call, keys.APPS, partial(_view, call))))


@ROUTES.add("GET", "/apps/{name}", "read", "Get an app", returns=AppView, etag=True)
async def get_app(call: Call[ReadQuery, None]) -> Reply:
    """Return the current version of an app."""
    name, view = call.path("name"), call.gateway.view
    entry = find_app(view, name)
    return Reply(_view(call, name, entry), etag=entry.revision)


@ROUTES.add(
    "PUT",
    "/apps/{name}",
    "write",
    "Deploy a version of an app",
    example=EXAMPLE,
    returns=AppView,
    errors=("invalid_spec", "not_found", "conflict"),
    etag=True,
    conditional=True,
)
async def put_app(call: Call[ChangeQuery, AppBody]) -> Reply:
    """Make a version of an app current at once, in place of any version that waits for a check.

    Queued calls move to the new version, and act as your token from then on. You also need the
    scope `run`. Supports `If-Match` and `If-None-Match: *`.
    """
    name, code = deployed_name(call), AppCode(call.body.bases, call.body.functions)
    gateway, contents = call.gateway, await deployed_contents(call, code)
    revision = await gateway.apps.put(
        name,
        contents,
        saver=await with_signs(gateway.view, gateway.files, saver_of(call), contents.parts),
        principal=call.principal.token_id,
        is_checked=call.body.checked,
        if_match=call.if_match,
        if_none_match=call.if_none_match,
    )
    return Reply(
        _view(call, name, find_app(call.gateway.view, name)), revision=revision, etag=revision
    )


@ROUTES.add(
    "DELETE",
    "/apps/{name}",
    "write",
    "Delete an app",
    status=204,
    conditional=True,
    errors=("conflict",),
)
async def delete_app(call: Call[ChangeQuery, None]) -> Reply:
    """Delete an app. Its running calls finish, and its waiting calls fail when they are due.

    Supports `If-Match`.
    """
    return Reply(revision=await call.gateway.apps.delete(call.path("name"), if_match=call.if_match))
