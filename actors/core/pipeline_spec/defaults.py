"""Give a pipeline's `defaults` to its steps, so that a stored step is complete by itself.

A step's key wins, in any of its spellings, and null removes a default. Mappings merge, and lists
don't. A step gets only the keys of its job type, so gates and sub-pipelines get none. It gets
`files` and `artifacts` only if it has a place for them. If a pipeline has Python steps, the
defaults for a project and its packages reach only those, as in every release. Likewise, if
some steps are containers by their `type`, a default `image` doesn't reach the steps with `shell`.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import Any, Final

from actors.core.dag.sub_run_policy import POLICY_KEYS
from actors.core.pipeline_spec.files import without_place
from actors.core.pipeline_spec.form import SECTIONS, STEP, job_type_of, only_waits, steps_as_written
from actors.core.spec.form import COMMON
from actors.core.spec.job_types import JOB_TYPES
from actors.core.spec.job_types.command import COMMAND
from actors.core.spec.job_types.container import CONTAINER
from actors.core.spec.job_types.packages import PACKAGES
from actors.core.spec.problems import Path, Problems, TooManyProblemsError
from actors.core.spec.reading import TOO_REPETITIVE, VALUE_BYTES
from actors.core.supervisor.volume import volumes_of
from actors.limits import SPEC_REPEATED_BYTES
from actors.model.json_path import MISSING, follow
from actors.model.notice import Notice
from actors.model.spec_kind import IMPLIED_TYPE, in_long_form, with_long_retry

# Completes the defaults or a step by itself. Its second argument has the keys of both.
Level = Callable[[dict[str, Any], dict[str, Any]], dict[str, Any]]

_OF_SOME_TYPES: Final = {key for each in JOB_TYPES.values() for key in each.form} - COMMON.keys()
_EXPECTED_EVERYWHERE: Final = COMMON.keys() - {"name", "type", "description", "ignore"}
_OF_GATES: Final = {"timeout": "in its `gate`", "notify": "on that step"}
_UNIT: Final = re.compile(r"_(secs|ms)$")
_FREE_KEYS: Final = ("environment", "labels", "input", "modules")
# The other defaults that a step's key replaces.
_REPLACES: Final = {
    "cmd": ("shell",),
    "shell": ("cmd", "args", "command", "entrypoint"),
    "command": ("shell",),
    "image": ("build",),
    "build": ("image",),
    "retry": ("on_failure",),
    "on_failure": ("retry",),
    "input_from": ("input",),
    "node": ("pool",),
    "pool": ("node",),
}


def with_long_steps(pipeline: dict[str, Any]) -> dict[str, Any]:
    """Return a pipeline whose defaults and steps have their own keys in the long form."""
    typed = {key: dict(item) if type(item) is dict else item for key, item in pipeline.items()}
    if "defaults" in typed:
        typed["defaults"] = in_long_form(typed["defaults"])
    default_type = follow(typed, ("defaults", "type"))
    has_image_for_all = default_type == "container" and not _is_mixed(pipeline)
    for section, name, step in steps_as_written(pipeline):
        if has_image_for_all:
            has_type = not any(step.get(key, MISSING) is None for key in ("image", "type"))
        else:
            has_type = default_type == IMPLIED_TYPE and step.get("image") is None
        needs_no_type = has_type or _is_gate(step)
        typed[section][name] = with_long_retry(step) if needs_no_type else in_long_form(step)
    return typed


def _is_mixed(pipeline: dict[str, Any]) -> bool:
    """Return whether a `type` makes one of the steps a container that has no `shell` or `cmd`."""
    default = follow(pipeline, ("defaults", "type"))
    return any(
        step.get("type", default) == "container"
        for _, _, step in steps_as_written(pipeline)
        if not (step.keys() & {"shell", "cmd", "pipeline"} or _is_gate(step))
    )


def with_defaults(
    pipeline: dict[str, Any], problems: Problems, level: Level | None = None
) -> dict[str, Any]:
    """Return a pipeline whose steps have its defaults. Raises TooManyProblemsError."""
    defaults = pipeline.get("defaults")
    if type(defaults) is not dict:
        return pipeline
    whole = _without(pipeline, {"defaults"})
    sections = {key: whole[key] for key in SECTIONS if type(whole.get(key)) is dict}
    if _size_bytes(defaults) * sum(map(len, sections.values())) > SPEC_REPEATED_BYTES:
        problems.add(("defaults",), f"the defaults {TOO_REPETITIVE}")
        return whole
    unused = set(defaults)
    steps_of_all = [step for _, _, step in steps_as_written(pipeline)]
    has_python = any(step.get("type", defaults.get("type")) == "python" for step in steps_of_all)
    for section, steps in sections.items():
        whole[section] = dict(steps)
        for name, step in steps.items():
            if fitting := _fitting(defaults, step, has_python):
                removed = {key for key in fitting if step.get(key, MISSING) is None}
                far, near = (_without(each, removed) for each in (fitting, step))
                both = _merged(far, near)
                if level is not None:
                    both = _merged(level(far, both), level(near, both))
                whole[section][name] = both
                unused -= fitting.keys()
    for key in sorted(unused):
        why = "set it on each step" if key in STEP else "no step runs a job that can have this key"
        problems.add(("defaults", key), f"this can't be a default; {why}")
    return whole


def with_valid_defaults(pipeline: dict[str, Any], level: Level | None = None) -> dict[str, Any]:
    """Like `with_defaults`, for a client, which leaves invalid defaults for the node to report."""
    problems, whole = Problems(), pipeline
    with suppress(TooManyProblemsError):
        whole = with_defaults(pipeline, problems, level)
    return pipeline if problems else whole


def ignored_defaults(pipeline: dict[str, Any]) -> Iterator[tuple[Path, Notice]]:
    """Yield a warning for each default that a sub-pipeline or a gate neither gets nor replaces."""
    defaults = pipeline.get("defaults")
    if type(defaults) is not dict:
        return
    expected = {key: item for key, item in defaults.items() if key in _EXPECTED_EVERYWHERE}
    for section, name, step in steps_as_written(pipeline):
        own = step | gate if type(gate := step.get("gate")) is dict else step
        for key in _merged(expected, own):
            if key not in own and (where := _place_for(key, step)):
                what = "runs a pipeline" if step.get("pipeline") else "is a gate"
                text = f"the step {name} {what}, so it ignores this default"
                remedy = f"set {key} {where}, or give the step `{key}: null`"
                yield (section, name, key), Notice("unused_default", text, remedy)


def _place_for(key: str, step: dict[str, Any]) -> str:
    """Return where to set a default that a step ignores, or "" if the step doesn't miss it."""
    if step.get("pipeline"):
        is_own = key in POLICY_KEYS or key == "input"
        return "on that step" if is_own else f"in the pipeline {step['pipeline']}"
    return _OF_GATES.get(_UNIT.sub("", key), "") if _is_gate(step) else ""


