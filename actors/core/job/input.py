"""Store and load a job's input: in its spec, or as a blob if it is too large for a record."""

from __future__ import annotations

import msgspec

from actors import limits
from actors.core.job.modules import with_module
from actors.core.records import content
from actors.core.store.view import View
from actors.model import keys
from actors.model.codec import stored_size
from actors.model.spec import JobSpec


def keep_input(
    view: View, job_id: str, spec: JobSpec, *, is_step: bool = False
) -> tuple[JobSpec, content.Change]:
    """Return the spec as its record has it, and what puts an input that doesn't fit into that.

    Raises TooLarge, and Busy when there is too much content.
    """
    owner = keys.spec(job_id)
    if spec.input_digest:
        return spec, content.hold_again(view, owner, spec.input_digest)
    if not spec.has_input or stored_size(spec) <= limits.SPEC_BYTES:
        return spec, content.Change()
    digest, change = content.hold(
        view, owner, "the input", msgspec.json.encode(spec.input), is_under_way=is_step
    )
    return msgspec.structs.replace(spec, input=None, input_digest=digest), change


def whole(view: View, spec: JobSpec) -> JobSpec:
    """Return the spec of a job that is in the view with its input, and its module, in it."""
    spec = with_module(view, spec)
    if not spec.input_digest:
        return spec
    value = content.value_of(view, spec.input_digest)
    return msgspec.structs.replace(spec, input=value, input_digest="")
