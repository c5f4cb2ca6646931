"""The surface of the HTTP API, read from an OpenAPI document.

| name | means |
|---|---|
| `get_job()` | the operation's id |
| `?wait`, `If-Match` | a query parameter, a request header |
| `body`, `200` | the request body, a successful response |
| `body/application/yaml` | a media type of one of these |
| `>ETag` | a response header |
| `retry.delay`, `items[].id`, `labels{}` | a field, a field of a list's items, a map's values |
| `state=failed` | a value of an enumeration |
| `spec:string`, `items[]:JobView` | a type that the field can have |
| `id!` | a field that every response has, so generated clients require it |
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from typing import Any


def http_facts(document: dict[str, Any]) -> Iterator[tuple[str, str]]:
    """Yield the names of every route and schema."""
    schemas, bodies = document["components"]["schemas"], []
    for path, methods in document["paths"].items():
        for method, operation in methods.items():
            yield from ((f"route {method.upper()} {path}", name) for name in _route(operation))
            bodies.append(operation.get("requestBody"))
    sent = _reachable(bodies, schemas)
    for title, schema in schemas.items():
        subject = f"schema {title}"
        yield from ((subject, name) for name in _schema("", _merged(schema, schemas)))
        if title not in sent:
            yield from ((subject, f"{field}!") for field in schema.get("required", ()))


def _route(operation: dict[str, Any]) -> Iterator[str]:
    yield f"{operation['operationId']}()"
    for parameter in operation["parameters"]:
        if parameter["in"] == "query":
            yield from _schema(f"?{parameter['name']}", parameter["schema"])
        elif parameter["in"] == "header":
            yield parameter["name"]
    messages = {key: each for key, each in operation["responses"].items() if key < "400"}
    if "requestBody" in operation:
        messages["body"] = operation["requestBody"]
    for key, message in messages.items():
        yield key
        yield from (f">{header}" for header in message.get("headers", ()))
        for media_type, content in message.get("content", {}).items():
            yield f"{key}/{media_type}"
            yield from _schema(key, content["schema"])


def _schema(path: str, schema: Any) -> Iterator[str]:
    if not isinstance(schema, dict):
        return
    if "$ref" in schema:
        yield f"{path}:{schema['$ref'].rpartition('/')[2]}"
    types = schema.get("type", [])
    for type_ in [types] if isinstance(types, str) else types:
        yield f"{path}:{type_}"
    for value in [schema["const"]] if "const" in schema else schema.get("enum", ()):
        yield f"{path}={value}"
    for name, field in schema.get("properties", {}).items():
        yield from _schema(f"{path}.{name}".removeprefix("."), field)
    yield from _schema(f"{path}[]", schema.get("items"))
    yield from _schema(f"{path}{{}}", schema.get("additionalProperties"))
    for option in (*schema.get("anyOf", ()), *schema.get("oneOf", ())):
        yield from _schema(path, option)


def _merged(schema: dict[str, Any], schemas: dict[str, Any]) -> dict[str, Any]:
    """Return a schema with the alternatives that its discriminator names in place."""
    refs = schema.get("discriminator", {}).get("mapping", {}).values()
    return {"oneOf": [schemas[ref.rpartition("/")[2]] for ref in refs]} if refs else schema


def _reachable(start: Any, schemas: dict[str, Any]) -> set[str]:
    """Return the names of the schemas that a part of the document refers to, at any depth."""
    found, parts = set(), [start]
    while parts:
        names = set(re.findall(r'"#/components/schemas/(\w+)"', json.dumps(parts.pop()))) - found
        found |= names
        parts += [schemas[name] for name in names]
    return found
