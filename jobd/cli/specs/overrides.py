"""Apply the flags of `run` and `job create` to the spec in a file, and `apply --pool`."""

from __future__ import annotations

import json
import shlex
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from actors.core.pipeline_spec.reader import read_pipeline_document
from actors.core.spec.document import read_document
from actors.core.spec.form import AS_WRITTEN
from actors.errors import InvalidSpec, TooLarge
from actors.model.spec_kind import in_long_form
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.specs.documents import Document, findings, kind_of, relative_paths, values_of
from jobd.cli.specs.settings import with_settings
from jobd.client.resuming import with_project_again
from jobd.client.sent_again import sent_paths
from jobd.client.spec_changes import changed


def overridden(document: Document, keys: dict[str, Any], settings: Sequence[str] = ()) -> Document:
    """Return a job's document with these keys and values of `--set`. Raises Failure.

    An unreadable document is returned unchanged, so that its errors keep their line numbers.
    """
    try:
        # Ignore the file's name, as the node does, or the node might run the unchanged document.
        spec, reading = read_document(document.text, "", AS_WRITTEN)
    except (InvalidSpec, TooLarge):
        return document
    if reading.problems or not isinstance(spec, dict):
        return document
    spec = in_long_form(spec)
    given = with_settings(keys, settings) | {"type": spec.get("type")}
    _check_paths(Path(document.file), given)
    if isinstance(given.get("project"), str) and _has_stored_files(spec):
        spec = with_project_again(spec, given["project"])
    spec = with_settings(changed(spec, keys), settings)
    return Document(document.file, 0, json.dumps(spec).encode())


def in_pool(document: Document, pool: str) -> Document:
    """Return a job or a pipeline with a pool. An invalid one stays, with its line numbers."""
    kind, keys = kind_of(document), {"placement": {"pool": pool}}
    if kind not in ("job", "pipeline") or findings(document)[0]:
        return document
    if kind == "job":
        spec = changed(values_of(document), keys)
    else:
        spec = read_pipeline_document(document.text, document.file).value
        spec = spec | {"defaults": changed(spec.get("defaults") or {}, keys)}
    return Document(document.file, 0, json.dumps(spec).encode())


def _has_stored_files(spec: dict[str, Any]) -> bool:
    """The node reports a malformed spec."""
    is_sound = isinstance(spec.get("files"), list) and isinstance(spec.get("environment", {}), dict)
    return is_sound and "type" in spec and bool(sent_paths(spec))


def _check_paths(file: Path, keys: dict[str, Any]) -> None:
    """Raise Failure if a flag's relative path could start in two different folders."""
    files = keys["files"] if isinstance(keys.get("files"), list) else ()
    paths = [*files, keys.get("env_file"), keys.get("project"), *relative_paths(keys).values()]
    build = keys.get("build")
    paths.append(build.get("context") if isinstance(build, dict) else build)
    relative = [path for path in paths if isinstance(path, str) and not Path(path).is_absolute()]
    if relative and not file.parent.samefile("."):
        raise Failure(
            f"{relative[0]} could be relative to the current folder or to the spec's folder",
            remedy=f"Use an absolute path, or `cd {shlex.quote(str(file.parent))}` and repeat the "
            f"command with `-f {shlex.quote(file.name)}`.",
            exit_code=USAGE,
        )
