"""Bring an app's version, schedules and servers in the cluster into line with its code."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from typing import Any, Final, Literal, NamedTuple

from actors.core.python.app_name import APP
from actors.errors import Conflict, NotFound
from jobd.client import Client
from jobd.client.durations import with_durations
from jobd.client.sent_files import sent_values
from jobd.files.sizes import some_of
from jobd.functions.app_keys import AppKeys
from jobd.functions.app_version import Version
from jobd.functions.clients import blocking_client
from jobd.functions.definition import Definition
from jobd.functions.deployment import delete_server
from jobd.functions.loaded import LoadedModule
from jobd.functions.snapshots import with_app_version

Kind = Literal["app", "schedule", "server"]
_PRUNING: Final = "delete it with --prune or prune=True"


class Change(NamedTuple):
    """An app's version, a schedule or a server that `deploy` has changed."""

    action: Literal["created", "updated", "deleted"]
    kind: Kind
    name: str


class _Stored(NamedTuple):
    app: str | None
    definition: object


def deploy_app(
    app: AppKeys,
    functions: list[Definition] | None,
    schedules: dict[str, dict[str, Any]],
    servers: dict[str, Any],
    *,
    prune: bool,
    check: bool,
) -> list[Change]:
    """Implement `App.deploy`. Each change is printed at once, because the next one may fail."""
    client = blocking_client(None)
    declared: list[tuple[Kind, str]] = [("server", name) for name in servers]
    declared += [("schedule", name) for name in schedules]
    before = {each: _own(client, app, *each) for each in declared}
    version = Version(client, app.name, partial(say, app.name))
    for definition in functions or ():
        version.add_function(definition)
    if functions is not None:
        uploaded = partial(_uploaded, client, app)
        schedules = {name: version.add_schedule(each, uploaded) for name, each in schedules.items()}
    specs = {name: _checked(client, app, spec) for name, spec in schedules.items()}
    changes: list[Change] = []

    def note(change: Change) -> None:
        changes.append(change)
        say(app.name, " ".join(change))

    def note_if_changed(kind: Kind, name: str) -> None:
        if _stored(client, kind, name) != (old := before[kind, name]):
            note(Change("updated" if old else "created", kind, name))

    if functions is not None:
        version.check()
    for name, server in servers.items():  # before the version, because their check may fail too
        server.deploy(check=check)
        note_if_changed("server", name)
    if functions is not None:
        changes += store_version(app.name, version)
    for name, spec in specs.items():
        for warning in client.schedules.put(spec).warnings:
            say(app.name, f"warning: {name}: {warning.message}")
        note_if_changed("schedule", name)
    for kind, name in [each for each in _labelled(client, app) if each not in before]:
        if prune:
            if kind == "server":
                delete_server(client, name)
            else:
                client.schedules.delete(name)
            note(Change("deleted", kind, name))
        else:
            say(app.name, f"the {kind} {name} is no longer declared; {_PRUNING}")
    if not changes and functions is None:
        say(app.name, "nothing changed")
    return changes


def store_version(app: str, version: Version) -> list[Change]:
    """Make a version current, and print and return the change. Raises JobdError."""
    before, now = version.make_current()
    if before and before.version == now.version:
        say(app, f"version {now.version} is still current")
        return []
    say(app, f"version {now.version} is current, with the functions {some_of(now.functions)}")
    if gone := set(before.functions if before else ()).difference(now.functions):
        say(
            app, f"warning: {some_of(gone)} can no longer be called, so any waiting calls will fail"
        )
    return [Change("updated" if before else "created", "app", app)]


def say(app: str, line: str) -> None:
    """Print a line about an app's deploy."""
    sys.stderr.write(f"{app}: {line}\n")


def _checked(client: Client, app: AppKeys, spec: dict[str, Any]) -> dict[str, Any]:
    """Return a spec with the app's code. Raises InvalidSpec."""
    if "function" in spec and "module" in spec:
        spec = with_app_version(app, spec, LoadedModule(""), client)
    client.plan(spec)
    return spec


def _uploaded(client: Client, app: AppKeys, spec: dict[str, Any]) -> dict[str, Any]:
    with_code = with_app_version(app, spec, LoadedModule(""), client)
    sent: dict[str, Any] = client.run(sent_values(with_durations(with_code)))
    return sent


def _own(client: Client, app: AppKeys, kind: Kind, name: str) -> _Stored | None:
    stored = _stored(client, kind, name)
    if stored and stored.app != app.name:
        raise Conflict(
            f"the {kind} {name} exists, but doesn't belong to the app {app.name}",
            remedy="Delete it, or choose another name.",
        )
    return stored


def _stored(client: Client, kind: Kind, name: str) -> _Stored | None:
    with suppress(NotFound):
        if kind == "server":
            spec, timing = client.triggers.get(name).spec, None
        else:
            schedule = client.schedules.get(name)
            spec, timing = schedule.spec, (schedule.recurrence, schedule.state)
        return _Stored((spec or {}).get("labels", {}).get(APP), (spec, timing))
    return None


def _labelled(client: Client, app: AppKeys) -> Iterator[tuple[Kind, str]]:
    """Yield the app's schedules and servers in the cluster."""
    found: list[tuple[Kind, str]] = [("schedule", each.name) for each in client.schedules.list()]
    found += [("server", each.name) for each in client.triggers.list_servers()]
    for kind, name in found:
        stored = _stored(client, kind, name) if name.startswith(f"{app.name}-") else None
        if stored and stored.app == app.name:
            yield kind, name
