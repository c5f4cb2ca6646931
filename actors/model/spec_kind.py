"""Tell the kind of a spec from its keys."""

from __future__ import annotations

from typing import Final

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
