"""Store the module of a Python function once, as a blob that all of its calls refer to.

The stored spec has `module_digest` instead of `code`, so the blob is loaded and deleted like that
of a stored module (`modules.py`). Users and cache keys still see `code`.
"""

from __future__ import annotations

import hashlib
from functools import lru_cache

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.core.job.origin.modules import with_module
from actors.core.records.content import Change, hold, hold_again, lack_of_space
from actors.core.store.view import View
from actors.model import keys
from actors.model.codec import encode
from actors.model.spec import JobSpec


def has_shared_code(spec: JobSpec) -> bool:
    """Return whether the code of a stored spec is a blob."""
    return bool(spec.module_digest) and spec.type == "python"


def share_code(view: View, job_id: str, spec: JobSpec) -> tuple[JobSpec, Change]:
    """Return the spec to store, and the change that stores its code or refers to it.

    Raises Busy if there is no space for a blob, and the code doesn't fit into the spec either.
    """
    code, owner = spec.shareable_code, keys.spec(job_id)
    if has_shared_code(spec):
        return spec, hold_again(view, owner, spec.module_digest)
    if not code:
        return spec, Change()
    digest, data = _blob(code)
    if view.get(keys.content(digest)) is not None:
        held = hold_again(view, owner, digest)
    elif lack_of_space(view) and len(encode(replace(spec, input=None))) <= limits.SPEC_BYTES:
        return spec, Change()
    else:
        _, held = hold(view, owner, "the code", data)
    backend = {key: value for key, value in spec.backend.items() if key != "code"}
    return replace(spec, backend=backend, module_digest=digest), held


def with_shared_code(view: View, spec: JobSpec) -> JobSpec:
    """Return a stored spec with the code that was submitted in it."""
    return with_module(view, spec) if has_shared_code(spec) else spec


@lru_cache(maxsize=32)
def _blob(code: str) -> tuple[str, bytes]:
    data = msgspec.json.encode({"code": code})
    return hashlib.sha256(data).hexdigest(), data
