"""Warn of the GPU functions of an app that have `reuse`, and yet can't share a worker."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from actors.core.python.worker_settings import (
    differing_settings,
    gpu_worker_kind,
    obstacle_to_reuse,
)
from actors.model.spec import JobSpec

_WARNINGS: Final = 10


def unshared_workers(functions: Iterable[tuple[str, JobSpec]]) -> tuple[str, ...]:
    """Return the warnings. The first function with each kind of worker stands for the others."""
    warnings = []
    kinds: dict[str, tuple[str, JobSpec]] = {}
    for name, spec in functions:
        if spec.gpu is None or not spec.backend.get("reuse"):
            continue
        if obstacle := obstacle_to_reuse(spec):
            warnings.append(f"each call of {name} starts a new process, because it uses {obstacle}")
        else:
            kinds.setdefault(gpu_worker_kind(spec), (name, spec))
    examples = list(kinds.values())
    warnings += [_difference(*examples[0], *other) for other in examples[1:]]
    return tuple(warnings[:_WARNINGS])


def _difference(name: str, spec: JobSpec, other_name: str, other: JobSpec) -> str:
    return (
        f"{name} and {other_name} can't share a GPU worker, because they differ in these "
        f"settings: {', '.join(differing_settings(spec, other))}. Unless your GPUs have room for "
        "both, each switch between them starts a new worker; to avoid that, make the settings equal"
    )
