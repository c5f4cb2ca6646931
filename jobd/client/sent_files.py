"""Upload the local files that a spec names, before the spec itself is sent."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any, Final, TypeVar

from actors.core.text.decoding import in_utf8
from actors.core.text.placement_advice import Syntax
from actors.errors import InvalidSpec, TooLarge
from actors.limits import SPEC_BYTES
from actors.model.spec_warning import SpecWarning
from jobd.api.views.schedule_views import Fired
from jobd.client.durations import with_durations
from jobd.client.flow import Flow, Work
from jobd.client.json_value import json_fields, json_of
from jobd.client.operation import Operation, Spec
from jobd.client.script_project import is_script, program_folder, script_headers
from jobd.client.spec_warnings import log_spec_warnings, mention_place
from jobd.files.answers import Use
from jobd.files.local_paths import has_local_paths
from jobd.files.spec_values import default_warnings, read_spec_values, with_whole_jobs

T = TypeVar("T")
_HERE: Final = Path()
_OF_PATHS: Final = (b"file", b"wasm", b"project", b"build", b"workspace", b"module")


def with_spec(
    operation: Operation[T], spec: Spec, *, uploads: bool = True, resumed: str = "", use: Use = None
) -> Flow[T]:
    """Perform an operation whose body is a spec, with file sets instead of local paths."""
    written = spec
    values = _values(spec)
    start = Path(spec).absolute().parent if isinstance(spec, os.PathLike) else _HERE
    if isinstance(spec, os.PathLike) and isinstance(values, dict):
        from jobd.client.started_files import check_spec_files

        yield Work(lambda call: check_spec_files(call, values, start, resumed))
    if has_local_paths(values):
        spec = yield from sent_values(values, start, uploads=uploads, resumed=resumed, use=use)
        operation = (yield from with_origin(operation, values, start)) if uploads else operation
    result: T = yield operation.with_body(_document(spec))
    if uploads:  # or else the warnings are what the caller has asked for
        _log_warnings(result, written)
    return result


def _log_warnings(result: Any, spec: Spec) -> None:
    """Few programs read a result's warnings."""
    is_broadcast = hasattr(result, "spec_warnings")
    warnings = result.spec_warnings if is_broadcast else result.warnings
    runs_on = getattr(result, "runs_on", None)
    if not (warnings or runs_on):
        return
    from actors.core.python.app_name import APP

    # The node's own advice on placement already suits a file or an app.
    is_plain_mapping = isinstance(spec, Mapping) and APP not in (spec.get("labels") or ())
    is_job = bool(getattr(result, "id", ""))
    syntax: Syntax | None = "mapping" if is_plain_mapping else None
    log_spec_warnings(warnings, is_job=is_job)
    mention_place(runs_on, syntax)


def with_run_changes(
    operation: Operation[Fired], files: Sequence[Any], **changes: Any
) -> Flow[Fired]:
    """Start a definition with changes for one run. `files` has local paths, as in a spec."""
    from jobd.client.started_files import compare_started

    if files:
        sent = yield from sent_values({"type": "command", "files": files})
        changes["files"] = sent["files"]
    fired: Fired = yield operation.with_body(json_fields(**changes))
    yield from compare_started("", fired.id, "start")
    return fired


def with_origin(operation: Operation[T], values: Any, start: Path = Path()) -> Flow[Operation[T]]:
    """Return an operation that says where its spec comes from, if that spec has local paths."""
    if not has_local_paths(values):
        return operation
    from jobd.api.base.origin_header import origin_headers
    from jobd.files.origin import origin_of, sending_folder

    origin = yield Work(lambda _: origin_of(sending_folder(values, start)))
    return operation.with_headers(origin_headers(origin))


def with_script_project(operation: Operation[T], specs: Sequence[Spec]) -> Flow[Operation[T]]:
    """Return a submission that names the project of its scripts: their file's or this program's."""
    folders = [
        Path(spec).parent if isinstance(spec, os.PathLike) else program_folder()
        for spec in specs
        if is_script(spec if type(spec) is dict else _values(spec, words=(b"js", b"javascript")))
    ]
    if not folders:
        return operation
    headers = yield Work(lambda _: script_headers(folders))
    return operation.with_headers(headers)


def lost_warnings(pipeline: Spec) -> list[SpecWarning]:
    """Return the warnings that a node can't give, because `with_spec` fills in the defaults."""
    if not has_local_paths(_values(pipeline)):
        return []
    written = dict(pipeline) if isinstance(pipeline, Mapping) else _document(pipeline)
    return default_warnings(written)


def sent_values(
    values: Any, start: Path = Path(), *, uploads: bool = True, resumed: str = "", use: Use = None
) -> Flow[Any]:
    """Return the values of a spec with file sets instead of local paths."""
    if not has_local_paths(values):
        return values
    from jobd.client.transfers import with_uploaded_sets

    return (
        yield Work(partial(with_uploaded_sets, values, start, uploads, resumed=resumed, use=use))
    )


def sent_release(archive: Path) -> Flow[dict[str, str]]:
    """Upload the archive of a release, and return the digests that name it."""
    from jobd.client.transfers import SetUploads
    from jobd.files.release_file import upload_release

    release: dict[str, str] = yield Work(lambda call: upload_release(SetUploads(call), archive))
    return release


def _document(spec: Spec) -> bytes:
    """Return a spec as the node reads it. A path is read here; a text is YAML or JSON itself."""
    if isinstance(spec, os.PathLike):
        return in_utf8(Path(spec).read_bytes())
    if isinstance(spec, Mapping):
        return json_of(with_durations(spec))
    if not isinstance(spec, bytes | str):
        raise TypeError(f"a spec must be a mapping, YAML text or a path, not {type(spec).__name__}")
    return spec if isinstance(spec, bytes) else spec.encode()


def _values(spec: Spec, words: Sequence[bytes] = _OF_PATHS) -> Any:
    """Return a spec's values, or None for a short text that has none of these words."""
    if isinstance(spec, Mapping):
        return with_whole_jobs(dict(spec))
    text = _document(spec)
    if any(word in text for word in words) or len(text) > SPEC_BYTES // 2:
        with suppress(InvalidSpec, TooLarge):  # the node reports the problem with its line
            return read_spec_values(text)
    return None
