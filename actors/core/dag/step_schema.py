"""The schema version that a pipeline needs, so that any node can start its steps.

A step is stored as it was written, and the node that starts it parses it. So a key counts as soon
as it is named, even if its value is the default or a template.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from itertools import chain
from typing import Any

from actors.core.dag.graph import refs_of
from actors.core.dag.step_files import entries_of
from actors.core.dag.sub_run_policy import POLICY_KEYS
from actors.core.dag.template import Ref, refs_in
from actors.core.spec.job import fields_as_written, readable_part
from actors.core.spec.pools import pool_hints
from actors.core.spec.problems import TooManyProblemsError
from actors.model.notice import NOTICES_SCHEMA
from actors.model.pipeline import PipelineSpec, StepSpec, scheduled_inputs
from actors.model.run import WAIT_SCHEMA
from actors.model.spec_needs import DeclaredKey, keys_with_needs, schema_of_spec


def schema_of_pipeline(spec: PipelineSpec) -> int:
    """Return the schema version that a valid pipeline needs."""
    refs = chain(refs_in(spec.outputs), *map(refs_of, spec.steps))
    needs_7 = (
        spec.warn_after_ms,
        spec.description,
        scheduled_inputs(spec.schedule),
        spec.concurrency is not None and spec.concurrency.shared,
        any(ref == Ref("run", part="date") for _, ref in refs),
    )
    sources = {name for step in spec.steps for _, name in entries_of(step.job, "step")}
    needs_8 = spec.notify or any(step.pipeline and step.name in sources for step in spec.steps)
    if spec.ignore:
        own = NOTICES_SCHEMA
    elif needs_8:
        own = 8
    elif any(needs_7):
        own = 7
    else:
        own = 1
    return max([own, *map(schema_of_step, spec.steps)])


def schema_of_step(step: StepSpec) -> int:
    """Return the schema version that a valid step needs."""
    if "ignore" in step.job:
        return NOTICES_SCHEMA
    if step.trigger:
        return WAIT_SCHEMA
    if step.gate is not None:
        return 8 if step.job.get("notify") else 5 if step.gate.description else 1
    job = step.job
    if step.pipeline and POLICY_KEYS & job.keys():  # older nodes would ignore them
        return 8
    schemas = [1, *_of_named(keys_with_needs(job.get("type", "")), fields_as_written(job))]
    if isinstance(job.get("concurrency"), dict):  # older parsers accept only a list
        schemas.append(6)
    if pool_hints(job):  # older parsers refuse them
        schemas.append(8)
    if "type" in job:
        with suppress(TooManyProblemsError):  # nearly everything is a template
            schemas.append(schema_of_spec(readable_part(job)))
    return max(schemas)


def _of_named(keys: dict[str, DeclaredKey], written: Any) -> Iterator[int]:
    if isinstance(written, list):
        for item in written:
            yield from _of_named(keys, item)
    elif isinstance(written, dict):
        for name, value in written.items():
            if key := keys.get(name):
                yield from (need.schema for need in key.requires if need.when is None)
                yield from _of_named(key.inner, value)
