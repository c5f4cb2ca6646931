"""The settings of a spec that decide which reused worker can run its call."""

from __future__ import annotations

import hashlib
from typing import Final

import msgspec

from actors.core.python.failures import DISCARDED_CHANGES
from actors.core.python.variables import (
    APP_SETTINGS,
    ARGUMENT_FILES,
    DEPLOYED,
    FROM_PROJECT,
    MARK_UNSET,
    OWN_PACKAGE,
    PROJECT,
)
from actors.model.job_files import FileSource
from actors.model.spec import JobSpec

_ENCODER: Final = msgspec.msgpack.Encoder(order="deterministic")
# These variables say how a call was made. A worker gets them anew with each call.
_OF_CALL: Final = (MARK_UNSET, DEPLOYED, APP_SETTINGS, FROM_PROJECT)


def obstacle_to_reuse(spec: JobSpec) -> str:
    """Name the setting for which a call needs a directory or a standard input of its own."""
    if spec.artifacts is not None:
        return "artifacts"
    if spec.is_resumable:
        return "checkpoint.folder"
    if spec.datasets:
        return "a dataset"
    if spec.backend.get("volumes"):
        return "a volume"
    if any(each.git or each.secret for each in spec.files):
        return "files from Git or a secret"
    if any(each.url and not each.sha256 for each in spec.files):
        return "a URL without sha256"
    return "stdin" if spec.stdin == "input" else ""


def worker_files(spec: JobSpec) -> tuple[FileSource, ...]:
    """Return the files that are unpacked once for a worker, instead of for each attempt."""
    if not spec.files or not spec.backend.get("reuse") or obstacle_to_reuse(spec):
        return ()
    return tuple([each for each in spec.files if each.target != ARGUMENT_FILES])


def settings_digest(spec: JobSpec, *more: object) -> bytes:
    """Return a digest of the settings that all calls of a worker share, and of `more`."""
    return hashlib.sha256(_ENCODER.encode((_settings(spec), more))).digest()


def differing_settings(spec: JobSpec, other: JobSpec) -> list[str]:
    """Name the settings that keep two calls from sharing a worker."""
    others = _settings(other)
    return [name for name, value in _settings(spec).items() if value != others[name]]


def guards_files(spec: JobSpec) -> bool:
    """Return whether a job is a call that fails if it changes a file which is then thrown away."""
    if spec.type != "python" or "function" not in spec.backend:
        return False
    keeps_changes = spec.cwd or spec.is_resumable
    return not keeps_changes and DISCARDED_CHANGES not in spec.ignore


def _settings(spec: JobSpec) -> dict[str, object]:
    files = [(e.set, e.target, e.artifact, e.url, e.sha256) for e in worker_files(spec)]
    variables = {name: text for name, text in spec.environment.items() if name not in _OF_CALL}
    return {
        "module": "" if files and _shares_modules(spec) else spec.backend.get("module"),
        # A child repeats the files and dependencies that it also gets with its parent's project.
        "files": list(dict.fromkeys(reversed(files))),
        "dependencies": sorted(set(spec.backend.get("dependencies", ()))),
        "python": spec.backend.get("python"),
        "setup": spec.backend.get("setup"),
        "around": spec.backend.get("around"),
        "durable": spec.durable,
        "secrets": spec.secrets,
        "environment": variables,
        "cwd": spec.cwd,
        "user": spec.user,
        "umask": spec.umask,
        "limits": spec.limits,
        "resources": (spec.resources, spec.gpu),
        "isolated": spec.isolated,
        "confined": spec.confined,
        "ignore": bool(files) and guards_files(spec),  # or a call would see another's changes
    }


def _shares_modules(spec: JobSpec) -> bool:
    """The modules of a project share workers. So do those of a package, where GPUs are scarce."""
    package = f"{OWN_PACKAGE}/{spec.backend.get('module', '').partition('/')[0]}"
    has_package = spec.gpu is not None and any(each.target == package for each in spec.files)
    return has_package or PROJECT in spec.environment


def gpu_worker_kind(spec: JobSpec) -> str:
    """Return the kind of the worker that keeps a call's GPUs, or "" if no worker does."""
    if spec.gpu is None or not spec.backend.get("reuse") or obstacle_to_reuse(spec):
        return ""
    return settings_digest(spec)[:12].hex()
