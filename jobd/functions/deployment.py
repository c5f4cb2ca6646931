"""Store a warm class as a Python job with a `serve` trigger."""

from __future__ import annotations

import secrets
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Any, Final

from actors.core.python.inlined import inlined
from actors.core.python.signatures import signature_of
from actors.errors import AskTimeout, ConfigError, Conflict, NotFound
from jobd.client import Client
from jobd.functions.changed_constants import check_constants
from jobd.functions.channel import Channel
from jobd.functions.definition import Definition
from jobd.functions.failure import ServerUnavailable
from jobd.functions.loaded import LoadedModule
from jobd.functions.remote import RemoteServer

_OF_SERVE: Final = ("idle", "yield_after", "wait", "start_timeout")
_OF_METHODS: Final = ("threads", "call_timeout", "idempotent")
_STOP_S: Final = 15  # its node may be asleep
_NO_METHOD: Final = "_"  # only a constructed instance can say that it lacks this method
_FIXED: Final = ("trigger", "methods")


def deploy(
    cls: type, loaded: LoadedModule, keys: dict[str, Any], channel: Channel, *, check: bool
) -> None:
    """Define the server, and stop a job with older code. Raises TypeError and JobdError."""
    definition = server_definition(cls, loaded, keys)
    if inlined.cluster is not None:
        return
    called, url = channel.cluster()
    client, name = definition.client, keys["name"]
    if client.cluster().cluster != called:
        raise ConfigError(
            f"{name} would be deployed to the node {client.status().name} and called at {url}, "
            "which belong to different clusters",
            remedy="Use `jobctl login`, or set JOBD_ADDRESS and JOBD_URL to the same cluster.",
        )
    if check:
        _try_out(client, definition.prepared(definition.keys()))
    with _replacing(client, name):
        accepted = definition.submit(definition.keys())
    if accepted.runs_on:
        sys.stderr.write(f"{accepted.runs_on.message}\n")


def server_spec(definition: Definition, cls: type, *, check: bool) -> dict[str, Any]:
    """Upload the code of an app's class, and return its spec. `check` is as for `deploy`."""
    spec = definition.prepared(definition.keys())
    RemoteServer(spec["name"], cls)  # which checks the methods
    if check:
        _try_out(definition.client, spec)
    return spec


def server_definition(cls: type, loaded: LoadedModule, keys: dict[str, Any]) -> Definition:
    """Return the definition of a class with its keys. Raises TypeError and InvalidInput."""
    try:
        signature_of(cls).bind()
    except TypeError:
        raise TypeError(
            f"{cls.__name__} can't be a server, because its __init__ needs arguments; give them "
            "defaults, or pass them in `environment`"
        ) from None
    definition = Definition(cls, loaded, _nested(keys), None)
    check_constants(loaded.module, definition)
    return definition


def delete_server(client: Client, name: str) -> None:
    """Delete a server, and stop its job."""
    with _replacing(client, name):
        client.triggers.delete(name)


def _try_out(client: Client, spec: dict[str, Any]) -> None:
    """Start a class under another name, so that callers never reach a broken version."""
    trial = f"{spec['name'][:48]}-check-{secrets.token_hex(4)}"
    client.submit(spec | {"name": trial})
    try:
        while True:
            try:
                RemoteServer(trial)._channel().call(_NO_METHOD, b"[[],{}]").result()
            except NotFound:
                return
            except ServerUnavailable as error:
                if client.triggers.get_server(trial).state != "starting":
                    message = f"{spec['name']} was left as it is, because {error.message}"
                    raise ServerUnavailable(message, remedy=error.remedy) from None
    finally:
        delete_server(client, trial)


def _spec_of(client: Client, name: str) -> dict[str, Any] | None:
    with suppress(NotFound):
        return client.triggers.get(name).spec
    return None


@contextmanager
def _replacing(client: Client, name: str) -> Iterator[None]:
    """Stop a server's job if the block changes its definition."""
    before = _spec_of(client, name)
    running = list(client.list_jobs(name=name, state="running"))
    yield
    if _spec_of(client, name) == before:
        return
    for job in running:  # by itself, an outdated server would go on until its traffic pauses
        if job.cause is not None and job.cause.id == f"trigger/{name}":
            with suppress(NotFound, Conflict, AskTimeout):
                client.cancel(job, "the class was deployed again, or deleted")
                client.wait(job, timeout_s=_STOP_S)  # open tunnels still lead to it


def _nested(keys: dict[str, Any]) -> dict[str, Any]:
    """Return the decorator's keys in their places in a spec."""
    if fixed := [key for key in _FIXED if key in keys]:
        own = ", ".join((*_OF_SERVE, *_OF_METHODS))
        raise TypeError(f"jobd.server sets `{fixed[0]}` itself; give it any of {own} instead")
    rest = dict(keys)
    serve, methods = (
        {key: rest.pop(key) for key in keys if key.startswith(names)}
        for names in (_OF_SERVE, _OF_METHODS)
    )
    return rest | {"trigger": {"serve": serve}, "methods": methods}
