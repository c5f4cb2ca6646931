"""Call a function of a deployed app by its name, without importing or sending its code."""

from __future__ import annotations

import asyncio
import copy
import re
from collections.abc import Callable, Generator, Iterable, Mapping
from contextlib import suppress
from datetime import datetime, timedelta
from functools import partial
from typing import Any, Final, Generic, Literal, NamedTuple, Never, Self, TypeVar, cast, overload

from actors.core.python.app_name import APP_NAME, FUNCTION_NAME
from actors.core.python.conversion import UNCHANGED, by_own_types, checking_conversion
from actors.core.python.durable import refuse, running
from actors.core.python.inlined import inlined
from actors.core.python.loading import loading
from actors.core.python.plain_json import NotJson
from actors.core.python.unset_fields import Form
from actors.errors import Forbidden, InvalidInput, NotFound
from jobd.client import Accepted, AsyncClient, Client
from jobd.client.durations import with_durations
from jobd.client.endpoints import Ops
from jobd.client.flow import Flow
from jobd.client.json_value import json_of
from jobd.client.operation import mint_key
from jobd.client.retry import REFUSALS, briefly, outlasting
from jobd.client.sent_files import sent_values
from jobd.functions.arguments import Arguments, with_argument_files
from jobd.functions.awaited import claim, kept, own_job_label
from jobd.functions.call import Call
from jobd.functions.clients import async_client, blocking_client
from jobd.functions.failure import JobFailed
from jobd.functions.key_templates import form_for
from jobd.functions.named_map import map_calls
from jobd.functions.signature import Signature
from jobd.functions.spec_keys import NOT_FOR_MAPS
from jobd.notices import ignoring
from jobd.transport.own_threads import requests

R = TypeVar("R")
_DETACHING: Final = ("delay", "at", "idempotency_key")
_NO_ANNOTATIONS: Final = (
    "`get_function` can't see the function's annotations, so it converts each value by its own "
    "type. Pass JSON's types, a dataclass or a pydantic model."
)


class Imported(NamedTuple):
    """What a caller knows of a function that it has imported."""

    signature: Signature
    form: Form
    detached: bool | None
    ignore: object


