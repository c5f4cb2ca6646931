"""Send one version of a function's code, even if its files change while this process runs.

The function's module travels as it was imported, but the code around it is read from disk. That
code is uploaded only while its imported modules are unchanged. After a change, as between
`git pull` and a restart, jobs get the last such upload: the snapshot. An app keeps its first
snapshot until a module is reloaded, so its submissions read no code.
"""

from __future__ import annotations

import os
import sys
import time
from functools import lru_cache
from pathlib import Path
from typing import Any, Final, NamedTuple

from actors.core.python.variables import ARGUMENT_FILES, HASHES
from actors.errors import InvalidInput
from actors.model.notice import Notice
from jobd.client import Client
from jobd.client.endpoints import Ops
from jobd.client.sent_files import sent_values
from jobd.files.choosing.selection import select_folder
from jobd.files.projects.project import code_folder, with_defaults
from jobd.files.sizes import some_of
from jobd.functions.loaded import LoadedModule, imports
from jobd.functions.unsent_modules import warn_of_unsent
from jobd.notices import report_once

# The keys and variables on which the upload of a project depends.
_PROJECT_KEYS: Final = ("project", "extras", "groups", "cwd")
_PROJECT_VARIABLES: Final = ("UV_", HASHES)
_TRUSTED_S: Final = 10  # then an app asks whether the cluster still has its snapshot


class _Snapshot(NamedTuple):
    keys: dict[str, Any]  # a project's files come first in `files`
    taken_ns: int
    module_text: str | None  # of the function whose submission took it


class _Latest:
    snapshot: _Snapshot | None = None
    checked: object = None  # the `validity` at which an app last checked it


@lru_cache(maxsize=256)
def _latest(_code_keys: str, _app: object = None) -> _Latest:
    return _Latest()


def validity(app: object, client: Client) -> object:
    """Return a value that changes when an app's snapshot needs a check, or None without one."""
    if app is None or "IPython.extensions.autoreload" in sys.modules:
        return None
    return client, time.time() // _TRUSTED_S, imports.reloaded_ns


def with_app_version(
    app: object, spec: dict[str, Any], loaded: LoadedModule, client: Client
) -> dict[str, Any]:
    """Return a spec with the snapshot of its app, if it has one. Raises InvalidInput."""
    if (now := validity(app, client)) is None:
        return with_one_version(spec, loaded, client)
    wanted = repr(_code_keys(spec))
    kept = _latest(wanted, app)
    snapshot = kept.snapshot
    if snapshot and snapshot.taken_ns < imports.reloaded_ns:
        snapshot = None
    is_usable = snapshot and (
        loaded.written_ns <= snapshot.taken_ns or snapshot.module_text == loaded.text()
    )
    if snapshot and is_usable and (kept.checked == now or _is_stored(snapshot, client)):
        spec = _with_code(spec, snapshot.keys)
    else:
        spec = with_one_version(spec, loaded, client)
        kept.snapshot = _latest(wanted).snapshot
    kept.checked = now
    return spec


def with_one_version(
    spec: dict[str, Any], loaded: LoadedModule, client: Client | None
) -> dict[str, Any]:
    """Return a spec with consistent code, which is uploaded if there is a client.

    Raises InvalidInput if a module has changed and no snapshot fits the function.
    """
    wanted = _code_keys(spec)
    if not (wanted["files"] or "project" in wanted):
        return spec
    latest = _latest(repr(wanted))
    snapshot = latest.snapshot
    changed = _changed_modules(snapshot.keys if snapshot else wanted)
    if not (changed or loaded.has_changed()):
        warn_of_unsent(_sources(wanted), imports.files() - {loaded.file})
        if client is None:
            return spec
        began_ns = time.time_ns()
        sent = client.run(sent_values(wanted))
        changed = _changed_modules(sent)  # during the upload, or in a local dependency
        if not (changed or loaded.has_changed()):
            latest.snapshot = _Snapshot(sent, began_ns, loaded.text())
            return _with_code(spec, sent)
    names = some_of(changed | {loaded.file} if loaded.has_changed() else changed)
    if not (snapshot and _fits(snapshot, loaded, changed) and _is_stored(snapshot, client)):
        raise InvalidInput(
            f"{names} changed after this process imported it, so a job would mix two versions of "
            "your code",
            remedy="Restart this process, or reload the changed modules.",
        )
    _warn_of_snapshot(names, snapshot.taken_ns)
    return _with_code(spec, snapshot.keys)


