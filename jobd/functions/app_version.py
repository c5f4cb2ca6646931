"""Upload the code of an app, have a node try it, and make it the app's current version."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import cache
from typing import Any, Final, NamedTuple

import msgspec

from actors.core.python.variables import DEPLOYED, MARK_UNSET
from actors.errors import NotFound
from actors.model.app import Function
from jobd.client import AppView, Client
from jobd.client.json_value import json_of
from jobd.functions.app_check import check_app
from jobd.functions.definition import Definition
from jobd.functions.left_out import left_out_of

_CODE_KEYS: Final = ("type", "module", "code", "dependencies", "python", "files")
_CHOSEN_BY_SCHEDULE: Final = ("name", "labels", "trigger", "input")


class Task(NamedTuple):
    """A function that is reached through a framework's entry function, which gets `fixed`."""

    name: str  # of its jobs
    defaults: dict[str, Any]
    fixed: dict[str, Any]
    input_schema: dict[str, Any]
    usual: Definition
    queues: Mapping[str, Definition]


class Version:
    """The functions of an app, with their files in the cluster. Raises TypeError, JobdError."""

    def __init__(self, client: Client, app: str, say: Callable[[str], None]) -> None:
        self._client, self._app, self._say = client, app, say
        self._bases: dict[bytes, int] = {}
        self._functions: dict[str, Function] = {}
        self._specs: dict[Definition, dict[str, Any]] = {}

    def add_function(self, definition: Definition) -> None:
        """Record a function under its own name."""
        name, signature = definition.name, definition.signature
        if name in self._functions:
            raise TypeError(f"{self._app} has two functions named {name}; rename one of them")
        if unfit := definition.keys().keys() & {"trigger", "tasks"}:
            self._say(f"{name} can't be called by name, because it has `{min(unfit)}`")
            return
        spec = definition.deployed_schemas() | self._spec(definition)
        self._functions[name] = Function(
            self._base({key: spec[key] for key in _CODE_KEYS if key in spec}),
            {key: value for key, value in spec.items() if key not in _CODE_KEYS},
            parameters=signature.positional,
            defaults=dict(signature.defaults(definition.key_arguments)),
        )

    def add_task(self, name: str, task: Task) -> None:
        """Record a framework's task."""
        base = cache(lambda definition: self._base(self._spec(definition)))
        queues = {queue: base(definition) for queue, definition in task.queues.items()}
        own = {"name": task.name, "input_schema": task.input_schema}
        self._functions[name] = Function(
            base(task.usual), own, queues, defaults=task.defaults, fixed=task.fixed, task=True
        )

    def _spec(self, definition: Definition) -> dict[str, Any]:
        if definition not in self._specs:
            spec = definition.prepared(definition.keys(), self._client)
            variables = spec.get("environment", {}) | {DEPLOYED: "1"}
            variables.pop(MARK_UNSET, None)  # other languages would see the marks
            self._specs[definition] = spec | {"environment": variables}
        return self._specs[definition]

    def _base(self, keys: dict[str, Any]) -> int:
        return self._bases.setdefault(json_of(keys), len(self._bases))

    def by_name(self, schedule: dict[str, Any]) -> dict[str, Any] | None:
        """Return a schedule as a call by name, unless its options or files differ."""

        def rest(spec: dict[str, Any]) -> dict[str, Any]:
            derived = (*_CHOSEN_BY_SCHEDULE, "input_schema", "output_schema", "tagged_input")
            return {key: value for key, value in spec.items() if key not in derived}

        named = (each for each in self._specs if each.name == schedule.get("function"))
        if all(rest(each.keys()) != rest(schedule) for each in named):
            return None
        chosen: dict[str, Any] = {
            key: schedule[key] for key in _CHOSEN_BY_SCHEDULE if key in schedule
        }
        return {"type": "python", "deployed": f"{self._app}/{schedule['function']}", **chosen}

    def make_current(self, trial: str = "") -> tuple[AppView | None, AppView]:
        """Check and store this version, and return the app before and after that.

        `trial` is further code for the check. Raises JobFailed if a node can't run the version.
        """
        if left_out := left_out_of(each.keys() for each in self._specs):
            self._say(left_out)
        is_checked = check_app(self._client, self._app, self._specs.values(), trial, self._say)
        before = None
        with suppress(NotFound):
            before = self._client.apps.get(self._app)
        bases = [msgspec.json.decode(text) for text in self._bases]
        return before, self._client.apps.put(self._app, bases, self._functions, checked=is_checked)
