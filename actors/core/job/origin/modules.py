"""Create, update and delete stored modules, and pin their code for the jobs that run them.

Rules:
- A module's code is a blob, to which its record and each of its jobs refer. So every attempt runs
  the code from when the job was accepted, even if the module is later updated or deleted.
- A module is stored with its imports. Stored modules are independent of each other.
- The code of a large module is a file set instead, in which the module has its own name. That set
  becomes the `files` of each job.
"""

from __future__ import annotations

from typing import Any

import msgspec

from actors import limits
from actors.core.files.references import drop, gain
from actors.core.records.content import Change, hold, hold_again, release, value_of
from actors.core.spec.job_types import JOB_TYPES
from actors.core.store.txn import Txn, absent, at
from actors.core.store.view import View
from actors.errors import Busy, NotFound
from actors.model import keys
from actors.model.codec import encode
from actors.model.job_files import FileSource
from actors.model.module import Module
from actors.model.spec import JobSpec


def put_module(view: View, name: str, code: dict[str, Any], now_ms: int) -> Txn:
    """Return the transaction that puts a module: its `code` and `modules`, or its `set`.

    Raises TooLarge, NotFound for an unknown set, and Busy when there are too many modules or blobs.
    """
    key = keys.module(name)
    entry = view.get(key)
    if entry is None and view.count("module") >= limits.MODULES:
        raise Busy(
            f"the limit of {limits.MODULES} modules has been reached",
            remedy="delete the ones that you no longer need",
        )
    data = msgspec.json.encode(code)
    digest, held = hold(view, key, "the module", data)
    old = Change()
    if entry is not None and entry.record.digest != digest:
        old = release(view, key, entry.record.digest, ())
    file_set: str = code.get("set", "")
    files = gain(view, key, filter(None, [file_set]), sent=True)
    stored = view.get(keys.file_set(file_set)) if file_set else None
    size_bytes = len(data) if stored is None else stored.record.size_bytes
    record = encode(Module(digest, size_bytes, now_ms, file_set))
    dropped = drop(key, {entry.record.set} - {"", file_set}) if entry is not None else ()
    seen = absent(key) if entry is None else at(key, entry.revision)
    return Txn(
        (seen, *held.checks, *old.checks, *files.checks),
        (*held.ops, *old.ops, *files.ops, *dropped, (key, record)),
        now_ms=now_ms,
    )


def delete_module(view: View, name: str, now_ms: int) -> Txn:
    """Return what deletes a module; jobs that have begun keep its code. Raises NotFound."""
    key = keys.module(name)
    entry = view.get(key)
    if entry is None:
        raise NotFound(f"there is no module {name}")
    old = release(view, key, entry.record.digest, ())
    ops = (*old.ops, *drop(key, filter(None, [entry.record.set])), (key, None))
    return Txn((at(key, entry.revision), *old.checks), ops, now_ms=now_ms)


def code_of(view: View, name: str) -> dict[str, Any]:
    """Return the `code` of a module, and its `modules`. Raises NotFound."""
    entry = view.get(keys.module(name))
    if entry is None:
        raise NotFound(f"there is no module {name}")
    found: dict[str, Any] = value_of(view, entry.record.digest)
    return found


def keep_module(view: View, job_id: str, spec: JobSpec) -> tuple[JobSpec, Change]:
    """Return a job's spec with the module that it names as it is now, and what keeps that.

    A missing module is reported when the job starts. The caller must keep the spec's files.
    """
    if not JOB_TYPES[spec.type].has_modules or "code" in spec.backend or spec.files:
        return spec, Change()
    digest = spec.module_digest
    if not digest or view.get(keys.content(digest)) is None:  # of a job that is long gone
        name = spec.backend.get("module", "")
        entry = view.get(keys.module(name))
        if entry is not None and entry.record.set:
            files = (FileSource(set=entry.record.set, source=name),)
            return msgspec.structs.replace(spec, module_digest="", files=files), Change()
        digest = entry.record.digest if entry is not None else ""
    kept = hold_again(view, keys.spec(job_id), digest) if digest else Change()
    return msgspec.structs.replace(spec, module_digest=digest), kept


def with_module(view: View, spec: JobSpec) -> JobSpec:
    """Return the spec of a job with its module's code in it, where that is in the view."""
    if not spec.module_digest or view.get(keys.content(spec.module_digest)) is None:
        return spec
    code = value_of(view, spec.module_digest)
    return msgspec.structs.replace(spec, backend={**spec.backend, **code}, module_digest="")
