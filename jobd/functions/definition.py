"""Build the job specs of a function, and choose the client that submits them."""

from __future__ import annotations

import copy
import inspect
from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final

from actors.core.python.app_name import APP
from actors.core.python.conversion import Annotations
from actors.core.python.durable import refuse
from actors.core.python.public_methods import public_methods
from actors.core.python.variables import MARK_UNSET
from actors.errors import TooLarge
from actors.limits import CODE_BYTES
from jobd.client import Accepted, Client
from jobd.client.durations import with_durations
from jobd.client.repeated_spec import RepeatedSpec
from jobd.client.sent_files import sent_values
from jobd.client.spec_warnings import log_spec_warnings, mention_place
from jobd.files.large_module import with_large_code, without_large_code
from jobd.files.projects.project import with_defaults, with_script_lock
from jobd.files.sources import with_absolute_paths
from jobd.functions.arguments import Arguments, with_argument_files
from jobd.functions.awaited import claim, own_job_label
from jobd.functions.clients import blocking_client
from jobd.functions.env_file import with_env_file
from jobd.functions.key_templates import arguments_in_keys, form_for
from jobd.functions.literal_defaults import literal_defaults
from jobd.functions.loaded import LoadedModule
from jobd.functions.module_copy import file_with
from jobd.functions.own_code import with_own_code, with_own_python
from jobd.functions.signature import Signature, naming_arguments
from jobd.functions.snapshots import validity, with_app_version, with_one_version
from jobd.functions.source import source_of
from jobd.functions.spec_keys import name_for
from jobd.notices import ignoring, report_once

if TYPE_CHECKING:
    from jobd.client import AsyncClient

_FIXED: Final = ("type", "module", "code", "function", "convert", "tagged_input", "input")
_DETACHING: Final = ("trigger", "idempotency")


