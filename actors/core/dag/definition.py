"""Store pipeline definitions in chunks under their digest, shared by all runs that use them.

Definitions follow the rules of `actors.core.records.content`, but references to them are not
recorded. `unreferred` finds them in the records of pipelines and runs.
"""

from __future__ import annotations

import hashlib
import zlib
from collections import OrderedDict
from collections.abc import Iterable, Iterator
from typing import Final, NamedTuple

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.core.dag.graph import Graph, graph_of
from actors.core.dag.step_files import sets_of
from actors.core.files.references import drop
from actors.core.records import content
from actors.core.store.txn import Check, Op, Txn, at
from actors.core.store.view import View
from actors.errors import TooLarge
from actors.model import keys
from actors.model.added_keys import (
    DEFAULTS_SCHEMA,
    pipeline_with_added_keys,
)
from actors.model.codec import encode
from actors.model.origin import Origin
from actors.model.pipeline import Definition, PipelineSpec
from actors.model.record_needs import schema_of_pipeline
from actors.model.run import Run

_CACHED: Final = 128
_FIELDS_OF_6: Final = 9
_FIELDS_OF_7: Final = 11
_FIELDS_OF_8: Final = 12
_FIELDS_OF_12: Final = 13
_PLAIN_BYTES: Final = 512 * 1024  # a larger one is compressed, so that a transaction takes it
_ENCODER: Final = msgspec.msgpack.Encoder()
_DECODER: Final = msgspec.msgpack.Decoder(PipelineSpec)


class PipelinePlan(NamedTuple):
    """A pipeline's definition together with its graph."""

    spec: PipelineSpec
    graph: Graph
    written: PipelineSpec  # without the keys that preserve the earlier defaults

    def timeout_ms(self, run: Run) -> int:
        """Return a run's time limit: its pipeline's or its step's, whichever is shorter, or 0."""
        return min(filter(None, (self.spec.timeout_ms, run.timeout_ms)), default=0)


# A digest says what is under it, so that this is a cache and no state.
_plans: OrderedDict[str, PipelinePlan] = OrderedDict()


def define(
    spec: PipelineSpec, origin: Origin | None = None, *, keeps_defaults: bool = False
) -> tuple[str, tuple[Op, ...]]:
    """Return a definition's digest, and the ops that store the definition. Raises TooLarge."""
    has_new_defaults = not keeps_defaults and bool(pipeline_with_added_keys(spec).added)
    data = _encoded(spec)
    if len(data) > limits.PIPELINE_BYTES:
        raise TooLarge(
            f"the pipeline is {len(data)} bytes; the limit is {limits.PIPELINE_BYTES} "
            "(PIPELINE_BYTES)",
            remedy="Move large values into files, or move some steps into a separate pipeline.",
        )
    # With other defaults, the same text is another definition.
    person = b"jobd-pipeline-13" if has_new_defaults else b"jobd-pipeline"
    schema = DEFAULTS_SCHEMA if has_new_defaults else schema_of_pipeline(spec)
    digest = hashlib.blake2b(data, digest_size=16, person=person).hexdigest()
    key, size = keys.definition(digest), len(data)
    is_packed = size > _PLAIN_BYTES
    chunks = tuple(content.chunked(key, zlib.compress(data, 1) if is_packed else data))
    head = Definition(spec.name, len(chunks), size, is_packed, schema=schema)
    return digest, ((key, encode(replace(head, origin=origin))), *chunks)


def _encoded(spec: PipelineSpec) -> bytes:
    """Leave out unused newer fields, so that every release computes the same digest."""
    steps = [
        replace(step, gate=(step.gate.timeout_ms, step.gate.on_timeout))
        if step.gate is not None and not step.gate.description
        else step
        for step in spec.steps
    ]
    if (limit := spec.concurrency) is not None and not limit.shared:
        spec = replace(spec, concurrency=(limit.max, limit.key, limit.on_limit))
    fields = msgspec.structs.astuple(replace(spec, steps=tuple(steps), added=()))
    counts = (_FIELDS_OF_6, _FIELDS_OF_7, _FIELDS_OF_8, _FIELDS_OF_12, len(fields))
    return _ENCODER.encode(next(fields[:count] for count in counts if not any(fields[count:])))


def is_outdated(view: View, run: Run) -> bool:
    """Return whether a run's pipeline has another definition by now."""
    current = view.get(keys.pipeline(run.pipeline))
    return current is not None and current.record.definition != run.definition


def refer(view: View, digest: str) -> tuple[Check, Op] | None:
    """Return the check and op for a new reference to a definition, or None if it is missing."""
    return content.refer(view, keys.definition(digest))


def plan_of(view: View, digest: str) -> PipelinePlan | None:
    """Return a definition with its graph, None when it is not in the view."""
    known = _plans.get(digest)
    if known is not None:
        _plans.move_to_end(digest)
        return known
    key = keys.definition(digest)
    head = view.get(key)
    if head is None:
        return None
    data = content.joined(view, key)
    spec = written = _DECODER.decode(zlib.decompress(data) if head.record.is_packed else data)
    if head.record.schema < DEFAULTS_SCHEMA:
        spec = pipeline_with_added_keys(written)
    plan = _plans[digest] = PipelinePlan(spec, graph_of(spec), written)
    if len(_plans) > _CACHED:
        _plans.popitem(last=False)
    return plan


def current_plan(view: View, name: str) -> PipelinePlan | None:
    """Return the current definition of a pipeline, or None if there is no such pipeline."""
    entry = view.get(keys.pipeline(name))
    return None if entry is None else plan_of(view, entry.record.definition)


def unreferred(view: View, of_runs: Iterable[str]) -> Iterator[str]:
    """Yield the digests of unused definitions, given those of all runs in this view."""
    referred = {*of_runs, *(entry.record.definition for _, entry in view.scan(keys.PIPELINES))}
    for key, entry in view.scan(keys.DEFINITIONS):
        if isinstance(entry.record, Definition) and keys.last(key) not in referred:
            yield keys.last(key)


def collect(view: View, digest: str, now_ms: int) -> Txn | None:
    """Return the transaction that deletes a definition, unless its head has changed since."""
    key = keys.definition(digest)
    head = view.get(key)
    if head is None:
        return None
    chunks = [(chunk, None) for chunk, _ in view.scan(keys.chunks_of(key))]
    plan = plan_of(view, digest)
    assert plan is not None, "its head is in the view"
    ops = ((key, None), *chunks, *drop(key, sets_of(plan.spec)))
    return Txn((at(key, head.revision),), ops, now_ms=now_ms)
