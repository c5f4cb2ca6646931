"""Give a job its input, and store that in its spec, or as a blob if it is too large for that."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

import msgspec

from actors import limits
from actors.core.job.origin.modules import with_module
from actors.core.python.own_keys import NO_GROUP, is_group_input
from actors.core.records import content
from actors.core.spec.date_formats import MALFORMED_DATE, date_problems
from actors.core.spec.json_schema import value_problems
from actors.core.spec.problems import Path, Problems, TooManyProblemsError, format_path
from actors.core.spec.template import fill
from actors.core.store.view import View
from actors.errors import InvalidInput, InvalidSpec
from actors.model import keys
from actors.model.codec import encode
from actors.model.spec import JobSpec


def input_problems(template: JobSpec, value: Any) -> list[str]:
    """Return the first reasons why an input doesn't fit a template's schema."""
    if template.input_schema is None:
        return []
    found = value_problems(template.input_schema, value)
    return _as_lines(found) or date_errors(template, value)


def date_errors(spec: JobSpec, value: Any) -> list[str]:
    """Return the reasons to refuse the dates in a job's input."""
    if spec.input_schema is None or MALFORMED_DATE in spec.ignore:
        return []
    return _as_lines(date_problems(spec.input_schema, value))


def _as_lines(found: Iterable[tuple[Path, str]]) -> list[str]:
    return [f"{format_path(path)}: {message}" if path else message for path, message in found]


def with_input(template: JobSpec, given: Any) -> JobSpec:
    """Fill in a template's keys from an input, or from its own if None. Raises InvalidInput."""
    value = template.input if given is None else given
    if is_group_input(template.type, template.backend, given):
        raise InvalidInput(NO_GROUP)
    if given is not None and (found := input_problems(template, given)):
        raise InvalidInput(found[0])
    problems = Problems()
    try:
        filled = tuple(
            msgspec.structs.replace(
                entry, key=fill(entry.key, value, ("concurrency", i, "key"), problems)
            )
            for i, entry in enumerate(template.concurrency)
        )
        own = template.idempotency_key
        if own is not None:
            own = fill(own, value, ("idempotency", "key"), problems)
        problems.raise_if_any(lambda path: (0, 0))
    except TooManyProblemsError:
        raise InvalidInput("the templates in the job's keys can't be filled in") from None
    except InvalidSpec as error:
        raise InvalidInput(f"{error.problems[0].path}: {error.message}") from None
    return msgspec.structs.replace(
        template,
        source="",  # that text defines the schedule or trigger, not this job
        input=value,
        has_input=template.has_input or given is not None,
        concurrency=filled,
        idempotency_key=own,
    )


def keep_input(
    view: View, job_id: str, spec: JobSpec, *, is_step: bool = False
) -> tuple[JobSpec, content.Change]:
    """Return the spec as its record has it, and what puts an input that doesn't fit into that.

    Raises TooLarge, and Busy when there is too much content.
    """
    owner = keys.spec(job_id)
    if spec.input_digest:
        return spec, content.hold_again(view, owner, spec.input_digest)
    if not spec.has_input or len(encode(spec)) <= limits.SPEC_BYTES:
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
