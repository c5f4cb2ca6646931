"""Decide which calls may share a reused worker, and which files belong to that worker."""

from __future__ import annotations

import hashlib
from typing import Final

import msgspec
from msgspec.structs import replace

from actors.core.job.cache_key import secret_revisions
from actors.core.python.variables import ARGUMENT_FILES, MARK_UNSET, PROJECT
from actors.core.store.view import View
from actors.core.supervisor.launch import Launch, Reuse
from actors.model.job_files import FileSource
from actors.model.spec import JobSpec

_ENCODER: Final = msgspec.msgpack.Encoder(order="deterministic")


def worker_files(spec: JobSpec) -> tuple[FileSource, ...]:
    """Return the files that are unpacked once for a worker, instead of for each attempt."""
    if not spec.files or not spec.backend.get("reuse") or _obstacle(spec):
        return ()
    return tuple([each for each in spec.files if each.target != ARGUMENT_FILES])


def without_worker_files(spec: JobSpec) -> JobSpec:
    """Return a spec with only the files that each attempt gets for itself."""
    if not (shared := worker_files(spec)):
        return spec
    return replace(spec, files=tuple([each for each in spec.files if each not in shared]))


def with_reuse(launch: Launch, view: View, spec: JobSpec, submitter: str) -> Launch:
    """Tell the job supervisor which workers may run a call that has `reuse`."""
    if (python := launch.python) is None or not spec.backend.get("reuse"):
        return launch
    files = [(e.set, e.target, e.artifact, e.url, e.sha256) for e in worker_files(spec)]
    shared = (
        (submitter, spec.secrets, secret_revisions(view, spec)),
        (files, spec.backend.get("setup"), python.dependencies, python.versions, spec.durable),
        (spec.environment | {MARK_UNSET: ""}, spec.backend.get("around")),
        launch.isolation and launch.isolation.shared,
        (spec.cwd, spec.user, spec.umask, spec.limits, launch.memory_bytes, launch.cpu_milli),
        "" if files and PROJECT in spec.environment else python.module,
    )
    key = hashlib.sha256(_ENCODER.encode(shared)).digest()
    reuse = Reuse(key, bool(files), bool(spec.cwd), _obstacle(spec))
    return replace(launch, python=replace(python, reuse=reuse))


def _obstacle(spec: JobSpec) -> str:
    """Name the setting for which a call needs a directory or a standard input of its own."""
    if spec.artifacts is not None:
        return "artifacts"
    if spec.is_resumable:
        return "checkpoint.folder"
    if spec.datasets:
        return "a dataset"
    if any(each.git or each.secret for each in spec.files):
        return "files from Git or a secret"
    if any(each.url and not each.sha256 for each in spec.files):
        return "a URL without sha256"
    return "stdin" if spec.stdin == "input" else ""
