"""Find the images that definitions name. A node doesn't count those as unused."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

from actors.core.dag.definition import plan_of
from actors.core.spec.job_types.build import BUILD
from actors.core.spec.problems import Problems
from actors.core.store.view import View, walk
from actors.model import keys
from actors.model.build import BuildKeys

NAMING_KINDS: Final = ("template", "pipeline")


def images_by_definition(view: View) -> Iterator[set[str]]:
    """Yield the images of each definition. The state may change between two of them."""
    for _, template in walk(view, keys.TEMPLATES):  # of saved jobs, schedules, triggers and hooks
        yield {template.record.image} - {""}
    for _, pipeline in walk(view, keys.PIPELINES):
        if (plan := plan_of(view, pipeline.record.definition)) is not None:
            yield {_image_of(node.spec.job) for node in plan.graph.nodes.values()} - {""}


def _image_of(step: Mapping[str, Any]) -> str:
    """Return the image of a step's job, whose keys are stored as they were written."""
    if "build" not in step:
        return str(step.get("image", ""))
    problems = Problems()
    build = BUILD.read(step["build"], (), problems)
    return "" if problems or build is None else BuildKeys(**build).image
