"""Tell the kind of a spec from its keys, and expand the short forms of a job."""

from __future__ import annotations

from typing import Any, Final

IMPLIED_TYPE: Final = "command"
MOST_RETRIES: Final = 999
KIND_BY_KEY: Final = {  # the first key that a spec has decides
    "jobs": "pipeline",
    "type": "job",
    "on": "hook",
    "alert": "hook",
    "emit": "trigger",
    "pipeline": "trigger",
}
HOOK_ACTIONS: Final = ("webhook", "js", "job", "pipeline", "alert")
_PROGRAM_KEYS: Final = ("shell", "cmd", "image", "run", "script")  # no hook has any of them


def kind_of_spec(values: object) -> str:
    """Return job, pipeline, hook or trigger. Anything else is left for the reader of jobs."""
    if not isinstance(values, dict):
        return "job"
    kind = next((kind for key, kind in KIND_BY_KEY.items() if key in values), "job")
    runs_program = values.keys() & _PROGRAM_KEYS and values.keys().isdisjoint(HOOK_ACTIONS)
    return "job" if kind == "hook" and runs_program else kind  # its `on` is a habit from GitHub


def in_long_form(spec: Any) -> Any:
    """Return a job, or a hook with its job, with its implied type and the long form of `retry`.

    Anything else stays as it is. Readers call this first, so that all later code and every stored
    value has only that form.
    """
    if not isinstance(spec, dict):
        return spec
    kind = kind_of_spec(spec)
    if kind == "hook":
        return spec | {key: in_long_form(spec[key]) for key in ("job", "js") if key in spec}
    spec = with_long_retry(spec)
    if kind != "job" or spec.get("type") is not None:
        return spec
    if spec.get("image") is not None:
        return spec | {"type": "container"}
    if spec.get("shell") is None and spec.get("cmd") is None:
        return spec
    return spec | {"type": IMPLIED_TYPE}


def with_long_retry(keys: dict[str, Any]) -> dict[str, Any]:
    """Return keys in which `retry: 3` has become four attempts. An invalid number stays."""
    retries = keys.get("retry")
    if type(retries) is not int or not 0 <= retries <= MOST_RETRIES:
        return keys
    return keys | {"retry": {"max_attempts": retries + 1}}
