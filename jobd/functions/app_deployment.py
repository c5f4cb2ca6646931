"""Bring an app's version, schedules and servers in the cluster into line with its code."""

from __future__ import annotations

import sys
from collections.abc import Iterator, Sized
from contextlib import suppress
from functools import partial
from typing import Any, Final, Literal, NamedTuple

from actors.core.python.app_name import APP
from actors.errors import Conflict, InvalidInput, NotFound
from jobd.client import Client
from jobd.client.durations import with_durations
from jobd.client.referrers import still_needed
from jobd.client.sent_files import sent_values
from jobd.files.sizes import some_of
from jobd.functions.app_keys import AppKeys, member_name
from jobd.functions.app_settings import DEFAULTS
from jobd.functions.app_version import DeployOptions, Version
from jobd.functions.clients import blocking_client
from jobd.functions.deployment import delete_server, server_definition, server_spec
from jobd.functions.function import JobFunction
from jobd.functions.loaded import LoadedModule
from jobd.functions.server import declaration_of
from jobd.functions.snapshots import with_app_version
from jobd.notices import report_about

Kind = Literal["app", "schedule", "server"]
_TRIAL: Final = "getattr(sys.modules.get('jobd.functions.app_keys'), 'import_warning', str)()"
_UNDECLARED: Final = "the {} {} is no longer declared; {}"
_PRUNING: Final = "delete it with --prune or prune=True"


class Change(NamedTuple):
    """An app's version, a schedule or a server that `deploy` has changed."""

    action: Literal["created", "updated", "deleted"]
    kind: Kind
    name: str


class _Stored(NamedTuple):
    app: str | None
    definition: object


class Declared(NamedTuple):
    """The parts of an app. It has `functions` only if it is deployed as a version."""

    defaults: dict[str, Any]
    functions: list[JobFunction[..., Any, Any]] | None
    schedules: dict[str, dict[str, Any]]
    servers: dict[str, Any]


def deploy_app(app: AppKeys, parts: Declared, options: DeployOptions) -> list[Change]:
    """Implement `App.deploy`. Each change is printed at once, because the next one may fail."""
    client, (defaults, functions, schedules, servers) = blocking_client(None), parts
    declared: list[tuple[Kind, str]] = [("server", name) for name in servers]
    declared += [("schedule", name) for name in schedules]
    before = {each: _own(client, app, *each) for each in declared}
    undeclared = [each for each in _labelled(client, app) if each not in before]
    before |= {each: _stored(client, *each) for each in undeclared}
    version = None if functions is None else Version(client, app.name, partial(say, app.name))
    if version is not None:
        for function in functions or ():
            version.add_function(function._definition)
            version.add_settings(member_name(function), function._keys, function._definition.root)
        uploaded = partial(_uploaded, client, app)
        schedules = {name: version.add_schedule(each, uploaded) for name, each in schedules.items()}
    specs = [_checked(client, app, spec) for spec in schedules.values()]
    changes: list[Change] = []

    def note(kind: Kind, name: str) -> None:
        if (new := _stored(client, kind, name)) != (old := before[kind, name]):
            change = Change(
                "deleted" if new is None else "updated" if old else "created", kind, name
            )
            changes.append(change)
            _say_change(client, app, change)

    if version is not None:
        for server in servers.values():
            cls, loaded, keys = declaration_of(server)
            definition = server_definition(cls, loaded, keys)
            version.add_class(definition, server_spec(definition, cls, check=options.check))
            version.add_settings(member_name(cls), keys, definition.root)
        with suppress(InvalidInput):  # for an `env_file` that every function replaces
            version.add_settings(DEFAULTS, defaults, version.root)
        for spec in specs:
            version.add_definition(client.run(sent_values(with_durations(spec))))
        if (stored := store_version(app.name, version, options, _TRIAL, undeclared)) is None:
            fate = "it will be deleted once this version is current" if options.prune else _PRUNING
            for kind, name in undeclared:
                say(app.name, _UNDECLARED.format(kind, name, fate))
            return []
        changes += stored
    for name, server in servers.items():
        if version is None:
            server.deploy(check=options.check)
        note("server", name)
    for spec in specs:
        if version is None and (runs_on := client.schedules.put(spec).runs_on):
            say(app.name, runs_on.message)
        note("schedule", spec["name"])
    for kind, name in undeclared:
        if not options.prune:
            say(app.name, _UNDECLARED.format(kind, name, _PRUNING))
        elif version is None:
            delete_server(client, name) if kind == "server" else client.schedules.delete(name)
        note(kind, name)
    if not changes and version is None:
        say(app.name, "nothing changed")
    return changes


def store_version(
    app: str, version: Version, options: DeployOptions, trial: str, others: Sized = ()
) -> list[Change] | None:
    """Deploy a version, and print and return the change, or None if it waits. Raises JobdError.

    `others` are the classes and schedules that the app has in the cluster, but no longer declares.
    """
    client, before = blocking_client(None), None
    with suppress(NotFound):
        before = client.apps.get(app)
    if version.is_empty and before and (before.functions or others) and not options.prune:
        raise InvalidInput(
            f"this version of {app} has no functions, classes or schedules, so it would leave "
            f"nothing of version {before.version} to call",
            remedy="Deploy a module that imports your functions, or empty the app with --prune.",
        )
    if not version.deploy(options, trial):
        return None
    now = client.apps.get(app)
    if before and before.version == now.version:
        say(app, f"version {now.version} is still current")
        return []
    listed = f"the functions {some_of(now.functions)}" if now.functions else "no functions"
    say(app, f"version {now.version} is current, with {listed}")
    if gone := set(before.functions if before else ()).difference(now.functions):
        say(app, f"{some_of(gone)} can no longer be called, so any waiting calls will fail")
    return [Change("updated" if before else "created", "app", app)]


def say(app: str, line: str) -> None:
    """Print a line about an app's deploy."""
    sys.stderr.write(f"{app}: {line}\n")


def _say_change(client: Client, app: AppKeys, change: Change) -> None:
    """Print a change, and warn about the definitions that still wait for what was deleted."""
    say(app.name, " ".join(change))
    key = f"{'trigger' if change.kind == 'server' else change.kind}/{change.name}"
    if change.action == "deleted" and (notice := client.run(still_needed(key))):
        report_about(app.name, notice)


def _checked(client: Client, app: AppKeys, spec: dict[str, Any]) -> dict[str, Any]:
    """Return a spec with the app's code, and report its warnings. Raises InvalidSpec."""
    if "function" in spec and "module" in spec:
        spec = with_app_version(app, spec, LoadedModule(""), client)
    for warning in client.plan(spec).warnings:
        if not warning.ignored:
            report_about(spec["name"], warning.notice)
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
