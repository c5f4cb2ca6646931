"""`jobctl explain`: describe the keys of specs, from the schemas of their readers."""

from __future__ import annotations

import json
import re
import shlex
from collections.abc import Iterator
from pkgutil import resolve_name
from typing import Final

import click

from actors.core.text.schema_text import Schema, listed_keys, value_text
from actors.core.text.spelling import did_you_mean
from jobd.cli.base.failure import USAGE, Failure

_Found = list[tuple[str, Schema]]  # each schema with the job type that it is for

# Imported on demand, because shell completion loads every command.
_KINDS: Final = {
    "job": "actors.core.spec:job_schema",
    "pipeline": "actors.core.pipeline_spec:pipeline_schema",
    "hook": "actors.core.spec.hook:hook_schema",
    "trigger": "actors.core.spec.trigger_document:trigger_schema",
    "broadcast": "actors.core.spec.broadcast:broadcast_schema",
    "registration": "actors.core.spec.registration:registration_schema",
}
_EPILOG: Final = f"""KIND is one of: {", ".join(_KINDS)}.

\b
Examples:
  jobctl explain job
  jobctl explain job.retry
  jobctl explain pipeline.jobs.needs
  jobctl explain pipeline --schema
"""


def _complete(_ctx: click.Context, _argument: click.Parameter, typed: str) -> list[str]:
    parent, dot, start = typed.rpartition(".")
    try:
        words = listed_keys(_children(_find(parent))) if dot else _KINDS.items()
    except Failure:
        return []
    return [parent + dot + word for word, _ in words if word.startswith(start)]


@click.command(epilog=_EPILOG, no_args_is_help=True)
@click.argument("path", metavar="KIND[.KEY…]", shell_complete=_complete)
@click.option("--schema", "as_schema", is_flag=True, help="Print a JSON Schema for your editor.")
@click.pass_context
def explain(ctx: click.Context, path: str, as_schema: bool) -> None:
    """Describe the keys of a spec without contacting a node.

    To find out why a job is waiting, use `jobctl job why JOB` instead.
    """
    if as_schema:
        click.echo(json.dumps(_for_editors(path), indent=2))
        return
    page = ctx.make_formatter()
    for scope, schema in _find(path):
        if "." in path:
            with page.section(f"{path} of a {scope}" if scope else path):
                page.write_text(_meaning(schema))
        for record in _records(schema):
            rows = [
                (key, _meaning(each, is_required=key in record.get("required", ())))
                for key, each in listed_keys(_keys(record))
            ]
            with page.section(f"Keys of a {_scope(record)}" if _scope(record) else "Keys"):
                page.write_dl(rows)
    click.echo(page.getvalue(), nl=False)


def _for_editors(path: str) -> Schema:
    """Return the schema at a path, which also allows the `x-` keys of a YAML file."""
    from actors.core.spec.editor_schema import widen_for_files

    schemas = [widen_for_files(schema, path.rpartition(".")[2]) for _, schema in _find(path)]
    if "." in path:
        return {"anyOf": schemas}
    return {**schemas[0], "patternProperties": {"^x-": {}}}


def _find(path: str) -> _Found:
    """Return the schemas at a path, which may include list indexes. Raises Failure."""
    kind, *keys = re.sub(r"\[.*?\]|\.\d+(?=\.|$)", "", path).split(".")
    if kind not in _KINDS:
        raise Failure(
            f"{kind!r} is not a kind of spec; the kinds are {', '.join(_KINDS)}",
            remedy=f"For a job's status, use `jobctl job why {shlex.quote(path)}`. For a key, "
            "begin with the kind, as in `jobctl explain job.retry`.",
            exit_code=USAGE,
        )
    return _descend([("", resolve_name(_KINDS[kind])())], kind, keys)


def _descend(found: _Found, walked: str, keys: list[str], *, is_item: bool = False) -> _Found:
    """Follow keys from the schemas at `walked`. Raises Failure.

    The names that users choose, such as those of steps, are optional and may look like keys.
    """
    if not keys:
        return found
    key, *rest = keys
    known = _children(found)
    may_be_name = not is_item and any(schema.get("additionalProperties") for _, schema in found)
    if key in known:
        try:
            return _descend(known[key], f"{walked}.{key}", rest)
        except Failure:
            if not (may_be_name and rest[0] in known):
                raise
    hint = did_you_mean(key, list(known), least=0.8 if may_be_name else 0.6)
    if may_be_name and (rest or not hint):
        return _descend(found, f"{walked}.{key}", rest, is_item=True)
    raise Failure(
        f"{walked} has no key {key!r}{hint}",
        remedy=f"`jobctl explain {walked}` describes the valid keys and values.",
        exit_code=USAGE,
    )


def _children(found: _Found) -> dict[str, _Found]:
    """Return the schemas one level further down, by key."""
    children: dict[str, _Found] = {}
    for scope, schema in found:
        for record in _records(schema):
            for key, child in _keys(record).items():
                children.setdefault(key, []).append((_scope(record) or scope, child))
    return children


def _records(schema: Schema) -> list[Schema]:
    """Return the mappings with known keys that a value can be, or can have as its items."""
    found = [schema] if "properties" in schema else []
    for part in _parts(schema):
        found += [record for record in _records(part) if record not in found]
    return found


def _parts(schema: Schema) -> Iterator[Schema]:
    yield from (*schema.get("oneOf", ()), *schema.get("anyOf", ()))
    yield from (schema[word] for word in ("items", "additionalProperties") if schema.get(word))


def _keys(record: Schema) -> dict[str, Schema]:
    """Return a mapping's keys, except the `type` that selects it."""
    return {key: each for key, each in record["properties"].items() if "const" not in each}


def _scope(record: Schema) -> str:
    """Return a title such as `container job` if these keys are for only one job type."""
    return str(record["title"]) if "const" in record["properties"].get("type", ()) else ""


def _meaning(schema: Schema, *, is_required: bool = False) -> str:
    if "description" not in schema:  # a step's key whose meaning depends on the job type
        return "; or ".join(map(_meaning, schema["anyOf"]))
    value = value_text(schema, lambda _: "mapping")
    return f"<{value}> {schema['description']}{' (required)' if is_required else ''}"
