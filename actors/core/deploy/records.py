"""Write the two records of an app: its versions, and its latest deploy.

Rules:
- Every change checks both records, so two deploys, rollbacks or controllers never both commit.
- The app refers to the blobs and file sets of its versions, and of a version that is being checked.
  A job has references of its own, so a call that keeps its version keeps its files too.
- A check that its deploy no longer needs is cancelled in the same transaction.
- Calls may be waiting for a check (see `job/apps/deployed.py`). The app's record is rewritten when
  such a wait may be over.
- The app remembers the number of a discarded version, so that no other version gets that number.
"""

from __future__ import annotations

from collections.abc import Iterator

from msgspec.structs import astuple, replace

from actors import limits
from actors.core.files.references import drop, gain
from actors.core.job import cancel
from actors.core.job.apps.deployed import unchecked_deploy
from actors.core.job.work import put
from actors.core.places.records import record_deployed
from actors.core.records.content import Change, release
from actors.core.store.extension import ViewAfter
from actors.core.store.txn import Op, Txn, as_read, merged
from actors.core.store.view import View
from actors.model import keys
from actors.model.app import App, Version
from actors.model.deploy import Deploy
from actors.model.saved_place import NO_SAVER, Saver


def stored_app(view: View, name: str) -> App | None:
    """Return the versions of an app, or None before its first version is current."""
    entry = view.get(keys.app(name))
    return entry.record if entry is not None else None


def last_number(view: View, name: str) -> int:
    """Return the highest number that a version of an app has had, or 0."""
    app, latest = stored_app(view, name), view.get(keys.deploy(name))
    deployed = latest.record.version.version if latest else 0
    return max(app.version, app.last_number, deployed) if app else deployed


def with_current(app: App | None, version: Version) -> App:
    """Return an app with this version as its current one. A copy replaces its original."""
    if app is not None and app.digest == version.digest:
        return replace(
            app,
            principal=version.principal,
            is_checked=version.is_checked or app.is_checked,
            origin=version.origin or app.origin,
        )
    earlier = app.versions if app is not None else ()
    others = (e for e in earlier if not (version.restores and e.digest == version.digest))
    kept = tuple(others)[: limits.APP_VERSIONS - 1]
    undone = tuple(e.version for e in kept if app and e.version in app.undone)
    return replace(App(*astuple(version)), earlier=kept, undone=undone)


def write(
    view: View,
    name: str,
    app: App | None,
    deploy: Deploy | None,
    now_ms: int,
    *more: Txn,
    saver: Saver = NO_SAVER,
) -> Txn:
    """Return the transaction that stores both records. `more` must hold a new version's blob."""
    key, deploy_key, old_app = keys.app(name), keys.deploy(name), stored_app(view, name)
    before = unchecked_deploy(view, name)
    after = deploy if deploy is not None and deploy.state == "checking" else None
    last = last_number(view, name)
    if app is not None and last > max(app.version, deploy.version.version if deploy else 0):
        app = replace(app, last_number=last)
    ops: list[Op] = []
    if deploy is not None or view.get(deploy_key) is not None:
        ops.append(put(deploy_key, deploy) if deploy is not None else (deploy_key, None))
    if app != old_app or (app is not None and before and _waits(before) != _waits(after)):
        ops.append(put(key, app) if app is not None else (key, None))
    unneeded = sorted(_jobs(before) - _jobs(after))
    cancels = (cancel(view, each, "its deploy no longer needs it", now_ms) for each in unneeded)
    own = Txn((as_read(view, key), as_read(view, deploy_key)), tuple(ops))
    references = _references(view, key, _kept(old_app, before), _kept(app, after))
    txn = merged(now_ms, own, *(Txn(*each) for each in references), *more, *cancels)
    if app is None or (old_app and old_app.digest == app.digest):
        return txn
    saver = (deploy and deploy.saver) or saver
    return merged(now_ms, txn, record_deployed(view, ViewAfter(view, txn), key, saver))


def _waits(deploy: Deploy | None) -> object:
    late = [(e.function, e.index) for e in deploy.checks if e.is_late] if deploy else []
    return deploy and (deploy.version.digest, late)


def _jobs(deploy: Deploy | None) -> set[str]:
    return {each.job for each in deploy.checks if each.job} if deploy else set()


def _kept(app: App | None, deploy: Deploy | None) -> list[Version]:
    return [*(app.versions if app else ()), *([deploy.version] if deploy else ())]


def _references(view: View, key: str, old: list[Version], new: list[Version]) -> Iterator[Change]:
    for digest in sorted({each.digest for each in old} - {each.digest for each in new}):
        yield release(view, key, digest, ())
    had, has = ({digest for each in kept for digest in each.sets} for kept in (old, new))
    yield Change(ops=drop(key, sorted(had - has)))
    yield gain(view, key, sorted(has - had))
