"""Find the images that definitions name. A node doesn't count those as unused."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

from actors.core.dag.definition import plan_of
from actors.core.dag.template import Ref, TemplateError, fill
from actors.core.dag.trigger import defaults_of
from actors.core.spec.job_types.build import BUILD
from actors.core.spec.problems import Problems
from actors.core.store.view import View, walk
from actors.core.text.image_names import short_name
from actors.model import keys
from actors.model.build import BuildKeys

NAMING_KINDS: Final = ("template", "pipeline")


def images_by_definition(view: View) -> Iterator[set[str]]:
    """Yield the images of each definition. The state may change between two of them."""
    for _, template in walk(view, keys.TEMPLATES):  # of saved jobs, schedules, triggers and hooks
        yield {template.record.image} - {""}
    for _, pipeline in walk(view, keys.PIPELINES):
        if (plan := plan_of(view, pipeline.record.definition)) is not None:
            defaults = defaults_of(plan.spec)
            yield {_image_of(node.spec.job, defaults) for node in plan.graph.nodes.values()} - {""}


def is_defined(view: View, image: str) -> bool:
    """Return whether any definition names an image."""
    name = short_name(image)
    return any(name in map(short_name, images) for images in images_by_definition(view))


def _image_of(step: Mapping[str, Any], defaults: Mapping[str, Any]) -> str:
    """Return the image of a step's job, whose keys are stored as they were written."""
    if "build" not in step:
        return _with_defaults(str(step.get("image", "")), defaults)
    problems = Problems()
    build = BUILD.read(step["build"], (), problems)
    return "" if problems or build is None else BuildKeys(**build).image


def _with_defaults(name: str, defaults: Mapping[str, Any]) -> str:
    """Fill a name with the defaults of a pipeline's inputs. Return "" if only a run can fill it."""

    def default_of(ref: Ref) -> Any:
        if ref.root != "inputs" or len(ref.path) != 1 or ref.path[0] not in defaults:
            raise TemplateError(f"{ref} has no default")
        return defaults[str(ref.path[0])]

    try:
        return str(fill(name, default_of))
    except TemplateError:
        return ""
