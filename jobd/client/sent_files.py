"""Upload the local files that a spec names, before the spec itself is sent."""

from __future__ import annotations

import logging
import os
from collections.abc import Mapping
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any, Final

from actors.errors import Conflict, InvalidSpec, TooLarge
from actors.limits import SPEC_BYTES
from jobd.client.flow import Call, Flow, Work
from jobd.client.json_value import json_of
from jobd.client.operation import Spec, document, nothing, operation, reads_as
from jobd.files.ignore import IGNORED
from jobd.files.sources import Source, has_local_paths, prepare, with_sets
from jobd.files.upload import upload

_log: Final = logging.getLogger("jobd.client")
_COPY_WAIT_S: Final = 5.0  # for which a node may wait while other voters copy a set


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
    return (yield Work(lambda call: with_sets(values, start, partial(_send, call, uploads))))


def sent_release(archive: Path) -> Flow[dict[str, str]]:
    """Upload the archive of a release, and return the digests that name it."""
    from jobd.files.release_file import upload_release

    release: dict[str, str] = yield Work(lambda call: upload_release(_Uploads(call), archive))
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


def _send(call: Call, uploads: bool, source: Source) -> str:
    prepared = prepare(source)
    for reason, paths in prepared.left_out.items():
        level = logging.INFO if reason == IGNORED else logging.WARNING
        _log.log(level, "left out of %s (%s): %s", source.written, reason, ", ".join(paths[:20]))
    for warning in prepared.warnings:
        _log.warning("%s", warning)
    if uploads:
        upload(_Uploads(call), prepared)
    return prepared.packed.summary.digest


class _Uploads:
    def __init__(self, call: Call) -> None:
        self._call = call

    def put_set(self, digest: str) -> Mapping[str, Any]:
        reads, params = reads_as(dict[str, Any]), {"digest": digest}
        state: dict[str, Any] = self._call(
            operation("put_file_set", reads, params=params, takes_s=_COPY_WAIT_S)
        )
        return state

    def add_chunks(self, digest: str, bundle: bytes) -> None:
        with suppress(Conflict):
            self._call(operation("add_chunks", nothing, params={"digest": digest}, body=bundle))
