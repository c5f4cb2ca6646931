"""Decide which calls may share a reused worker, and which files belong to that worker."""

from __future__ import annotations

from msgspec.structs import replace

from actors.core.job.caching.cache_key import secret_revisions
from actors.core.python.app_name import APP
from actors.core.python.worker_settings import (
    gpu_worker_kind,
    obstacle_to_reuse,
    settings_digest,
    worker_files,
)
from actors.core.store.view import View
from actors.core.supervisor.launch import Launch, Python, Reuse
from actors.model.gpu import GpuGrant
from actors.model.spec import JobSpec


def without_worker_files(spec: JobSpec) -> JobSpec:
    """Return a spec with only the files that each attempt gets for itself."""
    if not (shared := worker_files(spec)):
        return spec
    return replace(spec, files=tuple([each for each in spec.files if each not in shared]))


def with_reuse(
    launch: Launch, view: View, spec: JobSpec, submitter: str, gpus: tuple[GpuGrant, ...] = ()
) -> Launch:
    """Tell the job supervisor which workers may run a call that has `reuse`."""
    if (python := launch.python) is None or not spec.backend.get("reuse"):
        return launch
    kind = gpu_worker_kind(spec)
    key = settings_digest(
        spec,
        (submitter, secret_revisions(view, spec), launch.isolation and launch.isolation.shared),
        (kind, sorted(grant.uuid for grant in gpus)),
    )
    reuse = Reuse(
        key,
        has_files=bool(worker_files(spec)),
        has_cwd=bool(spec.cwd),
        obstacle=obstacle_to_reuse(spec),
        gpu_kind=kind,
        gpus=gpus,
        idle_ms=spec.backend.get("idle_ms", 0),
        version=spec.app_call.version if spec.app_call is not None else 0,
        function=_function_id(spec, python),
    )
    return replace(launch, python=replace(python, reuse=reuse))


def _function_id(spec: JobSpec, python: Python) -> str:
    if spec.durable:
        return ""  # each suspension ends its worker, so a new worker is no news
    return f"{spec.labels.get(APP, spec.name)}/{python.module}:{python.function}"
