"""Generate the OpenAPI 3.1 document from the route table and the handlers' types.

Credentials, problems and response headers are defined once as components, and each operation refers
to those that apply to it.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from typing import Any, Final

import msgspec

from actors import limits
from actors.core.spec.job_types import JOB_TYPES
from actors.core.spec.stream import OFFSETS_SCHEMA
from actors.model.ids import GROUP_RE, ID_RE, MEMBER_RE, MODULE_RE, NAME_RE, TOPIC_RE
from jobd.api.base.problem import STATUS, ProblemDetails
from jobd.api.routing.call import MOST_TAGS
from jobd.api.routing.query import ReadQuery
from jobd.api.routing.route import JSON, PROXIED, SSE, Route
from jobd.node.http.plain_schema import plain, referring, whole_alternatives

_PARAMETER: Final = re.compile(r"{(\w+)(?::[^}]*)?}")
_BINARY: Final = {"type": "string", "format": "binary"}
_ID: Final = {"type": "string", "pattern": f"^{ID_RE.pattern}$"}
_NAME: Final = {"type": "string", "pattern": f"^{NAME_RE.pattern}$"}
# Segments of a path, by their names; any other is text.
_SEGMENTS: Final = {
    "id": _ID,
    "name": _NAME,
    "namespace": _NAME,
    "delivery": {"type": "string", "pattern": "^[0-9]{1,15}-[0-9]{1,5}$"},
    "digest": {"type": "string", "pattern": "^[0-9a-f]{64}$"},
    "module": {"type": "string", "pattern": f"^{MODULE_RE.pattern}$"},
    "key": {"type": "string", "pattern": "^[!-~]{1,256}$"},
    "path": _NAME,
    "rest": {"type": "string"},
    "topic": {"type": "string", "pattern": f"^{TOPIC_RE.pattern}$"},
    "group": {"type": "string", "pattern": f"^{GROUP_RE.pattern}$"},
    "member": {"type": "string", "pattern": f"^{MEMBER_RE.pattern}$"},
    "port": {"type": "integer", "minimum": 1, "maximum": 65_535},
    "partition": {"type": "integer", "minimum": 0, "maximum": limits.TOPIC_PARTITIONS - 1},
}
_NODE_PATHS: Final = ("/nodes/", "/cluster/members/")  # the next segment is a node
_ETAG: Final = {"type": "string", "pattern": '^"[0-9]+(-gzip|-deflate)?"$'}
_TAG: Final = '"[0-9]{1,16}(-gzip|-deflate)?"'
_COUNT: Final = {"type": "integer", "minimum": 0}


def _one_of(*words: str) -> dict[str, Any]:
    return {"type": "string", "enum": list(words)}


_HEADERS: Final[dict[str, tuple[str, dict[str, Any]]]] = {
    "ETag": ("The object's revision, as a strong ETag", _ETAG),
    "Idempotency-Key": (
        "The key with which to repeat the request safely",
        {"type": "string", "maxLength": 255},
    ),
    "Idempotent-Replayed": (
        "Set if this is the response to an earlier request with the same key",
        _one_of("true"),
    ),
    "Location": ("The URL of the new resource", {"type": "string", "format": "uri-reference"}),
    "RateLimit": ("How much of the rate limit remains", {"type": "string"}),
    "RateLimit-Policy": ("The rate limit that applies", {"type": "string"}),
    "Retry-After": ("How many seconds to wait before retrying", _COUNT),
    "WWW-Authenticate": ("The authentication scheme to use", {"type": "string"}),
    "X-JobD-End-Offset": ("The offset that the partition's next record will get", _COUNT),
    "X-JobD-From-Offset": ("The offset at which this read starts; ignore earlier records", _COUNT),
    "X-JobD-Gap": ("Present if retention has removed requested records", {"type": "boolean"}),
    "X-JobD-Next-Offset": ("The offset at which to start the next read", _COUNT),
    "X-JobD-Revision": ("The revision of the state that the response reflects", _COUNT),
    "X-JobD-Stale": ("Milliseconds since this node lost contact with a quorum", _COUNT),
    "X-JobD-Start-Offset": ("The oldest offset that the partition still stores", _COUNT),
    "X-JobD-Version": ("The version of JobD that the node runs", {"type": "string"}),
    "X-Request-ID": ("The request's id, which also appears in the node's log", {"type": "string"}),
}
_SENT: Final[dict[str, tuple[str, dict[str, Any]]]] = {
    "Idempotency-Key": (
        "A key of your choice that makes it safe to repeat this request",
        {"type": "string", "pattern": "^[!-~]{1,255}$"},
    ),
    "If-Match": (
        "Proceed only if the object is at one of these revisions or, with *, exists",
        {"type": "string", "pattern": f"^({_TAG}(, *{_TAG}){{0,{MOST_TAGS - 1}}}|\\*)$"},
    ),
    "If-None-Match": ("Return 304 if the object is still at this revision", {"type": "string"}),
    "Last-Event-ID": ("The id of the last event that you received", {"type": "string"}),
}
_EVERYWHERE: Final = ("forbidden", "internal", "unavailable", "busy")
_WITH_SCOPE: Final = ("unauthenticated",)
_WITH_BODY: Final = ("too_large", "unsupported_media_type")
_WITH_CHANGE: Final = ("no_quorum", "read_only", "storage_failed", "outcome_unknown")
_WITH_READ: Final = ("no_quorum",)  # one that must be linearizable
_ONCE: Final = ("idempotency_mismatch", "in_flight")


def openapi(routes: Iterable[tuple[str, Route]], version: str) -> dict[str, Any]:
    """Return the document of (full path, route) pairs.

    Raises ValueError if two routes, operations or schemas have the same name.
    """
    table = list(routes)
    components, refs = _schemas(table)
    shown = [(_PARAMETER.sub(r"{\1}", path), route) for path, route in table]
    _require_distinct("routes", (f"{route.method} {path}" for path, route in shown))
    _require_distinct("operations", (route.operation for _, route in table))
    paths: dict[str, Any] = {}
    for path, route in shown:
        paths.setdefault(path, {})[route.method.lower()] = _operation(path, route, refs)
    bearer = {"type": "http", "scheme": "bearer", "bearerFormat": "jobd_<id>_<secret>"}
    return {
        "openapi": "3.1.0",
        "info": {"title": "JobD", "version": version},
        "paths": paths,
        "components": {
            "schemas": {name: plain(schema, is_component=True) for name, schema in components},
            "responses": dict(_problem_responses(refs[ProblemDetails])),
            "headers": {
                name: {"description": text, "schema": schema}
                for name, (text, schema) in _HEADERS.items()
            },
            "securitySchemes": {"token": bearer},
        },
    }


def problem_codes(path: str, route: Route) -> list[str]:
    """Return the codes of the problems that a route may answer with."""
    codes = {*_EVERYWHERE, *route.errors}
    if route.scope != "public":
        codes.update(_WITH_SCOPE)
    if msgspec.structs.fields(route.query) or _PARAMETER.search(path) or route.body is not None:
        codes.add("invalid_input")
    if _PARAMETER.search(path):
        codes.add("not_found")
    if route.body is not None:
        codes.update(_WITH_BODY)
    if route.changes:
        codes.update((*_WITH_CHANGE, "invalid_input"))
    elif issubclass(route.query, ReadQuery):
        codes.update(_WITH_READ)
    if route.repeatable:
        codes.update(_ONCE)
    if route.conditional:
        codes.add("precondition_failed")
    return sorted(codes)


def _problem_responses(schema: dict[str, Any]) -> Iterator[tuple[str, dict[str, Any]]]:
    """Yield the response of each status that a problem may have."""
    by_status: dict[int, list[str]] = {}
    for code, (status, _) in sorted(STATUS.items()):
        by_status.setdefault(status, []).append(code)
    for status, codes in sorted(by_status.items()):
        headers = ["X-Request-ID"]
        if status == 401:
            headers.append("WWW-Authenticate")
        if status in (429, 503):
            headers.append("Retry-After")
        yield (
            f"Problem{status}",
            {
                "description": f"A problem (RFC 9457): {', '.join(codes)}",
                "headers": _header_refs(headers),
                "content": {"application/problem+json": {"schema": schema}},
            },
        )


def _schemas(table: list[tuple[str, Route]]) -> tuple[list[tuple[str, Any]], dict[Any, Any]]:
    """Return the named schemas, and the reference for each type and `content` of the routes."""
    types = [ProblemDetails, *_struct_types(table)]
    schemas, structs = msgspec.json.schema_components(
        types, ref_template="#/components/schemas/{name}"
    )
    for name in structs.keys() & {"JobView", "JobDetail"}:
        # A later version may add job types, so generated clients must accept other names too.
        known = {"anyOf": [{"enum": sorted(JOB_TYPES)}, {"type": "string"}]}
        structs[name]["properties"]["type"] = known | structs[name]["properties"]["type"]
    refs = dict(zip(types, schemas, strict=True))
    written = [("PartitionOffsets", OFFSETS_SCHEMA)]
    for content in dict.fromkeys(route.content for _, route in table if route.content):
        schema = referring(content(), OFFSETS_SCHEMA, "PartitionOffsets")
        name = "".join(word.capitalize() for word in schema["title"].split())
        if "oneOf" in schema:
            schema, alternatives = whole_alternatives(schema, "type")
            written += alternatives.items()
        written.append((name, schema))
        refs[content] = {"$ref": f"#/components/schemas/{name}"}
    # msgspec would silently rename two classes of one name after their modules; the title stays.
    titles = [schema["title"] for schema in structs.values()]
    _require_distinct("schemas", [*titles, *(name for name, _ in written)])
    return [*structs.items(), *written], refs


def _require_distinct(kind: str, names: Iterable[str]) -> None:
    """Raise ValueError for a repeated name. Case is ignored, because generators change it."""
    seen: set[str] = set()
    for name in names:
        if name.casefold() in seen:
            raise ValueError(f"two {kind} of the API are named {name}; rename the newer one")
        seen.add(name.casefold())


def _struct_types(table: list[tuple[str, Route]]) -> list[Any]:
    found: dict[Any, None] = {}
    for _, route in table:
        for type_ in (route.body, route.returns):
            if type_ not in (None, bytes):
                found[type_] = None
    return list(found)


def _operation(path: str, route: Route, refs: dict[Any, Any]) -> dict[str, Any]:
    codes = problem_codes(path, route)
    operation: dict[str, Any] = {
        "operationId": route.operation,
        "summary": route.summary,
        "description": route.about,
        "parameters": list(_parameters(path, route)),
        "responses": {
            str(status): {"$ref": f"#/components/responses/Problem{status}"}
            for status in sorted({STATUS[code][0] for code in codes})
        }
        | _answers(route, refs),
        "security": [] if route.scope == "public" else [{"token": []}],
        "x-jobd-scope": route.scope,
        "x-jobd-problems": codes,
    }
    if route.body is not None:
        operation["requestBody"] = {
            "required": route.content is not None or _has_required(route.body),
            "content": {type_: _request_content(route, type_, refs) for type_ in route.accepts},
        }
    return operation


def _request_content(route: Route, media_type: str, refs: dict[Any, Any]) -> dict[str, Any]:
    if route.content is not None:
        schema = refs.get(route.content, _BINARY)
    elif route.body is bytes and media_type == JSON:
        schema = {}  # any JSON value
    else:
        schema = refs.get(route.body, _BINARY)
    if route.example is None:
        return {"schema": schema}
    return {"schema": schema, "example": route.example}


def _has_required(body: Any) -> bool:
    return body is not bytes and any(field.required for field in msgspec.structs.fields(body))


def _answers(route: Route, refs: dict[Any, Any]) -> dict[str, Any]:
    """Return the successes of a route by status."""
    headers = ["X-Request-ID"]
    if route.scope != "public":
        headers += ["X-JobD-Revision", "X-JobD-Stale", "X-JobD-Version"]
        headers += ["RateLimit", "RateLimit-Policy"]
    if route.etag:
        headers.append("ETag")
    if route.repeatable:
        headers.append("Idempotency-Key")
    answer: dict[str, Any] = {
        "description": route.summary,
        "headers": _header_refs([*headers, *route.headers]),
    }
    if route.returns is not None:
        schema = {"type": "string"} if route.produces == SSE else refs.get(route.returns, _BINARY)
        answer["content"] = {route.produces: {"schema": schema}}
    answers = {str(status): answer for status in (route.status, *route.others)}
    if route.produces == PROXIED:
        return {"default": answer | {"description": "The server's response"}}
    if "204" in answers:
        answers["204"] = {key: item for key, item in answer.items() if key != "content"}
    if route.repeatable:
        replayed = _header_refs([*headers, *route.headers, "Idempotent-Replayed"])
        answers["200"] = answer | {
            "description": "The response to an earlier request with the same Idempotency-Key",
            "headers": replayed,
        }
    if route.etag and not route.changes:
        answers["304"] = {
            "description": "The object is still at the revision given in If-None-Match",
            "headers": _header_refs(headers),
        }
    return answers


def _header_refs(names: Iterable[str]) -> dict[str, Any]:
    return {name: {"$ref": f"#/components/headers/{name}"} for name in sorted(names)}


def _parameters(path: str, route: Route) -> Iterator[dict[str, Any]]:
    for name in _PARAMETER.findall(path):
        schema = _SEGMENTS.get(name, {"type": "string", "minLength": 1})
        if path.endswith(_NODE_PATHS, 0, path.index(f"{{{name}")):
            schema = {"type": "string", "minLength": 1, "description": "A node's id or name."}
        yield {"name": name, "in": "path", "required": True, "schema": schema}
    yield from _query_parameters(route)
    sent = ["Idempotency-Key"] if route.changes and not route.http_only else []
    if route.conditional:
        sent.append("If-Match")
    if route.method == "PUT" and route.conditional:
        yield _header("If-None-Match", "Proceed only if the object does not exist", _one_of("*"))
    if route.etag and not route.changes:
        sent.append("If-None-Match")
    if route.produces == SSE:
        sent.append("Last-Event-ID")
    for name in sent:
        yield _header(name, *_SENT[name])


def _header(name: str, text: str, schema: dict[str, Any]) -> dict[str, Any]:
    return {
        "name": name,
        "in": "header",
        "required": False,
        "description": text,
        "schema": schema,
    }


def _query_parameters(route: Route) -> Iterator[dict[str, Any]]:
    ((_, schema),) = msgspec.json.schema_components([route.query])[1].items()
    for name, property_ in schema.get("properties", {}).items():
        choices = [s for s in property_.get("anyOf", ()) if s.get("type") != "null"]
        shown = choices[0] if choices else {k: v for k, v in property_.items() if v is not None}
        required = name in schema.get("required", ())
        yield {"name": name, "in": "query", "required": required, "schema": shown}