def _code_keys(spec: dict[str, Any]) -> dict[str, Any]:
    """Return the part of a spec that brings code. The node refuses malformed values."""
    files, variables = spec.get("files") or [], spec.get("environment") or {}
    if not (isinstance(files, list) and isinstance(variables, dict)):
        return {"files": []}
    keys: dict[str, Any] = {
        "type": "python",
        "files": [each for each in files if _is_code(each, spec)],
    }
    if "project" not in spec:
        return keys
    if "src" in spec["module"].split("/"):  # the project may shorten this path
        keys["module"] = spec["module"]
    used = {k: v for k, v in variables.items() if str(k).startswith(_PROJECT_VARIABLES)}
    return keys | {key: spec[key] for key in _PROJECT_KEYS if key in spec} | {"environment": used}


def _with_code(spec: dict[str, Any], sent: dict[str, Any]) -> dict[str, Any]:
    """Replace the code keys of a spec by their uploaded form."""
    uploaded = list(sent["files"])
    own = [
        uploaded.pop() if _is_code(each, spec) else each
        for each in reversed(spec.get("files") or ())
    ]
    replaced = _code_keys(spec).keys() - {"environment"}
    rest = {key: value for key, value in spec.items() if key not in replaced}
    return with_defaults(rest | {"files": own[::-1]}, sent | {"files": uploaded})


def _is_code(entry: Any, spec: dict[str, Any]) -> bool:
    match entry:
        case {"source": str(source), "target": target} if len(entry) == 2:
            return target not in (spec["module"], ARGUMENT_FILES) and _has_modules(source)
    return False


@lru_cache(maxsize=1024)
def _has_modules(source: str) -> bool:
    names = (name for _, _, files in os.walk(source) for name in files)
    return source.endswith(".py") or any(name.endswith(".py") for name in names)


def _changed_modules(keys: dict[str, Any]) -> set[str]:
    """Return the imported files that these keys send, and that have changed."""
    if not (changed := imports.changed_files()):
        return set()
    return {file for source in _sources(keys) for file in _sent_with(source, changed)}


def _sources(keys: dict[str, Any]) -> tuple[Path, ...]:
    sources = [Path(each["source"]) for each in keys["files"]]
    sources += [code_folder(Path(keys["project"]))] if "project" in keys else []
    return tuple(source.resolve() for source in sources)


def _sent_with(source: Path, files: list[str]) -> list[str]:
    places = {file: Path(file).parent.resolve() / Path(file).name for file in files}
    inside = [file for file in files if places[file].is_relative_to(source)]
    if not (inside and source.is_dir()):
        return inside
    kept = {source / each.path for each in select_folder(source).found}
    return [file for file in inside if places[file] in kept or not places[file].exists()]


def _fits(snapshot: _Snapshot, loaded: LoadedModule, changed: set[str]) -> bool:
    """Return whether a function's module was on disk in its loaded version for a snapshot."""
    was_checked = loaded.file in changed or not loaded.has_changed()
    is_older = loaded.written_ns <= snapshot.taken_ns
    return snapshot.module_text == loaded.text() or (is_older and was_checked)


def _is_stored(snapshot: _Snapshot, client: Client | None) -> bool:
    """A cluster deletes unused file sets, and the snapshot may have gone to another cluster."""
    requests = (Ops.put_file_set(each["set"]) for each in snapshot.keys["files"])
    return client is None or all(client.run(each)["state"] == "stored" for each in requests)


def _warn_of_snapshot(names: str, taken_ns: int) -> None:
    text = (
        f"{names} changed after this process imported it, so jobs get your code as it was on "
        f"{time.ctime(taken_ns / 1e9)}"
    )
    remedy = "to send the new version, restart this process or reload the changed modules"
    report_once(Notice("outdated_code", text, remedy))