def _is_gate(step: dict[str, Any]) -> bool:
    """A step that has only a trigger may get its whole job from the defaults."""
    return step.get("gate") is not None and only_waits(step)


def written_at(pipeline: Any, path: Path) -> Path:
    """Return the path at which the user wrote a step's value, which may be in `defaults`."""
    default = ("defaults", *path[2:])
    is_absent = len(path) > 2 and path[0] in SECTIONS and follow(pipeline, path) is MISSING
    return default if is_absent and follow(pipeline, default) is not MISSING else path


def _fitting(defaults: dict[str, Any], step: Any, has_python: bool) -> dict[str, Any]:
    if type(step) is not dict or _is_gate(step) or step.get("pipeline"):
        return {}
    job_type = job_type_of(step.get("type", defaults.get("type")))
    foreign = _OF_SOME_TYPES - job_type.form.keys() if job_type else set()
    if has_python and job_type is COMMAND:
        foreign |= PACKAGES.keys()
    if job_type is CONTAINER and defaults.get("type") != "container":
        foreign.add("shell")  # it would replace the image's own command
    if job_type and _has_mounts(defaults) != (job_type.files == "container"):
        foreign.add("volumes")
    fitting = _without(defaults, foreign | STEP.keys())
    return _without(fitting, without_place(fitting | step, as_modules=True))


def _has_mounts(defaults: dict[str, Any]) -> bool:
    """Return whether the volumes are for containers, because a target may be absolute."""
    targets = [str(volume.get("target") or "/") for volume in volumes_of(defaults)]
    return not targets or any(target.startswith(("/", "$")) for target in targets)


def _without(values: dict[str, Any], keys: set[str]) -> dict[str, Any]:
    return {key: item for key, item in values.items() if key not in keys}


def _merged(default: Any, own: Any, key: str = "") -> Any:
    if type(default) is not dict or type(own) is not dict or key.endswith("_schema"):
        return own
    if key in _FREE_KEYS:
        removed = {name for name in default if key != "input" and own.get(name, "") is None}
        return _without(default | own, removed)
    replaced = {_UNIT.sub("", str(name)) for name in own}
    replaced.update(*(_REPLACES.get(name, ()) for name in own if own[name] is not None))
    kept = {name: item for name, item in default.items() if _UNIT.sub("", name) not in replaced}
    return kept | {name: _merged(default.get(name), item, name) for name, item in own.items()}


def _size_bytes(value: Any) -> int:
    parts = [*value, *value.values()] if type(value) is dict else value
    return VALUE_BYTES + (sum(map(_size_bytes, parts)) if type(parts) is list else len(str(value)))
