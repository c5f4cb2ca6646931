"""Call a function of a deployed app by its name, without importing or sending its code."""

from __future__ import annotations

import asyncio
import copy
import re
from collections.abc import Callable, Mapping
from datetime import datetime, timedelta
from typing import Any, Final, Generic, NamedTuple, Self, TypeVar

from actors.core.python.app_name import APP_NAME, FUNCTION_NAME
from actors.core.python.conversion import UNCHANGED
from actors.core.python.durable import running
from actors.core.python.loading import loading
from actors.core.python.plain_json import NotJson
from actors.core.python.unset_fields import Form
from actors.errors import InvalidInput, NotFound
from jobd.client import Accepted, AsyncClient, Client
from jobd.client.durations import with_durations
from jobd.client.endpoints import Ops
from jobd.client.flow import Flow
from jobd.client.json_value import json_of
from jobd.client.operation import mint_key
from jobd.client.retry import briefly
from jobd.client.sent_files import sent_values
from jobd.functions.arguments import Arguments, with_argument_files
from jobd.functions.awaited import kept, own_job_label
from jobd.functions.call import Call
from jobd.functions.clients import async_client, blocking_client
from jobd.functions.key_templates import form_for
from jobd.functions.signature import Signature

R = TypeVar("R")
_DETACHING: Final = ("delay", "at", "idempotency_key")
_NO_ANNOTATIONS: Final = (
    "`get_function` can't see the function's annotations. Pass plain values, such as those of "
    "`dataclasses.asdict` or `model_dump(mode='json')`, and the job converts them."
)


class Imported(NamedTuple):
    """What a caller knows of a function that it has imported."""

    signature: Signature
    form: Form
    detached: bool | None


