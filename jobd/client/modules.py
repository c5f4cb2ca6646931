"""The methods of `client.modules`."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, TypeVar

from jobd.api.views.module_views import ModulePage, ModulePut, ModuleView
from jobd.client.endpoints import Ops
from jobd.client.flow import Flow, Items, pages
from jobd.client.operation import Operation
from jobd.client.sent_files import sent_values
from jobd.client.verb import Section, listing, verb
from jobd.files.large_script import as_job_if_large, stored_module

C = TypeVar("C")


class StoredModules(Section[C]):
    """JavaScript modules that jobs can run by name."""

    @verb
    def put(
        self,
        name: str,
        code: str,
        imports: Mapping[str, str] | None = None,
        *,
        if_match: int | None = None,
    ) -> Flow[ModulePut]:
        """Create or update a module. `imports` has the code of the modules it imports, by path."""
        body: dict[str, Any] = {"code": code, "modules": dict(imports or {})}
        if job := as_job_if_large(name, body):
            body = stored_module(name, (yield from sent_values(job)))
        stored: ModulePut = yield Ops.put_module(name, body=body).only_if(if_match).into(ModulePut)
        return stored

    @verb
    def get(self, name: str) -> Operation[dict[str, Any]]:
        """Return a module's `code` and imported `modules`, or its file `set` if it is large."""
        asked: Operation[Any] = Ops.get_module(name)
        return asked

    @listing
    def list(self) -> Items[ModuleView]:
        """Yield the modules by name."""
        return pages(Ops.list_modules(), ModulePage)

    @verb
    def delete(self, name: str, *, if_match: int | None = None) -> Operation[None]:
        """Delete a module. Existing jobs keep their copy. Raises NotFound, PreconditionFailed."""
        return Ops.delete_module(name).only_if(if_match)
