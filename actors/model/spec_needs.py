"""Derive what a spec needs of a cluster and a job supervisor from the facts of its keys."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import cache
from operator import attrgetter
from typing import Any, Final, NamedTuple, get_args

import msgspec

from actors.model.key_facts import CachePart, Requires
from actors.model.spec import JobSpec
from actors.model.type_keys import TYPE_KEYS

# Earlier releases carry only a job's `files` and `artifacts` to a pool and back.
POOL_FILES: Final = Requires(8, "pool_files")
# Earlier releases would give the GPU of an idle worker to other jobs.
_GPU_WORKER: Final = Requires(9)


class DeclaredKey(NamedTuple):
    """A stored field with its facts. `inner` has those of its own fields that need something."""

    default: object
    requires: tuple[Requires, ...]
    cache: CachePart
    inner: dict[str, DeclaredKey]


@cache
def declared_keys(record: type[msgspec.Struct]) -> dict[str, DeclaredKey]:
    """Return the facts of each field of a spec, or of a part of a spec."""
    declared = {}
    for field in msgspec.structs.fields(record):
        facts = getattr(field.type, "__metadata__", ())
        requires = tuple([fact for fact in facts if isinstance(fact, Requires)])
        cache_parts = (fact for fact in facts if isinstance(fact, CachePart))
        cache_part = next(cache_parts, CachePart(field.name))
        inner = _with_needs(field.type)
        declared[field.name] = DeclaredKey(default_of(field), requires, cache_part, inner)
    return declared


def default_of(field: msgspec.structs.FieldInfo) -> object:
    """Return the value that a field has unless it is set."""
    is_made = field.default_factory is not msgspec.NODEFAULT
    return field.default_factory() if is_made else field.default


@cache
def _with_needs(annotation: Any) -> dict[str, DeclaredKey]:
    """Return the fields that may need something, of the records that an annotation names."""
    if isinstance(annotation, type) and issubclass(annotation, msgspec.Struct):
        fields = declared_keys(annotation).items()
        return {name: key for name, key in fields if key.requires or key.inner}
    return {name: key for each in get_args(annotation) for name, key in _with_needs(each).items()}


def keys_with_needs(job_type: str) -> dict[str, DeclaredKey]:
    """Return the fields of a job of this type that may need something, with the type's own keys."""
    return _with_needs(JobSpec) | _with_needs(TYPE_KEYS.get(job_type))


def schema_of_spec(spec: JobSpec) -> int:
    """Return the oldest schema version whose nodes handle this spec correctly."""
    read, defaults, schema = _plain_job(spec.type)
    if read(spec) != defaults:
        return _newest_schema(_needs(spec))
    return max(schema, _newest_schema(_of_own_keys(spec))) if spec.backend else schema


@cache
def _plain_job(job_type: str) -> tuple[Callable[[JobSpec], object], object, int]:
    """Return the means to recognize a spec that sets no common key with needs, and its schema.

    Most specs are like that, and looking at each key in turn would slow down every submission.
    """
    plain, read = JobSpec(name="", type=job_type), attrgetter(*_with_needs(JobSpec))
    return read, read(plain), _newest_schema(_needs(plain))


def _newest_schema(needs: Iterator[Requires]) -> int:
    return max([need.schema for need in needs], default=1)


def capabilities_of_spec(spec: JobSpec) -> list[str]:
    """Return the capabilities without which a pool's job supervisor must not run this spec."""
    return sorted({need.capability for need in _needs(spec) if need.capability})


def _needs(spec: JobSpec) -> Iterator[Requires]:
    yield from _of_record(_with_needs(JobSpec), spec, spec.type)
    if spec.placement.pool and (spec.secret_files or spec.datasets or spec.checkpoint):
        yield POOL_FILES
    if spec.gpu is not None and spec.backend.get("reuse"):
        yield _GPU_WORKER
    yield from _of_own_keys(spec)


def _of_own_keys(spec: JobSpec) -> Iterator[Requires]:
    for name, key in _with_needs(TYPE_KEYS.get(spec.type)).items():
        if name in spec.backend:
            yield from _of_value(key, spec.backend[name], spec.type)


def _of_record(keys: dict[str, DeclaredKey], record: object, job_type: str) -> Iterator[Requires]:
    for name, key in keys.items():
        if (value := getattr(record, name)) != key.default:
            yield from _of_value(key, value, job_type)


def _of_value(key: DeclaredKey, value: object, job_type: str) -> Iterator[Requires]:
    for need in key.requires:
        if need.job_type in ("", job_type) and (need.when is None or need.when(value)):
            yield need
    if key.inner:
        for record in value if isinstance(value, tuple) else (value,):
            yield from _of_record(key.inner, record, job_type)
