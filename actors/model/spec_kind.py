"""Tell the kind of a spec, and the type of a job, from its keys."""

from __future__ import annotations

from typing import Any, Final

IMPLIED_TYPE: Final = "command"
KIND_BY_KEY: Final = {  # the first key that a spec has decides
    "jobs": "pipeline",
    "type": "job",
    "on": "hook",
    "alert": "hook",
    "emit": "trigger",
    "pipeline": "trigger",
}


def kind_of_spec(values: object) -> str:
    """Return job, pipeline, hook or trigger. Anything else is left for the reader of jobs."""
    if not isinstance(values, dict):
        return "job"
    return next((kind for key, kind in KIND_BY_KEY.items() if key in values), "job")


def with_implied_type(spec: Any) -> Any:
    """Return a job, or a hook with its job, with the type that `shell` or `cmd` implies.

    Anything else stays as it is. Readers call this first, so that all later code and every stored
    value has the type, which nodes before 0.8.0 need.
    """
    if not isinstance(spec, dict):
        return spec
    kind = kind_of_spec(spec)
    if kind == "hook" and "job" in spec:
        return spec | {"job": with_implied_type(spec["job"])}
    if kind != "job" or spec.get("type") is not None:
        return spec
    if spec.get("shell") is None and spec.get("cmd") is None:
        return spec
    return spec | {"type": IMPLIED_TYPE}