class DeployedFunction(Generic[R]):
    """A function of a deployed app. Each call runs the version that is current when it starts."""

    def __init__(self, app: str, name: str, imported: Imported | None = None) -> None:
        if not (re.fullmatch(APP_NAME, app) and re.fullmatch(FUNCTION_NAME, name)):
            raise InvalidInput(f"{app!r} and {name!r} are not the names of an app and a function")
        self._app, self._name, self._imported = app, name, imported
        self._client: Client | AsyncClient | None = None
        self._options: dict[str, Any] = {}

    def __repr__(self) -> str:
        return f"<function {self._app}/{self._name}>"

    def options(
        self,
        *,
        delay: timedelta | str | None = None,
        at: datetime | str | None = None,
        idempotency_key: str | None = None,
        queue: str | None = None,
        priority: int | None = None,
        labels: Mapping[str, str] | None = None,
        client: Client | AsyncClient | None = None,
    ) -> Self:
        """Return the same function with these options. All other keys are set in the app."""
        given = {"delay": with_durations(delay), "at": at, "idempotency_key": idempotency_key}
        given |= {"queue": queue, "priority": priority, "labels": labels and dict(labels)}
        changed = copy.copy(self)
        changed._options = self._options | {k: v for k, v in given.items() if v is not None}
        changed._client = client or self._client
        return changed

    def submit(self, /, *args: Any, **kwargs: Any) -> Call[R]:
        """Submit a call, and return as soon as it is stored durably.

        Raises NotFound, InvalidInput for arguments that don't fit, and the errors of
        `Client.submit`. Outside a job, it gives up on an absent cluster after 15 to 25 seconds.
        """
        return self._submit(self._encoded(args, kwargs))

    def _submit(self, encoded: tuple[int, Arguments], key: str | None = None) -> Call[R]:
        with briefly():
            return self._submitted(blocking_client(self._client).run(self._sending(*encoded, key)))

    async def submit_async(self, /, *args: Any, **kwargs: Any) -> Call[R]:
        """Do the same as `submit` without blocking the event loop. Await the call's result."""
        sending = self._sending(*self._encoded(args, kwargs))
        client = async_client(blocking_client(self._client), asyncio.get_running_loop())
        with briefly():
            return self._submitted(await client.run(sending))

    def call(self, job_id: str) -> Call[R]:
        """Return an earlier call of this function by its id, even in another process."""
        call = self._call(job_id)
        call._function = self._name
        return call

    def _encoded(self, args: tuple[Any, ...], kwargs: dict[str, Any]) -> tuple[int, Arguments]:
        """Return the number of positional arguments, which come first, and all arguments."""
        loading.stop()
        if running.attempt is not None:
            running.attempt.warn_of_repeat(self._name, "call it from a child or a step")
        if self._imported is not None:
            return 0, self._imported.signature.input_of(args, kwargs, self._imported.form)
        arguments = Arguments()
        for name, each in (*((f"#{i}", each) for i, each in enumerate(args, 1)), *kwargs.items()):
            try:
                arguments.add(name, each, f"the argument {name}", UNCHANGED, "compatible")
            except NotJson as error:
                error.add_note(_NO_ANNOTATIONS)
                raise
        return len(args), arguments

    def _sending(
        self, positional: int, arguments: Arguments, key: str | None = None
    ) -> Flow[Accepted]:
        named = list(arguments.items())
        body = self._options | {"args": [each for _, each in named[:positional]]}
        body["kwargs"] = dict(named[positional:])
        if self._detached is False and (owner := own_job_label(of_attempt=False)):
            body["labels"] = body.get("labels", {}) | owner
        if not (files := with_argument_files({"input": arguments}).get("files")):
            return (yield from self._calling(body, key))
        key, sources = mint_key(key), {"type": "python", "files": files}
        body["files"] = (yield from sent_values(sources))["files"][0]["set"]
        try:
            return (yield from self._calling(body, key))
        except NotFound as error:
            if body["files"] not in error.message:
                raise
        yield from sent_values(sources)  # only the node that got a narrow token's upload knows it
        return (yield from self._calling(body, key))

    def _calling(self, body: dict[str, Any], key: str | None) -> Flow[Accepted]:
        request = Ops.call_function(self._app, self._name, body=json_of(body)).with_key(key)
        accepted: Accepted = yield request.into(Accepted)
        return accepted

    @property
    def _detached(self) -> bool | None:
        """None means that a job cancels the call only while it waits for the result."""
        chosen = self._imported.detached if self._imported else None
        return chosen if chosen is not None else any(map(self._options.get, _DETACHING)) or None

    def _submitted(self, accepted: Accepted) -> Call[R]:
        call = self._call(accepted)
        if self._detached is None and own_job_label(of_attempt=False):
            kept[call.id] = call
        return call

    def _call(self, job: str | Accepted) -> Call[R]:
        call: Call[R] = Call(job, self._client)
        call._conversion = self._imported.signature.result if self._imported else UNCHANGED
        return call


def get_function(app: str, name: str) -> DeployedFunction[Any]:
    """Return a function of a deployed app. Its existence is checked by each call."""
    return DeployedFunction(app, name)


def deployed_as(
    app: str, function: Callable[..., Any], keys: dict[str, Any], chosen: dict[str, Any]
) -> DeployedFunction[Any]:
    """Return an imported function in its app. Of its `keys`, the caller has `chosen` some.

    Raises TypeError if the app must set one of those.
    """
    rest = {key: value for key, value in chosen.items() if key != "detached"}
    trigger, own_key = rest.pop("trigger", {}), rest.pop("idempotency", {})
    refused = rest.keys() - {"priority", "labels"} | keys.keys() & {"tasks"}
    refused |= {f"trigger.{key}" for key in trigger.keys() - {"delay", "at"}}
    refused |= {f"idempotency.{key}" for key in own_key.keys() - {"key"}}
    if refused or "${" in own_key.get("key", ""):
        raise TypeError(
            f"{function.__name__} is called by name, so a call can't choose "
            f"{min(refused, default='a template')}; set that in the function's decorator"
        )
    detached = keys.get("detached", bool(keys.get("idempotency")) or None)
    named: DeployedFunction[Any] = DeployedFunction(
        app, function.__name__, Imported(Signature(function), form_for(keys), detached)
    )
    return named.options(**rest, **trigger, idempotency_key=own_key.get("key"))
