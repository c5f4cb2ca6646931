"""The methods of `client.apps`."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, TypeVar

import msgspec

from jobd.api.views.app_views import AppPage, AppView
from jobd.client.endpoints import Ops
from jobd.client.flow import Items, pages
from jobd.client.operation import Operation
from jobd.client.verb import Section, listing, verb

C = TypeVar("C")


class Apps(Section[C]):
    """Deployed Python apps. Call their functions through `jobd.get_function`."""

    @verb
    def put(
        self,
        name: str,
        bases: Sequence[Mapping[str, Any]],
        functions: Mapping[str, Any],
        *,
        checked: bool = False,
    ) -> Operation[AppView]:
        """Make a version current. `App.deploy` builds these arguments, and checks the version."""
        body = {"bases": bases, "functions": functions, "checked": checked}
        return Ops.put_app(name, body=msgspec.json.encode(body)).into(AppView)

    @verb
    def get(self, name: str) -> Operation[AppView]:
        """Return the current version of an app. Raises NotFound."""
        return Ops.get_app(name).into(AppView)

    @listing
    def list(self) -> Items[AppView]:
        """Yield the apps by name."""
        return pages(Ops.list_apps(), AppPage)

    @verb
    def delete(self, name: str, *, if_match: int | None = None) -> Operation[None]:
        """Delete an app. Its waiting calls fail. Raises NotFound, Conflict, PreconditionFailed."""
        return Ops.delete_app(name).only_if(if_match)
