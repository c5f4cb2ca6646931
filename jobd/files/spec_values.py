"""Read a spec as the node will, so that a client can find the local paths in it."""

from __future__ import annotations

from typing import Any, Final

from actors.model.spec_kind import in_long_form
from actors.model.spec_warning import SpecWarning

_VARIABLES: Final = ("env_file", "environment")


def read_spec_values(text: bytes, filename: str = "") -> Any:
    """Return the values of a spec of any kind. Raises InvalidSpec, TooLarge."""
    from actors.core.spec.document import read_document
    from actors.core.spec.form import AS_WRITTEN

    values = read_document(text, filename, AS_WRITTEN).value
    if not isinstance(values, dict) or "jobs" not in values:
        return in_long_form(values)
    from actors.core.pipeline_spec.reader import read_pipeline_document

    return with_whole_jobs(read_pipeline_document(text, filename).value)


def with_whole_jobs(spec: dict[str, Any]) -> dict[str, Any]:
    """Return a spec whose jobs have their types, and whose steps include the pipeline's `defaults`.

    If there are env files, the variables stay in `defaults` until `with_env_files` has read those.
    """
    if "jobs" not in spec:
        job: dict[str, Any] = in_long_form(spec)
        return job
    from actors.core.pipeline_spec.defaults import with_long_steps, with_valid_defaults
    from jobd.files.local_paths import has_env_files

    spec = with_long_steps(spec)
    if "defaults" not in spec:
        return spec
    if "defaults" in (whole := with_valid_defaults(spec)) or not has_env_files(spec):
        return whole
    others = dict(spec["defaults"])
    variables = {key: others.pop(key) for key in _VARIABLES if key in others}
    return with_valid_defaults(spec | {"defaults": others}) | {"defaults": variables}


def default_warnings(pipeline: bytes | dict[str, Any], filename: str = "") -> list[SpecWarning]:
    """Return the warnings of ignored defaults. Raises InvalidSpec, TooLarge.

    A node can't give them for a pipeline whose steps a client has completed.
    """
    from actors.core.pipeline_spec.defaults import ignored_defaults
    from actors.core.pipeline_spec.ignoring import placed_in_pipeline
    from actors.core.pipeline_spec.reader import read_pipeline_document

    if isinstance(pipeline, dict):
        return placed_in_pipeline(pipeline, ignored_defaults(pipeline))
    values, reading = read_pipeline_document(pipeline, filename)
    return placed_in_pipeline(values, ignored_defaults(values), reading.place)
