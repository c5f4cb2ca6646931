"""Deploy a version of an app, roll it back, or delete the app.

Rules:
- The latest request wins: it replaces a version that is still being checked.
- A new version gets an unused number. The current and the latest contents keep their numbers.
- A version waits for a sleeping node only if it would replace another version.
- A rollback marks the versions after its target as undone, unless the target itself is undone.
- A rollback to the current contents only discards an unfinished or failed deploy.
"""

from __future__ import annotations

from collections.abc import Container
from typing import NamedTuple

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.core.deploy.contents import Contents
from actors.core.deploy.definitions import store
from actors.core.deploy.gpu_functions import unshared_workers
from actors.core.deploy.notices import warned
from actors.core.deploy.records import last_number, stored_app, with_current, write
from actors.core.deploy.worker_starts import forget_starts
from actors.core.job.apps.deployed import find_app, unchecked_deploy
from actors.core.job.work import put
from actors.core.places.records import check_deployable
from actors.core.places.syntax import syntax_of_app
from actors.core.records.content import hold
from actors.core.store.level import as_storable, has_new_defaults, level_of, too_new
from actors.core.store.txn import Txn
from actors.core.store.view import View
from actors.errors import Busy, Conflict, NotFound
from actors.model import keys
from actors.model.added_keys import missing_keys
from actors.model.app import Version
from actors.model.codec import SCHEMA
from actors.model.deploy import Deploy
from actors.model.origin import Origin
from actors.model.saved_place import NO_SAVER, Saver


class Wishes(NamedTuple):
    """The options of a deploy. With `now`, it has no checks. `Deploy` describes the others."""

    now: bool = False
    prune: bool = False
    trial: str = ""
    python: str = ""
    origin: Origin | None = None
    saver: Saver = NO_SAVER


def put_app(
    view: View,
    name: str,
    contents: Contents,
    *,
    principal: str,
    is_checked: bool,
    now_ms: int,
    saver: Saver = NO_SAVER,
) -> Txn | None:
    """Return the transaction that makes a version current at once, or None if nothing changes.

    Raises TooLarge, NotFound for an unknown file set, Conflict for an outdated node, and Busy.
    """
    version, held = _new_version(view, name, contents, principal, now_ms)
    old = stored_app(view, name)
    app = with_current(old, replace(version, is_checked=is_checked))
    if app == old and view.get(keys.deploy(name)) is None:
        return None
    _check_place(view, name, version, contents, saver)
    return write(view, name, app, None, now_ms, held, saver=saver)


def begin_deploy(
    view: View,
    name: str,
    contents: Contents,
    wishes: Wishes,
    *,
    principal: str,
    now_ms: int,
    broken_pools: Container[str] = (),
) -> Txn:
    """Return the transaction that hands a version to the controller.

    Raises like `put_app`, and Conflict if the name of a class or a schedule is taken.
    """
    latest, app = view.get(keys.deploy(name)), stored_app(view, name)
    if latest is not None and latest.record.state == "storing":
        raise Busy(f"the last deploy of {name} is still storing its classes and schedules")
    saver = _storable(view, wishes.saver)
    version, held = _new_version(view, name, contents, principal, now_ms)
    _check_place(view, name, version, contents, saver)
    _try_definitions(view, name, contents, saver, now_ms)
    checks = () if wishes.now else contents.checks
    deploy = Deploy(
        version=replace(version, is_checked=not wishes.now, origin=wishes.origin),
        since_ms=now_ms,
        checks=tuple(
            replace(each, is_late=(spec.placement.pool or "") in broken_pools)
            for each, spec in checks
        ),
        may_wait=app is not None and app.digest != version.digest,
        trial=wishes.trial,
        python=wishes.python,
        prune=wishes.prune,
        saver=saver,
    )
    deploy = warned(deploy, [*contents.warnings, *unshared_workers(view, contents.functions)])
    return write(view, name, app, deploy, now_ms, held)


def kept_version(view: View, name: str, number: int) -> Version:
    """Return a version that can be rolled back to. Raises NotFound."""
    app = find_app(view, name).record
    for each in app.versions:
        if number in (each.version, each.restores):  # a copy has replaced its original
            return each
    numbers = ", ".join(str(each.version) for each in app.versions)
    raise NotFound(
        f"the app {name} has no version {number}",
        remedy=f"It keeps its last {limits.APP_VERSIONS} versions (APP_VERSIONS): {numbers}.",
    )


