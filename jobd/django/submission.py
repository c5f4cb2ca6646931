"""The two ways to submit a task: with the project's code, or by name.

`prepare` does everything that may fail before a commit. It returns a function that takes an
idempotency key or None, submits the task, and returns the id of its result.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from functools import lru_cache
from typing import Any, Final

from actors.errors import Forbidden
from jobd.functions.by_name import DeployedFunction
from jobd.functions.call import submit, submit_spec
from jobd.functions.definition import Definition
from jobd.functions.local_spec import local_spec

RESULT_LABEL: Final = "django.result"
Send = Callable[[str | None], str]


class WithCode:
    """`usual` is the definition without the task's start time."""

    def __init__(self, definition: Definition, usual: Definition) -> None:
        self._definition, self._usual = definition, usual

    def submit(self, call: dict[str, Any]) -> str:
        """Submit a task now, and return its id."""
        return submit(self._definition, (), call).id

    def prepare(self, call: dict[str, Any]) -> Send:
        """Upload the code of a task that has an `id`."""
        _check_options(self._usual)
        definition = self._definition
        spec = definition.call_spec(definition.input_of((), call))
        definition.prepared(spec)

        def send(key: str | None) -> str:
            if key:
                return submit_spec(definition, spec, key).id
            submit_spec(definition, spec | {"labels": spec["labels"] | {RESULT_LABEL: call["id"]}})
            return str(call["id"])

        return send


class ByName:
    """`chosen` are the options of the call."""

    def __init__(self, app: str, path: str, chosen: dict[str, Any]) -> None:
        self._function: DeployedFunction[Any] = DeployedFunction(app, path).options(**chosen)

    def submit(self, call: dict[str, Any]) -> str:
        """Submit a task now, and return its id."""
        return self.prepare(call)(None)

    def prepare(self, call: dict[str, Any]) -> Send:
        """Encode the arguments of a task. Its job's id will be the id of its result."""
        function, context = self._function.options(), dict(call)
        encoded = function._encoded(context.pop("args"), context.pop("kwargs"))
        function._options["context"] = context
        return lambda key: function._submit(encoded, key).id


@lru_cache(maxsize=1024)
def _check_options(definition: Definition) -> None:
    """Raise InvalidSpec while the transaction can be undone, if every submission would raise it."""
    if secrets := local_spec(definition).secret_names:
        # Only an admin may list the secrets, but a pipeline's validation looks them up too.
        variables = {f"SECRET_{i}": {"secret": name} for i, name in enumerate(secrets)}
        step = {"type": "command", "cmd": "true", "environment": variables}
        with suppress(Forbidden):
            definition.client.pipelines.validate({"name": "django", "jobs": {"task": step}})
