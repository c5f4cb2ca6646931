"""Decide which tools an assistant gets, describe them, and reject calls of any other tool."""

from __future__ import annotations

import re
import zlib
from collections.abc import Callable
from typing import Any, Final, NamedTuple

import msgspec

from actors.model.token import granted
from jobd.cli.base.failure import Failure
from jobd.cli.mcp.arguments import repaired_arguments
from jobd.cli.mcp.call import ToolCall
from jobd.cli.mcp.responses import ROOM_BYTES, compact, size_of
from jobd.cli.mcp.tools import READING, TOOLS, RunPipeline, Tool
from jobd.client.endpoints import Ops

Definition = dict[str, Any]  # a tool, as the protocol lists it

_FOR_PIPELINE_GRANTS: Final = ("status", "list_jobs", "get_job", "read_log", "wait", "cancel")
_NAME_CHARS: Final = 40  # some models allow only 64, including the prefixes
_ANY_INPUTS: Final = {"type": "object", "additionalProperties": True}
# Some assistants drop a tool, or all tools, for these keywords at the top of a schema, for other
# names of properties, or for a pattern that JavaScript reads differently.
_ROOT_KEYWORDS: Final = {"$ref", "$dynamicRef", "allOf", "anyOf", "oneOf", "not", "if", "enum"}
_PROPERTY: Final = re.compile(r"[A-Za-z0-9_.-]{1,64}")
_ONLY_RE2: Final = re.compile(r"\(\?[A-Za-z]|\[:|\\\\[ACPQpz]")


class Offer(NamedTuple):
    """The names of the built-in tools, and the granted pipelines by the names of their tools."""

    names: list[str]
    pipelines: dict[str, str]

    @classmethod
    def widest(cls, *, may_run: bool) -> Offer:
        """Return the offer for a token with every scope."""
        return cls(list(TOOLS if may_run else READING), {})

    @classmethod
    def of(cls, call: ToolCall, *, may_run: bool) -> Offer:
        """Return the offer for a call's token. Raises Failure."""
        if not call.is_narrow:
            return cls.widest(may_run=may_run and bool({"run", "admin"} & {*call.token["scopes"]}))
        pipelines = sorted(granted(call.token["only"], "pipeline"))
        usable = _FOR_PIPELINE_GRANTS if pipelines else ("status",)
        names = [name for name in usable if may_run or name in READING]
        return cls(names, {tool_name(name): name for name in pipelines if may_run})

    def tool(
        self,
        name: str,
        arguments: dict[str, Any],
        schema_of: Callable[[str], dict[str, Any] | None],
    ) -> Tool:
        """Check a call's tool and arguments. Only the node checks inputs. Raises Failure."""
        if pipeline := self.pipelines.get(name):
            return RunPipeline(pipeline, repaired_arguments(arguments, schema_of(pipeline) or {}))
        if name not in self.names:
            raise Failure(
                f"the tool {name!r} is not offered",
                remedy=f"The user's token and `--allow` option permit these tools: "
                f"{', '.join([*self.names, *self.pipelines])}.",
            )
        arguments = repaired_arguments(arguments, _built_in(name)["inputSchema"])
        given = {key: value for key, value in arguments.items() if value is not None}
        try:
            return msgspec.convert(given, TOOLS[name], strict=False)
        except msgspec.ValidationError as error:
            raise Failure(str(error)) from None

    def schemas(self, call: ToolCall) -> dict[str, dict[str, Any]]:
        """Fetch the input schemas of the granted pipelines that exist. Raises Failure."""
        found = {name: input_schema(call, name) for name in self.pipelines.values()}
        return {name: schema for name, schema in found.items() if schema is not None}

    def definitions(self, schemas: dict[str, dict[str, Any]]) -> list[Definition]:
        """Describe the tools. The largest schemas are left out until the list fits a response."""
        built_in = list(map(_built_in, self.names))
        tools = {name: _of_pipeline(name, schema) for name, schema in schemas.items()}
        for name in sorted(tools, key=lambda name: -size_of(tools[name])):
            if size_of([*built_in, *tools.values()]) > ROOM_BYTES:
                text = f"Start the pipeline {name}. status shows its inputs."
                tools[name] = _definition(tool_name(name), text, _ANY_INPUTS)
        return [*built_in, *tools.values()]


def input_schema(call: ToolCall, pipeline: str) -> dict[str, Any] | None:
    """Fetch a pipeline's input schema, or None if there is no such pipeline. Raises Failure."""
    found = call.client.find(Ops.get_pipeline(pipeline))
    return (found["spec"].get("inputs") or {}) if found else None


def tool_name(pipeline: str) -> str:
    """Return a name that every model accepts, and that no other tool has."""
    if "." not in pipeline and len(pipeline) <= _NAME_CHARS:
        return f"start_{pipeline}"
    suffix = f"_X{zlib.crc32(pipeline.encode()):08x}"  # no pipeline's name has a capital letter
    return f"start_{pipeline.replace('.', '_')[: _NAME_CHARS - len(suffix)]}{suffix}"


def _built_in(name: str) -> Definition:
    (schema,) = msgspec.json.schema(TOOLS[name])["$defs"].values()
    del schema["title"]
    for each in schema["properties"].values():
        each.setdefault("type", "string")  # some models need it even for an enum
        if each["type"] == "object":
            each.update(_ANY_INPUTS)  # or some models send only an empty object
    return _definition(name, " ".join(schema.pop("description").split()), schema)


def _of_pipeline(name: str, schema: dict[str, Any]) -> Definition:
    text = f"Start the pipeline {name}, and return the run's id at once."
    properties = schema.get("properties", {})
    is_plain = all(_PROPERTY.fullmatch(k) and isinstance(v, dict) for k, v in properties.items())
    if not is_plain or _ROOT_KEYWORDS & schema.keys() or _ONLY_RE2.search(compact(schema)):
        return _definition(tool_name(name), f"{text} Input schema: {compact(schema)}", _ANY_INPUTS)
    properties = {
        key: _ANY_INPUTS | each
        if each.get("type") == "object" and "properties" not in each
        else each
        for key, each in properties.items()
    }
    schema = schema | {"type": "object", "properties": properties}
    return _definition(tool_name(name), f"{text} {schema.pop('description', '')}".strip(), schema)


def _definition(name: str, text: str, schema: dict[str, Any]) -> Definition:
    hints = {"readOnlyHint": False, "destructiveHint": True, "idempotentHint": name == "cancel"}
    if name in READING:
        hints = {"readOnlyHint": True}
    return {"name": name, "description": text, "inputSchema": schema, "annotations": hints}
