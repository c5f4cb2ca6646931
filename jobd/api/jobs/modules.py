"""Handlers for /modules: stored JavaScript and TypeScript that jobs refer to by name."""

from __future__ import annotations

from typing import Final

import msgspec

from actors.core.job.origin.modules import code_of
from actors.core.store.view import Entry
from actors.errors import InvalidInput
from actors.model import keys
from actors.model.ids import MODULE_RE
from actors.model.module import Module
from jobd.api.base.stamp import stamp
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.cursor import page_of
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ChangeQuery, ListQuery, ReadQuery
from jobd.api.views.module_views import ModulePage, ModulePut, ModuleView

ROUTES: Final = Routes()


class ModuleCode(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A module's source code, and the source code of the modules that it imports, by path.

    For a module above 1 MiB, `code` is empty and `set` is the digest of a file set. That set holds
    the imports, and the module itself under its name.
    """

    code: str
    modules: dict[str, str] = {}
    set: str = ""


@ROUTES.add("GET", "/modules", "read", "List modules", returns=ModulePage)
async def list_modules(call: Call[ListQuery, None]) -> Reply:
    """List stored JavaScript modules."""

    def shown(name: str, entry: Entry[Module]) -> ModuleView:
        module = entry.record
        return ModuleView(
            name=name,
            revision=entry.revision,
            size_bytes=module.size_bytes,
            updated_at=stamp(module.updated_ms),
        )

    return Reply(ModulePage(*page_of(call, keys.module(""), shown)))


@ROUTES.add(
    "GET", "/modules/{module}", "read", "Get a module's code", returns=ModuleCode, etag=True
)
async def get_module(call: Call[ReadQuery, None]) -> Reply:
    """Return a module's source code."""
    name, view = call.path("module"), call.gateway.view
    code = msgspec.convert(code_of(view, name), ModuleCode)
    entry = view.get(keys.module(name))
    assert entry is not None, "its code was found"
    return Reply(code, etag=entry.revision)


@ROUTES.add(
    "PUT",
    "/modules/{module}",
    "write",
    "Create or update a module",
    returns=ModulePut,
    errors=("invalid_spec", "not_found", "conflict"),
    etag=True,
    conditional=True,
)
async def put_module(call: Call[ChangeQuery, ModuleCode]) -> Reply:
    """Create or update a JavaScript module.

    A module that can't be parsed is rejected, and the error gives the line. Supports `If-Match` and
    `If-None-Match: *`. You also need the scope `host` to replace a module, or to create a module
    that a schedule, trigger, hook, pipeline or broadcast refers to.
    """
    name = call.path("module")
    if not MODULE_RE.fullmatch(name):
        raise InvalidInput(f"{name!r} is not a valid name for a module, such as process_data.js")
    code = msgspec.to_builtins(call.body)
    if not call.body.set:
        del code["set"]  # so that the code has the digest that earlier releases gave to it
    elif call.body.code or call.body.modules:
        raise InvalidInput("a module with a `set` must have an empty `code` and no `modules`")
    revision = await call.gateway.modules.put(
        name,
        code,
        check_defines=call.principal.check_changes_module,
        if_match=call.if_match,
        if_none_match=call.if_none_match,
    )
    return Reply(ModulePut(name, revision), revision=revision, etag=revision)


@ROUTES.add("DELETE", "/modules/{module}", "write", "Delete a module", status=204, conditional=True)
async def delete_module(call: Call[ChangeQuery, None]) -> Reply:
    """Delete a module. Existing jobs that use it are not affected. Supports `If-Match`.

    You also need the scope `host`.
    """
    revision = await call.gateway.modules.delete(call.path("module"), if_match=call.if_match)
    return Reply(revision=revision)
