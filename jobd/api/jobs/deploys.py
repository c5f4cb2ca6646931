"""Handlers that deploy a version of an app after a check, or roll an app back."""

from __future__ import annotations

import re
from contextlib import suppress
from typing import Annotated, Any, Final

import msgspec
from msgspec import Meta

from actors import limits
from actors.core.deploy.contents import Contents, contents_of
from actors.core.deploy.requests import Wishes
from actors.core.python.app_name import APP_NAME, FUNCTION_NAME
from actors.errors import InvalidInput, NotFound
from actors.model.app import AppCode, Function
from actors.model.origin import Origin
from jobd.api.base.reading import read_text
from jobd.api.gateway.script_signs import with_signs
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ChangeQuery, ReadQuery
from jobd.api.routing.submitter import permitted, saver_of
from jobd.api.view_builders.deploys import deploy_view
from jobd.api.views.deploy_views import DeployView

_Name = Annotated[str, Meta(pattern=f"^{FUNCTION_NAME}$")]
_Specs = Annotated[list[dict[str, Any]], Meta(max_length=limits.APP_FUNCTIONS)]
_FUNCTION: Final = {"name": "f", "type": "python", "code": "def f(): pass", "function": "f"}
EXAMPLE: Final = {"bases": [_FUNCTION], "functions": {"f": {}}}

ROUTES: Final = Routes()


class Functions(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The functions of a version."""

    bases: _Specs
    functions: Annotated[dict[_Name, Function], Meta(max_length=limits.APP_FUNCTIONS)]


class DeployBody(Functions, frozen=True, forbid_unknown_fields=True):
    """A new version. `bases` are the parts of job specs that its functions share.

    `definitions` are the specs of its classes and schedules, and `prune` deletes the app's others.
    `now` skips the checks. Each check evaluates the Python expression `trial`, which may return a
    warning, and compares its Python with your version `python`. The code comes from the Git
    `commit`, with uncommitted changes if it `has_edits`.
    """

    definitions: _Specs = []
    now: bool = False
    prune: bool = False
    trial: str = ""
    python: Annotated[str, Meta(pattern=r"^([0-9]\.[0-9]{1,2})?$")] = ""
    commit: Annotated[str, Meta(pattern="^[0-9a-f]{0,64}$")] = ""
    has_edits: bool = False


class RollbackBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """One of the app's `versions`."""

    version: Annotated[int, Meta(ge=1, lt=2**53)]


def deployed_name(call: Call[ChangeQuery, Any]) -> str:
    """Return the app in a request's path, if its sender may deploy it."""
    call.principal.check_defines()
    if not re.fullmatch(APP_NAME, name := call.path("name")):
        raise InvalidInput("an app's name has up to 31 lowercase letters, digits, _ and -")
    return name


async def deployed_contents(call: Call[ChangeQuery, Any], code: AppCode) -> Contents:
    """Return a version as its sender may have it. Raises InvalidSpec, Forbidden."""
    own = msgspec.structs.replace(code, confined=call.principal.is_confined)
    contents = await read_text(lambda: contents_of(own), len(call.raw))
    for spec in contents.specs:
        permitted(call, spec)
    return contents


@ROUTES.add(
    "PUT",
    "/apps/{name}/deploy",
    "write",
    "Check and deploy a version of an app",
    example=EXAMPLE,
    returns=DeployView,
    errors=("invalid_spec", "not_found", "conflict"),
)
async def deploy_app(call: Call[ChangeQuery, DeployBody]) -> Reply:
    """Have the cluster check a version, and then make it current. `jobctl app deploy` sends this.

    If no fitting node is awake, the version waits, unless it is the app's first. It replaces any
    version that is still unchecked. Follow it with `GET /apps/{name}/deploy`. You also need the
    scope `run`.
    """
    name, body = deployed_name(call), call.body
    code = AppCode(body.bases, body.functions, body.definitions)
    origin = Origin("", body.commit, body.has_edits) if body.commit else None
    contents = await deployed_contents(call, code)
    saver = await with_signs(call.gateway.view, call.gateway.files, saver_of(call), contents.parts)
    revision = await call.gateway.apps.deploy(
        name,
        contents,
        Wishes(body.now, body.prune, body.trial, body.python, origin, saver),
        principal=call.principal.token_id,
    )
    return Reply(_latest(call), revision=revision)


@ROUTES.add(
    "GET", "/apps/{name}/deploy", "read", "Get the latest deploy of an app", returns=DeployView
)
async def get_deploy(call: Call[ReadQuery, None]) -> Reply:
    """Return the latest deploy or rollback of an app."""
    return Reply(_latest(call))


@ROUTES.add(
    "POST",
    "/apps/{name}/rollback",
    "write",
    "Roll an app back",
    example={"version": 1},
    returns=DeployView,
    errors=("invalid_spec", "not_found", "conflict"),
)
async def roll_back_app(call: Call[ChangeQuery, RollbackBody]) -> Reply:
    """Deploy an earlier version again, under a new number and without a check.

    Its calls act as your token, and any unchecked version is discarded. The classes and schedules
    that only the replaced version has are deleted. Naming the current version only discards an
    unchecked or failed version. You also need the scope `run`.
    """
    call.principal.check_defines()
    name, principal = call.path("name"), call.principal.token_id
    gateway, number, saver = call.gateway, call.body.version, saver_of(call)
    with suppress(NotFound):  # this node may lag, and the rollback itself catches up
        parts = gateway.apps.contents_of_version(name, number).parts
        saver = await with_signs(gateway.view, gateway.files, saver, parts)
    revision = await gateway.apps.roll_back(name, number, principal=principal, saver=saver)
    return Reply(_latest(call), revision=revision)


def _latest(call: Call[Any, Any]) -> DeployView:
    name = call.path("name")
    if (deploy := deploy_view(call.gateway.view, name, call.gateway.rooms())) is None:
        raise NotFound(f"there is no deploy of the app {name}")
    return deploy