class DeployedFunction(Generic[R]):
    """A function of a deployed app. Each call runs the version that is current when it starts."""

    def __init__(self, app: str, name: str, imported: Imported | None = None) -> None:
        if not (re.fullmatch(APP_NAME, app) and re.fullmatch(FUNCTION_NAME, name)):
            raise InvalidInput(f"{app!r} and {name!r} are not the names of an app and a function")
        self._app, self._name, self._imported = app, name, imported
        self._client: Client | AsyncClient | None = None
        self._options: dict[str, Any] = {}
        self._returns = imported.signature.result if imported else UNCHANGED
        self._chosen_detached = imported.detached if imported else None

    def __repr__(self) -> str:
        return f"<function {self._app}/{self._name}>"

    def __call__(self, *args: Never, **kwargs: Never) -> Never:
        """Raise TypeError, because this process doesn't have the function's code."""
        raise TypeError(f"{self._name} runs in the cluster; call {self._name}.submit(…).result()")

    def options(
        self,
        *,
        delay: timedelta | str | None = None,
        at: datetime | str | None = None,
        expires: timedelta | str | None = None,
        idempotency_key: str | None = None,
        queue: str | None = None,
        priority: int | None = None,
        labels: Mapping[str, str] | None = None,
        client: Client | AsyncClient | None = None,
        trigger: Mapping[str, Any] | None = None,
        idempotency: Mapping[str, Any] | None = None,
        detached: bool | None = None,
        **others: Never,
    ) -> Self:
        """Return the same function with these options. Raises TypeError for those of the app.

        As in a spec, `trigger` may hold `delay` or `at`, and `idempotency` may hold `key`.
        """
        trigger, idempotency = dict(trigger or {}), dict(idempotency or {})
        delay, at = trigger.pop("delay", delay), trigger.pop("at", at)
        if (key := idempotency.pop("key", None)) is not None:
            idempotency_key = key.replace("$${", "${")
        refused = [*others, *(f"trigger.{each}" for each in trigger)]
        refused += [f"idempotency.{each}" for each in idempotency]
        if refused or "${" in (key or "").replace("$${", ""):
            raise TypeError(
                f"{self._name} is called by name, so a call can't choose "
                f"{min(refused, default='a template')}; a call takes only delay, at, expires, "
                "idempotency_key, queue, priority, labels, client and detached"
            )
        given: dict[str, Any] = {"at": at, "idempotency_key": idempotency_key}
        given |= {"delay": _duration("delay", delay), "expires": _duration("expires", expires)}
        given |= {"queue": queue, "priority": priority, "labels": labels and dict(labels)}
        changed = copy.copy(self)
        changed._options = self._options | {k: v for k, v in given.items() if v is not None}
        changed._client = client or self._client
        changed._chosen_detached = self._chosen_detached if detached is None else detached
        return changed

    def submit(self, /, *args: Any, **kwargs: Any) -> Call[R]:
        """Submit a call, and return as soon as it is stored durably.

        Raises NotFound, InvalidInput for arguments that don't fit, and the errors of
        `Client.submit`. Outside a job, it gives up on an absent cluster after 15 to 25 seconds.
        """
        if inlined.cluster is not None:
            return cast("Call[R]", inlined.cluster.submit_by_name(self, args, kwargs))
        return self._submit(self._encoded(args, kwargs))

    def _submit(self, encoded: tuple[int, Arguments], key: str | None = None) -> Call[R]:
        with briefly():
            return self._submitted(blocking_client(self._client).run(self._sending(*encoded, key)))

    async def submit_async(self, /, *args: Any, **kwargs: Any) -> Call[R]:
        """Do the same as `submit` without blocking the event loop. Await the call's result."""
        if inlined.cluster is not None:
            return await requests.run(partial(self.submit, *args, **kwargs))
        sending = self._sending(*self._encoded(args, kwargs))
        client = async_client(blocking_client(self._client), asyncio.get_running_loop())
        with briefly():
            return self._submitted(await client.run(sending))

    def call(self, job_id: str) -> Call[R]:
        """Return an earlier call of this function by its id, even in another process."""
        if inlined.cluster is not None:
            return cast("Call[R]", inlined.cluster.call_by_name(self, job_id))
        call = self._call(job_id)
        call._function = self._name
        return call

    @overload
    def map(
        self,
        items: Iterable[Any],
        *,
        return_exceptions: Literal[False] = False,
        ordered: bool = True,
    ) -> Generator[R, None, None]: ...

    @overload
    def map(
        self, items: Iterable[Any], *, return_exceptions: bool, ordered: bool = True
    ) -> Generator[R | JobFailed, None, None]: ...

    def map(
        self, items: Iterable[Any], *, return_exceptions: bool = False, ordered: bool = True
    ) -> Generator[Any, None, None]:
        """Make a call for each item, and yield the results as `JobFunction.map` does."""
        if running.attempt is not None:
            refuse("map", "call it from a child")
        if "idempotency_key" in self._options:
            raise TypeError(f"{self._name} can't be mapped, because all items would share its key")

        def submit(item: Any) -> Call[R]:
            if inlined.cluster is not None:
                return self.submit(item)
            sending = self._sending(*self._encoded((item,), {}))
            return self._submitted(blocking_client(self._client).run(sending))

        return map_calls(
            self._name, submit, items, return_exceptions=return_exceptions, ordered=ordered
        )

    def _must_map_by_name(self, keys: dict[str, Any]) -> bool:
        """Return whether a map of the imported function can't send its code."""
        if any(map(keys.get, ("durable", *NOT_FOR_MAPS))):
            return True
        try:
            with outlasting(unless=REFUSALS):
                return not blocking_client(self._client).run(Ops.get_session())["scopes"]
        except Forbidden:  # an isolated job, or a token that may run jobs but not read
            return False

    def _encoded(self, args: tuple[Any, ...], kwargs: dict[str, Any]) -> tuple[int, Arguments]:
        """Return the number of positional arguments, which come first, and all arguments."""
        loading.stop()
        if running.attempt is not None:
            running.attempt.warn_of_repeat(self._name, "call it from a child or a step")
        if self._imported is not None:
            with ignoring({"ignore": self._imported.ignore}):
                return 0, self._imported.signature.input_of(args, kwargs, self._imported.form)
        arguments = Arguments()
        for name, each in (*((f"#{i}", each) for i, each in enumerate(args, 1)), *kwargs.items()):
            subject = f"the argument {name}"
            with suppress(NotJson):
                arguments.add(name, each, subject, UNCHANGED, "compatible")
                continue
            try:
                arguments.add(name, by_own_types(each, subject), subject, UNCHANGED, "compatible")
            except NotJson as error:
                error.add_note(_NO_ANNOTATIONS)
                raise
        return len(args), arguments

    def _sending(
        self, positional: int, arguments: Arguments, key: str | None = None
    ) -> Flow[Accepted]:
        named = list(arguments.items())
        body: dict[str, Any] = self._options | {"args": [each for _, each in named[:positional]]}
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
        accepted: Accepted = yield request.with_headers(claim(self._detached)).into(Accepted)
        return accepted

    @property
    def _detached(self) -> bool | None:
        """None means that a job cancels the call only while it waits for the result."""
        chosen = self._chosen_detached
        return chosen if chosen is not None else any(map(self._options.get, _DETACHING)) or None

    def _submitted(self, accepted: Accepted) -> Call[R]:
        call = self._call(accepted)
        if self._detached is None and own_job_label(of_attempt=False):
            kept[call.id] = call
        return call

    def _call(self, job: str | Accepted) -> Call[R]:
        call: Call[R] = Call(job, self._client)
        call._conversion = self._returns
        call._untyped = (
            f"{self._app}/{self._name}" if self._returns is UNCHANGED and not self._imported else ""
        )
        return call


