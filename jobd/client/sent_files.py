"""Upload the local files that a spec names, before the spec itself is sent."""

from __future__ import annotations

import os
from collections.abc import Mapping
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

from actors.errors import InvalidSpec, TooLarge
from actors.limits import SPEC_BYTES
from jobd.client.flow import Flow, Work
from jobd.client.json_value import json_of
from jobd.client.operation import Spec, document
from jobd.files.local_paths import has_local_paths


def sent_document(spec: Spec, *, uploads: bool = True) -> Flow[bytes]:
    """Return a spec as the node reads it, with file sets instead of local paths."""
    values = _values(spec)
    if not has_local_paths(values):
        return document(spec)
    start = Path(spec).absolute().parent if isinstance(spec, os.PathLike) else Path()
    return json_of((yield from sent_values(values, start, uploads=uploads)))


def sent_values(values: Any, start: Path = Path(), *, uploads: bool = True) -> Flow[Any]:
    """Return the values of a spec with file sets instead of local paths."""
    if not has_local_paths(values):
        return values
    from jobd.client.uploads import with_uploaded_sets

    return (yield Work(partial(with_uploaded_sets, values, start, uploads)))


def sent_release(archive: Path) -> Flow[dict[str, str]]:
    """Upload the archive of a release, and return the digests that name it."""
    from jobd.client.uploads import send_release

    release: dict[str, str] = yield Work(partial(send_release, archive))
    return release


def _values(spec: Spec) -> Any:
    if isinstance(spec, Mapping):
        return dict(spec)
    text = document(spec)
    if any(word in text for word in (b"files", b"wasm", b"project")) or len(text) > SPEC_BYTES // 2:
        from actors.core.spec.document import read_document
        from actors.core.spec.form import AS_WRITTEN

        with suppress(InvalidSpec, TooLarge):  # the node reports the problem with its line
            return read_document(text, "", AS_WRITTEN).value
    return None
