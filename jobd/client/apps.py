"""The methods of `client.apps`."""

from __future__ import annotations

import time
from collections.abc import Mapping, Sequence
from typing import Any, Final, TypeVar

import msgspec

from actors.errors import NotFound
from jobd.api.views.app_status_views import AppStatus, CancelledCalls, RetriedCalls
from jobd.api.views.app_views import AppPage, AppView
from jobd.api.views.deploy_views import DeployView
from jobd.client.endpoints import Ops
from jobd.client.flow import Flow, Items, Work, pages
from jobd.client.operation import Operation
from jobd.client.verb import Section, listing, verb

C = TypeVar("C")
_POLL_S: Final = 0.05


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
        """Make a version current at once, without a check."""
        body = {"bases": bases, "functions": functions, "checked": checked}
        return Ops.put_app(name, body=msgspec.json.encode(body)).into(AppView)

    @verb
    def deploy(self, name: str, version: Mapping[str, Any]) -> Operation[DeployView]:
        """Have the cluster check and deploy a version, which `App.deploy` builds."""
        return Ops.deploy_app(name, body=msgspec.json.encode(version)).into(DeployView)

    @verb
    def get_deploy(self, name: str) -> Operation[DeployView]:
        """Return the latest deploy or rollback of an app. Raises NotFound."""
        return Ops.get_deploy(name).into(DeployView)

    @verb
    def rollback(self, name: str, version: int | None = None) -> Flow[DeployView]:
        """Undo the last deploy that hasn't been undone, or deploy the kept `version` again.

        If that deploy waits or has failed, it is only discarded. Otherwise the call returns once
        the version's classes and schedules are stored. Raises NotFound, Conflict.
        """
        return rolling_back(name, version)

    @verb
    def get(self, name: str) -> Operation[AppView]:
        """Return the current version of an app. Raises NotFound."""
        return Ops.get_app(name).into(AppView)

    @verb
    def status(self, name: str, *, function: str | None = None) -> Operation[AppStatus]:
        """Return the waiting and failed calls of an app, and its classes and schedules."""
        return Ops.get_app_status(name, function=function).into(AppStatus)

    @verb
    def retry(self, name: str, *, function: str | None = None) -> Operation[RetriedCalls]:
        """Retry the failed calls of an app that no retry or parent repeats. Raises NotFound."""
        return Ops.retry_app_calls(name, function=function).into(RetriedCalls)

    @verb
    def cancel(
        self, name: str, *, function: str | None = None, reason: str = ""
    ) -> Operation[CancelledCalls]:
        """Cancel the calls of an app that are due, but have never started. Raises NotFound."""
        request = Ops.cancel_app_calls(name, function=function, body={"reason": reason})
        return request.into(CancelledCalls)

    @listing
    def list(self) -> Items[AppView]:
        """Yield the apps by name."""
        return pages(Ops.list_apps(), AppPage)

    @verb
    def delete(self, name: str, *, if_match: int | None = None) -> Operation[None]:
        """Delete an app. Its waiting calls fail. Raises NotFound, Conflict, PreconditionFailed."""
        return Ops.delete_app(name).only_if(if_match)


def rolling_back(name: str, version: int | None) -> Flow[DeployView]:
    """Implement `Apps.rollback`. The request names its version, so that a repeat is harmless."""
    if version is None:
        version = _previous((yield Ops.get_app(name).into(AppView)))
    request = Ops.roll_back_app(name, body=msgspec.json.encode({"version": version}))
    deploy: DeployView = yield request.into(DeployView)
    while deploy.state == "storing":
        yield Work(lambda _: time.sleep(_POLL_S))
        deploy = yield Ops.get_deploy(name).into(DeployView)
    return deploy


def _previous(app: AppView) -> int:
    """Return the version that was current before the last deploy."""
    if app.deploy is not None and app.deploy.state not in ("storing", "done"):
        return app.version
    for each in app.versions[1:]:
        if not each.rolled_back and each.digest != app.versions[0].digest:
            return each.version
    remedy = "Deploy the earlier code."
    if undone := ", ".join(str(each.version) for each in app.versions if each.rolled_back):
        remedy = f"Deploy the earlier code, or name a version that was rolled back: {undone}."
    raise NotFound(f"the app {app.name} has no earlier version", remedy=remedy)
