"""Build the views of an app's versions and of its latest deploy."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from msgspec.structs import replace

from actors.core.attention.runs_on import runs_on
from actors.core.deploy.notices import judged
from actors.core.deploy.unfit import why_unfit
from actors.core.job.apps.deployed import code_of, stored_spec
from actors.core.placement import NodeRoom
from actors.core.security.succession import standing
from actors.core.store.view import View
from actors.core.text.stored_notices import stored_notice
from actors.model import keys
from actors.model.app import Version
from actors.model.deploy import Deploy
from actors.model.notice import Notice, NoticeGroup
from jobd.api.base.stamp import stamp
from jobd.api.views.deploy_views import DeployView, VersionView
from jobd.api.views.notice_views import NoticeView, messages_of


def version_view(version: Version, undone: tuple[int, ...] = ()) -> VersionView:
    """Return the view of a version."""
    origin = version.origin
    return VersionView(
        version=version.version,
        digest=version.digest,
        deployed_at=stamp(version.deployed_ms),
        principal=version.principal,
        checked=version.is_checked,
        commit=(origin and origin.commit) or None,
        has_edits=origin is not None and origin.has_edits,
        restores=version.restores or None,
        rolled_back=version.version in undone,
    )


def deploy_view(view: View, app: str, rooms: Iterable[NodeRoom]) -> DeployView | None:
    """Return an app's latest deploy, or None if it has none. `rooms` are the live nodes."""
    if (entry := view.get(keys.deploy(app))) is None:
        return None
    deploy = entry.record
    version = version_view(deploy.version)
    if deploy.state not in ("storing", "done"):
        version = replace(version, checked=False)
    is_waiting = _is_waiting(view, deploy)
    problem = why_unfit(view, deploy, list(rooms)) if is_waiting else deploy.problem
    unchecked = [
        check.function or stored_spec(view, deploy.version, "", check.index).name
        for check in deploy.checks
    ]
    job = next((check.job for check in deploy.checks if check.job), deploy.failed_job)
    notices = [NoticeView.of(group) for group in _notices(view, app, deploy)]
    place = runs_on(view, keys.app(app)) if deploy.state == "done" else None
    return DeployView(
        version=version,
        state="waiting" if is_waiting else deploy.state,
        since=stamp(deploy.since_ms),
        unchecked=unchecked,
        job=job or None,
        problem=problem or None,
        warnings=messages_of(notices),
        notices=notices,
        discarded=deploy.discarded or None,
        runs_on=[place] if place else [],
    )


def _notices(view: View, app: str, deploy: Deploy) -> Iterator[NoticeGroup]:
    for stored in deploy.warnings:
        yield NoticeGroup(stored_notice(stored))
    for stored in deploy.ignored_warnings:
        yield NoticeGroup(stored_notice(stored), is_ignored=True)
    if expiry := _expiry(view, deploy.version):
        yield judged(code_of(view, deploy.version), expiry)


def _expiry(view: View, version: Version) -> Notice | None:
    found = standing(view, version.principal)
    if found is None or not found.token.expires_ms:
        return None
    if found.token.identity is not None:  # the work of a sign-in outlasts the sign-in
        return None
    day, _, time = stamp(found.token.expires_ms).partition("T")
    return Notice(
        "expiring_token",
        f"the app acts as the token {found.token.name}, which expires on {day} at {time[:5]} UTC. "
        "After that, its functions can't call each other or the API until you deploy again",
        "To avoid this, deploy with a token that has no --ttl.",
    )


def _is_waiting(view: View, deploy: Deploy) -> bool:
    """Return whether only late checks are left, and none of them runs."""
    jobs = (view.get(keys.job(each.job)) for each in deploy.checks if each.job)
    is_running = any(job and job.record.state != "pending" for job in jobs)
    is_late = deploy.may_wait and {each.is_late for each in deploy.checks} == {True}
    return is_late and not is_running
