"""Schemathesis's command line, without the requests that would only run the same code again.

This program runs in the tool's own environment.
"""

import gc

import schemathesis
from schemathesis.cli import schemathesis as main
from schemathesis.config import ProjectConfig

# Nearly all routes have these parameters, and the node deals with them before it calls a handler.
_FRESHNESS = ("min_revision", "consistency")
_WITH_FRESHNESS = ("cancel_job", "get_job", "list_jobs")
_ALIASES = ("application/x-yaml", "text/yaml")  # of application/yaml; the test itself sends them
_OF_NO_ROUTE = ("OPTIONS", "PATCH", "QUERY", "TRACE")
_sent = set()


@schemathesis.hook
def before_load_schema(_context, document):
    for operation in (each for path in document["paths"].values() for each in path.values()):
        if operation["operationId"] not in _WITH_FRESHNESS:
            parameters = operation.get("parameters", ())
            operation["parameters"] = [e for e in parameters if e["name"] not in _FRESHNESS]
        for alias in _ALIASES:
            operation.get("requestBody", {}).get("content", {}).pop(alias, None)
    # The tool searches for 20 seconds for long texts that fit these patterns, and finds none.
    schemas = document["components"]["schemas"]
    settings = schemas["RetentionBody"]["properties"].values()
    for setting in (*settings, schemas["KeepBody"]["properties"]["duration"]):
        del setting["anyOf"][0]["maxLength"]


@schemathesis.hook
def filter_case(_context, case):
    """Send only the first of the equivalent cases that cover the document's bounds."""
    if case.meta.phase.name != "coverage":
        return True
    essence = repr(_essence(case))
    is_new = essence not in _sent
    _sent.add(essence)
    return is_new


def _essence(case):
    about = case.meta.phase.data
    if case.method.upper() in _OF_NO_ROUTE and case.method.upper() != case.operation.method.upper():
        return case.operation.path
    if about.parameter_location == "query" and case.meta.generation.mode.is_negative:
        schemas = {each.name: each.definition["schema"] for each in case.operation.query}
        schema = schemas.get(about.parameter, {})
        if "enum" in schema or schema.get("type") in ("integer", "boolean"):  # all have one parser
            return about.parameter, schema, case.query.get(about.parameter)
    # The fixed values in the configuration make many requests equal.
    parts = case.path_parameters, case.query, case.headers, case.media_type, case.body
    return case.method, case.path, parts


def _remembering(look_up):
    """The tool merges an operation's settings from the whole configuration for each request."""
    known = {}

    def remembered(config, *, operation=None, **more):
        key = operation and (operation.label, *more.values())
        if key is None or key not in known:
            known[key] = look_up(config, operation=operation, **more)
        return known[key]

    return remembered


if __name__ == "__main__":
    for name in ("checks_config_for", "generation_for", "phases_for"):
        setattr(ProjectConfig, name, _remembering(getattr(ProjectConfig, name)))
    gc.set_threshold(200_000, 50, 50)  # the tool keeps all of its cases
    main()