def roll_back(
    view: View,
    name: str,
    number: int,
    contents: Contents,
    *,
    principal: str,
    now_ms: int,
    saver: Saver = NO_SAVER,
) -> Txn:
    """Return the transaction that deploys a kept version again. Raises NotFound, Conflict, Busy."""
    old, kept = find_app(view, name).record, kept_version(view, name, number)
    if kept.digest == old.digest:
        return write(view, name, old, _discarding(view, name, old.versions[0], now_ms), now_ms)
    saver = _storable(view, saver)
    _check_place(view, name, kept, contents, saver)
    _try_definitions(view, name, contents, saver, now_ms)
    again = replace(kept, version=last_number(view, name) + 1, restores=number)
    again = replace(again, deployed_ms=now_ms, principal=principal)
    later = (each.version for each in old.versions if each.version > kept.version)
    if kept.version not in old.undone:
        old = replace(old, undone=(*later, *old.undone))
    app = with_current(old, again)
    deploy = Deploy(
        version=app.versions[0],
        state="storing",
        since_ms=now_ms,
        undoes=old.digest,
        saver=saver,
    )
    return write(view, name, app, deploy, now_ms)


def _discarding(view: View, name: str, current: Version, now_ms: int) -> Deploy:
    latest = view.get(keys.deploy(name))
    if latest is not None and latest.record.state in (
        "storing",
        "done",
    ):  # as for a repeated request
        return latest.record
    discarded = latest.record.version.version if latest else 0
    return Deploy(version=current, state="done", since_ms=now_ms, discarded=discarded)


def delete_app(view: View, name: str, now_ms: int) -> Txn:
    """Return the transaction that deletes an app. Raises NotFound, Conflict."""
    if unchecked_deploy(view, name) is None:
        find_app(view, name)
    calling = [
        keys.last(key)
        for key, entry in view.scan(keys.TEMPLATES)
        if entry.record.app_call is not None and entry.record.app_call.app == name
    ]
    if calling:
        raise Conflict(
            f"the app {name} still has schedules: {', '.join(calling)}",
            remedy=f"Delete them first, as with `jobctl delete {calling[0]}`.",
        )
    return write(view, name, None, None, now_ms, forget_starts(view, name))


def _new_version(
    view: View, name: str, contents: Contents, principal: str, now_ms: int
) -> tuple[Version, Txn]:
    """Return a version, and the part of a transaction that holds its blob."""
    app = stored_app(view, name)
    if app is None and _other_apps(view, name) >= limits.APPS:
        raise Busy(
            f"the limit of {limits.APPS} apps has been reached (APPS)",
            remedy="Delete the apps that you no longer need.",
        )
    _check_schema(view, contents)
    code = contents.code
    if has_new_defaults(view) and any(map(missing_keys, contents.specs)):
        code = replace(code, has_new_defaults=True)
    digest, held = hold(view, keys.app(name), "the app", msgspec.json.encode(code))
    sets = tuple(sorted({digest for spec in contents.specs for digest in spec.file_sets}))
    latest = view.get(keys.deploy(name))
    same = (e.version for e in (app, latest and latest.record.version) if e and e.digest == digest)
    number = next(same, last_number(view, name) + 1)
    return Version(number, digest, sets, now_ms, principal, is_checked=False), Txn(*held)


def _check_schema(view: View, contents: Contents) -> None:
    """Raise the Conflict that every call would get. A version's blob hides its specs' schemas."""
    for spec in contents.specs if level_of(view) < SCHEMA else ():
        if error := too_new(view, Txn((), (put(keys.spec(""), as_storable(view, spec)),))):
            text = f"{spec.name} can't be deployed yet, because {error.message}"
            raise Conflict(text, remedy=error.remedy)


def _other_apps(view: View, name: str) -> int:
    """Count the apps, including those that have only a deploy so far."""
    names = (keys.last(key) for key, _ in view.scan(keys.DEPLOYS))
    return view.count("app") + sum(e != name and not view.get(keys.app(e)) for e in names)


def _storable(view: View, saver: Saver) -> Saver:
    return saver if has_new_defaults(view) else Saver(saver.node, saver.is_on_machine)


def _check_place(view: View, name: str, new: Version, contents: Contents, saver: Saver) -> None:
    """Raise NodeNeeded while the user is present, if the functions need an answer."""
    if (app := stored_app(view, name)) is None or app.digest != new.digest:
        syntax = syntax_of_app(contents.code)
        check_deployable(view, keys.app(name), contents.function_parts, saver, syntax)


def _try_definitions(view: View, name: str, contents: Contents, saver: Saver, now_ms: int) -> None:
    """Raise the errors that storing the classes and schedules would have now."""
    for spec in contents.specs:
        if spec.trigger.defines:
            store(view, name, spec, "", now_ms, saver)
