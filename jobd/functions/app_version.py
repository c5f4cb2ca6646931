"""Upload the code of an app, and hand it to the cluster as a new version."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from functools import cache
from pathlib import Path
from typing import Any, Final, NamedTuple

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.core.python.variables import DEPLOYED, MARK_UNSET
from actors.model.app import Function
from actors.model.notice import Notice
from jobd.api.views.deploy_views import DeployView
from jobd.client import Client
from jobd.client.endpoints import Ops
from jobd.client.json_value import json_of
from jobd.client.node_question import with_node_answered
from jobd.files.origin import origin_of
from jobd.functions.app_keys import APP_VARIABLE
from jobd.functions.app_progress import follow
from jobd.functions.app_settings import DEFAULTS, Settings, packed, portable, with_settings
from jobd.functions.definition import Definition
from jobd.functions.left_out import left_out_of
from jobd.functions.own_code import OWN_PYTHON
from jobd.functions.spec_keys import with_stored_retries
from jobd.notices import ignoring, report

_CODE_KEYS: Final = ("type", "module", "code", "dependencies", "python", "files")
_CHOSEN_BY_SCHEDULE: Final[tuple[str, ...]] = ("name", "labels", "trigger", "input")
_ALL_SETTINGS_BYTES: Final = limits.CONTENT_BYTES // 2  # each function has its own copy
_DERIVED: Final = ("input_schema", "output_schema", "tagged_input")


class DeployOptions(NamedTuple):
    """The arguments of `App.deploy`."""

    prune: bool = False
    check: bool = False
    now: bool = False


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
        self._definitions: list[dict[str, Any]] = []
        self._classes: list[Definition] = []
        self._settings: Settings = {}

    def add_function(self, definition: Definition) -> None:
        """Record a function under its own name."""
        name, signature = definition.name, definition.signature
        if name in self._functions:
            raise TypeError(f"{self._app} has two functions named {name}")
        if unfit := definition.keys().keys() & {"trigger", "tasks"}:
            self._say(f"{name} can't be called by name, because it has `{min(unfit)}`")
            return
        spec = definition.deployed_schemas() | self._spec(definition)
        self._mention_reuse(name, spec)
        defaults = dict(signature.defaults(definition.key_arguments))
        self._add(name, spec, parameters=signature.positional, defaults=defaults)

    def _mention_reuse(self, name: str, spec: dict[str, Any]) -> None:
        has_pool = spec.get("pool") or (spec.get("placement") or {}).get("pool")
        if (spec.get("resources") or {}).get("gpu") and "reuse" not in spec and not has_pool:
            self._say(
                f"each call of {name} starts a new process; to keep its model loaded on the GPU, "
                "add reuse=True"
            )

    def _add(self, name: str, spec: dict[str, Any], **fields: Any) -> None:
        base = self._base({key: spec[key] for key in _CODE_KEYS if key in spec})
        self._functions[name] = Function(base, _without(spec, _CODE_KEYS), **fields)

    def add_task(self, name: str, task: Task) -> None:
        """Record a framework's task."""
        for definition in (task.usual, *task.queues.values()):
            if definition not in self._specs:  # many tasks share a queue
                self._mention_reuse("a task in a queue with a GPU", self._spec(definition))
        base = cache(lambda definition: self._base(self._spec(definition)))
        queues = {queue: base(definition) for queue, definition in task.queues.items()}
        self._mention_reuse(name, self._spec(task.usual))
        own = {"name": task.name, "input_schema": task.input_schema}
        self._functions[name] = Function(
            base(task.usual), own, queues, defaults=task.defaults, fixed=task.fixed, task=True
        )

    def _spec(self, definition: Definition) -> dict[str, Any]:
        if definition not in self._specs:
            self._specs[definition] = _marked(definition.prepared(definition.keys(), self._client))
        return self._specs[definition]

    def _base(self, keys: dict[str, Any]) -> int:
        return self._bases.setdefault(json_of(keys), len(self._bases))

    def add_schedule(
        self, schedule: dict[str, Any], prepared: Callable[[dict[str, Any]], dict[str, Any]]
    ) -> dict[str, Any]:
        """Return a function's schedule as a call by name. `prepared` uploads a spec's files."""
        if "function" not in schedule or schedule["type"] != "python":
            return schedule
        if "tasks" in schedule:
            self._say(f"the jobs of {schedule['name']} keep their version, because it has `tasks`")
            return schedule
        name, own = schedule["function"], _without(schedule, _CHOSEN_BY_SCHEDULE)
        usual = (each.keys() for each in self._specs if each.name == name)
        if _without(own, _DERIVED) not in (
            _without(e, _CHOSEN_BY_SCHEDULE + _DERIVED) for e in usual
        ):
            name = f"{name}.{re.sub(r'[^a-z0-9.]', '_', schedule['name'])}"
            self._add(name, _marked(prepared(own | {"name": schedule["name"]})), private=True)
        chosen = {key: schedule[key] for key in _CHOSEN_BY_SCHEDULE if key in schedule}
        return {"type": "python", "deployed": f"{self._app}/{name}", **chosen}

    def add_definition(self, spec: dict[str, Any]) -> None:
        """Record the uploaded spec of a class or a schedule."""
        self._definitions.append(spec)

    def add_class(self, definition: Definition, spec: dict[str, Any]) -> None:
        """Record a warm class with its uploaded spec."""
        self._classes.append(definition)
        self.add_definition(spec)

    def add_settings(self, member: str, keys: dict[str, Any], root: Path) -> None:
        """Record the keys with which a function or a class was declared."""
        self._settings[member] = portable(with_stored_retries(keys), root)

    @property
    def root(self) -> Path:
        """The folder of its code."""
        return next((each.root for each in self._specs), Path())

    @property
    def is_empty(self) -> bool:
        """Whether it has no functions, classes or schedules."""
        return not (self._functions or self._definitions)

    def deploy(self, options: DeployOptions, trial: str = "") -> bool:
        """Have the cluster deploy this version, and return whether it is current already.

        `trial` is an expression that each check evaluates. Raises JobFailed.
        """
        for left_out in left_out_of([*self._specs, *self._classes]):
            self._say(left_out)
        client, app = self._client, self._app
        bases = [msgspec.json.decode(text) for text in self._bases]
        settings = self._fitting_settings()

        def carrying(keys: dict[str, Any]) -> dict[str, Any]:
            is_own = settings and (keys.get("environment") or {}).get(APP_VARIABLE) == app
            return with_settings(keys, settings) if is_own else keys

        functions = {name: replace(f, keys=carrying(f.keys)) for name, f in self._functions.items()}
        origin = origin_of(self.root)
        body: dict[str, Any] = {"bases": bases, "functions": functions}
        body |= {"definitions": list(map(carrying, self._definitions))}
        body |= {"now": options.now, "prune": options.prune, "trial": trial, "python": OWN_PYTHON}
        body |= {"commit": origin.commit, "has_edits": origin.has_edits}
        deploy = Ops.deploy_app(app, body=msgspec.json.encode(body)).into(DeployView)
        return follow(client, app, with_node_answered(client.call, deploy), self._say)

    def _fitting_settings(self) -> Settings:
        """Return as many of the settings as each job can carry."""
        room = min(limits.APP_SETTINGS_BYTES, _ALL_SETTINGS_BYTES // (len(self._functions) + 1))
        if len(packed(self._settings)) <= room:
            return self._settings
        notice = Notice(
            "large_settings",
            "the settings are too large to travel with each job (APP_SETTINGS_BYTES), so the "
            "children of maps and durable functions may get those that the code has on the node",
            "move large values into files",
        )
        with ignoring(self._settings.get(DEFAULTS)):
            report(notice)
        defaults = {name: each for name, each in self._settings.items() if name == DEFAULTS}
        return defaults if len(packed(defaults)) <= room else {}


def _marked(spec: dict[str, Any]) -> dict[str, Any]:
    """Return a spec for calls by name. Other languages would see marks in their results."""
    return spec | {
        "environment": _without(spec.get("environment", {}), (MARK_UNSET,)) | {DEPLOYED: "1"}
    }


def _without(mapping: dict[str, Any], keys: tuple[str, ...]) -> dict[str, Any]:
    return {key: value for key, value in mapping.items() if key not in keys}