def _duration(option: str, value: object) -> str | None:
    """Return an option's duration as a text. Raises InvalidInput."""
    if not isinstance(value, timedelta | str | None):
        raise InvalidInput(f'{option} needs a unit, as in {option}="{value}s", or a timedelta')
    text: str | None = with_durations(value)
    return text


@overload
def get_function(app: str, name: str, *, returns: type[R]) -> DeployedFunction[R]: ...


@overload
def get_function(app: str, name: str, *, returns: Any = Any) -> DeployedFunction[Any]: ...


def get_function(app: str, name: str, *, returns: Any = Any) -> DeployedFunction[Any]:
    """Return a function of a deployed app. Its existence is checked by each call.

    With `returns`, each result has that type, or else raises NotJson. Without it, a result is as
    JSON holds it, so annotated bytes arrive as base64 unless they are large.
    """
    function: DeployedFunction[Any] = DeployedFunction(app, name)
    if returns is not Any:
        function._returns = checking_conversion(returns)
    return function


def deployed_as(
    app: str, function: Callable[..., Any], keys: dict[str, Any], chosen: dict[str, Any]
) -> DeployedFunction[Any]:
    """Return an imported function in its app. Of its `keys`, the caller has `chosen` some.

    Raises TypeError if the app must set one of those.
    """
    detached = keys.get("detached", bool(keys.get("idempotency")) or None)
    imported = Imported(Signature(function), form_for(keys), detached, keys.get("ignore"))
    named: DeployedFunction[Any] = DeployedFunction(app, function.__name__, imported)
    return named.options(**chosen | {key: keys[key] for key in keys.keys() & {"tasks"}})