class Definition:
    """The parts of a function's spec that are the same for every call. Raises TypeError."""

    def __init__(
        self,
        function: Callable[..., Any],
        loaded: LoadedModule,
        keys: dict[str, Any],
        client: Client | AsyncClient | None,
    ) -> None:
        if fixed := [key for key in _FIXED if key in keys]:
            raise TypeError(f"jobd.job sets `{fixed[0]}` itself; leave it out")
        if keys.get("durable") and inspect.iscoroutinefunction(function):
            refuse("async def", "define it with def")
        self.name = function.__name__
        # The job of a warm class has neither an input nor an output.
        self.signature = Signature((lambda: None) if isinstance(function, type) else function)
        # A decorator or a schema may tell a stated default from a missing argument.
        self._has_own_defaults = not (hasattr(function, "__wrapped__") or keys.get("input_schema"))
        self._client = client
        self._loaded = loaded
        keys = with_durations(keys)
        self._app = keys.pop(APP, None)
        keys = self._app.completed(keys) if self._app else keys
        self.key_arguments = arguments_in_keys(keys)
        self.form = form_for(keys)
        self._wants_marks = _wants_marks(function, self.signature, keys)
        detached = self.detached = keys.pop("detached", None)
        self.is_attached = detached is False
        # A job for later, or one that several submitters may share, belongs to none of them.
        self._is_detached = any(map(keys.get, _DETACHING)) if detached is None else bool(detached)
        source = source_of(function, loaded)
        self.code, self.root = source.code, source.root
        with ignoring(keys):
            keys = with_env_file(keys, source.root, report_once)
        self.options: dict[str, Any] = with_absolute_paths(keys, source.root)
        spec = {
            "name": name_for(function),
            "type": "python",
            "module": source.path,
            "code": source.code,
            "function": self.name,
            **({} if self.signature.is_plain else {"convert": True}),
            **self.options,
        }
        self._file = source.root / source.path
        with ignoring(keys):
            spec = with_script_lock(with_own_python(with_own_code(spec, source)), self._file)
        self._keys = without_large_code(spec, self._file)
        is_file = "code" not in self._keys and isinstance(self._keys["files"], list)
        self._tries_large_code = is_file and len(self.code) <= CODE_BYTES and "trigger" not in keys
        self._repeated = RepeatedSpec()
        self._last_prepared: tuple[object, dict[str, Any]] = (None, {})
        self._schemas = _given(
            input_schema=self.signature.input_schema(accepts_whole=False),
            output_schema=self.signature.output_schema(),
        )

    @property
    def client(self) -> Client:
        """The client that was given, or else the one that `Client()` would be."""
        return blocking_client(self._client)

    def prepared(self, spec: dict[str, Any], client: Client | None = None) -> dict[str, Any]:
        """Upload the files of a spec, and return the spec that this library sends to a node."""
        client = client or self.client
        keys = dict(with_argument_files(spec))
        own = {"input": keys.pop("input")} if "input" in keys else {}
        valid, (asked, sent) = validity(self._app, client), self._last_prepared
        if asked != (valid, keys):
            with ignoring(keys):
                with_code = with_app_version(self._app, keys, self._loaded, client)
            if self._wants_marks:
                with_code = with_defaults(with_code, {"environment": {MARK_UNSET: "1"}})
            sent = client.run(sent_values(with_code))
            if valid and sent is with_code:  # other local files are read for each call
                self._last_prepared = (valid, keys), sent
        return sent | own

    def submit(self, spec: dict[str, Any], key: str | None = None) -> Accepted:
        """Submit a spec of the function, and log the node's warnings."""
        with naming_arguments():
            accepted = self._send(spec, key)
        is_job = not accepted.defined
        log_spec_warnings(accepted.warnings, is_job=is_job, about=self.name)
        mention_place(accepted.runs_on, "decorator")
        return accepted

    def _send(self, spec: dict[str, Any], key: str | None) -> Accepted:
        client, headers = self.client, claim(self.detached)
        if self._tries_large_code:
            with suppress(TooLarge):  # the code then travels as a file
                whole = self.prepared(with_large_code(spec, self.code), client)
                return client.run(self._repeated.submit(whole, key, headers))
        accepted = client.run(self._repeated.submit(self.prepared(spec, client), key, headers))
        self._tries_large_code = False
        return accepted

    def owner_label(self, *, of_attempt: bool) -> dict[str, str]:
        """Return `own_job_label`, unless the function is detached."""
        return {} if self._is_detached else own_job_label(of_attempt=of_attempt)

    def deployed_schemas(self) -> dict[str, Any]:
        """Return the schemas for calls by name, whose arguments only a node can check."""
        return self._schemas | {"input_schema": self.signature.arguments_schema()}

    def keys(self) -> dict[str, Any]:
        """Return the spec without an input and without the schemas of the annotations."""
        if "code" in self._keys or not isinstance(self._keys["files"], list):
            return self._keys
        *files, module = self._keys["files"]
        source = str(file_with(self.code, self._file))
        return self._keys | {"files": [*files, module | {"source": source}]}

    def input_of(self, args: tuple[Any, ...], kwargs: dict[str, Any]) -> Arguments:
        """Return the arguments of a call as its job's input. Raises TypeError."""
        with ignoring(self.options):
            return self.signature.input_of(args, kwargs, self.form)

    def call_spec(self, arguments: Arguments, keys: dict[str, Any] | None = None) -> dict[str, Any]:
        """Return the spec of a call. `keys` are those of `keys()`, if they are prepared already."""
        named: dict[str, Any] = self._for_cache(arguments) if self._keys.get("cache") else arguments
        named = named | (
            self.signature.defaults(self.key_arguments - named.keys()) if self.key_arguments else {}
        )
        keys, schemas = keys or self.keys(), self._schemas
        if not named and "input_schema" not in self._keys:  # such a job needs no input file
            return _given(**schemas | {"input_schema": None} | keys)
        if not arguments.tagged:
            return _given(**schemas | keys) | {"input": named}
        if schema := schemas.get("input_schema"):
            properties = schema["properties"] | {name: {} for name in sorted(arguments.tagged)}
            schemas = schemas | {"input_schema": schema | {"properties": properties}}
        return _given(**schemas | keys) | {"tagged_input": True, "input": arguments.having(named)}

    def _for_cache(self, named: dict[str, Any]) -> dict[str, Any]:
        """Give the same input to calls that differ only in their order or in stating a default."""
        defaults = literal_defaults(self.code, self.name) if self._has_own_defaults else {}
        needed = {k: v for k, v in named.items() if k not in defaults or defaults[k] != repr(v)}
        return self.signature.in_order(needed)

    def spec(self, args: tuple[Any, ...], kwargs: dict[str, Any]) -> dict[str, Any]:
        """Return a spec that the caller may change. Without arguments, it has no input."""
        spec = with_argument_files(with_one_version(self._spec(args, kwargs), self._loaded, None))
        if isinstance(given := spec.get("input"), Arguments):
            given.files.keep()
            spec["input"] = dict(given)
        return copy.deepcopy(spec)

    def _spec(self, args: tuple[Any, ...], kwargs: dict[str, Any]) -> dict[str, Any]:
        trigger = self._keys.get("trigger") or ()
        is_scheduled = not {"cron", "every"}.isdisjoint(trigger)
        if args or kwargs or (is_scheduled and self.key_arguments):
            return self.call_spec(self.input_of(args, kwargs))
        is_supplied = not self.signature.accepts() and "stream" not in trigger
        schema = self.signature.input_schema(accepts_whole=True) if is_supplied else None
        return _given(**self._schemas | {"input_schema": schema} | self.keys())


def _wants_marks(function: Callable[..., Any], signature: Signature, keys: dict[str, Any]) -> bool:
    """Return whether results have pydantic models, and go to this library without other checks."""
    if isinstance(function, type):
        methods = public_methods(function, object()).values()
        return any(Annotations(each).result.has_models for each in methods)
    is_call = all(
        str(key).startswith(("at", "delay", "scheduled")) for key in keys.get("trigger") or ()
    )
    return signature.result.has_models and is_call and not keys.get("output_schema")


def _given(**keys: Any) -> dict[str, Any]:
    return {key: value for key, value in keys.items() if value is not None}
